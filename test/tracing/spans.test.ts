/**
 * The spans of every front end and of our client, as the OpenTelemetry Collector's decoder reads them.
 * Runs on: the test process, with its brokers, and the receiver in collector/.
 */
import { gzipSync } from 'node:zlib'
import { trace } from '@opentelemetry/api'
import { OTLPTraceExporter } from '@opentelemetry/exporter-trace-otlp-proto'
import { expect } from 'chai'
import type { BatchOptions } from '#core/storage/log/record-batch-builder.js'
import { type Client, connect } from '#src/index.js'
import { TestCluster, until } from '../support/cluster-fixture.js'
import { HttpClient } from '../support/http-client.js'
import { JsonSocket } from '../support/json-socket.js'
import { KafkaFixture } from '../support/kafka-fixture.js'
import { hasProduceSockets, socketBatches } from '../support/produce-sockets.js'
import { batchWith, malformedParentsOf, newTrace, parentSpanId, setUpOpenTelemetry } from '../support/tracing.js'
import { type Collector, type SeenSpan, startCollector } from './collector.js'

const gzip: BatchOptions = { codec: 1, compress: (_, bytes, start, end) => gzipSync(bytes.subarray(start, end)) }
const outcomeOf = ({ attributes }: SeenSpan): unknown =>
  attributes['messaging.streambus.offset'] ?? attributes['error.type']

