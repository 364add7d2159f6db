/**
 * The spans `send` and `process`, if the program has registered a tracer provider. See trace-context.ts for how this
 * works without importing OpenTelemetry.
 * Runs on: main thread of clients in Node.js. Touches: OpenTelemetry's global registry (reads), the program's tracer.
 */
import { releaseVersion } from '#core/version.js'
import { SpanAttribute } from '#core/wire/protocol/tracing.js'
import type { ConsumedBatch } from './consumed-batch.js'
import type { ConsumedRecord } from './consumed-record.js'
import type { ProducerRecord } from './producer-options.js'
import { type HeaderPair, headerPairs } from './text-bytes.js'
import {
  type EndSpan,
  endSpan,
  findTracing,
  type Getter,
  type TraceContext,
  type TracedRecord,
  type Tracing,
  withTraceHeaders,
} from './trace-context.js'

type Attributes = Record<string, string | number | undefined>

interface Link {
  readonly context: { readonly traceFlags: number }
}

interface Span {
  spanContext(): Link['context']
  isRecording(): boolean
  setAttributes(attributes: Attributes): void
  setStatus(status: { code: number }): void
  /** Since version 1.9 of the API. */
  addLinks?(links: Link[]): void
  end(): void
}

interface Tracer {
  startSpan(name: string, options: { kind: number; attributes: Attributes; links: Link[] }, parent: TraceContext): Span
}

interface Registry extends Tracing {
  readonly trace?: { getTracer(name: string, version: string): Tracer }
}

/** These three have the same values in every version 1.x of the API. */
const spanKey = Symbol.for('OpenTelemetry Context Key SPAN')
const spanKinds = { send: 3, process: 4 }
const errorStatus = { code: 2 }
/** The SDK's default limit. */
const maxLinks = 128

const decoder = new TextDecoder()
const getter: Getter<readonly HeaderPair[]> = {
  keys: (headers) => headers.map(([name]) => name),
  get: (headers, wanted) => {
    const value = headers.filter(([name]) => name === wanted).at(-1)?.[1]
    return value instanceof Uint8Array ? decoder.decode(value) : (value ?? undefined)
  },
}

/** Starts the record's span, whose context goes into the headers unless the record has a context of its own. */
export function withSendSpan(record: ProducerRecord, registry: Registry): TracedRecord {
  if (registry.trace === undefined) return withTraceHeaders(record, registry)
  // A spread would lose the fields that are getters, such as those of a consumed record.
  const { topic, partition, key, value, timestampMs } = record
  // An iterator of headers can be read only once.
  const headers = headerPairs(record.headers)
  const { span, context } = startSpan(registry, 'send', { topic, headers }, {})
  const traced = withTraceHeaders({ topic, partition, key, value, timestampMs, headers }, registry, context)
  if (!span.isRecording()) return traced
  const end: EndSpan = (error, chosen, offset = -1) => {
    if (!span.isRecording()) return
    const stored = error === undefined && offset >= 0 ? offset : undefined
    span.setAttributes({ [SpanAttribute.partition]: chosen?.toString(), [SpanAttribute.offset]: stored })
    if (error === undefined) span.end()
    else endWithError(span, error)
  }
  return { ...traced, [endSpan]: end }
}

/** Returns a handler that runs each call inside a span. A synchronous handler stays synchronous. */
export function withProcessSpans<Item extends ConsumedRecord | ConsumedBatch, Rest extends unknown[]>(
  handler: (item: Item, ...rest: Rest) => unknown,
  group: string | undefined,
): (item: Item, ...rest: Rest) => unknown {
  const registry: Registry | undefined = findTracing()
  if (registry?.trace === undefined) return handler
  return (item, ...rest) => {
    const { span, context } = startProcessSpan(registry, item, group)
    const fail = (error: unknown): never => {
      endWithError(span, error)
      throw error
    }
    try {
      const result = registry.context.with(context, () => handler(item, ...rest))
      const isAsync = typeof (result as PromiseLike<unknown> | undefined)?.then === 'function'
      return isAsync ? Promise.resolve(result).then(() => span.end(), fail) : span.end()
    } catch (error) {
      return fail(error)
    }
  }
}

interface Started {
  readonly span: Span
  /** The context in which the span is the active one. */
  readonly context: TraceContext
}

function startProcessSpan(
  registry: Registry,
  item: ConsumedRecord | ConsumedBatch,
  group: string | undefined,
): Started {
  const common = { [SpanAttribute.partition]: String(item.partition), [SpanAttribute.group]: group }
  if ('offset' in item) return startSpan(registry, 'process', item, { ...common, [SpanAttribute.offset]: item.offset })
  const range = { [SpanAttribute.offset]: item.baseOffset, [SpanAttribute.recordCount]: item.recordCount }
  const started = startSpan(registry, 'process', item, { ...common, ...range })
  if (started.span.isRecording()) started.span.addLinks?.(linksOf(registry, item))
  return started
}

/** The parent is the span in the headers. Inside another span, that one is the parent, and the headers give a link. */
function startSpan(
  { context, propagation, trace }: Registry,
  operation: keyof typeof spanKinds,
  { topic, headers }: Pick<ProducerRecord, 'topic' | 'headers'>,
  more: Attributes,
): Started {
  const active = context.active()
  const extracted = propagation.extract(active, headerPairs(headers), getter)
  const [outer, origin] = [spanIn(active), spanIn(extracted)]
  const parent = outer === undefined ? extracted : extracted.setValue(spanKey, outer)
  const links = outer && origin && origin !== outer ? [{ context: origin.spanContext() }] : []
  const attributes = {
    [SpanAttribute.system]: 'streambus',
    [SpanAttribute.operationName]: operation,
    [SpanAttribute.operationType]: operation,
    [SpanAttribute.topic]: topic,
    ...more,
  }
  const options = { kind: spanKinds[operation], attributes, links }
  const span = trace!.getTracer('streambus', releaseVersion).startSpan(`${operation} ${topic}`, options, parent)
  return { span, context: parent.setValue(spanKey, span) }
}

/** Links only sampled records, because the spans of the others were never exported. */
function linksOf({ context, propagation }: Registry, batch: ConsumedBatch): Link[] {
  const empty = context.active().deleteValue(spanKey)
  const links: Link[] = []
  try {
    for (const reader = batch.reader(() => 'skip'); links.length < maxLinks && reader.next();) {
      const origin = spanIn(propagation.extract(empty, headerPairs(reader.headers), getter))?.spanContext()
      if (origin !== undefined && (origin.traceFlags & 1) === 1) links.push({ context: origin })
    }
  } catch {
    // The handler gets the same error when it reads the batch.
  }
  return links
}

function spanIn(context: TraceContext): Span | undefined {
  return context.getValue(spanKey) as Span | undefined
}

/** The message is left out, because it may quote a key or a value. */
function endWithError(span: Span, error: unknown): void {
  span.setAttributes({ [SpanAttribute.error]: error instanceof Error ? error.name : '_OTHER' })
  span.setStatus(errorStatus)
  span.end()
}
