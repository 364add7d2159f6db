/**
 * Tracing in the broker, with a stand-in for the worker. test/tracing has the real one.
 * Runs on: the test process.
 */
import { EventEmitter } from 'node:events'
import { expect } from 'chai'
import { brokerConfigOf } from '#core/base/config/broker-config.js'
import { tracingLimits } from '#core/base/config/tracing-limits.js'
import { traceHeadersOf } from '#core/frontend/tracing/request-headers.js'
import { SampledRecords } from '#core/frontend/tracing/sampled-records.js'
import { SpanBudget } from '#core/frontend/tracing/span-budget.js'
import type { StoreSpan } from '#core/frontend/tracing/tracing-messages.js'
import { batchHeaderBytes } from '#core/storage/log/record-batch.js'
import { tracesUrlOf } from '#src/broker/config/tracing-settings.js'
import { type BrokerOptions, startBroker } from '#src/broker/start-broker.js'
import { type StartWorker, workersIn } from '#src/broker/test-hooks.js'
import { TracingProxy } from '#src/broker/threads/tracing-proxy.js'
import { findWorkers } from '#src/broker/worker-files.js'
import { HttpClient } from '../../support/http-client.js'
import { KafkaFixture } from '../../support/kafka-fixture.js'
import { batchWith, malformedParentsOf, newTrace } from '../../support/tracing.js'

const tracingEndpoint = 'http://127.0.0.1:4318'
const { traceId, traceparent } = newTrace()

class FakeWorker extends EventEmitter {
  readonly spans: StoreSpan[] = []
  readonly terminate = async () => this.emit('exit')

  postMessage(spans: StoreSpan[]): void {
    this.spans.push(...spans)
    setImmediate(() => this.emit('message', {}))
  }
}

describe('trace headers', () => {
  const scan = (batch: Uint8Array, maxCount = 100) =>
    new SampledRecords(maxCount).scan(batch, batchHeaderBytes, batch.length)

  it('count if they are valid and sampled', () => {
    const notText = Buffer.from(traceparent).fill(255, 3, 5)
    const ignored = [undefined, null, notText, newTrace('00').traceparent, newTrace('0a').traceparent]
    const sampled = [traceparent, newTrace('0b').traceparent, `${traceparent.replace('00', '01')}-more`]
    const { records } = scan(batchWith([...ignored, ...malformedParentsOf(traceId), ...sampled]))
    expect(records.map(({ traceParent }) => traceParent)).to.deep.equal(sampled)
    expect(scan(batchWith(sampled), 1).skippedCount).to.equal(2)
  })

  it('are searched without an error, whichever byte of a batch is damaged', () => {
    const batch = batchWith([traceparent, undefined, traceparent])
    for (let at = batchHeaderBytes; at < batch.length; at++) {
      for (const byte of [0, 1, 126, 255]) expect(scan(batch.with(at, byte)).records.length).to.be.below(3)
    }
  })

  it('are not copied from a request if they are malformed or too long', () => {
    const copied = (headers: Record<string, string>) =>
      traceHeadersOf({ header: (name) => headers[name] }, { tracingEndpoint })
    for (const text of malformedParentsOf(traceId))
      expect(copied({ traceparent: text, tracestate: 'a=1' }), text).to.be.empty
    const tracestate = 'a='.padEnd(tracingLimits.headerBytes, '1')
    expect(copied({ traceparent, tracestate })).to.have.length(2)
    expect(copied({ traceparent, tracestate: `${tracestate}1` })).to.have.length(1)
  })
})

describe('the settings of tracing', () => {
  it('take a base URL or the whole one', () => {
    for (const path of ['', '/', '/v1/traces', '/v1/traces/'])
      expect(tracesUrlOf(tracingEndpoint + path)).to.equal(`${tracingEndpoint}/v1/traces`)
  })

  it('refuse other URLs without repeating them', async () => {
    const wrong = {
      tracingEndpoint: ['localhost:4318/hush', 'grpc://localhost/hush', 'http://localhost:hush'],
      tracingLink: ['javascript:hush({traceId})', 'http://localhost/hush', 'http://me:hush@localhost/{traceId}'],
    }
    for (const [key, values] of Object.entries(wrong)) {
      for (const value of values) {
        const error = await startBroker({ temporary: true, port: 0, [key]: value }).then(
          (broker) => broker.close(),
          String,
        )
        expect(error).to.contain(key).and.not.contain('hush')
      }
    }
  })
})

