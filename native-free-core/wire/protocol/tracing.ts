/**
 * What brokers and clients agree on for tracing: the W3C header `traceparent`, and the attributes of spans.
 * Runs on: every thread, and browsers. Touches: nothing.
 */
export interface TraceParent {
  readonly traceId: string
  readonly spanId: string
  readonly traceFlags: number
  readonly isSampled: boolean
}

/** Versions after 00 may append fields. */
const traceParentPattern = /^(?!ff|00.{54})[\da-f]{2}-(?!0{32})([\da-f]{32})-(?!0{16})([\da-f]{16})-([\da-f]{2})(?:-|$)/

/** Returns undefined for a malformed header, which the standard says to ignore. */
export function parseTraceParent(text: string): TraceParent | undefined {
  const match = traceParentPattern.exec(text)
  if (match === null) return undefined
  const traceFlags = Number.parseInt(match[3]!, 16)
  return { traceId: match[1]!, spanId: match[2]!, traceFlags, isSampled: (traceFlags & 1) === 1 }
}

/** In the features of DescribeSession, the broker's `tracingLink` follows this. */
export const tracingLinkFeature = 'tracing-link='

/** These follow OpenTelemetry's messaging conventions 1.44, which are not stable yet. */
export const SpanAttribute = {
  system: 'messaging.system',
  operationName: 'messaging.operation.name',
  operationType: 'messaging.operation.type',
  topic: 'messaging.destination.name',
  partition: 'messaging.destination.partition.id',
  offset: 'messaging.streambus.offset',
  group: 'messaging.consumer.group.name',
  recordCount: 'messaging.batch.message_count',
  error: 'error.type',
} as const
