/**
 * The coordinator of transactions at its edges: epochs that run out, limits, expiry, and what a restart remembers.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { type BrokerConfig, brokerConfigOf } from '#core/base/config/broker-config.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { MachineReply } from '#core/coordinators/common/machine.js'
import { decode, encode } from '#core/coordinators/common/shapes.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { forEachBatch } from '#core/storage/log/record-batch.js'
import {
  type Answered,
  type Asked,
  type MessageName,
  newUnlessOvertaken,
  transactionMessages,
} from '#core/coordinators/transaction/messages.js'
import { TransactionBudget } from '#core/coordinators/transaction/transaction-budget.js'
import { TransactionCoordinator } from '#core/coordinators/transaction/transaction-coordinator.js'
import { lastEpoch, nobody, type ProducerEpoch } from '#core/coordinators/transaction/transaction.js'
import { Grant } from '#core/coordinators/common/grant.js'

class Fixture {
  nowMs = 1_000_000
  principal = 'ann'
  machine: TransactionCoordinator
  readonly notes: string[] = []
  readonly warnings = new Set<string>()
  readonly budget: TransactionBudget
  private readonly config: BrokerConfig
  private readonly log = new RecordBatchBuilder(1024)
  private readonly replies = new Map<number, MachineReply>()
  private lastCallId = 0
  private lastProducerId = 0

  constructor(roomBytes = 1 << 24, config: Partial<BrokerConfig> = {}) {
    this.budget = new TransactionBudget(roomBytes, (message) => this.warnings.add(message))
    this.config = brokerConfigOf(config)
    this.machine = new TransactionCoordinator(this.budget, this.config)
    this.machine.finishLoading(this.nowMs, this.nowMs)
  }

  /** Returns what gets the answer: undefined while there is none. */
  send<Name extends MessageName>(name: Name, asked: Asked<Name>): () => Answered<Name> | undefined {
    const { api, request, response } = transactionMessages[name]
    const [callId, { principal, nowMs }] = [++this.lastCallId, this]
    this.machine.step(
      { callId, api, body: encode(request, asked), principal, address: '', owner: 0, readable: Grant.all },
      nowMs,
      nowMs,
    )
    this.takeEffects()
    return () => {
      const reply = this.replies.get(callId)
      if (reply !== undefined && reply.code !== 0) throw StreamBusError.fromCode(reply.code, reply.message)
      return reply && decode(response, reply.body)
    }
  }

  /** Writes the markers that the answer waits for. */
  ask<Name extends MessageName>(name: Name, asked: Asked<Name>): Answered<Name> {
    const answer = this.send(name, asked)
    if (answer() === undefined)
      for (const pendingMarkers of this.send('takePendingMarkers', {})()!) this.send('marked', pendingMarkers)
    return answer()!
  }

  init(id: string, producer = nobody, timeoutMs = 1000): ProducerEpoch {
    return this.ask('init', { id, ...producer, timeoutMs, spareProducerId: ++this.lastProducerId })!
  }

  join(producer: ProducerEpoch, partitionIds = [7]) {
    return this.ask('join', { ...producer, partitionIds, mayAdd: true })
  }

  end(id: string, producer: ProducerEpoch, isCommit = true): ProducerEpoch {
    return this.ask('end', { id, ...producer, isCommit, raisesEpoch: true, spareProducerId: ++this.lastProducerId })!
  }

  /** Takes a new id for one transaction, as Flink does. Returns the producer that committed it. */
  useOnce(id: string): ProducerEpoch {
    const producer = this.init(id)
    this.join(producer)
    this.end(id, producer)
    this.pass(1050)
    return producer
  }

  get ids(): string[] {
    const { transactions } = this.ask('describe', { id: '', producerId: -1, visible: Grant.all, onlyUnfinished: false })
    return transactions.map(({ id }) => id)
  }

  pass(ms: number): void {
    this.nowMs += ms
    this.machine.tick(this.nowMs, this.nowMs, this.nowMs)
    this.takeEffects()
  }

  restart(): void {
    const before = this.machine.dump()
    const bytes = this.log.finish()
    this.machine.close()
    this.machine = new TransactionCoordinator(this.budget, this.config)
    forEachBatch(bytes, 0, bytes.length, (batch) => this.machine.apply(batch))
    this.machine.finishLoading(this.nowMs, this.nowMs)
    expect(this.machine.dump()).to.equal(before)
  }

  private takeEffects(): void {
    const { records, replies, notes = [] } = this.machine.takeEffects()
    this.notes.push(...notes)
    for (const { key, value } of records) this.log.append(key, value, this.nowMs)
    for (const reply of replies) this.replies.set(reply.callId, reply)
  }
}

