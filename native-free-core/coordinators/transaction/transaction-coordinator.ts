/**
 * The coordinator of transactions: gives out epochs, notes which partitions a transaction writes to, and decides its
 * outcome. Front ends write the markers for it.
 * Runs on: shard workers, tests. Touches: nothing outside. common/machine.ts has the contract with its host.
 *
 * Pending markers are handed out as a reply, so no marker is written before the decision is agreed. Their completion is
 * stored only later. After a crash they are sent again, and partitions ignore those that they already have.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { Effects, Machine, MachineReply, MachineRequest, WalkedSlice } from '../common/machine.js'
import { shown } from '../common/names.js'
import { decode, encode } from '../common/shapes.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import { EndingTransactions } from './ending-transactions.js'
import {
  type Answered,
  type Asked,
  newUnlessOvertaken,
  type TransactionDescription,
  transactionMessages,
} from './messages.js'
import { checkTransactionalId, refusals } from './refusals.js'
import { lastEpoch, nobody, type ProducerEpoch, Transaction } from './transaction.js'
import type { TransactionBudget } from './transaction-budget.js'
import { TransactionStore } from './transaction-store.js'
import type { AclView } from '../common/grant.js'

const names = [
  'init',
  'join',
  'end',
  'abort',
  'describe',
  'list',
  'takePendingMarkers',
  'marked',
  'hold',
  'holdExcept',
  'release',
] as const
type Name = (typeof names)[number]

/** A request. Its handler replies now or later, or throws before it has changed anything. */
interface Call<Answer> {
  readonly principal: string
  reply(answer: Answer): void
  /** Runs `act` when the transaction's markers are written. If that takes long, the caller is told to try again. */
  after(transaction: Transaction, act: () => void): void
}

type Handlers = { [Of in Name]: (asked: Asked<Of>, call: Call<Answered<Of>>) => void }

type Settings = Pick<BrokerConfig, 'maxTransactionTimeoutMs' | 'transactionalIdExpirationMs'>

const never = Number.POSITIVE_INFINITY
/** Deadlines are rounded up to this, so that they are checked together. */
const tickMs = 50
const saveAfterMs = 1000
const longestExpiryIntervalMs = 3_600_000
/** The limit for one tick. */
const maxSavedBytes = 32 * 1024
const maxDescribedBytes = 256 * 1024
/** A transaction may have this many partitions however full the shard is. */
const fewPartitions = 16
const abortsPerHold = 16

export class TransactionCoordinator implements Machine, Handlers {
  nextDeadlineMs = never
  private readonly store: TransactionStore
  private readonly settings: Settings
  private readonly view: AclView
  private readonly endings = new EndingTransactions()
  /** The timeouts of open transactions, and the times at which to store that ended ones are over. */
  private readonly deadlines = new Map<Transaction, number>()
  private readonly reader = new RecordReader()
  private replies: MachineReply[] = []
  private notes: string[] = []
  private nowMs = 0
  private steadyMs = 0
  private nextExpiryMs = never

  constructor(budget: TransactionBudget, settings: Settings, view: AclView = {}) {
    this.view = view
    this.store = new TransactionStore(budget)
    this.settings = settings
  }

  // ---- the contract with the host

  step(request: MachineRequest, nowMs: number, steadyMs: number): void {
    this.setClock(nowMs, steadyMs)
    this.guarded(request.callId, () => {
      const name = names.find((one) => transactionMessages[one].api === request.api)
      if (name === undefined)
        throw new StreamBusError('INVALID_REQUEST', `message ${request.api} is not about transactions`)
      this.run(name, request)
    })
    this.wakeAt(this.endings.review(steadyMs))
  }

  private run<Of extends Name>(name: Of, { callId, body, principal }: MachineRequest): void {
    const row = transactionMessages[name]
    const handler: Handlers[Of] = (this as Handlers)[name]
    handler.call(this, decode(row.request, body), {
      principal,
      reply: (answer) => this.replies.push({ callId, code: 0, message: '', body: encode(row.response, answer) }),
      after: (transaction, act) =>
        this.endings.wait(transaction, this.steadyMs, (isOver) =>
          this.guarded(callId, () => {
            if (!isOver) throw refusals.stillEnding(transaction)
            act()
          }),
        ),
    })
  }

  private guarded(callId: number, act: () => void): void {
    try {
      act()
    } catch (error) {
      if (!StreamBusError.is(error)) throw error
      const { code } = error.name === 'MALFORMED_FRAME' ? errorTable.INVALID_REQUEST : error
      this.replies.push({ callId, code, message: error.message, body: new Uint8Array(0) })
    }
  }