describe('spans at the collector', () => {
  let collector: Collector
  let fixture: KafkaFixture
  let client: Client
  let http: HttpClient
  let topic: string
  let traceId: string
  let traceparent: string
  let undo: (() => Promise<void>) | undefined

  before(async () => {
    collector = await startCollector()
    process.env['OTEL_RESOURCE_ATTRIBUTES'] = 'deployment.environment.name=test'
    fixture = await KafkaFixture.start({ tracingEndpoint: collector.endpoint })
    delete process.env['OTEL_RESOURCE_ATTRIBUTES']
    client = await connect(fixture.broker.url)
    http = new HttpClient(fixture.broker.port)
  })
  after(async () => {
    await client?.close()
    await fixture?.broker.close()
    await collector?.stop()
  })
  beforeEach(async () => {
    ;({ traceId, traceparent } = newTrace())
    topic = `t-${traceId}`
    await client.admin().createTopic({ name: topic, partitions: 1, configs: { 'key.index': 'latest' } })
  })
  afterEach(async () => {
    await undo?.()
    undo = undefined
  })

  async function instrument(): Promise<void> {
    undo = await setUpOpenTelemetry(new OTLPTraceExporter({ url: `${collector.endpoint}/v1/traces` }))
  }

  /** Spans are exported in order, so the span of a later record shows that no more will come. */
  async function expectOutcomes(...outcomes: unknown[]): Promise<void> {
    await collector.spansOf(traceId, outcomes.length)
    const later = newTrace()
    await http.ok(`POST /v1/topics/${topic}/records`, { value: 1 }, { traceparent: later.traceparent })
    await collector.spansOf(later.traceId, 1)
    expect((await collector.spansOf(traceId, 0)).map(outcomeOf)).to.deep.equal(outcomes)
  }

  it('describe a stored record, without its key and value', async () => {
    await http.ok(`POST /v1/topics/${topic}/records`, { key: 'k', value: 1 }, { traceparent, tracestate: 'a=1,b=2' })
    const [span] = await collector.spansOf(traceId, 1)
    expect(span).to.include({
      name: `store ${topic}`,
      kind: 'Server',
      parentSpanId,
      traceState: 'a=1,b=2',
      status: 'Unset',
    })
    expect(span.attributes).to.deep.equal({
      'messaging.system': 'streambus',
      'messaging.operation.name': 'store',
      'messaging.destination.name': topic,
      'messaging.destination.partition.id': '0',
      'messaging.streambus.offset': 0,
    })
    expect(span.resource).to.include({ 'service.name': 'streambus', 'deployment.environment.name': 'test' })
    expect(span.startMs).to.be.within(performance.timeOrigin, span.endMs)
  })

  it('describe each record that comes through a data socket once', async function () {
    if (!hasProduceSockets) return this.skip()
    const threads = { frontEnd: 'ws', networkThreads: 2, kafkaPort: -1 }
    const busy = await KafkaFixture.start({ ...threads, tracingEndpoint: collector.endpoint })
    const writer = await connect(busy.broker.url)
    undo = () => writer.close().then(() => busy.broker.close())
    await writer.admin().createTopic({ name: topic, partitions: 1 })
    const producer = writer.producer({ lingerMs: 0 })
    const offsets: number[] = []
    await until('many batches took the socket', async () => {
      const record = { topic, value: Buffer.alloc(300_000), headers: { traceparent } }
      offsets.push((await producer.send(record)).offset)
      return (await busy.metric(socketBatches)) > 10
    })
    expect((await collector.spansOf(traceId, offsets.length)).map(outcomeOf)).to.have.members(offsets)
  })

  it('form one trace from our producer through the broker to our consumer', async () => {
    await instrument()
    const root = await trace.getTracer('test').startActiveSpan('checkout', async (span) => {
      await client.producer().send({ topic, value: 'v' })
      return span.spanContext()
    })
    await client.consumer({ topic, group: 'g', from: 0, untilEnd: true }).run({ eachRecord: () => undefined })
    const seen = await collector.spansOf(root.traceId, 3)
    const [processed, sent, stored] = seen.sort((one, other) => one.name.localeCompare(other.name))
    expect(sent).to.include({ name: `send ${topic}`, kind: 'Producer', parentSpanId: root.spanId })
    expect(stored).to.include({ name: `store ${topic}`, parentSpanId: sent.spanId })
    expect(processed).to.include({ name: `process ${topic}`, kind: 'Consumer', parentSpanId: sent.spanId })
    expect(processed.attributes).to.include({ 'messaging.consumer.group.name': 'g' })
  })

  it("include our client's writes by key", async () => {
    await instrument()
    await trace.getTracer('test').startActiveSpan('restock', async (span) => {
      await client.topic(topic).put('k', 1)
      const seen = await collector.spansOf(span.spanContext().traceId, 2)
      expect(seen.map(({ name }) => name)).to.have.members([`send ${topic}`, `store ${topic}`])
    })
  })

  it('continue through a transform', async () => {
    await client.admin().createTopic({ name: 'out' })
    await client.producer().send({ topic, value: 'v', headers: { traceparent } })
    await instrument()
    const consumer = client.consumer({ topic, group: 'copy', from: 0, untilEnd: true })
    await client
      .producer({ transactionalId: 'copy' })
      .transform(consumer, ({ value }, tx) => tx.write({ topic: 'out', value }))

    const names = (await collector.spansOf(traceId, 4)).map(({ name }) => name)
    expect(names).to.have.members([`store ${topic}`, `process ${topic}`, 'send out', 'store out'])
  })

  it('come from both WebSocket protocols, also with compression and without acknowledgements', async () => {
    const record = { topic, partition: 0, value: 'v'.repeat(1000), headers: { traceparent } }
    const socket = await JsonSocket.open(`127.0.0.1:${fixture.broker.port}`)
    await socket.ask({ op: 'produce', ...record })
    socket.close()
    for (const options of [{}, { compression: 'gzip' }, { acks: 0 }] as const) {
      await client.producer(options).sendBatch([{ topic, value: 'plain' }, record])
    }
    await expectOutcomes(0, 2, 4, 6)
  })

  it('come from the Kafka listener, for sampled and valid headers only', async () => {
    const kafka = await fixture.connect()
    const others = [undefined, null, traceparent.replace(/1$/, '0'), ...malformedParentsOf(traceId)]
    await kafka.produce(topic, batchWith([...others, traceparent]))
    // So many records are checked in several turns.
    await kafka.produce(topic, batchWith([traceparent, ...Array(60_000), traceparent, ...others], gzip))
    kafka.close()
    await expectOutcomes(others.length, others.length + 1, others.length + 60_002)
  })

  it('come from writes by key, and name the error of a refused one', async () => {
    const put = () => http.send(`PUT /v1/topics/${topic}/keys/k`, 'v', { traceparent, 'if-none-match': '*' })
    await put()
    await put()
    await http.ok(`DELETE /v1/topics/${topic}/keys/k`, undefined, { traceparent })
    await expectOutcomes(0, 'KEY_CHANGED', 1)
    expect((await collector.spansOf(traceId, 3))[1].status).to.equal('Error')
  })

  it('come once from each write to a stream', async () => {
    const producer = { traceparent, 'producer-id': 'p', 'producer-epoch': '0', 'producer-seq': '0' }
    await http.ok('PUT /v1/stream/chat', [1], { traceparent })
    await http.ok('POST /v1/stream/chat', [2, 3], producer)
    await http.ok('POST /v1/stream/chat', [2, 3], producer)
    await http.problem('POST /v1/stream/missing', [1], { traceparent })
    await expectOutcomes(0, 2, 'STREAM_NOT_FOUND')
    expect(await http.ok('GET /v1/stream/chat')).to.deep.equal([1, 2, 3])
  })

  it('are dropped and counted beyond tracingSpansPerSecond, which changes without a restart', async () => {
    const limited = await KafkaFixture.start({ tracingEndpoint: collector.endpoint, tracingSpansPerSecond: 1 })
    const [own, kafka] = [await connect(limited.broker.url), await limited.connect()]
    const droppedOfTen = async (): Promise<number> => {
      const name = 'tracing_spans_dropped_total{reason="rate"}'
      const before = await limited.metric(name)
      await kafka.produce(topic, batchWith(Array(10).fill(traceparent)))
      return (await limited.metric(name)) - before
    }
    try {
      await own.admin().createTopic({ name: topic })
      expect(await droppedOfTen()).to.equal(9)
      await own.admin().alterBrokerConfig({ tracingSpansPerSecond: '100' })
      await until(async () => (await droppedOfTen()) === 0)
    } finally {
      kafka.close()
      await own.close()
      await limited.broker.close()
    }
  })

  it('come once in a cluster, from the leader, whichever broker took the record', async () => {
    const cluster = await TestCluster.start({ config: { tracingEndpoint: `${collector.endpoint}/v1/traces` } })
    const stream = newTrace()
    try {
      await new HttpClient(cluster.broker(0).port).ok('POST /v1/topics', { name: topic, partitions: 1 })
      for (const { port, url } of cluster.running) {
        await new HttpClient(port).ok(`POST /v1/topics/${topic}/records`, { value: 1 }, { traceparent })
        await new HttpClient(port).ok(`PUT /v1/stream/${port}`, [1], { traceparent: stream.traceparent })
        const staying = await connect({ server: url, discover: false })
        await staying
          .producer({ compression: 'gzip' })
          .send({ topic, value: 'v'.repeat(1000), headers: { traceparent } })
        await staying.close()
      }
      await collector.spansOf(traceId, 6)
      await collector.spansOf(stream.traceId, 3)
      for (const id of [0, 1, 2]) await cluster.stop(id)
    } finally {
      await cluster.close()
    }
    await expectOutcomes(0, 1, 2, 3, 4, 5)
    expect(await collector.spansOf(stream.traceId, 3)).to.have.length(3)
    const brokers = (await collector.spansOf(traceId, 6)).map(({ resource }) => resource['service.instance.id'])
    expect(new Set(brokers).size).to.equal(1)
  })
})