function withRoomForOneIdleId(): Fixture {
  const fixture = new Fixture(20_000)
  for (let count = 0; count < 100; count++) fixture.budget.countCoordinator(1)
  return fixture
}

const newSince = (epoch: number) => ({ producerId: newUnlessOvertaken, epoch })

function refusalOf(act: () => unknown): string {
  try {
    act()
  } catch (error) {
    return (error as StreamBusError).name
  }
  return 'none'
}

describe('the coordinator of transactions', () => {
  let one: Fixture

  beforeEach(() => {
    one = new Fixture()
  })

  it('moves to a new producer id when the epochs run out, also if that answer is lost', () => {
    let producer = one.init('a')
    while (producer.epoch < lastEpoch - 1) producer = one.end('a', producer, false)
    one.join(producer)
    const ending = one.send('end', { id: 'a', ...producer, isCommit: true, raisesEpoch: true, spareProducerId: 1e6 })
    one.restart()
    expect(ending()).to.equal(undefined)
    const [pendingMarkers] = one.send('takePendingMarkers', {})()!
    expect(pendingMarkers).to.include({ producerId: producer.producerId, epoch: lastEpoch, isCommit: true })
    one.send('marked', pendingMarkers!)
    const next = one.end('a', producer)
    expect(next).to.deep.equal({ producerId: 1e6, epoch: 0 })
    expect([producer, next].map((asker) => refusalOf(() => one.join(asker)))).to.deep.equal([
      'INVALID_PRODUCER_ID_MAPPING',
      'none',
    ])
  })

  it('refuses a start that another has overtaken, also after a restart', () => {
    for (const seen of [-1, 0]) {
      const producer = one.init('a', newSince(seen))
      expect(refusalOf(() => one.init('a', newSince(seen)))).to.equal('CONCURRENT_TRANSACTIONS')
      expect(refusalOf(() => one.join(producer))).to.equal('none')
    }
    one.restart()
    expect(refusalOf(() => one.init('a', newSince(0)))).to.equal('CONCURRENT_TRANSACTIONS')
    expect(one.init('a', newSince(1)).epoch).to.equal(2)
  })

  it('replaces a producer that has only gone on working, also once its epochs have run out', () => {
    const busy = one.end('a', one.init('a'))
    let producer = one.init('a', newSince(0))
    expect(refusalOf(() => one.join(busy))).to.equal('PRODUCER_FENCED')
    while (producer.epoch > 0) producer = one.end('a', producer, false)
    expect(one.init('a', newSince(0))).to.deep.equal({ ...producer, epoch: 1 })
  })

  it('answers a repeated end as before, and refuses the opposite', () => {
    const producer = one.init('a')
    one.join(producer)
    const next = one.end('a', producer)
    expect(one.end('a', producer)).to.deep.equal(next)
    expect(refusalOf(() => one.end('a', producer, false))).to.equal('INVALID_TXN_STATE')
    one.join(next)
    expect(
      refusalOf(() => one.end('a', producer)),
      'a late end must not hit the next transaction',
    ).to.equal('PRODUCER_FENCED')
  })

  it('keeps counting the timeout through a restart', () => {
    const producer = one.init('a')
    one.join(producer)
    one.pass(600)
    one.restart()
    one.pass(450)
    expect(one.send('takePendingMarkers', {})()).to.have.lengthOf(1)
    expect(refusalOf(() => one.end('a', producer))).to.equal('TRANSACTION_ABORTABLE')
  })

  it('says why it aborts a transaction, and nothing of those that their producers end', () => {
    for (const id of ['late', 'replaced']) one.join(one.init(id))
    const orderly = one.init('orderly')
    one.join(orderly)
    one.end('orderly', orderly, false)
    for (const id of ['orderly', 'replaced']) one.init(id)
    one.pass(1050)
    expect(one.notes).to.deep.equal([
      'aborted the transaction of "replaced", because a new producer of ann took its id',
      'aborted the transaction of "late", because it was open for longer than its timeout of 1000 ms',
    ])
  })

  it("lets nobody else add to a principal's transaction", () => {
    const producer = one.init('a')
    one.principal = 'eve'
    expect(refusalOf(() => one.join(producer))).to.equal('INVALID_PRODUCER_ID_MAPPING')
  })

  it('refuses a timeout or an id that is too long', () => {
    expect(refusalOf(() => one.init('a', nobody, 3_600_001))).to.equal('INVALID_TRANSACTION_TIMEOUT')
    expect(['', 'a'.repeat(32_767), 'a'.repeat(32_768)].map((id) => refusalOf(() => one.init(id)))).to.deep.equal([
      'INVALID_REQUEST',
      'none',
      'INVALID_REQUEST',
    ])
  })

  it('limits the partitions of a transaction', () => {
    const producer = one.init('a')
    one.join(
      producer,
      Array.from({ length: fixedLimits.partitionsPerTransaction }, (_, id) => id),
    )
    expect(refusalOf(() => one.join(producer, [1e6]))).to.equal('TRANSACTION_ABORTABLE')
  })

  it('accepts the hour that Flink asks for, and follows its settings', () => {
    one.init('sink', nobody, 3_600_000)
    one = new Fixture(1 << 24, { maxTransactionTimeoutMs: 5000, transactionalIdExpirationMs: 60_000 })
    expect(() => one.init('a', nobody, 5001)).to.throw('use 1 to 5000, or raise')
    one.init('a', nobody, 5000)
    one.pass(59_000)
    expect(one.ids).to.deep.equal(['a'])
    one.pass(31_000)
    expect(one.ids).to.deep.equal([])
  })

  it('gives one principal half of the room for open transactions, and known ids go on', () => {
    one = new Fixture(20_000)
    const first = one.init('first')
    const refusals = Array.from({ length: 20 }, (_, number) => refusalOf(() => one.join(one.init(`id-${number}`))))
    expect(refusals.at(-1)).to.equal('TOO_MANY_PRODUCERS')
    expect([...one.warnings].join()).to.include('open transactions have used up')
    one.join(first)
    one.end('first', first)
    one.principal = 'bob'
    one.init('of-bob')
  })

  it("makes room for new ids with the longest-idle ones, and keeps open, reused and other principals' ids", () => {
    one = new Fixture(20_000)
    const prepared = one.init('prepared', nobody, 3_600_000)
    one.join(prepared)
    for (const id of ['reused', 'reused']) one.useOnce(id)
    one.init('unused')
    one.principal = 'bob'
    one.useOnce('of-bob')
    one.principal = 'ann'
    const producers = Array.from({ length: 100 }, (_, number) => one.useOnce(`sink-${number}`))
    one.restart()
    expect(one.ids).to.have.lengthOf.below(32)
    expect(one.ids).to.include.members(['prepared', 'reused', 'unused', 'of-bob', 'sink-80', 'sink-99'])
    expect([...one.warnings].join()).to.include('idle transactional ids have used up')
    // Flink's recovery commits again what its last checkpoint names.
    one.end('prepared', prepared)
    one.end('sink-99', producers[99]!)
    expect(refusalOf(() => one.end('sink-0', producers[0]!))).to.equal('INVALID_PRODUCER_ID_MAPPING')
  })

  it('keeps the producer of an id that expired early fenced', () => {
    one = withRoomForOneIdleId()
    const zombie = one.init('a')
    one.join(zombie)
    one.init('a')
    for (const id of ['b', 'c']) one.useOnce(id)
    const successor = one.init('a')
    expect(successor.producerId).to.not.equal(zombie.producerId)
    one.join(successor)
    expect([() => one.join(zombie), () => one.end('a', zombie), () => one.init('a', zombie)].map(refusalOf)).to.eql([
      'INVALID_PRODUCER_ID_MAPPING',
      'INVALID_PRODUCER_ID_MAPPING',
      'PRODUCER_FENCED',
    ])
  })

  it("doesn't bring back an expired id when it stores the end of its transaction", () => {
    one = withRoomForOneIdleId()
    one.join(one.init('a'))
    for (const id of ['a', 'a', 'b']) one.init(id)
    one.pass(1050)
    expect(one.ids).to.deep.equal(['b'])
  })

  it('forgets an id that has been idle for a week', () => {
    const [idle, busy] = [one.init('idle'), one.init('busy')]
    one.pass(7 * 86_400_000 - 1)
    one.join(busy)
    one.pass(3_600_000)
    one.restart()
    expect(one.machine.dump()).to.include('busy').and.not.include('idle"')
    expect(refusalOf(() => one.join(idle))).to.equal('INVALID_PRODUCER_ID_MAPPING')
  })
})
