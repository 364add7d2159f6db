/**
 * The client's spans, with OpenTelemetry's own SDK.
 * Runs on: the test process.
 */
import { SpanStatusCode, trace } from '@opentelemetry/api'
import type { ReadableSpan } from '@opentelemetry/sdk-trace'
import { expect } from 'chai'
import { type Client, connect } from '#src/client/index.js'
import { FakeBroker } from '../../support/fake-broker.js'
import { newTrace, parentSpanId, setUpOpenTelemetry } from '../../support/tracing.js'

describe("the client's spans", () => {
  const record = { topic: 't', value: 'v' }
  let spans: ReadableSpan[]
  let broker: FakeBroker
  let client: Client
  let undo: () => Promise<void>

  beforeEach(async () => {
    spans = []
    undo = await setUpOpenTelemetry({
      export(ended, done) {
        spans.push(...ended)
        done({ code: 0 })
      },
      shutdown: async () => undefined,
    })
    broker = await FakeBroker.start()
    broker.addTopic('t')
    client = await connect(broker.address)
  })
  afterEach(async () => {
    await undo()
    await client.close()
    await broker.stop()
  })

  const consumer = () => client.consumer({ topic: 't', untilEnd: true })
  const idOf = (span?: Pick<ReadableSpan, 'spanContext'>) => span?.spanContext().spanId
  const linksOf = ({ links }: ReadableSpan) => links.map(({ context }) => context.spanId)
  const attribute = (name: string) => spans.map(({ attributes }) => attributes[name])

  it('cover write, send and sendBatch, and are the parents of the handler calls', async () => {
    const producer = client.producer()
    producer.write(record)
    await producer.send(record)
    await producer.sendBatch([record, record])
    expect(attribute('messaging.streambus.offset')).to.deep.equal([0, 1, 2, 3])
    const sent = spans.splice(0).map(idOf)
    const active: unknown[] = []
    await consumer().run({ eachRecord: () => active.push(idOf(trace.getActiveSpan())) })
    expect(spans.map(({ parentSpanContext }) => parentSpanContext?.spanId)).to.deep.equal(sent)
    expect(spans.map(idOf)).to.deep.equal(active)
  })

  it('end with the error of a failed send, which the program still gets', async () => {
    const producer = client.producer()
    const lost = { ...record, topic: 'missing' }
    const nameOf = ({ name }: Error) => name
    producer.write(lost)
    const errors = [
      await producer.flush().catch(nameOf),
      await producer.sendBatch([lost]).catch(nameOf),
      await producer.send({ ...record, timestampMs: 0.5 }).catch(nameOf),
    ]
    expect(errors).to.deep.equal(['UNKNOWN_TOPIC_OR_PARTITION', 'UNKNOWN_TOPIC_OR_PARTITION', 'USAGE'])
    expect(attribute('error.type')).to.deep.equal(errors)
  })

  it('stay in the trace of a record that has one, with a span for each attempt', async () => {
    await client.producer().send({ ...record, headers: { traceparent: newTrace().traceparent } })
    const attempts = [() => JSON.parse('secret'), () => Promise.reject(new RangeError('secret')), async () => undefined]
    await consumer().run({ retry: { attempts: 3, backoff: '1ms..1ms' }, eachRecord: () => attempts.shift()!() })
    expect(attribute('error.type')).to.deep.equal([undefined, 'SyntaxError', 'RangeError', undefined])
    expect(spans[1].status).to.deep.equal({ code: SpanStatusCode.ERROR })
    for (const span of spans) expect(span.parentSpanContext?.spanId).to.equal(parentSpanId)
  })

  for (const hasSpans of [true, false]) {
    it(`keep one-shot headers and a consumed record's fields, ${hasSpans ? 'with' : 'without'} spans`, async () => {
      const headers = new Map(Object.entries({ a: 'b', traceparent: newTrace().traceparent })).entries()
      const read = async () => {
        const all = []
        await consumer().run({ eachRecord: (one) => void all.push(one) })
        return all
      }
      const tracer = trace.getTracer('test')
      if (!hasSpans) trace.disable()
      await client.producer().send({ ...record, key: 'k' })
      await tracer.startActiveSpan('job', async () => {
        await client.producer().send((await read())[0])
        await client.producer().send({ ...record, headers })
      })
      const [, copy, last] = await read()
      expect([copy.keyText(), copy.text()]).to.deep.equal(['k', 'v'])
      expect(last.headers.map(({ key }) => key)).to.deep.equal(['a', 'traceparent'])
    })
  }

  it('link to the producer for a batch, and inside another span', async () => {
    await client.producer().sendBatch([record, record])
    const sent = spans.splice(0).map(idOf)
    await consumer().run({ eachBatch: () => undefined })
    expect(spans.splice(0).flatMap(linksOf)).to.deep.equal(sent)
    await trace.getTracer('test').startActiveSpan('job', async (job) => {
      await consumer().run({ eachRecord: () => undefined })
      expect(spans.flatMap(linksOf)).to.deep.equal(sent)
      expect(spans[0].parentSpanContext?.spanId).to.equal(idOf(job))
    })
  })
})
