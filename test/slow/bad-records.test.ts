/**
 * One bad record fails only itself: random good and bad records through a real broker, over connections that break.
 * Runs on: the test process with a broker in it. Touches: a temporary folder.
 */
import { gzipSync } from 'node:zlib'
import { expect } from 'chai'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { type Client, connect, type DeliveryReport, type ProducerRecord } from '#src/client/index.js'
import { type Random, seedOfRun, withSeedAsync } from '../../bench/support/random.js'
import { GrpcClient } from '../support/grpc-client.js'
import { KafkaFixture } from '../support/kafka-fixture.js'
import { BareRegistry } from '../support/schema-fixture.js'
import { TcpProxy } from '../support/tcp-proxy.js'

const dayMs = 86_400_000
const configs = {
  'schema.validation': 'value',
  'cleanup.policy': 'compact',
  'max.message.bytes': 30_000,
  'message.timestamp.before.max.ms': dayMs,
}
const schema = { type: 'object', properties: { n: { type: 'integer', minimum: 0 } } }
const good = (n: number) => ({ key: `${n}`, value: `{"n":${n}}` })

/** Each makes record `n` bad, and says what its error must be. */
const faults: ((n: number, random: Random) => [Partial<ProducerRecord>, name: string, words: string])[] = [
  (n) => [{ value: `{"n":-${n + 1}}` }, 'INVALID_RECORD', `n: -${n + 1} is less`],
  () => [{ key: null }, 'INVALID_RECORD', 'the record is without a key'],
  (n) => [{ timestampMs: Date.now() + dayMs + n }, 'INVALID_TIMESTAMP', "the record's timestamp"],
  (n) => [{ timestampMs: n }, 'INVALID_TIMESTAMP', "the record's timestamp"],
  (_, random) => [{ value: `{"pad":"${random.hex(70_000)}"}` }, 'MESSAGE_TOO_LARGE', 'a record of'],
  () => [{ headers: Array.from({ length: 10_001 }, () => ['', null]) }, 'INVALID_RECORD', '10,000 headers'],
]

