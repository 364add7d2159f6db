/**
 * Look-ups by time and LogAppendTime, through every protocol of a running broker.
 * Runs on: the test process. Touches: a broker with a temporary folder.
 */
import { gzipSync } from 'node:zlib'
import { expect } from 'chai'
import { BatchAttribute, RecordBatchView } from '#core/storage/log/record-batch.js'
import { type Client, connect } from '#src/client/index.js'
import { baseTimestamp, batchAround, recordsOf } from '../support/faulty-batches.js'
import type { KafkaClient } from '../support/kafka-client.js'
import { batchOf, KafkaFixture } from '../support/kafka-fixture.js'

describe('the times of records', () => {
  let fixture: KafkaFixture
  let kafka: KafkaClient
  let client: Client

  before(async () => {
    fixture = await KafkaFixture.start()
    kafka = await fixture.connect()
    client = await connect(fixture.broker.url)
  })

  after(async () => {
    await client.close()
    await fixture.broker.close()
  })

  const recordsUrl = (topic: string) => `http://127.0.0.1:${fixture.broker.port}/v1/topics/${topic}/records`

  async function overHttp(topic: string, query: string): Promise<{ offset: number; timestamp: number }[]> {
    const page = await (await fetch(`${recordsUrl(topic)}?${query}`)).json()
    return (page as { items: [] }).items
  }

  async function offsetAt(topic: string, at: number | 'max-timestamp'): Promise<number> {
    const [found] = await client.admin().listOffsets(topic, typeof at === 'number' ? { timestampMs: at } : at)
    expect((await kafka.offsetAt(topic, typeof at === 'number' ? at : -3)).offset).to.equal(found!.offset)
    return found!.offset
  }

  for (const compression of ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const) {
    // Such a topic's records are in segments at once; the others stay in the journal.
    for (const flush of ['commit', 'os']) {
      it(`find the exact record with ${compression} and flush ${flush}, and never a deleted one`, async () => {
        const topic = `${compression}-${flush}`
        await client.admin().createTopic({ name: topic, configs: { flush } })
        const producer = client.producer({ compression })
        const start = Date.now() - 1000
        for (const times of [
          [10, 20, 90, 30, 50, 40],
          [45, 60, 55],
        ]) {
          const value = 'a'.repeat(500)
          await Promise.all(times.map((time) => producer.send({ topic, value, timestampMs: start + time })))
        }
        const found = () =>
          Promise.all([start + 15, start + 52, start + 70, 'max-timestamp' as const].map((at) => offsetAt(topic, at)))
        expect(await found()).to.deep.equal([1, 2, 2, 2])
        expect((await overHttp(topic, `from=${new Date(start + 15).toISOString()}`))[0]).to.include({ offset: 1 })
        await client.admin().deleteRecords(topic, 0, 3)
        expect(await found()).to.deep.equal([3, 7, -1, 7])
        await client.admin().deleteRecords(topic, 0, 'latest')
        expect(await found()).to.deep.equal([-1, -1, -1, -1])
      })
    }
  }

  it("are the broker's with LogAppendTime, however they are written and read", async () => {
    const topic = 'appended'
    const configs = { 'message.timestamp.type': 'LogAppendTime', 'key.index': 'latest' }
    await client.admin().createTopic({ name: topic, configs })
    const startMs = Date.now()
    const records = recordsOf([{}, { timestampDelta: 2 ** 42 }])
    await kafka.produce(topic, batchAround(gzipSync(records), { count: 2, codec: 1 }))
    await client.producer().send({ topic, key: 'k', value: 'binary', timestampMs: -1 })
    const body = JSON.stringify({ value: 'http', timestamp: baseTimestamp })
    await fetch(recordsUrl(topic), { method: 'POST', headers: { 'content-type': 'application/x-ndjson' }, body })
    const times = (await overHttp(topic, 'from=earliest')).map(({ timestamp }) => timestamp)
    expect(times).to.have.length(4)
    for (const time of times) expect(time).to.be.within(startMs, Date.now())
    const read: number[] = []
    for await (const batch of client.consumer({ topic, from: { timestampMs: startMs } })) {
      for (const { timestampMs } of batch) read.push(timestampMs)
      if (read.length === times.length) break
    }
    expect(read).to.deep.equal(times)
    expect(await offsetAt(topic, Date.now() + 60_000)).to.equal(-1)
  })

  it("are in Kafka's answer with LogAppendTime, also for a batch that comes again", async () => {
    await kafka.createTopic('answered')
    const { producerId } = await kafka.ask('InitProducerId', { transactionalId: null })
    const send = (baseSequence: number) =>
      kafka.produce('answered', batchOf(['a'], { producerId, producerEpoch: 0, baseSequence }))
    expect((await send(0)).logAppendTimeMs).to.equal(-1)
    await client.admin().alterTopicConfig('answered', { 'message.timestamp.type': 'LogAppendTime' })
    const { logAppendTimeMs } = await send(1)
    const [fetched] = await kafka.fetch('answered', [1])
    const batch = new RecordBatchView(fetched!.records!)
    expect([batch.validate(), batch.attributes, batch.maxTimestamp]).to.deep.equal([
      'ok',
      BatchAttribute.logAppendTime,
      logAppendTimeMs,
    ])
    expect(await send(1)).to.include({ baseOffset: 1, logAppendTimeMs })
  })
})
