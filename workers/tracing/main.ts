/**
 * The tracing worker turns each list of facts from main into spans, and sends them to the collector.
 * Runs on: tracing worker, which alone loads OpenTelemetry. Touches: its port, the collector, OTEL_* variables.
 */
import { parentPort, workerData } from 'node:worker_threads'
import { createTraceState, ROOT_CONTEXT, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api'
import { OTLPTraceExporter } from '@opentelemetry/exporter-trace-otlp-proto'
import { defaultResource, detectResources, envDetector, resourceFromAttributes } from '@opentelemetry/resources'
import { type ReadableSpan, type SpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { ExportResult, StoreSpan, TracingSettings } from '#core/frontend/tracing/tracing-messages.js'
import { releaseVersion } from '#core/version.js'
import { parseTraceParent, SpanAttribute } from '#core/wire/protocol/tracing.js'
import { guardZlib } from '../shared/guard-zlib.js'
import { lowerThreadPriority } from '../shared/lower-thread-priority.js'

const port = parentPort
if (port === null) throw new StreamBusError('USAGE', 'tracing runs in a worker thread only')

const { url, instanceId } = workerData as TracingSettings
const service = { 'service.name': 'streambus', 'service.version': releaseVersion, 'service.instance.id': instanceId }
const resource = defaultResource()
  .merge(resourceFromAttributes(service))
  .merge(detectResources({ detectors: [envDetector] }))
const ended: ReadableSpan[] = []
// Main queues the spans and counts those that it drops, so the SDK's own queue isn't needed.
const collect: SpanProcessor = {
  onStart: () => undefined,
  onEnd: (span) => void ended.push(span),
  forceFlush: () => Promise.resolve(),
  shutdown: () => Promise.resolve(),
}
const tracer = new TracerProvider({ resource, spanProcessors: [collect] }).getTracer('streambus', releaseVersion)
const exporter = new OTLPTraceExporter({ url })

guardZlib()
lowerThreadPriority()
port.on('message', (spans: readonly StoreSpan[]) => {
  for (const span of spans) record(span)
  exporter.export(ended.splice(0), ({ error }) => {
    port.postMessage({ failure: error && failureOf(error) } satisfies ExportResult)
  })
})

function record({ traceParent, traceState, topic, partition, offset, error, startMs, endMs }: StoreSpan): void {
  const parent = { ...parseTraceParent(traceParent)!, isRemote: true, traceState: createTraceState(traceState) }
  const attributes = {
    [SpanAttribute.system]: 'streambus',
    [SpanAttribute.operationName]: 'store',
    [SpanAttribute.topic]: topic,
    [SpanAttribute.partition]: String(partition),
    [SpanAttribute.offset]: offset,
    [SpanAttribute.error]: error,
  }
  const options = { kind: SpanKind.SERVER, startTime: startMs, attributes }
  const span = tracer.startSpan(`store ${topic}`, options, trace.setSpanContext(ROOT_CONTEXT, parent))
  if (error !== undefined) span.setStatus({ code: SpanStatusCode.ERROR })
  span.end(endMs)
}

function failureOf({ code }: Error & { code?: unknown }): string {
  if (typeof code === 'number') return `HTTP status ${code}`
  return typeof code === 'string' ? code : 'it is busy or does not answer'
}
