/**
 * Fetch sessions, and reading ahead for a consumer that lags.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { errorNameOf } from '#core/base/errors/error-table.js'
import { zeroUuid } from '#core/wire/kafka/kafka-wire.js'
import { until } from '../../support/cluster-fixture.js'
import { byName, fetchRequest, type KafkaClient, type RequestOf } from '../../support/kafka-client.js'
import { batchOf, KafkaFixture, valuesOf } from '../../support/kafka-fixture.js'
import { Random } from '../../../bench/support/random.js'

const sessionNotFound = 70
const invalidEpoch = 71
const topicIdError = 106

/** Sends only what has changed, as Kafka's clients do. */
class Session {
  id = 0
  epoch = 0
  private readonly client: KafkaClient
  private readonly topic: string

  constructor(client: KafkaClient, topic: string) {
    this.client = client
    this.topic = topic
  }

  async fetch(offsets: Record<number, number> = {}, fields: Partial<RequestOf<'Fetch'>> = {}, version = byName) {
    const [usual] = fetchRequest(this.topic, [0]).topics!
    const partitions = Object.entries(offsets).map(([partition, fetchOffset]) => ({
      ...usual!.partitions[0]!,
      partition: Number(partition),
      fetchOffset,
    }))
    const topics = partitions.length === 0 ? [] : [{ ...usual!, partitions }]
    const request = { minBytes: 1, topics, sessionId: this.id, sessionEpoch: this.epoch, ...fields }
    const { errorCode, sessionId, responses } = await this.client.ask('Fetch', request, version)
    if (errorCode === 0) [this.id, this.epoch] = [sessionId, this.epoch + 1]
    const answers = responses.flatMap((one) => one.partitions)
    const values = Object.fromEntries(answers.map((answer) => [answer.partitionIndex, valuesOf(answer)]))
    return { errorCode, answers, values }
  }
}

const atZero = (count: number) => Object.fromEntries(Array.from({ length: count }, (_, index) => [index, 0]))

