/**
 * A topic without delay.max.ms keeps a delay or refuses it, whichever way the record comes.
 * Runs on: the test process with a broker in it. Touches: a temporary folder.
 */
import { gzipSync } from 'node:zlib'
import { expect } from 'chai'
import { queueLimits } from '#core/base/config/queue-limits.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { delayHeader } from '#core/storage/log/delayed-record.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { type Client, connect } from '#src/client/index.js'
import { GrpcClient } from '../support/grpc-client.js'
import { KafkaFixture } from '../support/kafka-fixture.js'

const minuteMs = 60_000
const headers = { [delayHeader]: '' }
const inMinutes = (count: number): number => Date.now() + count * minuteMs

describe('a delayed record for a topic without delay.max.ms', () => {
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

  async function newTopic(configs: object = {}): Promise<string> {
    const name = `topic-${++topicCount}`
    await client.admin().createTopic({ name, configs })
    return name
  }

  for (const type of ['CreateTime', 'LogAppendTime']) {
    for (const compression of ['none', 'gzip', 'lz4', 'snappy'] as const) {
      it(`fails alone, with ${type} and compression ${compression}`, async () => {
        const topic = await newTopic({ 'message.timestamp.type': type })
        const producer = client.producer({ compression })
        const records = [
          { timestampMs: inMinutes(30), headers: { 'streambus-delaY': '' } },
          { timestampMs: inMinutes(30), headers },
          { timestampMs: inMinutes(-1), headers },
          { timestampMs: inMinutes(1000), headers },
          { timestampMs: inMinutes(30) },
        ]
        const sending = records.map((record) => producer.send({ topic, value: 'x'.repeat(500), ...record }))
        const outcomes = await Promise.all(sending.map((sent) => sent.catch((error) => error)))
        const refused = 'INVALID_TIMESTAMP'
        expect(outcomes.map(({ offset, name }) => offset ?? name)).to.deep.equal([0, refused, 1, refused, 2])
        for (const { message, remedy } of [outcomes[1], outcomes[3]]) {
          expect(message).to.include('takes no delayed jobs')
          expect(remedy).to.include('delay.max.ms')
        }
      })
    }
  }

  it("is named to Kafka's producers", async () => {
    const topic = await newTopic()
    const kafka = await fixture.connect()
    for (const codec of [0, 1]) {
      const builder = new RecordBatchBuilder()
      const delayed = [{ key: Buffer.from(delayHeader), value: null }]
      for (const own of [[], delayed, [], delayed]) builder.append(null, Buffer.from('job'), inMinutes(30), own)
      const batch = builder.finish({ codec, compress: (_, bytes, start, end) => gzipSync(bytes.subarray(start, end)) })
      const { errorCode, errorMessage, recordErrors } = await kafka.produce(topic, batch)
      expect(errorCode).to.equal(errorTable.INVALID_TIMESTAMP.code)
      expect(errorMessage).to.include('delay.max.ms')
      expect(recordErrors.map(({ batchIndex }) => batchIndex)).to.deep.equal([1, 3])
    }
  })

  it('is refused over HTTP', async () => {
    const answer = await fetch(`http://127.0.0.1:${fixture.broker.port}/v1/topics/${await newTopic()}/records`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify([{ value: 1, headers, timestamp: inMinutes(30) }]),
    })
    expect(answer.status).to.equal(400)
    expect(await answer.text()).to.match(/INVALID_TIMESTAMP[^]*delay\.max\.ms/)
  })

  it('is refused over gRPC', async () => {
    const grpc = new GrpcClient(fixture.broker.grpcAddress)
    const records = [{ value: 'job', timestampMs: inMinutes(30), headers: [{ key: delayHeader }] }]
    const failure = await grpc
      .all('Produce', { open: { topic: await newTopic() } }, { append: { number: 0, partitionCount: 1, records } })
      .catch((error) => error)
    grpc.close()
    expect(failure.name).to.equal('INVALID_TIMESTAMP')
    expect(failure.message).to.include('delay.max.ms')
  })

  it('waits for its time if it is due so soon that a clock may be ahead, and holds back no other', async () => {
    const topic = await newTopic()
    const started = new Map<unknown, number>()
    const stop = new AbortController()
    const queue = client.queue(topic)
    await queue.create()
    const working = queue.work({ signal: stop.signal }, ({ value }) => {
      if (started.set(value, Date.now()).size === 2) stop.abort()
    })
    const dueMs = Date.now() + queueLimits.clockSkewMs / 2
    const producer = client.producer()
    await Promise.all([
      producer.send({ topic, value: '"delayed"', timestampMs: dueMs, headers }),
      producer.send({ topic, value: '"from a clock that is ahead"', timestampMs: inMinutes(30) }),
    ])
    await working
    expect(started.get('delayed')).to.be.at.least(dueMs)
  })
})