  tick(nowMs: number, steadyMs: number, trustedMs: number): void {
    this.setClock(nowMs, steadyMs)
    this.nextDeadlineMs = never
    let savedBytes = 0
    for (const [transaction, deadlineMs] of this.deadlines) {
      if (deadlineMs > steadyMs || savedBytes >= maxSavedBytes) {
        this.wakeAt(deadlineMs)
        continue
      }
      savedBytes += 800 + 3 * transaction.id.length + 8 * transaction.partitionIds.size
      this.deadlines.delete(transaction)
      // The id may have expired since its transaction ended.
      if (this.store.get(transaction.id) !== transaction) continue
      if (transaction.state !== 'open') this.store.save(transaction)
      else this.abortFor(transaction, `it was open for longer than its timeout of ${transaction.timeoutMs} ms`)
    }
    const idleSinceMs = trustedMs - this.settings.transactionalIdExpirationMs
    if (steadyMs >= this.nextExpiryMs && !this.store.expire(idleSinceMs)) this.planExpiry()
    this.wakeAt(Math.min(this.nextExpiryMs, this.endings.review(steadyMs)))
  }

  apply(batch: RecordBatchView): void {
    const reader = this.reader.over(batch)
    while (reader.next()) if (reader.key !== null) this.store.load(reader.key, reader.value)
  }

  finishLoading(nowMs: number, steadyMs: number): void {
    this.setClock(nowMs, steadyMs)
    this.store.finishLoading()
    for (const transaction of this.store.all()) {
      const { state, startedMs, timeoutMs } = transaction
      // The wall clock may be wrong, or another broker's.
      const leftMs = Math.min(timeoutMs, Math.max(0, startedMs + timeoutMs - nowMs))
      if (state === 'open') this.setDeadline(transaction, leftMs)
      if (transaction.isEnding) this.endings.add(transaction, steadyMs)
    }
    this.endings.beginAll()
    this.planExpiry()
    this.wakeAt(this.nextExpiryMs)
  }

  /** Markers for deleted partitions are skipped when the markers are written. */
  topicsChanged(): void {}

  takeEffects(): Effects {
    const { replies, notes } = this
    this.replies = []
    this.notes = []
    return { records: this.store.takeRecords(), replies, events: [], notes }
  }

  close(): void {
    this.store.close()
  }

  walk(cursor: unknown, budgetBytes: number): WalkedSlice {
    return this.store.walk(cursor, budgetBytes)
  }

  dump(): string {
    return Array.from(this.store.all(), (transaction) => transaction.dump())
      .sort()
      .join('\n')
  }

  // ---- producers

  init(asked: Asked<'init'>, call: Call<Answered<'init'>>): void {
    const { id, timeoutMs, spareProducerId } = asked
    checkTransactionalId(id)
    const { maxTransactionTimeoutMs } = this.settings
    if (timeoutMs < 1 || timeoutMs > maxTransactionTimeoutMs) throw refusals.timeout(timeoutMs, maxTransactionTimeoutMs)
    const known = this.store.get(id)
    if (known !== undefined && asked.producerId === newUnlessOvertaken && known.startEpoch > asked.epoch)
      throw refusals.overtaken(known)
    if (known === undefined) this.store.requireSpace(call.principal)
    if (known === undefined && spareProducerId < 0) return call.reply(null)
    if (known === undefined) this.store.makeSpaceForId()
    const transaction = known ?? new Transaction(id)
    const isNew = known === undefined || asked.producerId < 0
    if (!isNew && !transaction.isCurrent(asked) && !transaction.isPrevious(asked))
      throw refusals.fenced(transaction, asked)
    if (isNew && transaction.state === 'open')
      this.noteAbort(transaction, `a new producer of ${call.principal} took its id`)
    if (known === undefined) transaction.producer = { producerId: spareProducerId, epoch: 0 }
    else if (isNew || transaction.isCurrent(asked)) this.startOver(transaction)
    if (isNew) transaction.previous = nobody
    transaction.principal = call.principal
    transaction.timeoutMs = timeoutMs
    const producer = this.usableProducer(transaction, spareProducerId)
    if (isNew && producer !== null) transaction.startEpoch = producer.epoch
    this.save(transaction)
    // The new producer may rely on its predecessor's transaction being over for all readers.
    call.after(transaction, () => {
      // As in Kafka, the id is idle again. If its epoch has moved on, the outcome is that of a later transaction.
      if (isNew && producer === transaction.producer && transaction.state === 'aborted') {
        transaction.state = 'idle'
        this.save(transaction)
      }
      call.reply(producer)
    })
  }

  private startOver(transaction: Transaction): void {
    transaction.raiseEpoch()
    transaction.abortReason = ''
    if (transaction.state === 'open') this.decide(transaction, false)
    else if (!transaction.isEnding) transaction.state = 'idle'
  }