describe('spans', () => {
  it('are limited per second for all threads, and one principal leaves some for the others', () => {
    const budget = new SpanBudget()
    budget.refill(100)
    expect([budget.take('a', 500, 7), budget.take('a', 1, 0)]).to.deep.equal([90, 0])
    expect(new SpanBudget(budget.memory).take('b', 10, 0)).to.equal(9)
    expect(budget.takeDroppedCount()).to.equal(419)
    budget.refill(100)
    expect(budget.leftFor('a')).to.equal(90)
  })

  it('wait in a limited queue, and get a new worker if theirs has ended', async () => {
    const workers: FakeWorker[] = []
    const startWorker = () => workers[workers.push(new FakeWorker()) - 1]
    const config = brokerConfigOf({ tracingEndpoint })
    const proxy = new TracingProxy({ config, startWorker, image: () => ({}), log: { warn: () => undefined } })
    proxy.add(Array(tracingLimits.waitingSpans + 5).fill({}))
    await Promise.all([proxy.flush(), workers[0].terminate()])
    await proxy.stop()
    const counts = Object.fromEntries(proxy.samples().map(({ labels, value }) => [labels?.reason ?? 'exported', value]))
    expect(counts).to.deep.equal({
      exported: workers[1].spans.length,
      rate: 0,
      queue: 5,
      collector: workers[0].spans.length,
    })
  })
})

describe('HTTP requests with a traceparent', () => {
  let worker: FakeWorker | undefined
  let fixture: KafkaFixture
  let http: HttpClient

  async function start(options: BrokerOptions): Promise<void> {
    worker = undefined
    const startWorker: StartWorker = (name, given) =>
      name === 'tracing' ? (worker = new FakeWorker()) : workersIn(findWorkers())(name, given)
    fixture = await KafkaFixture.start({ kafkaPort: -1, testHooks: { startWorker }, ...options })
    http = new HttpClient(fixture.broker.port)
    await http.ok('POST /v1/topics', { name: 't', partitions: 1, configs: { 'max.message.bytes': '2000' } })
  }
  afterEach(() => {
    delete process.env['OTEL_EXPORTER_OTLP_ENDPOINT']
    return fixture.broker.close()
  })

  const post = (body: unknown, headers = {}) => http.ok('POST /v1/topics/t/records', body, { traceparent, ...headers })
  const storedHeaders = async (topic: string) =>
    (await http.ok(`GET /v1/topics/${topic}/records`)).items.map(({ headers }) => headers)

  it('change nothing without tracingEndpoint, whatever the OTEL variables say', async () => {
    process.env['OTEL_EXPORTER_OTLP_ENDPOINT'] = tracingEndpoint
    await start({})
    await post({ value: 1 })
    expect(await storedHeaders('t')).to.deep.equal([{}])
    expect(worker).to.equal(undefined)
    const preflight = await http.send('OPTIONS /v1/topics/t/records')
    expect(preflight.headers.get('access-control-allow-headers')).to.contain('traceparent, tracestate')
  })

  it('pass it to records that have none and have room, and store a retry once, with no second span', async () => {
    await start({ tracingEndpoint })
    const own = { traceparent: newTrace('00').traceparent }
    const records = [
      { value: 1, headers: own },
      { value: 2, headers: { a: 'b' } },
    ]
    const producer = { 'producer-id': (await http.ok('POST /v1/producers')).producerId, 'producer-seq': '0' }
    const first = await post(records, { ...producer, tracestate: 'a=1' })
    expect(await post(records, { ...producer, traceparent: newTrace().traceparent })).to.deep.equal(first)
    await post({ value: 'x'.repeat(1900) })
    expect(await storedHeaders('t')).to.deep.equal([own, { a: 'b', traceparent, tracestate: 'a=1' }, {}])

    await http.ok('POST /v1/topics', { name: 's', partitions: 1, configs: { kind: 'streams' } })
    await http.ok('PUT /v1/topics/s/stream/chat', [1, 2], { traceparent })
    expect((await storedHeaders('s')).map(Object.keys)).to.deep.equal([[], ['stream', 'traceparent']])
    await fixture.broker.close()
    expect(worker!.spans.map(({ topic, offset }) => `${topic} ${offset}`)).to.deep.equal(['t 1', 's 1'])
  })
})
