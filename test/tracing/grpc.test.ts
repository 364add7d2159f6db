/**
 * The trace context that gRPC's calls carry as metadata.
 * Runs on: the test process, with a broker in it. Touches: a collector on loopback.
 */
import { expect } from 'chai'
import { failureOf, GrpcClient } from '../support/grpc-client.js'
import { KafkaFixture } from '../support/kafka-fixture.js'
import { newTrace } from '../support/tracing.js'
import { until } from '../support/until.js'
import { type Collector, startCollector } from './collector.js'

describe("a gRPC call's traceparent", () => {
  const name = { path: 'jobs/1' }
  let collector: Collector
  let fixture: KafkaFixture
  let grpc: GrpcClient

  before(async () => {
    collector = await startCollector()
    fixture = await KafkaFixture.start({ kafkaPort: -1, grpcPort: 0, tracingEndpoint: collector.endpoint })
    grpc = new GrpcClient(fixture.broker.grpcAddress)
    await grpc.ask('CreateTopic', { name: 't', configs: { 'key.index': 'latest' } })
    await grpc.ask('CreateStream', { name })
    await until(async () => (await failureOf(grpc.ask('ListKeys', { topic: 't' }))).status === 0)
  })
  after(async () => {
    grpc.close()
    await fixture.broker.close()
    await collector.stop()
  })

  for (const [method, topic, request] of [
    ['Send', 't', { topic: 't', records: [{ key: 'a', value: 'tea' }] }],
    ['PutKey', 't', { topic: 't', record: { key: 'b', value: 'tea' } }],
    ['AppendStream', 'streams', { name, body: 'tea' }],
  ] as const) {
    it(`goes into the record of ${method}, and is the parent of its span`, async () => {
      const { traceparent } = newTrace()
      const [, traceId, parentSpanId] = traceparent.split('-')
      grpc.headers = { traceparent }
      await grpc.ask(method, request)
      expect((await grpc.read(topic)).at(-1).headers).to.deep.include({ key: 'traceparent', value: traceparent })
      expect((await collector.spansOf(traceId, 1))[0]).to.include({ name: `store ${topic}`, parentSpanId })
    })
  }
})
