/**
 * Where a list of records begins, as people write it: earliest, latest, -15m, 09:30, 3:81204.
 * Runs on: browsers. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { millisecondsAgo } from '#src/client/start-point.js'

export type StartPlace =
  | { readonly kind: 'earliest' }
  | { readonly kind: 'latest' }
  | { readonly kind: 'time'; readonly timestampMs: number }
  | { readonly kind: 'record'; readonly partition: number; readonly offset: number }

const dayMs = 86_400_000
const clock = /^([01]\d|2[0-3]):([0-5]\d)(?::([0-5]\d))?$/
const record = /^(\d{1,9}):(\d{1,15})$/
const date = /^\d{4}-\d{2}-\d{2}(?:[T ]\d{2}:\d{2}(?::\d{2}(?:\.\d+)?)?)?Z?$/

/** Empty text means the newest records. Throws USAGE. */
export function startPlaceOf(text: string, nowMs: number, isUtc: boolean): StartPlace {
  if (text === '' || text === 'latest') return { kind: 'latest' }
  if (text === 'earliest') return { kind: 'earliest' }
  const agoMs = millisecondsAgo(text)
  if (agoMs !== undefined) return { kind: 'time', timestampMs: Math.max(0, nowMs - agoMs) }
  const timestampMs = clock.test(text) ? timeOfDay(text, nowMs, isUtc) : dateOf(text, isUtc)
  if (timestampMs >= 0) return { kind: 'time', timestampMs }
  const found = record.exec(text)
  if (found !== null) return { kind: 'record', partition: Number(found[1]), offset: Number(found[2]) }
  throw new StreamBusError('USAGE', `“${text}” is not a place in a topic`, {
    remedy: 'Write -15m, 09:30, 3:81204 (partition and offset), earliest or latest.',
  })
}

/** Returns the most recent occurrence of a time of day. */
function timeOfDay(text: string, nowMs: number, isUtc: boolean): number {
  const [hours, minutes, seconds] = clock
    .exec(text)!
    .slice(1)
    .map((part) => Number(part ?? 0))
  const day = new Date(nowMs)
  const today = isUtc ? day.setUTCHours(hours!, minutes!, seconds, 0) : day.setHours(hours!, minutes!, seconds, 0)
  return today > nowMs ? today - dayMs : today
}

/** Returns NaN if the text is not a date. */
function dateOf(text: string, isUtc: boolean): number {
  if (!date.test(text)) return Number.NaN
  const whole = text.length === 10 ? `${text}T00:00` : text.replace(' ', 'T')
  return Date.parse(isUtc && !whole.endsWith('Z') ? `${whole}Z` : whole)
}

/** Formats a value for `from` that `startPlaceOf` can parse. */
export function recordPlaceText(partition: number, offset: number): string {
  const text = `${partition}:${offset}`
  // Add a leading zero, so that it isn't parsed as a time of day.
  return clock.test(text) ? `${partition}:0${offset}` : text
}

/** Returns the options that make `consume` start at `place`. */
export function consumeOptions(place: StartPlace): string {
  if (place.kind === 'latest') return '--last 100'
  if (place.kind === 'earliest') return '--from earliest'
  if (place.kind === 'time') return `--from ${new Date(place.timestampMs).toISOString()}`
  return `--partition ${place.partition} --from ${place.offset}`
}
