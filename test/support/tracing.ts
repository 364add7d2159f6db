/**
 * Trace headers for tests, and OpenTelemetry set up as a program would do it.
 * Runs on: the test process. Touches: OpenTelemetry's global registry.
 */
import { AsyncLocalStorage } from 'node:async_hooks'
import { randomBytes } from 'node:crypto'
import { type Context, type ContextManager, context, propagation, ROOT_CONTEXT, trace } from '@opentelemetry/api'
import { type BatchOptions, RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import type { SpanExporter } from '@opentelemetry/sdk-trace'

export const parentSpanId = 'b7ad6b7169203331'

export function newTrace(flags = '01'): { traceId: string; traceparent: string } {
  const traceId = `a${randomBytes(16).toString('hex').slice(1)}`
  return { traceId, traceparent: `00-${traceId}-${parentSpanId}-${flags}` }
}

export function malformedParentsOf(traceId: string): string[] {
  const valid = `00-${traceId}-${parentSpanId}-01`
  const zeros = [traceId, parentSpanId].map((id) => valid.replace(id, '0'.repeat(id.length)))
  const misshapen = [valid.slice(1), `${valid}-1`, `${valid}, ${valid}`, valid.toUpperCase(), valid.replace('a', 'g')]
  return ['', ...zeros, ...misshapen, valid.replace('00', 'ff'), `${valid.replace('00', '01')}-${'x'.repeat(457)}`]
}

/** Returns a batch with one record for each `traceparent`. For undefined, the record has no headers. */
export function batchWith(
  parents: readonly (string | Uint8Array | null | undefined)[],
  options?: BatchOptions,
): Uint8Array {
  const builder = new RecordBatchBuilder(256)
  for (const parent of parents) {
    const value = typeof parent === 'string' ? Buffer.from(parent) : parent
    builder.append(
      null,
      Buffer.from('v'),
      Date.now(),
      value === undefined ? [] : [{ key: Buffer.from('traceparent'), value }],
    )
  }
  return builder.finish(options)
}

/** Returns a function that undoes it. */
export async function setUpOpenTelemetry(exporter: SpanExporter): Promise<() => Promise<void>> {
  const { W3CTraceContextPropagator } = await import('@opentelemetry/core')
  const { SimpleSpanProcessor, TracerProvider } = await import('@opentelemetry/sdk-trace')
  const storage = new AsyncLocalStorage<Context>()
  const manager: ContextManager = {
    active: () => storage.getStore() ?? ROOT_CONTEXT,
    with: (given, work, self, ...args) => storage.run(given, () => work.apply(self, args)),
    bind: (_given, target) => target,
    enable: () => manager,
    disable: () => manager,
  }
  const provider = new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] })
  context.setGlobalContextManager(manager)
  propagation.setGlobalPropagator(new W3CTraceContextPropagator())
  trace.setGlobalTracerProvider(provider)
  return () => {
    for (const part of [context, propagation, trace, storage]) part.disable()
    return provider.shutdown()
  }
}
