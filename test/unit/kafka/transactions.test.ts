/**
 * Transactions in Kafka's protocol, request by request: the orders of events that real clients rarely produce.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { errorNameOf } from '#core/base/errors/error-table.js'
import { forEachBatch, RecordReader } from '#core/storage/log/record-batch.js'
import { until } from '../../support/cluster-fixture.js'
import { type KafkaClient, produceRequest } from '../../support/kafka-client.js'
import { batchOf, KafkaFixture } from '../../support/kafka-fixture.js'

const nameOf = ({ errorCode }: { errorCode: number }): string => errorNameOf(errorCode)
const unstableOffsetCommit = 88

/** Its topic and its group have the name of its transactional id. */
class RawProducer {
  readonly client: KafkaClient
  readonly name: string
  producerId = -1
  producerEpoch = -1

  constructor(client: KafkaClient, name: string) {
    this.client = client
    this.name = name
  }

  get identity() {
    return { transactionalId: this.name, producerId: this.producerId, producerEpoch: this.producerEpoch }
  }

  async init(transactionTimeoutMs = 60_000): Promise<this> {
    const answer = await this.client.ask('InitProducerId', { transactionalId: this.name, transactionTimeoutMs })
    expect(nameOf(answer)).to.equal('NONE')
    return Object.assign(this, { producerId: answer.producerId, producerEpoch: answer.producerEpoch })
  }

  async add(partitions = [0]): Promise<string[]> {
    const request = {
      v3AndBelowTransactionalId: this.name,
      v3AndBelowProducerId: this.producerId,
      v3AndBelowProducerEpoch: this.producerEpoch,
      v3AndBelowTopics: [{ name: this.name, partitions }],
    }
    const [topic] = (await this.client.ask('AddPartitionsToTxn', request, 3)).resultsByTopicV3AndBelow
    return topic!.resultsByPartition.map(({ partitionErrorCode: code }) =>
      code === 55 ? 'not attempted' : errorNameOf(code),
    )
  }

  /** Version 12 adds the partition by itself. */
  async write(version: number, baseSequence: number, value: string, more = {}): Promise<string> {
    const batch = batchOf([value], { ...this.identity, baseSequence, isTransactional: true, ...more })
    const { responses } = await this.client.ask('Produce', produceRequest(this.name, batch), version)
    return nameOf(responses[0]!.partitionResponses[0]!)
  }

  /** Version 5 raises the epoch. */
  async end(version: number, committed: boolean, identity = this.identity): Promise<string> {
    const answer = await this.client.ask('EndTxn', { ...identity, committed }, version)
    if (version >= 5 && answer.errorCode === 0)
      Object.assign(this, { producerId: answer.producerId, producerEpoch: answer.producerEpoch })
    return nameOf(answer)
  }

  async commitOffset(version: number, committedOffset: number, member = {}): Promise<string> {
    const partitions = [{ partitionIndex: 0, committedOffset, committedLeaderEpoch: -1, committedMetadata: '' }]
    const request = { ...this.identity, groupId: this.name, topics: [{ name: this.name, partitions }], ...member }
    return nameOf((await this.client.ask('TxnOffsetCommit', request, version)).topics[0]!.partitions[0]!)
  }

  async offset(requireStable: boolean): Promise<number | 'unstable'> {
    const request = { groupId: this.name, topics: [{ name: this.name, partitionIndexes: [0] }], requireStable }
    const [found] = (await this.client.ask('OffsetFetch', request, 7)).topics[0]!.partitions
    return found!.errorCode === unstableOffsetCommit ? 'unstable' : found!.committedOffset
  }

  async read(isolationLevel = 1): Promise<string[]> {
    const [fetched] = await this.client.fetch(this.name, [0], { isolationLevel, maxWaitMs: 0 })
    const values: string[] = []
    // As Kafka's consumer does it.
    const listed = [...(fetched!.abortedTransactions ?? [])]
    const aborting = new Set<number>()
    forEachBatch(fetched!.records!, 0, fetched!.records!.length, (batch) => {
      expect(batch.validate()).to.equal('ok')
      while (listed.length > 0 && listed[0]!.firstOffset <= batch.lastOffset) aborting.add(listed.shift()!.producerId)
      if (batch.isControl) aborting.delete(batch.producerId)
      else if (batch.isTransactional && aborting.has(batch.producerId)) return
      const reader = new RecordReader().over(batch)
      while (reader.next())
        values.push(batch.isControl ? ['abort', 'commit'][reader.key![3]!]! : Buffer.from(reader.value!).toString())
    })
    return values
  }
}