describe("Kafka's consumers", () => {
  let fixture: KafkaFixture
  let writer: KafkaClient
  let reader: KafkaClient

  before(async () => {
    fixture = await KafkaFixture.start({ shards: 2, journalMemoryBytes: 4 << 20 })
    writer = await fixture.connect()
  })
  beforeEach(async () => {
    reader = await fixture.connect()
  })
  afterEach(() => reader.close())
  after(() => fixture.broker.close())

  describe('in a fetch session', () => {
    it('hear of all partitions at first, and then only of those with news', async () => {
      await writer.createTopic('news', 3)
      const session = new Session(reader, 'news')
      expect((await session.fetch(atZero(3))).values).to.deep.equal({ 0: [], 1: [], 2: [] })
      expect(session.id).to.be.above(0)
      expect((await session.fetch()).values).to.deep.equal({})
      const waiting = session.fetch({}, { maxWaitMs: 30_000 })
      await writer.produce('news', batchOf(['a']), 2)
      expect((await waiting).values).to.deep.equal({ 2: ['a'] })
      expect((await session.fetch()).values, 'an offset that stays').to.deep.equal({ 2: ['a'] })
      expect((await session.fetch({ 2: 1 })).values).to.deep.equal({})
      expect((await session.fetch({ 2: 0 })).values, 'a seek').to.deep.equal({ 2: ['a'] })
      const forgottenTopicsData = [{ topic: 'news', topicId: zeroUuid, partitions: [2] }]
      expect((await session.fetch({}, { forgottenTopicsData })).values).to.deep.equal({})
    })

    it('are refused with a wrong id, epoch or way to name topics, and after they closed it', async () => {
      await writer.createTopic('refused')
      const session = new Session(reader, 'refused')
      await session.fetch({ 0: 0 })
      const { id: sessionId } = session
      expect((await session.fetch({}, { sessionId: sessionId ^ 1 })).errorCode).to.equal(sessionNotFound)
      expect((await session.fetch({}, { sessionEpoch: 2 })).errorCode).to.equal(invalidEpoch)
      expect((await session.fetch({}, {}, byName + 1)).errorCode).to.equal(topicIdError)
      expect((await writer.ask('Fetch', { sessionId, sessionEpoch: 1 }, byName)).errorCode).to.equal(sessionNotFound)
      expect((await session.fetch()).errorCode).to.equal(0)
      await session.fetch({}, { sessionEpoch: -1 })
      expect(session.id).to.equal(0)
      expect((await session.fetch({}, { sessionId, sessionEpoch: 2 })).errorCode).to.equal(sessionNotFound)
    })

    it('hear that a quiet topic was deleted, in every response', async () => {
      await writer.createTopic('deleted')
      const session = new Session(reader, 'deleted')
      await session.fetch({ 0: 0 })
      await writer.ask('DeleteTopics', { topics: [{ name: 'deleted', topicId: zeroUuid }] })
      for (let count = 0; count < 2; count++) {
        const { answers } = await session.fetch({}, { maxWaitMs: 30_000 })
        expect(answers.map(({ errorCode }) => errorNameOf(errorCode))).to.deep.equal(['UNKNOWN_TOPIC_OR_PARTITION'])
      }
    })

    it('get the partitions in turn when a response holds only one', async () => {
      await writer.createTopic('turns', 3)
      for (const partition of [0, 1, 2]) await writer.produce('turns', batchOf(['a']), partition)
      const session = new Session(reader, 'turns')
      const served = []
      for (const offsets of [atZero(3), {}, {}, {}]) {
        const { answers } = await session.fetch(offsets, { maxBytes: 1 })
        served.push(...answers.filter(({ records }) => records!.length > 0).map((one) => one.partitionIndex))
      }
      expect(served).to.deep.equal([0, 1, 2, 0])
    })

    it('get every record once, while records arrive between and during their fetches', async () => {
      const random = new Random(29)
      const [partitionCount, recordCount] = [12, 200]
      await writer.createTopic('history', partitionCount)
      const written = Array.from({ length: partitionCount }, (): string[] => [])
      const read = written.map((): string[] => [])
      const write = async () => {
        for (let count = 0; count < recordCount; count++) {
          const partition = random.between(0, partitionCount - 1)
          written[partition]!.push(String(count))
          await writer.produce('history', batchOf([String(count)]), partition)
        }
      }
      const writing = write()
      const session = new Session(reader, 'history')
      for (let moved = atZero(partitionCount); read.flat().length < recordCount;) {
        const { answers } = await session.fetch(moved, { maxWaitMs: 30_000, maxBytes: random.pick([1, 1e6]) })
        const served = answers.filter(({ records }) => records!.length > 0)
        moved = Object.fromEntries(
          served.map((one) => [one.partitionIndex, read[one.partitionIndex]!.push(...valuesOf(one))]),
        )
      }
      await writing
      expect(read).to.deep.equal(written)
    })

    it('get none while the sessions hold too many partitions', async () => {
      const half = fixedLimits.kafkaSessionPartitions / 2 + 1
      const [first, second] = [new Session(reader, 'missing'), new Session(writer, 'missing')]
      await first.fetch(atZero(half))
      expect((await second.fetch(atZero(half))).answers).to.have.length(half)
      expect([first.id > 0, second.id]).to.deep.equal([true, 0])
      await first.fetch({}, { sessionEpoch: -1 })
      await second.fetch(atZero(half), { sessionEpoch: 0 })
      expect(second.id).to.be.above(0)
      await second.fetch({}, { sessionEpoch: -1 })
    })
  })

  describe('that lag', () => {
    const batchCount = 40
    const valueAt = (offset: number): string => String(offset).padEnd(200_000, '.')
    const offsetsIn = (answer: Parameters<typeof valuesOf>[0]) => valuesOf(answer).map((text) => Number.parseInt(text))
    const fetchAt = async (topic: string, offset: number, maxBytes = 450_000) =>
      (await reader.fetch(topic, [offset], { maxBytes }))[0]!
    const fill = async (topic: string, count: number, client = writer) => {
      await client.createTopic(topic)
      for (let offset = 0; offset < count; offset++) await client.produce(topic, batchOf([valueAt(offset)]))
    }
    before(() => fill('lag', batchCount))

    it('have their next records read before they ask', async () => {
      const readBytes = () => fixture.metric('cold_read_bytes_total')
      const before = await readBytes()
      expect(offsetsIn(await fetchAt('lag', 0))).to.deep.equal([0, 1])
      await until(async () => (await readBytes()) - before > 800_000)
      for (let offset = 2; offset < batchCount; offset += 2) {
        expect(offsetsIn(await fetchAt('lag', offset))).to.deep.equal([offset, offset + 1])
      }
      expect((await readBytes()) - before, 'no batch is read twice').to.be.below(batchCount * 201_000)
    })

    it('get several responses from one read', async () => {
      // Metrics appear with a delay, so the reads of other tests must not count.
      const own = await KafkaFixture.start({ journalMemoryBytes: 4 << 20 })
      try {
        const client = await own.connect()
        await fill('lag', batchCount, client)
        for (let offset = 0; offset < 9; offset++) {
          expect((await client.fetch('lag', [offset], { maxBytes: 250_000 })).map(offsetsIn)).to.deep.equal([[offset]])
        }
        await until(async () => (await own.metric('cold_read_bytes_total')) > 9 * 200_000)
        expect(await own.metric('cold_reads_total'), 'of 1, 1, 4 and 4 batches').to.equal(4)
      } finally {
        await own.broker.close()
      }
    })

    it('hear of new records, a new start and a deletion while they use up a read', async () => {
      await fill('changing', 12)
      for (const offset of [0, 1, 2]) await fetchAt('changing', offset, 250_000)
      await writer.produce('changing', batchOf(['new']))
      expect((await fetchAt('changing', 3, 250_000)).highWatermark).to.equal(13)
      await writer.ask('DeleteRecords', {
        topics: [{ name: 'changing', partitions: [{ partitionIndex: 0, offset: 5 }] }],
      })
      const trimmed = await fetchAt('changing', 4, 250_000)
      expect([errorNameOf(trimmed.errorCode), valuesOf(trimmed)]).to.deep.equal(['OFFSET_OUT_OF_RANGE', []])
      await writer.ask('DeleteTopics', { topics: [{ name: 'changing', topicId: zeroUuid }] })
      expect(errorNameOf((await fetchAt('changing', 4)).errorCode)).to.equal('UNKNOWN_TOPIC_OR_PARTITION')
    })

    it("get another partition's new record in the next response", async () => {
      await writer.createTopic('mixed', 2)
      for (let offset = 0; offset < 8; offset++) await writer.produce('mixed', batchOf([valueAt(offset)]))
      const fetchBoth = (offset: number) => reader.fetch('mixed', [offset, 0], { maxBytes: 250_000 })
      for (const offset of [0, 1, 2]) await fetchBoth(offset)
      await writer.produce('mixed', batchOf(['0']), 1)
      expect((await fetchBoth(3)).map(offsetsIn)).to.deep.equal([[3], [0]])
    })

    it('get every batch of several partitions in order, within limits that keep changing', async () => {
      const random = new Random(56)
      const count = 150
      await writer.createTopic('uneven', 3)
      for (let index = 0; index < 3 * count; index++) {
        await writer.produce('uneven', batchOf([String(index).padEnd(random.pick([9, 5000, 120_000]), '.')]), index % 3)
      }
      for (const offsets = [0, 0, 0]; Math.min(...offsets) < count;) {
        const maxBytes = random.pick([150_000, 300_000, 300_000, 1_500_000])
        const answers = await reader.fetch('uneven', offsets, { maxBytes })
        expect(answers.reduce((sum, { records }) => sum + records!.length, 0)).to.be.within(1, maxBytes)
        for (const [partition, answer] of answers.entries()) {
          expect(answer.records!.length).to.be.at.most(1 << 20)
          for (const index of offsetsIn(answer)) expect(index).to.equal(3 * offsets[partition]!++ + partition)
        }
      }
    })

    it('get what they ask for after a seek', async () => {
      await fetchAt('lag', 0)
      expect(offsetsIn(await fetchAt('lag', 7))).to.deep.equal([7, 8])
    })

    it('get no more than a smaller limit', async () => {
      await fetchAt('lag', 0)
      expect(offsetsIn(await fetchAt('lag', 2, 250_000))).to.deep.equal([2])
    })

    it('get no records that were deleted meanwhile', async () => {
      await fill('trimmed', 5)
      await fetchAt('trimmed', 0)
      await writer.ask('DeleteRecords', {
        topics: [{ name: 'trimmed', partitions: [{ partitionIndex: 0, offset: 4 }] }],
      })
      const answer = await fetchAt('trimmed', 2)
      expect([errorNameOf(answer.errorCode), valuesOf(answer)]).to.deep.equal(['OFFSET_OUT_OF_RANGE', []])
    })
  })
})
