/**
 * The trace context of a request, as headers for the records that it writes.
 * Runs on: front-end threads. Touches: nothing.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { tracingLimits } from '#core/base/config/tracing-limits.js'
import type { TraceHeader } from '#core/storage/log/traced-batch.js'
import { parseTraceParent } from '#core/wire/protocol/tracing.js'
import { traceParentName, traceStateName } from './sampled-records.js'

/** A caller has headers if it is a request. A connection has none. */
export interface TracedCall {
  header?(name: string): string | undefined
}

/** Returns `traceparent` and then `tracestate`, as far as they are valid. Returns none while tracing is off. */
export function traceHeadersOf(
  call: TracedCall,
  config: Pick<BrokerConfig, 'tracingEndpoint'>,
): readonly TraceHeader[] {
  if (config.tracingEndpoint === '') return []
  const parent = call.header?.('traceparent') ?? ''
  if (!isCopyable(parent) || parseTraceParent(parent) === undefined) return []
  const headers = [{ key: traceParentName, value: encodeUtf8(parent) }]
  const state = call.header?.('tracestate') ?? ''
  if (isCopyable(state) && state.includes('=')) headers.push({ key: traceStateName, value: encodeUtf8(state) })
  return headers
}

function isCopyable(text: string): boolean {
  return text.length <= tracingLimits.headerBytes && /^[\t -~]+$/.test(text)
}
