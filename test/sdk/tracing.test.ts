/**
 * The spans of each SDK, and one trace through two of them and the broker.
 * Runs on: the test process. Touches: a collector on loopback.
 */
import { expect } from 'chai'
import { type Collector, startCollector } from '../tracing/collector.js'
import { buildTimeoutMs, languages, Sdk } from './sdk.js'
import { cleanUp, Stage } from './stage.js'

const pairs = [
  ...languages.map((language) => ({ title: `(${language})`, from: language, to: language })),
  { title: 'from Go to Python (together)', from: 'go', to: 'python' },
]

for (const { title, from, to } of pairs) {
  describe(`a trace ${title}`, () => {
    const [sender, receiver] = [new Sdk(from), new Sdk(to)]
    let collector: Collector
    before(async function () {
      this.timeout(buildTimeoutMs)
      for (const language of new Set([from, to])) await new Sdk(language).task('build')
      collector = await startCollector()
    })
    afterEach(cleanUp)
    after(() => collector?.stop())

    it('leads from send through store to process, and shows failed attempts', async () => {
      const stage = await Stage.broker(1, { tracingEndpoint: collector.endpoint })
      const env = { DRIVER_OTLP_ENDPOINT: collector.endpoint }
      const producer = sender.drive(`produce ${stage.grpc} tasks`, env)
      const consumer = receiver.drive(`consume ${stage.grpc} workers tasks dead 0`, env)
      producer.send(['poison', 'tea'])
      await producer.finish()
      await consumer.untilValues('end', 1)
      await consumer.finish()
      const [poison, tea] = (await stage.read('tasks')).map(({ header }) => {
        expect(header('traceparent')).to.match(/^00-[\da-f]{32}-[\da-f]{16}-0[13]$/)
        const [, traceId, spanId] = header('traceparent').split('-')
        return { traceId: traceId!, spanId }
      })

      const spans = await collector.spansOf(tea!.traceId, 3)
      expect(spans.map(({ name, kind, parentSpanId }) => [name, kind, parentSpanId])).to.have.deep.members([
        ['send tasks', 'Producer', ''],
        ['store tasks', 'Server', tea!.spanId],
        ['process tasks', 'Consumer', tea!.spanId],
      ])
      for (const { name, kind, spanId, status, attributes } of spans) {
        const [operation] = name.split(' ')
        if (kind === 'Producer') expect(spanId).to.equal(tea!.spanId)
        expect(status, name).not.to.equal('Error')
        expect(attributes, name).to.include({
          'messaging.system': 'streambus',
          'messaging.operation.name': operation,
          'messaging.destination.name': 'tasks',
          'messaging.destination.partition.id': '0',
          'messaging.streambus.offset': 1,
          ...(kind !== 'Server' && { 'messaging.operation.type': operation }),
          ...(kind === 'Consumer' && { 'messaging.consumer.group.name': 'workers' }),
        })
      }

      // The sixth span stores the dead letter.
      const attempts = (await collector.spansOf(poison!.traceId, 6)).filter(({ kind }) => kind === 'Consumer')
      expect(attempts.map(({ status }) => status)).to.deep.equal(['Error', 'Error', 'Error'])
      // An error's text may quote the record.
      for (const span of attempts) expect(span).to.include({ statusText: '', eventCount: 0 })
      for (const { attributes } of attempts) expect(attributes['error.type']).to.be.a('string')
    })
  })
}