  /** Returns null if the epochs are used up and there is no spare id. */
  private usableProducer(transaction: Transaction, spareProducerId: number): ProducerEpoch | null {
    if (transaction.producer.epoch < lastEpoch) return transaction.producer
    if (spareProducerId < 0) return null
    transaction.producer = { producerId: spareProducerId, epoch: 0 }
    transaction.startEpoch = 0
    return transaction.producer
  }

  join(asked: Asked<'join'>, call: Call<Answered<'join'>>): void {
    const transaction = this.store.ofProducer(asked.producerId)
    if (transaction?.principal !== call.principal) throw refusals.unknownProducer(asked.producerId)
    if (!transaction.isCurrent(asked)) throw this.refusalOfOld(transaction, asked)
    if (asked.mayAdd && transaction.isEnding) return call.after(transaction, () => this.join(asked, call))
    const isOpen = transaction.state === 'open'
    const missing = [...new Set(asked.partitionIds)].filter((id) => !isOpen || !transaction.partitionIds.has(id))
    if (missing.length > 0) {
      if (!asked.mayAdd) throw refusals.notJoined(transaction, missing[0]!)
      this.add(transaction, missing)
    }
    call.reply({ serial: transaction.serial })
  }

  private add(transaction: Transaction, partitionIds: readonly number[]): void {
    const count = transaction.partitionIds.size + partitionIds.length
    if (count > fixedLimits.partitionsPerTransaction) throw refusals.tooManyPartitions(transaction)
    if (count > fewPartitions) this.store.requireSpace(transaction.principal)
    if (transaction.state !== 'open') {
      transaction.begin(this.nowMs)
      this.setDeadline(transaction, transaction.timeoutMs)
    }
    for (const partitionId of partitionIds) transaction.partitionIds.add(partitionId)
    this.save(transaction)
  }

  private refusalOfOld(transaction: Transaction, requester: ProducerEpoch): StreamBusError {
    if (!transaction.isPrevious(requester)) return refusals.fenced(transaction, requester)
    if (transaction.abortReason !== '') return refusals.abortedByBroker(transaction)
    return refusals.state(transaction, 'this request comes too late')
  }

  end(asked: Asked<'end'>, call: Call<Answered<'end'>>): void {
    const { isCommit, raisesEpoch } = asked
    const transaction = this.store.get(asked.id)
    const isKnown = transaction?.hasUsed(asked.producerId) === true || transaction?.isPrevious(asked) === true
    if (transaction === undefined || !isKnown) throw refusals.unknownProducer(asked.producerId)
    const isCurrent = transaction.isCurrent(asked)
    if (!isCurrent && !(raisesEpoch && transaction.isPrevious(asked))) throw this.refusalOfOld(transaction, asked)
    if (isCurrent && raisesEpoch && transaction.isEnding) return call.after(transaction, () => this.end(asked, call))
    // With nothing open, the new epoch still fences writes that are under way.
    const isNew = isCurrent && (raisesEpoch || transaction.state === 'open')
    if (isNew) {
      if (raisesEpoch) transaction.raiseEpoch()
      transaction.abortReason = ''
      this.decide(transaction, isCommit)
    } else this.checkRepeat(transaction, asked)
    const before = transaction.producer
    const producer = raisesEpoch ? this.usableProducer(transaction, asked.spareProducerId) : before
    if (isNew || transaction.producer !== before) this.save(transaction)
    // The decision is final however long the markers take. Waiting for them lets the producer read what it has
    // committed.
    this.endings.wait(transaction, this.steadyMs, () => call.reply(producer))
  }

  /**
   * Checks a request that decides nothing new: the response was lost, the broker has aborted the transaction, or there
   * was none.
   */
  private checkRepeat(transaction: Transaction, asked: Asked<'end'>): void {
    const isDenied = asked.isCommit
      ? transaction.isAbort || (asked.raisesEpoch && !transaction.isCommit)
      : transaction.isCommit
    if (!isDenied) return
    if (transaction.abortReason !== '') throw refusals.abortedByBroker(transaction)
    throw refusals.state(transaction, `it can't be ${asked.isCommit ? 'committed' : 'aborted'}`)
  }

  // ---- operators

  abort(asked: Asked<'abort'>, call: Call<Answered<'abort'>>): void {
    const transaction = this.store.get(asked.id)
    if (transaction === undefined) throw refusals.unknownId(asked.id)
    if (transaction.state !== 'open' || !transaction.isCurrent(asked)) {
      throw refusals.state(
        transaction,
        transaction.state === 'open' ? 'it is a newer one' : 'there is nothing to abort',
      )
    }
    this.abortFor(transaction, `${call.principal} asked for that`)
    this.endings.wait(transaction, this.steadyMs, () => call.reply({}))
  }

