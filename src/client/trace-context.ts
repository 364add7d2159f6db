/**
 * Propagates the OpenTelemetry context in record headers, if the program has set up OpenTelemetry.
 * Runs on: main thread of clients, browsers. Touches: OpenTelemetry's global registry (reads).
 *
 * All copies of @opentelemetry/api 1.x in a process share one object under a registered symbol. It holds the program's
 * context manager and propagator, and this file uses them from there. Nothing is imported, so the package is optional
 * and bundlers need not know about it. Without the two, this does nothing, like the API itself.
 */
import type { ConsumedRecord } from './consumed-record.js'
import type { ProducerRecord } from './producer-options.js'
import { type HeaderPair, headerPairs } from './text-bytes.js'

/** OpenTelemetry's `Context`, for `context.with(...)`. */
export interface TraceContext {
  /** The same as in OpenTelemetry. */
  getValue(key: symbol): unknown
  /** The same as in OpenTelemetry. */
  setValue(key: symbol, value: unknown): TraceContext
  /** The same as in OpenTelemetry. */
  deleteValue(key: symbol): TraceContext
}

interface Setter {
  set(carrier: HeaderPair[], key: string, value: string): void
}

export interface Getter<Carrier> {
  keys(carrier: Carrier): string[]
  get(carrier: Carrier, key: string): string | undefined
}

/** What the registry holds once a program has set up OpenTelemetry. */
export interface Tracing {
  readonly context: { active(): TraceContext; with<Result>(context: TraceContext, task: () => Result): Result }
  readonly propagation: {
    inject(context: TraceContext, carrier: HeaderPair[], setter: Setter): void
    extract<Carrier>(context: TraceContext, carrier: Carrier, getter: Getter<Carrier>): TraceContext
  }
}

/** `error` is undefined after a success. Only the first call counts. */
export type EndSpan = (error: unknown, partition?: number, offset?: number) => void

/** The key under which a record carries the function that ends its `send` span. */
export const endSpan = /* @__PURE__ */ Symbol()

export interface TracedRecord extends ProducerRecord {
  readonly [endSpan]?: EndSpan | undefined
}

const registry = Symbol.for('opentelemetry.js.api.1')
const setter: Setter = { set: (carrier, key, value) => void carrier.push([key, value]) }
const getter: Getter<ConsumedRecord> = {
  keys: (record) => record.headers.map(({ key }) => key),
  get: (record, name) => {
    const found = record.header(name)
    return found === undefined ? undefined : asciiOf(found)
  },
}

/** Returns undefined if the program has no context manager or no propagator. */
export function findTracing(): Tracing | undefined {
  const api = (globalThis as { [registry]?: Partial<Tracing> })[registry]
  return api?.context === undefined || api.propagation === undefined ? undefined : (api as Tracing)
}

/** Returns the record with the active context added to its headers. Existing headers are left unchanged. */
export function withTraceHeaders(
  record: ProducerRecord,
  { context, propagation }: Tracing,
  active = context.active(),
): ProducerRecord {
  const added: HeaderPair[] = []
  propagation.inject(active, added, setter)
  if (added.length === 0) return record
  // A spread would lose the fields that are getters, such as those of a consumed record.
  const { topic, partition, key, value, timestampMs } = record
  const given = headerPairs(record.headers)
  const names = new Set(given.map(([name]) => name.toLowerCase()))
  const missing = added.filter(([name]) => !names.has(name.toLowerCase()))
  return { topic, partition, key, value, timestampMs, headers: [...given, ...missing] }
}

/**
 * Returns the OpenTelemetry context of the producer that sent the record; undefined if your program does not use
 * OpenTelemetry.
 * @example
 * context.with(traceContextOf(record) ?? context.active(), () => handle(record))
 */
export function traceContextOf(record: ConsumedRecord): TraceContext | undefined {
  const tracing = findTracing()
  return tracing?.propagation.extract(tracing.context.active(), record, getter)
}

/** Trace headers are ASCII by their standard. */
function asciiOf(bytes: Uint8Array): string {
  return String.fromCharCode(...bytes)
}
