/**
 * Shows a record's trace id, as a link to the user's tracing tool if the broker has `tracingLink`.
 * Runs on: browsers. Touches: nothing.
 */
import { parseTraceParent, tracingLinkFeature } from '#core/wire/protocol/tracing.js'
import { me } from '../frame/session.js'
import { textOf } from './field-text.js'
import type { ShownRecord } from './records.js'

/** One entry of a description list, or nothing if the record has no valid `traceparent`. */
export function Trace({ headers }: Pick<ShownRecord, 'headers'>) {
  const header = headers.filter(({ name }) => name === 'traceparent').at(-1)?.value
  const parent = parseTraceParent((header && textOf(header)) ?? '')
  if (parent === undefined) return null
  const { traceId, isSampled } = parent
  const feature = me.value?.features.find((one) => one.startsWith(tracingLinkFeature))
  const href = feature?.slice(tracingLinkFeature.length).replaceAll('{traceId}', traceId)
  return (
    <>
      <dt>Trace</dt>
      <dd>
        {href !== undefined && isSampled ? (
          <a class="code" href={href} target="_blank" rel="noreferrer">
            {traceId}
          </a>
        ) : (
          <span class="code">{traceId}</span>
        )}
        {!isSampled && <div class="faint">not sampled</div>}
      </dd>
    </>
  )
}