  describe(asked: Asked<'describe'>, call: Call<Answered<'describe'>>): void {
    const { id } = asked
    const filter = { ...asked, visible: asked.visible.requireIn(this.view) }
    const transactions: TransactionDescription[] = []
    let sizeBytes = 0
    for (const transaction of id === '' ? this.store.all() : [this.store.get(id) ?? []].flat()) {
      if (!isWanted(transaction, filter)) continue
      if (sizeBytes > maxDescribedBytes) return call.reply({ transactions, isComplete: false })
      sizeBytes += 100 + transaction.id.length + 4 * transaction.partitionIds.size
      transactions.push(transaction.description)
    }
    call.reply({ transactions, isComplete: true })
  }

  list(asked: Asked<'list'>, call: Call<Answered<'list'>>): void {
    const filter = { ...asked, visible: asked.visible.requireIn(this.view) }
    const transactions: TransactionDescription[] = []
    let sizeBytes = 0
    for (const { transaction, number } of this.store.after(asked.after)) {
      if (!isWanted(transaction, filter)) continue
      transactions.push({ ...transaction.description, partitionIds: [] })
      sizeBytes += 100 + transaction.id.length
      if (sizeBytes > maxDescribedBytes) return call.reply({ transactions, next: number })
    }
    call.reply({ transactions, next: 0 })
  }

  // ---- markers

  takePendingMarkers(_asked: Asked<'takePendingMarkers'>, call: Call<Answered<'takePendingMarkers'>>): void {
    this.endings.takeLater((dueMarkers) => call.reply(dueMarkers))
  }

  marked({ id, serial, producerId, partitionIds }: Asked<'marked'>, call: Call<Answered<'marked'>>): void {
    const transaction = this.store.get(id)
    call.reply({})
    if (transaction?.isEnding !== true || transaction.serial !== serial || !transaction.hasUsed(producerId)) return
    transaction.marked(partitionIds)
    if (transaction.partitionIds.size === 0) this.setDeadline(transaction, saveAfterMs)
    this.endings.reported(transaction, this.steadyMs)
  }

  hold({ id, forMs, endsAll }: Asked<'hold'>, call: Call<Answered<'hold'>>): void {
    const open = endsAll ? [...this.deadlines.keys()].filter(({ state }) => state === 'open') : []
    // A step must fit into one batch, so the archivist asks again for the rest.
    for (const transaction of open.slice(0, abortsPerHold))
      this.abortFor(transaction, 'this region takes no more writes')
    if (open.length > abortsPerHold) return call.reply(false)
    if (endsAll) this.endings.beginAll()
    this.endings.beginHold(id, this.steadyMs, forMs, (isDrained) => call.reply(isDrained))
  }

  holdExcept({ id, forMs, partitionIds }: Asked<'holdExcept'>, call: Call<Answered<'holdExcept'>>): void {
    this.endings.beginHold(id, this.steadyMs, forMs, (isDrained) => call.reply(isDrained), new Set(partitionIds))
  }

  release({ id }: Asked<'release'>, call: Call<Answered<'release'>>): void {
    call.reply(this.endings.release(id))
  }

  private abortFor(transaction: Transaction, reason: string): void {
    this.noteAbort(transaction, reason)
    transaction.raiseEpoch()
    transaction.abortReason = reason
    this.decide(transaction, false)
    this.save(transaction)
  }

  private noteAbort({ id }: Transaction, reason: string): void {
    this.notes.push(`aborted the transaction of ${shown(id)}, because ${reason}`)
  }

  private decide(transaction: Transaction, isCommit: boolean): void {
    transaction.decide(isCommit)
    this.deadlines.delete(transaction)
    if (transaction.isEnding) this.endings.add(transaction, this.steadyMs)
  }

  private save(transaction: Transaction): void {
    transaction.changedMs = this.nowMs
    this.store.save(transaction)
  }

  // ---- time

  private setClock(nowMs: number, steadyMs: number): void {
    this.nowMs = Math.floor(nowMs)
    this.steadyMs = steadyMs
  }

  private planExpiry(): void {
    const intervalMs = Math.min(longestExpiryIntervalMs, this.settings.transactionalIdExpirationMs / 2)
    this.nextExpiryMs = this.steadyMs + intervalMs
  }

  private setDeadline(transaction: Transaction, inMs: number): void {
    this.deadlines.set(transaction, this.steadyMs + inMs)
    this.wakeAt(this.steadyMs + inMs)
  }

  private wakeAt(atMs: number): void {
    this.nextDeadlineMs = Math.min(this.nextDeadlineMs, Math.ceil(atMs / tickMs) * tickMs)
  }
}

function isWanted(transaction: Transaction, filter: Omit<Asked<'describe'>, 'id'>): boolean {
  const { producerId, visible, onlyUnfinished } = filter
  if (producerId >= 0 && !transaction.hasUsed(producerId)) return false
  if (onlyUnfinished && !transaction.isUnfinished) return false
  return visible.allows(transaction.id)
}