describe("transactions in Kafka's protocol", () => {
  let fixture: KafkaFixture
  let client: KafkaClient

  before(async () => {
    fixture = await KafkaFixture.start({ shards: 2 })
    client = await fixture.connect()
  })
  after(() => fixture.broker.close())

  async function start(name: string, timeoutMs?: number): Promise<RawProducer> {
    await client.createTopic(name)
    return new RawProducer(client, name).init(timeoutMs)
  }

  it('lists the aborted transactions of each response to a consumer that lags, and stops at an open one', async () => {
    const producer = await start('lagging')
    for (let index = 0; index < 9; index++) {
      await producer.write(12, 0, 'x'.repeat(140_000))
      if (index < 8) await producer.end(5, index % 2 === 0)
    }
    const listed: number[][] = []
    const fields = { isolationLevel: 1, maxBytes: 200_000, maxWaitMs: 0 }
    for (let offset = 0; offset < 16; offset += 2) {
      const [fetched] = await client.fetch('lagging', [offset], fields)
      expect([fetched!.lastStableOffset, fetched!.highWatermark]).to.deep.equal([16, 17])
      listed.push(fetched!.abortedTransactions!.map(({ firstOffset }) => firstOffset))
    }
    expect(listed).to.deep.equal([[], [2], [], [6], [], [10], [], [14]])
    await client.fetch('lagging', [14], { ...fields, isolationLevel: 0 })
    expect((await client.fetch('lagging', [16], fields))[0]!.records).to.have.length(0)
    await producer.end(5, false)
  })

  it('keeps transactions out of a topic that is being migrated, where a marker would take an offset', async () => {
    await client.createTopic('moving', 1, { migrating: 'true' })
    const producer = await new RawProducer(client, 'moving').init()
    expect(await producer.add()).to.deep.equal(['INVALID_TOPIC_EXCEPTION'])
    expect(await producer.write(12, 0, 'a')).to.equal('INVALID_TOPIC_EXCEPTION')
    await producer.init()
    expect((await client.offsetAt('moving', -1)).offset).to.equal(0)
  })

  it('keeps transactions and their markers out of a topic of streams', async () => {
    await client.createTopic('of-streams', 1, { kind: 'streams' })
    const producer = await new RawProducer(client, 'of-streams').init()
    expect(await producer.add()).to.deep.equal(['INVALID_TOPIC_EXCEPTION'])
    await producer.end(3, true)
    expect((await client.offsetAt('of-streams', -1)).offset).to.equal(0)
  })

  it('leave no marker in a topic whose migration began after it was added', async () => {
    const producer = await start('moving-later')
    await producer.add()
    const configs = [{ name: 'migrating', configOperation: 0, value: 'true' }]
    await client.ask('IncrementalAlterConfigs', {
      resources: [{ resourceType: 2, resourceName: producer.name, configs }],
    })
    await until('it is migrating', async () => (await producer.add())[0] !== 'NONE')
    expect(await producer.end(3, false)).to.equal('NONE')
    expect((await client.offsetAt(producer.name, -1)).offset).to.equal(0)
  })

  it('are announced with KIP-890, and have a coordinator', async () => {
    const { finalizedFeatures } = await client.ask('ApiVersions', {
      clientSoftwareName: 'a',
      clientSoftwareVersion: '1',
    })
    expect(finalizedFeatures).to.deep.include({ name: 'transaction.version', minVersionLevel: 2, maxVersionLevel: 2 })
    expect(nameOf(await client.ask('FindCoordinator', { key: 'any', keyType: 1 }, 2))).to.equal('NONE')
  })

  it('show each isolation level its own end, and only read_uncommitted the aborted records', async () => {
    const producer = await start('levels')
    await producer.write(12, 0, 'dropped')
    await producer.end(5, false)
    await producer.write(12, 0, 'open')
    expect([await producer.read(1), await producer.read(0)]).to.deep.equal([['abort'], ['dropped', 'abort', 'open']])
    for (const isolationLevel of [0, 1]) {
      const [fetched] = await client.fetch('levels', [0], { isolationLevel })
      expect(fetched).to.include({ highWatermark: 3, lastStableOffset: 2 })
      const topics = [{ name: 'levels', partitions: [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp: -1 }] }]
      const [end] = (await client.ask('ListOffsets', { topics, isolationLevel })).topics[0]!.partitions
      expect(end!.offset).to.equal(3 - isolationLevel)
    }
    const waiting = (await fixture.connect()).fetch('levels', [2], {
      isolationLevel: 1,
      minBytes: 1,
      maxWaitMs: 600_000,
    })
    await producer.end(5, true)
    expect((await waiting)[0]).to.include({ lastStableOffset: 4 })
  })

  it('are sent whole when they are aborted, and listed for read_committed', async () => {
    const producer = await start('whole')
    await producer.write(12, 0, 'one')
    await producer.write(12, 1, 'two')
    await producer.end(5, false)
    await producer.write(12, 0, 'kept')
    await producer.end(5, true)
    await until('both have ended', async () => (await producer.read()).includes('commit'))
    expect(await producer.read()).to.deep.equal(['abort', 'kept', 'commit'])
    const fetchFrom = async (offset: number, isolationLevel: number) =>
      (await client.fetch('whole', [offset], { isolationLevel }))[0]!
    const [committed, all] = [await fetchFrom(1, 1), await fetchFrom(1, 0)]
    expect(committed.records).to.deep.equal(all.records)
    expect(committed.abortedTransactions).to.deep.equal([{ producerId: producer.producerId, firstOffset: 0 }])
    expect([all.abortedTransactions, (await fetchFrom(3, 1)).abortedTransactions]).to.deep.equal([null, []])
  })

  it("refuse an older client's write before its partition is added, and after its transaction has ended", async () => {
    const producer = await start('older')
    expect(await producer.write(9, 0, 'early')).to.equal('INVALID_TXN_STATE')
    expect(await producer.add([0, 1])).to.deep.equal(['not attempted', 'UNKNOWN_TOPIC_OR_PARTITION'])
    expect([await producer.add(), await producer.write(9, 0, 'first')]).to.deep.equal([['NONE'], 'NONE'])
    expect(await producer.write(9, 1, 'outside', { isTransactional: false })).to.equal('INVALID_TXN_STATE')
    const ends = [await producer.end(3, true), await producer.end(3, true), await producer.end(3, false)]
    expect(ends).to.deep.equal(['NONE', 'NONE', 'INVALID_TXN_STATE'])
    expect(await producer.write(9, 1, 'late')).to.equal('INVALID_TXN_STATE')
    await producer.add()
    await producer.write(9, 1, 'second')
    await producer.end(3, true)
    expect(await producer.read(0)).to.deep.equal(['first', 'commit', 'second', 'commit'])
  })

  it('keep a late write and a late end out of the next transaction', async () => {
    const producer = await start('late')
    const first = producer.identity
    await producer.write(12, 0, 'first')
    await producer.end(5, false)
    expect([await producer.end(5, false, first), await producer.end(5, true, first)]).to.deep.equal([
      'NONE',
      'INVALID_TXN_STATE',
    ])
    await producer.write(12, 0, 'second')
    expect(await producer.write(12, 1, 'late', first)).to.equal('INVALID_PRODUCER_EPOCH')
    expect(await producer.end(5, false, first)).to.equal('PRODUCER_FENCED')
    await producer.end(5, true)
    expect(await producer.read()).to.deep.equal(['abort', 'second', 'commit'])
  })

  it('that time out fence an older client, and let a newer one abort and go on', async () => {
    const [older, newer] = [await start('slow-older', 1), await start('slow-newer', 1)]
    await older.add()
    await newer.write(12, 0, 'slow')
    for (const one of [older, newer]) await until('it is aborted', async () => (await one.read()).includes('abort'))
    expect([await older.end(1, true), await older.end(3, true)]).to.deep.equal([
      'INVALID_PRODUCER_EPOCH',
      'PRODUCER_FENCED',
    ])
    expect([await newer.end(5, true), await newer.end(5, false)]).to.deep.equal(['TRANSACTION_ABORTABLE', 'NONE'])
    expect(newer.producerEpoch).to.equal(1)
  })

  it('keep offsets unstable until they end, and refuse those that come late or from a stranger', async () => {
    const producer = await start('offsets')
    expect(await producer.commitOffset(3, 1)).to.equal('INVALID_TXN_STATE')
    expect(await producer.commitOffset(5, 1, { memberId: 'gone', generationId: 1 })).to.equal('UNKNOWN_MEMBER_ID')
    await producer.commitOffset(5, 7)
    expect([await producer.offset(true), await producer.offset(false)]).to.deep.equal(['unstable', -1])
    await producer.end(5, true)
    await producer.client.ask('AddOffsetsToTxn', { ...producer.identity, groupId: 'offsets' })
    expect([await producer.offset(true), await producer.commitOffset(3, 9)]).to.deep.equal([7, 'NONE'])
    expect([await producer.offset(true), await producer.offset(false)]).to.deep.equal(['unstable', 7])
    await producer.end(3, false)
    expect([await producer.commitOffset(3, 9), await producer.offset(true)]).to.deep.equal(['INVALID_TXN_STATE', 7])
  })

  it('are listed by a pattern, also beyond one page of a coordinator', async () => {
    // "Aa" and "BB" have the same hash, so these ids have one coordinator.
    const ids = Array.from({ length: 16 }, (_, number) => {
      const middle = number.toString(2).padStart(4, '0').replaceAll('0', 'Aa').replaceAll('1', 'BB')
      return `größe-${middle}${'x'.repeat(30_000)}`
    })
    for (const id of ids) await new RawProducer(client, id).init()
    const list = async (transactionalIdPattern: string) => {
      const { errorCode, transactionStates } = await client.ask('ListTransactions', { transactionalIdPattern })
      return errorCode === 0 ? transactionStates.map(({ transactionalId }) => transactionalId) : errorNameOf(errorCode)
    }
    expect(await list('größe-.*')).to.deep.equal(ids)
    expect(await list('(?i)GRÖ.e-(bb){4}x+')).to.deep.equal(ids.slice(-1))
    expect(await list('größe')).to.deep.equal([])
    for (const bad of ['(', '.*a.{900}']) expect(await list(bad)).to.equal('INVALID_REGULAR_EXPRESSION')
  })

  it('are empty again once a new producer has aborted what was open', async () => {
    const producer = await start('taken')
    await producer.write(12, 0, 'open')
    await producer.init()
    const [described] = (await client.ask('DescribeTransactions', { transactionalIds: ['taken'] })).transactionStates
    expect(described).to.include({ transactionState: 'Empty', transactionStartTimeMs: -1 })
  })

  it("are listed, described and aborted by Kafka's tools, which can't commit one", async () => {
    const producer = await start('tools')
    const { producerId, producerEpoch } = producer
    await producer.write(12, 0, 'open')
    const { transactionStates: listed } = await client.ask('ListTransactions', { stateFilters: ['Ongoing'] })
    expect(listed).to.deep.equal([{ transactionalId: 'tools', producerId, transactionState: 'Ongoing' }])
    const { transactionStates } = await client.ask('DescribeTransactions', { transactionalIds: ['tools', 'nobody'] })
    expect(transactionStates[0]!.topics).to.deep.equal([{ topic: 'tools', partitions: [0] }])
    expect(nameOf(transactionStates[1]!)).to.equal('TRANSACTIONAL_ID_NOT_FOUND')
    const topics = [{ name: 'tools', partitionIndexes: [0] }]
    const [described] = (await client.ask('DescribeProducers', { topics })).topics[0]!.partitions
    expect(described!.activeProducers[0]).to.include({ producerId, currentTxnStartOffset: 0 })
    const mark = async (transactionResult: boolean): Promise<string> => {
      const markers = [
        { producerId, producerEpoch, transactionResult, topics, coordinatorEpoch: 0, transactionVersion: 0 },
      ]
      return nameOf((await client.ask('WriteTxnMarkers', { markers })).markers[0]!.topics[0]!.partitions[0]!)
    }
    expect([await mark(true), await mark(false), await mark(false)]).to.deep.equal([
      'INVALID_REQUEST',
      'NONE',
      'INVALID_TXN_STATE',
    ])
    expect(await producer.read()).to.deep.equal(['abort'])
  })
})
