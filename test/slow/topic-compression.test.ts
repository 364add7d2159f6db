/**
 * A topic's compression.type, on a broker that applies it and on one that doesn't.
 * Runs on: the test process with brokers in it. Touches: temporary folders.
 */
import { randomBytes } from 'node:crypto'
import { gzipSync } from 'node:zlib'
import { expect } from 'chai'
import { codecNames, correctMaxTimestamp, forEachBatch } from '#core/storage/log/record-batch.js'
import { codecs, missingCodecsWarning } from '#src/broker/gateway/unpackers.js'
import { type Client, connect } from '#src/client/index.js'
import { codeOf } from '../support/gateway-fixture.js'
import { HttpClient } from '../support/http-client.js'
import type { KafkaClient } from '../support/kafka-client.js'
import { batchOf, KafkaFixture } from '../support/kafka-fixture.js'
import { consumeAll } from '../support/keyed-history.js'

const gzipped = {
  codec: 1,
  compress: (_: number, bytes: Uint8Array, start: number, end: number) => gzipSync(bytes.subarray(start, end)),
}

describe("a topic's compression.type", () => {
  let fixture: KafkaFixture
  let client: Client
  let kafka: KafkaClient
  let topicCount = 0

  function startWith(applyCompressionType: boolean): void {
    before(async () => {
      fixture = await KafkaFixture.start({ applyCompressionType })
      client = await connect({ server: fixture.broker.url })
      kafka = await fixture.connect()
    })
    after(async () => {
      kafka.close()
      await client.close()
      await fixture.broker.close()
    })
  }

  async function topicWith(type: string, more: Record<string, string> = {}): Promise<string> {
    const name = `topic-${++topicCount}`
    await client.admin().createTopic({ name, partitions: 1, configs: { 'compression.type': type, ...more } })
    return name
  }

  /** The codec of each stored batch, without markers. */
  async function codecsOf(topic: string): Promise<string[]> {
    const { records } = (await kafka.fetch(topic, [0]))[0]!
    const names: string[] = []
    forEachBatch(records!, 0, records!.length, (batch) => {
      expect(batch.validate()).to.equal('ok')
      if (!batch.isControl) names.push(codecNames[batch.codec]!)
    })
    return names
  }

  const valuesOf = async (topic: string) => (await consumeAll(client, { topic })).map(({ value }) => value)

  describe('by default', () => {
    startWith(false)

    it('is shown with the other settings, where it is set', async () => {
      const { configs } = await client.admin().describeTopic(await topicWith('zstd'))
      expect(configs).to.include({ 'compression.type': 'zstd' })
    })

    it('makes a broker name the packages that it lacks', () => {
      expect(missingCodecsWarning(codecs)).to.equal(undefined)
      const packerOf = (codec: number) => (codecNames[codec] === 'lz4' ? undefined : codecs.packerOf!(codec))
      expect(missingCodecsWarning({ packerOf })).to.include('lacks lz4.').and.include('`npm install lz4-napi@')
    })

    it('changes no batch, so every reader gets what the producer sent', async () => {
      const topic = await topicWith('zstd')
      await kafka.produce(topic, batchOf(['plain']))
      expect(await codecsOf(topic)).to.deep.equal(['none'])
    })
  })

  describe('with applyCompressionType', () => {
    startWith(true)

    for (const type of ['gzip', 'snappy', 'lz4', 'zstd', 'uncompressed']) {
      it(`stores what each protocol writes as ${type}`, async () => {
        const topic = await topicWith(type)
        const values = ['ours', 'packed', 'x'.repeat(200_000), 'of kafka', '42']
        await client.producer().send({ topic, value: values[0]! })
        await client.producer({ compression: 'lz4' }).send({ topic, value: values[1]! })
        await kafka.produce(topic, batchOf([values[2]!], gzipped))
        await kafka.produce(topic, batchOf([values[3]!]))
        const http = new HttpClient(fixture.broker.port)
        await http.ok(`POST /v1/topics/${topic}/records`, { value: 42 })
        expect(await codecsOf(topic)).to.deep.equal(values.map(() => type.replace('uncompressed', 'none')))
        expect(await valuesOf(topic)).to.deep.equal(values)
        expect(JSON.stringify(await http.ok(`GET /v1/topics/${topic}/records?from=earliest`))).to.include('of kafka')
      })
    }

    it('keeps the codec of the producer for `producer`', async () => {
      const topic = await topicWith('producer')
      for (const options of [{}, gzipped]) await kafka.produce(topic, batchOf(['one'], options))
      expect(await codecsOf(topic)).to.deep.equal(['none', 'gzip'])
    })

    it("keeps a busy producer's order, and its share of maxInFlightBytes", async () => {
      const topic = await topicWith('gzip', { 'max.message.bytes': '2000000' })
      const producer = client.producer()
      const values = Array.from({ length: 600 }, (_, index) => String(index).padEnd(100_000))
      for (const value of values) {
        producer.write({ topic, value })
        await producer.ready()
      }
      await producer.flush()
      expect([...new Set(await codecsOf(topic))]).to.deep.equal(['gzip'])
      expect((await valuesOf(topic)).map(Number)).to.deep.equal(values.map(Number))
    })

    it('stores a resent batch once, and hides an aborted transaction', async () => {
      const topic = await topicWith('lz4')
      const { producerId } = await kafka.ask('InitProducerId', {
        transactionalId: null,
        producerId: -1,
        producerEpoch: -1,
      })
      const batch = batchOf(['once'], { producerId, producerEpoch: 0, baseSequence: 0 })
      for (let count = 0; count < 2; count++) expect(await kafka.produce(topic, batch)).to.include({ baseOffset: 0 })
      const producer = client.producer({ transactionalId: 'packing' })
      const aborting = producer.transaction(async (tx) => {
        await tx.send({ topic, value: 'aborted' })
        throw new Error('abort')
      })
      expect(await aborting.catch(String)).to.include('abort')
      await producer.transaction(async (tx) => void tx.write({ topic, value: 'committed' }))
      expect(await valuesOf(topic)).to.deep.equal(['once', 'committed'])
      expect(await codecsOf(topic)).to.deep.equal(['lz4', 'lz4', 'lz4'])
    })

    it('refuses what it would refuse without the setting', async () => {
      const topic = await topicWith('gzip', { 'cleanup.policy': 'compact', 'max.message.bytes': '1000' })
      const plain = await topicWith('producer', { 'cleanup.policy': 'compact', 'max.message.bytes': '1000' })
      const [flipped, malformed] = [batchOf(['one']).slice(), batchOf(['one']).slice()]
      flipped[flipped.length - 2]! ^= 1
      malformed[61]! += 2
      correctMaxTimestamp(malformed, new DataView(malformed.buffer), 0, Date.now())
      for (const batch of [batchOf(['no key']), batchOf(['x'.repeat(2000)]), flipped, malformed, new Uint8Array(20)]) {
        const { errorCode } = await kafka.produce(plain, batch)
        expect(errorCode).to.not.equal(0)
        expect(await kafka.produce(topic, batch)).to.include({ errorCode })
      }
      const refused = await kafka.produce(
        await topicWith('gzip', { 'max.message.bytes': '1000' }),
        batchOf(['x'.repeat(2000)]),
      )
      expect(refused.errorCode).to.equal(codeOf('MESSAGE_TOO_LARGE'))
    })

    it('stores a batch as it came if the codec would make it too large', async () => {
      const unpacked = await topicWith('uncompressed', { 'max.message.bytes': '1000' })
      await kafka.produce(unpacked, batchOf(['x'.repeat(2000)], gzipped))
      expect(await codecsOf(unpacked)).to.deep.equal(['gzip'])
      const batch = batchOf([randomBytes(4).toString('hex')])
      const packed = await topicWith('gzip', { 'max.message.bytes': String(batch.length) })
      await kafka.produce(packed, batch)
      expect(await codecsOf(packed)).to.deep.equal(['none'])
    })
  })
})