describe('a bad record', () => {
  let fixture: KafkaFixture
  let client: Client
  let topicCount = 0

  before(async () => {
    fixture = await KafkaFixture.start({ grpcPort: 0 })
    client = await connect({ server: fixture.broker.url })
  })
  after(async () => {
    await client.close()
    await fixture.broker.close()
  })

  async function newTopic(partitions = 1, own: object = configs): Promise<string> {
    const name = `topic-${++topicCount}`
    await client.admin().createTopic({ name, partitions, configs: own })
    await new BareRegistry(fixture.broker.port).add(`${name}-value`, schema, { schemaType: 'JSON' })
    return name
  }

  async function read(topic: string): Promise<{ partition: number; offset: number; n: number }[]> {
    const stored = []
    for await (const record of client.consumer({ topic, from: 'earliest', untilEnd: true }).records())
      stored.push({ partition: record.partition, offset: record.offset, n: record.json().n })
    return stored.sort((one, other) => one.partition - other.partition)
  }

  for (const options of [{}, { compression: 'gzip' }, { idempotent: false }]) {
    it(`fails alone, and the others are stored once and in order: ${JSON.stringify(options)}`, () =>
      withSeedAsync(seedOfRun(), 'npm test -- test/slow/bad-records.test.ts', async (random) => {
        const topic = await newTopic(2)
        const cuts = 'idempotent' in options ? 0 : 6
        const proxy: TcpProxy = await TcpProxy.start(fixture.broker.port, () =>
          proxy.faultCount < cuts ? { cutAfterBytesDown: random.between(1000, 2500) } : {},
        )
        const own = await connect({ server: proxy.address })
        const producer = own.producer({ batchBytes: random.between(200, 3000), ...options })
        const expected: object[] = []
        const checks: Promise<unknown>[] = []
        const ends = [0, 0]
        for (let n = 0; n < 1200; n++) {
          const partition = random.below(2)
          const isBad = random.chance([0.01, 0.1, 0.6][Math.floor(n / 100) % 3]!)
          const [fault, name, words] = isBad ? faults[random.below(n % 10 === 0 ? 6 : 4)]!(n, random) : []
          const sent = producer.send({ topic, partition, ...good(n), ...fault }).catch((error) => error)
          const offset = isBad ? -1 : ends[partition]!++
          if (!isBad) expected.push({ partition, offset, n })
          checks.push(
            sent.then((outcome) => {
              if (!isBad) return expect(outcome, `record ${n}`).to.deep.equal({ topic, partition, offset })
              expect(outcome, `record ${n}`).to.include({ name, retriable: false })
              return expect(outcome.message).to.include(words).and.not.include('of the batch')
            }),
          )
          if (random.chance(0.01)) await sent
        }
        try {
          await Promise.all(checks)
        } finally {
          await own.close()
          await proxy.stop()
        }
        expect(await read(topic)).to.deep.equal(expected.sort((one, other) => one.partition - other.partition))
        expect(proxy.faultCount).to.equal(cuts)
      }))
  }

  it('is reported in order, also among more bad records than one refusal names', async () => {
    const topic = await newTopic(1, { 'cleanup.policy': 'compact' })
    const reports: DeliveryReport[] = []
    const producer = client.producer({ batchBytes: 500_000, onDelivery: (report) => reports.push(report) })
    for (let n = 0; n < 3600; n++) producer.write({ topic, ...good(n), ...(n % 3 === 2 && { key: null }) })
    await producer.close()
    const outcomes = reports.flatMap(({ baseOffset, recordCount, error }) =>
      Array.from({ length: recordCount }, (_, index) => error?.name ?? baseOffset + index),
    )
    expect(outcomes).to.deep.equal(
      Array.from({ length: 3600 }, (_, n) => (n % 3 === 2 ? 'INVALID_RECORD' : n - Math.floor(n / 3))),
    )
  })

  it('fails its whole transaction', async () => {
    const topic = await newTopic()
    const producer = client.producer({ transactionalId: 'all-or-none' })
    const records = [good(0), good(-1), good(2)].map((record) => ({ topic, ...record }))
    const failure = await producer.transaction((tx) => records.forEach((one) => tx.write(one))).catch((error) => error)
    expect(failure.name).to.equal('INVALID_RECORD')
    expect(await read(topic)).to.deep.equal([])
  })

  it("is named to Kafka's clients, with all others that break the same rule", async () => {
    const topic = await newTopic()
    const kafka = await fixture.connect()
    for (const codec of [0, 1]) {
      for (const [index, errorCode] of [87, 87, 32, 32].entries()) {
        const builder = new RecordBatchBuilder()
        for (let n = 0; n < 12; n++) {
          const { key, value, timestampMs } = { ...good(n), ...([1, 2, 11].includes(n) && faults[index]!(n)[0]) }
          builder.append(key && Buffer.from(key), Buffer.from(value), timestampMs ?? Date.now(), [])
        }
        const batch = builder.finish({
          codec,
          compress: (_, bytes, start, end) => gzipSync(bytes.subarray(start, end)),
        })
        const answer = await kafka.produce(topic, batch)
        expect(answer.errorCode).to.equal(errorCode)
        expect(answer.recordErrors.map(({ batchIndex }) => batchIndex)).to.deep.equal([1, 2, 11])
        expect(answer.recordErrors[2].batchIndexErrorMessage).to.include(faults[index]!(11)[2])
      }
    }
  })

  describe('over gRPC', () => {
    let grpc: GrpcClient
    before(() => (grpc = new GrpcClient(fixture.broker.grpcAddress)))
    after(() => grpc.close())
    const append = (number: number, keys: (string | undefined)[], skips: number[] = []) => ({
      append: {
        number,
        partitionCount: 1,
        records: keys.map((key) => ({ ...(key && { key }), value: `${number}${key ?? '-'}` })),
        skips,
      },
    })

    it("ends the call of a client that can't resend", async () => {
      const topic = await newTopic(1, { 'cleanup.policy': 'compact' })
      const failure = await grpc
        .all('Produce', { open: { topic } }, append(0, ['a', undefined]))
        .catch((error) => error)
      expect(failure).to.include({ status: 3, name: 'INVALID_RECORD' })
    })

    it('fails alone if it exceeds a limit that was lowered during the call', async () => {
      const topic = await newTopic(1, {})
      const call = grpc.open('Produce', { open: { topic, canResend: true } })
      await call.take('opened')
      await client.admin().alterTopicConfig(topic, { 'max.message.bytes': 1024 })
      const keys = ['a', 'x'.repeat(600), 'b']
      const { skips, refusals } = await call.send(append(0, keys)).take('resend')
      expect(refusals).to.have.length(1)
      expect(refusals[0]).to.nested.include({ index: 1, 'problem.name': 'MESSAGE_TOO_LARGE' })
      expect(refusals[0].problem.message).to.not.contain('may be stored')
      expect((await call.send(append(0, keys, skips)).take('appended')).places.offsets).to.deep.equal([0, -1, 1])
      await call.finish()
    })

    it('loses and repeats nothing if it was stored before the rules changed, and the answer was lost', async () => {
      const topic = await newTopic(1, {})
      const large = 'x'.repeat(600)
      const first = [append(0, ['a', large, 'b']), append(1, [large, 'd'])]
      const [{ opened }] = await grpc.all('Produce', { open: { topic } }, ...first)
      await client.admin().alterTopicConfig(topic, { 'max.message.bytes': 1024 })
      const open = [...first, append(2, ['c'])]
      const call = grpc.open('Produce', { open: { topic, ...opened, canResend: true } }, ...open)
      for (const number of [0, 1]) {
        const { skips, refusals } = await call.take('resend')
        expect(refusals.map(({ index }) => index)).to.deep.equal([1 - number])
        expect(refusals[0].problem.message).to.contain('may be stored')
        open[number]!.append.skips = skips
        await call.send(...open.slice(number)).take('appended')
      }
      expect((await call.take('appended')).places.offsets).to.deep.equal([5])
      await call.finish()
      expect(await grpc.values(topic)).to.deep.equal(['0a', `0${large}`, '0b', `1${large}`, '1d', '2c'])
    })

    it('is acknowledged if its partition recognises the repeat', async () => {
      const topic = await newTopic(1, {})
      const keyless = append(0, ['a', undefined])
      const [{ opened }] = await grpc.all('Produce', { open: { topic } }, keyless)
      await client.admin().alterTopicConfig(topic, { 'cleanup.policy': 'compact' })
      const [, { appended }] = await grpc.all('Produce', { open: { topic, ...opened, canResend: true } }, keyless)
      expect(appended.places.offsets).to.deep.equal([0, 1])
    })
  })
})
