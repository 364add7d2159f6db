/**
 * Producing and fetching with Kafka's protocol, on a real broker with two shards.
 * Runs on: the test process.
 */
import { gzipSync } from 'node:zlib'
import { expect } from 'chai'
import { errorNameOf } from '#core/base/errors/error-table.js'
import { batchProblems } from '#core/storage/log/record-batch.js'
import { until } from '../../support/cluster-fixture.js'
import { baseTimestamp, batchAround, faultyPlainBatches, recordsOf } from '../../support/faulty-batches.js'
import { fetchRequest, type KafkaClient, produceRequest, requestFrame } from '../../support/kafka-client.js'
import { batchOf, KafkaFixture, valuesOf } from '../../support/kafka-fixture.js'

const nameOf = ({ errorCode }: { errorCode: number }): string => errorNameOf(errorCode)
const patient = { maxWaitMs: 600_000 }

describe('records of Kafka clients', () => {
  let fixture: KafkaFixture
  let client: KafkaClient
  let reader: KafkaClient

  before(async () => {
    fixture = await KafkaFixture.start({ shards: 2, maxFetchBytes: 1 << 20, maxFetchWaitMs: patient.maxWaitMs })
    client = await fixture.connect()
    reader = await fixture.connect()
  })
  after(() => fixture.broker.close())

  it('that any version produced are fetched by any version', async () => {
    const { topicId } = await client.createTopic('versions')
    const values = Array.from({ length: 11 }, (_, index) => String(index + 3))
    for (const version of values) {
      const request = produceRequest('versions', batchOf([version]))
      request.topicData![0]!.topicId = topicId
      await client.ask('Produce', request, Number(version))
    }
    const request = fetchRequest('versions', [0])
    request.topics![0]!.topicId = topicId
    for (let version = 4; version <= 18; version++) {
      const [fetched] = (await client.ask('Fetch', request, version)).responses[0]!.partitions
      expect(valuesOf(fetched)).to.deep.equal(values)
      expect(fetched).to.include({ highWatermark: 11, lastStableOffset: 11 })
    }
  })

  it('keep the order of their requests, with compressed batches and other requests in between', async () => {
    await client.createTopic('order')
    const packed = batchAround(gzipSync(recordsOf([{}])), { count: 1, codec: 1 })
    const write = async (batch: Uint8Array) => (await client.produce('order', batch)).baseOffset
    const end = async () => (await client.offsetAt('order', -1)).offset
    const answers = await Promise.all([write(packed), write(batchOf(['a'])), end(), write(packed), end()])
    expect(answers).to.deep.equal([0, 1, 2, 2, 3])
  })

  it('are checked one by one, compressed or not', async () => {
    await client.createTopic('checked')
    for (const { name, bytes, problem } of faultyPlainBatches) {
      expect(nameOf(await client.produce('checked', bytes)), name).to.equal(batchProblems[problem][0])
    }
    const packed = batchAround(gzipSync(recordsOf([{}, { offsetDelta: 5 }])), { count: 2, codec: 1 })
    expect((await client.produce('checked', packed)).errorMessage).to.contain('offset delta')
    expect(nameOf(await client.produce('checked', batchOf(['x'.repeat(1 << 20)])))).to.equal('MESSAGE_TOO_LARGE')
    expect((await client.offsetAt('checked', -1)).offset).to.equal(0)
  })

  it('in message formats 0 and 1 get an error code', async () => {
    await client.createTopic('old')
    for (const version of [0, 1, 2, 3]) {
      const message = Buffer.alloc(34)
        .fill(22, 11, 12)
        .fill(version >> 1, 16, 17)
      const { responses } = await client.ask('Produce', produceRequest('old', message), version)
      expect(nameOf(responses[0]!.partitionResponses[0]!)).to.equal('UNSUPPORTED_FOR_MESSAGE_FORMAT')
    }
  })

  it('of an idempotent producer are stored once', async () => {
    await client.createTopic('once', 2)
    const { producerId } = await client.ask('InitProducerId', { transactionalId: null })
    const at = (baseSequence: number) => batchOf(['a'], { producerId, producerEpoch: 0, baseSequence })
    const producer = await fixture.connect()
    for (const sequence of [0, 1, 0, 1]) {
      expect(await producer.produce('once', at(sequence))).to.include({ errorCode: 0, baseOffset: sequence })
    }
    expect(nameOf(await producer.produce('once', at(5)))).to.equal('OUT_OF_ORDER_SEQUENCE_NUMBER')
    expect(nameOf(await producer.produce('once', at(0).fill(7, -1), 1))).to.equal('CORRUPT_MESSAGE')
    expect(nameOf(await producer.produce('once', at(1), 1))).to.equal('OUT_OF_ORDER_SEQUENCE_NUMBER')
  })

  it('of a producer that the partition does not know may have any sequence', async () => {
    await client.createTopic('anew')
    const { producerId } = await client.ask('InitProducerId', { transactionalId: null })
    const send = (baseSequence: number) =>
      client.produce('anew', batchOf(['a'], { producerId, producerEpoch: 0, baseSequence }))
    await send(0)
    await client.ask('DeleteTopics', { topicNames: ['anew'] }, 5)
    await client.createTopic('anew')
    const answers = await Promise.all([7, 8, 7, 9, 10, 11].map(send))
    expect(answers.map(({ baseOffset }) => baseOffset)).to.deep.equal([0, 1, 0, 2, 3, 4])
    // Nothing may suggest that batch 6 is stored.
    for (const sequence of [6, 13]) expect(nameOf(await send(sequence))).to.equal('OUT_OF_ORDER_SEQUENCE_NUMBER')
  })

  it('of such a producer never pass an earlier one that has to be sent again', async () => {
    await client.createTopic('in-turn')
    const { producerId } = await client.ask('InitProducerId', { transactionalId: null })
    const at = (baseSequence: number) => batchOf(['a'], { producerId, producerEpoch: 0, baseSequence })
    const send = async (batch: Uint8Array) => nameOf(await client.produce('in-turn', batch))
    const refused = await Promise.all([at(4).fill(7, -1), at(5)].map(send))
    expect(refused).to.deep.equal(['CORRUPT_MESSAGE', 'OUT_OF_ORDER_SEQUENCE_NUMBER'])
    expect(await Promise.all([at(4), at(5)].map(send))).to.deep.equal(['NONE', 'NONE'])
  })

  it('with acks=0 get no response, outlive their connection, and end it if they fail', async () => {
    await client.createTopic('hasty')
    const frame = (topic: string) => requestFrame('Produce', { ...produceRequest(topic, batchOf(['a'])), acks: 0 }, 9)
    const hasty = await fixture.connect()
    hasty.socket.write(frame('hasty'))
    expect((await hasty.offsetAt('hasty', -1)).offset).to.equal(1)
    hasty.socket.end(Buffer.concat(Array<Buffer>(1100).fill(frame('hasty'))))
    await until('all are stored', async () => (await client.offsetAt('hasty', -1)).offset === 1101)
    expect(await (await fixture.connect()).exchange(frame('missing'))).to.equal(undefined)
  })

  it('wake a fetch of 1,000 partitions, for which nothing is parked in a shard', async () => {
    await client.createTopic('wide', 1000)
    const offsets = Array<number>(1000).fill(0)
    for (const partition of [999, 0, 999]) {
      const fetching = reader.fetch('wide', offsets, patient)
      await client.fetch('wide', offsets)
      await client.produce('wide', batchOf(['a']), partition)
      offsets[partition]!++
      const fetched = await fetching
      expect(fetched.map(({ highWatermark }) => highWatermark)).to.deep.equal(offsets)
      expect(valuesOf(fetched[partition])).to.deep.equal(['a'])
    }
    expect(await fixture.metric('fetch_parked_total{shard="0"}')).to.equal(0)
  })

  it('are held back until all partitions together have minBytes, or the time is over', async () => {
    await client.createTopic('enough', 2)
    const batch = batchOf(['a'])
    const fetching = reader.fetch('enough', [0, 0], { ...patient, minBytes: 3 * batch.length })
    for (const partition of [0, 0, 1]) await client.produce('enough', batch, partition)
    expect((await fetching).flatMap(valuesOf)).to.have.length(3)
    expect((await reader.fetch('enough', [2, 0], { maxWaitMs: 5, minBytes: 1e6 })).flatMap(valuesOf)).to.have.length(1)
  })

  it('come in bounded responses, from segments too, when a client asks for gigabytes', async () => {
    await client.createTopic('large', 4)
    const batch = batchOf(['x'.repeat(300_000)])
    await Promise.all(Array.from({ length: 40 }, (_, index) => client.produce('large', batch, index % 4)))
    const offsets = [0, 0, 0, 0]
    const counts = async (maxBytes: number) =>
      (await client.fetch('large', offsets, { maxBytes })).map((one) => valuesOf(one).length)
    expect(await counts(1)).to.deep.equal([1, 0, 0, 0])
    while (offsets.some((offset) => offset < 10)) {
      const got = await counts(2 ** 31 - 1)
      expect(got.reduce((sum, count) => sum + count)).to.be.within(1, 3)
      for (const [partition, count] of got.entries()) offsets[partition]! += count
    }
    await until('segments were read', async () => (await fixture.metric('cold_reads_total')) > 0)
  })

  it('that are gone or never came end a fetch at once', async () => {
    await client.createTopic('range')
    await client.produce('range', batchOf(['a', 'b']))
    await client.ask('DeleteRecords', { topics: [{ name: 'range', partitions: [{ partitionIndex: 0, offset: 1 }] }] })
    for (const offset of [-1, 0, 3, 2 ** 62]) {
      const [fetched] = await client.fetch('range', [offset], patient)
      expect(fetched).to.include({ errorCode: 1, logStartOffset: 1, highWatermark: 2 })
    }
    const fetching = reader.fetch('range', [2], patient)
    await client.ask('DeleteTopics', { topicNames: ['range'] }, 5)
    expect((await fetching).map(nameOf)).to.deep.equal(['UNKNOWN_TOPIC_OR_PARTITION'])
  })

  it('are found by time, also inside a compressed batch', async () => {
    await client.createTopic('times')
    const records = recordsOf([0, 10, 30, 20].map((timestampDelta) => ({ timestampDelta })))
    await client.produce('times', batchAround(gzipSync(records), { count: 4, codec: 1 }))
    expect(await client.offsetAt('times', baseTimestamp + 5)).to.include({ offset: 1, timestamp: baseTimestamp + 10 })
    const found = await Promise.all([-1, -2, -3, -4, -5, 2 ** 62].map((time) => client.offsetAt('times', time)))
    expect(found.map(({ offset }) => offset)).to.deep.equal([4, 0, 2, 0, -1, -1])
  })

  // It comes last, because the index of a topic of streams parks a fetch.
  it('are refused by internal topics and by topics of streams', async () => {
    await client.ask('FindCoordinator', { coordinatorKeys: ['group'] })
    await client.createTopic('chats', 1, { kind: 'streams' })
    for (const name of ['__consumer_offsets', 'chats']) {
      expect(nameOf(await client.produce(name, batchOf(['a'])))).to.equal('INVALID_TOPIC_EXCEPTION')
      const topics = [{ name, partitions: [{ partitionIndex: 0, offset: -1 }] }]
      expect((await client.ask('DeleteRecords', { topics })).topics[0]!.partitions[0]!.errorCode).not.to.equal(0)
    }
  })
})
