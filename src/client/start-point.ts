/**
 * Turns a consumer's start point (earliest, five minutes ago, the last ten records) into offsets.
 * Runs on: clients, browsers. Touches: the clock, for times ago; asks the broker through the function it is given.
 */
import { lastOffsets, type OffsetLookUp, specialTimestamps } from '#core/client/last-offsets.js'
import { compactedOfToken, offsetsOfToken } from '#core/client/resume-token.js'
import { millisecondsAgo } from '#core/client/start-text.js'
import { earliestOffset, latestOffset, ReaderHistory } from '#core/client/subscription.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'

export { millisecondsAgo, type OffsetLookUp, specialTimestamps }

/** How long ago by the client's clock: `-500ms`, `-90s`, `-5m`, `-2h`, `-1d`, `-1w`, `-1h30m`. */
export type TimeAgo = `-${number}${string}`

/**
 * Where to begin:
 * - `'earliest'`: the first record; `'latest'`: the next one to arrive
 * - a number: that offset, in every partition
 * - a `Date`, `{ timestampMs }`, or a time ago such as `'-5m'`: the first record at or after that time
 * - `{ last: n }`: the newest n records of all partitions together, by timestamp
 * - `{ offsets }`: an offset for each partition, as `positions()` returns them; the others begin at earliest
 * - `{ token }`: a resume token, from `resumeToken()` or from HTTP; for a consumer of one topic, without a group
 */
export type StartPoint =
  | 'earliest'
  | 'latest'
  | TimeAgo
  | number
  | Date
  | { readonly timestampMs: number }
  | { readonly last: number }
  | { readonly offsets: Readonly<Record<number, number>> }
  | { readonly token: string }

type Kind =
  | { readonly kind: 'offset'; offset(partition: number): number }
  | { readonly kind: 'time'; readonly timestampMs: number }
  | { readonly kind: 'last'; readonly count: number }
  | { readonly kind: 'token'; readonly token: string }

/** Throws USAGE, naming the value, if it is not a valid start point. */
export function checkStartPoint(from: StartPoint, nowMs = Date.now()): Kind {
  if (from === 'earliest') return { kind: 'offset', offset: () => earliestOffset }
  if (from === 'latest') return { kind: 'offset', offset: () => latestOffset }
  if (typeof from === 'number') {
    const offset = wholeNumber('an offset', from, 'For the newest n records give { last: n }.')
    return { kind: 'offset', offset: () => offset }
  }
  if (typeof from === 'string') return { kind: 'time', timestampMs: timeOfText(from, nowMs) }
  if (from instanceof Date) return { kind: 'time', timestampMs: timestamp(from.getTime()) }
  // A second field would be ignored, such as a `dryRun` that belongs in the options.
  if (Object.values(from ?? {}).filter((value) => value !== undefined).length === 1) {
    if ('timestampMs' in from) return { kind: 'time', timestampMs: timestamp(from.timestampMs) }
    if ('token' in from && typeof from.token === 'string') return { kind: 'token', token: from.token }
    if ('last' in from) return { kind: 'last', count: wholeNumber('last', from.last) }
    if ('offsets' in from && typeof from.offsets === 'object' && from.offsets !== null) return ofOffsets(from.offsets)
  }
  throw notUnderstood(from)
}

/** Returns the timestamp for the broker's ListOffsets. Throws USAGE if `spec` is not a time. */
export function timestampOf(
  spec: keyof typeof specialTimestamps | TimeAgo | Date | { readonly timestampMs: number },
): number {
  if (typeof spec === 'string' && Object.hasOwn(specialTimestamps, spec)) return specialTimestamps[spec as 'latest']
  const point = checkStartPoint(spec as TimeAgo | Date)
  if (point.kind === 'time') return point.timestampMs
  throw notUnderstood(spec)
}

function ofOffsets(offsets: Readonly<Record<number, number>>): Kind {
  for (const [partition, offset] of Object.entries(offsets)) wholeNumber(`the offset of partition ${partition}`, offset)
  return { kind: 'offset', offset: (partition) => offsets[partition] ?? earliestOffset }
}

function timeOfText(text: string, nowMs: number): number {
  const agoMs = millisecondsAgo(text)
  if (agoMs === undefined) throw notUnderstood(text)
  return Math.max(0, nowMs - agoMs)
}

function timestamp(timestampMs: number): number {
  return wholeNumber('a time', Math.floor(timestampMs), 'Give milliseconds since 1970, or a valid Date.')
}

function wholeNumber(what: string, value: number, remedy?: string): number {
  if (Number.isSafeInteger(value) && value >= 0) return value
  const message = `from: ${what} is ${String(value)}; expected a whole number of at least 0`
  throw new StreamBusError('USAGE', message, remedy === undefined ? {} : { remedy })
}

function notUnderstood(from: unknown): StreamBusError {
  const text = typeof from === 'string' ? `"${from}"` : (JSON.stringify(from) ?? String(from))
  return new StreamBusError('USAGE', `from: ${text} is no place to begin`, {
    remedy:
      "Give 'earliest', 'latest', an offset, a Date, { timestampMs }, a time ago such as '-5m' (ms, s, m, h, d, w), " +
      '{ last: n } or { offsets: { 0: n } }.',
  })
}

/** Returns what a reader that begins at `from` presents as its compacted offset. */
export function compactedOffsetOf(from: StartPoint, partition: number): number {
  const point = checkStartPoint(from)
  if (point.kind === 'token') return compactedOfToken(point.token)[partition] ?? 0
  return point.kind === 'offset' && point.offset(partition) > 0 ? ReaderHistory.unknown : ReaderHistory.none
}

/** The offset to begin at for each of `partitions`; it may be -1 (latest) or -2 (earliest). Throws USAGE. */
export async function startOffsets(
  from: StartPoint,
  partitions: readonly number[],
  lookUp: OffsetLookUp,
  topicId?: string,
): Promise<Map<number, number>> {
  const point = checkStartPoint(from)
  if (point.kind === 'token') {
    if (topicId === undefined) throw new StreamBusError('USAGE', 'from: a token is for one topic, without a group')
    return startOffsets({ offsets: offsetsOfToken(point.token, topicId) }, partitions, lookUp)
  }
  if (point.kind === 'last') return lastOffsets(point.count, partitions, lookUp)
  const offsets = await Promise.all(
    partitions.map(async (partition) => {
      if (point.kind === 'offset') return point.offset(partition)
      const { offset } = await lookUp(partition, point.timestampMs)
      return offset < 0 ? latestOffset : offset
    }),
  )
  return new Map(partitions.map((partition, index) => [partition, offsets[index]!]))
}
