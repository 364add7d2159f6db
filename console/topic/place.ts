/**
 * Where a list of records begins, as people write it: earliest, latest, -15m, 09:30, 3:81204.
 * Runs on: browsers. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { millisecondsAgo, timeOfDate } from '#core/client/start-text.js'

export type StartPlace =
  | { readonly kind: 'earliest' }
  | { readonly kind: 'latest' }
  | { readonly kind: 'time'; readonly timestampMs: number }
  | RecordPlace

export interface RecordPlace {
  readonly kind: 'record'
  readonly partition: number
  readonly offset: number
  /** Only a list of several topics needs it. */
  readonly topic?: string
}

const dayMs = 86_400_000
const clock = /^([01]?\d|2[0-3]):([0-5]\d)(?::([0-5]\d))?$/
const record = /^(\d{1,9}):(\d{1,15})(?::([\w.-]+))?$/
/** A time of day that could also name a record. */
const twoDigitTime = /^([01]\d|2[0-3]):[0-5]\d$/
const date = /^\d{4}-\d{2}-\d{2}(?:[T ]\d{2}:\d{2}(?::\d{2}(?:\.\d+)?)?)?Z?$/

/** Empty text means the newest records. `9:30` is a time unless there is a partition 9. Throws USAGE. */
export function startPlaceOf(text: string, nowMs: number, isUtc: boolean, partitionCount = 0): StartPlace {
  if (text === '' || text === 'latest') return { kind: 'latest' }
  if (text === 'earliest') return { kind: 'earliest' }
  const timestampMs = timeOfText(text, nowMs, isUtc)
  const found = recordPlaceOf(text)
  const isRecord = found !== undefined && found.topic === undefined
  if (isRecord && (timestampMs === undefined || (found.partition < partitionCount && !twoDigitTime.test(text)))) {
    return found
  }
  if (timestampMs !== undefined) return { kind: 'time', timestampMs }
  const message = date.test(text) ? `there is no such time as “${text}”` : `“${text}” is not a place in a topic`
  throw new StreamBusError('USAGE', message, {
    remedy: 'Write -15m, 09:30, 2026-12-17 09:30, 3:81204 (partition and offset), earliest or latest.',
  })
}

/** Parses `PARTITION:OFFSET` or `PARTITION:OFFSET:TOPIC`. */
export function recordPlaceOf(text: string): RecordPlace | undefined {
  const [, partition, offset, topic] = record.exec(text) ?? []
  if (offset === undefined) return undefined
  return { kind: 'record', partition: Number(partition), offset: Number(offset), ...(topic && { topic }) }
}

/** Parses a time ago, a time of day or a date. Returns undefined for any other text. */
export function timeOfText(text: string, nowMs: number, isUtc: boolean): number | undefined {
  const agoMs = millisecondsAgo(text)
  if (agoMs !== undefined) return Math.max(0, nowMs - agoMs)
  if (clock.test(text)) return timeOfDay(text, nowMs, isUtc)
  if (!date.test(text)) return undefined
  const whole = text.length === 10 ? `${text}T00:00` : text.replace(' ', 'T')
  return timeOfDate(isUtc && !whole.endsWith('Z') ? `${whole}Z` : whole)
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

/** If `text` is both a time of day and a record, returns how to write the one that `startPlaceOf` doesn't take. */
export function otherReadingOf(text: string, partitionCount: number): string | undefined {
  const found = recordPlaceOf(text)
  if (!clock.test(text) || !found || found.topic || found.partition >= partitionCount) return undefined
  if (!twoDigitTime.test(text)) return `0${text}`
  return text.startsWith('0') ? undefined : recordPlaceText(found.partition, found.offset)
}

/** Formats a value for `from` that `startPlaceOf` can parse. */
export function recordPlaceText(partition: number, offset: number): string {
  const text = `${partition}:${offset}`
  // Add a leading zero, so that it isn't parsed as a time of day.
  return twoDigitTime.test(text) ? `${partition}:0${offset}` : text
}

/** Returns the options that make `consume` start at `place`. */
export function consumeOptions(place: StartPlace): string {
  if (place.kind === 'latest') return '--last 100'
  if (place.kind === 'earliest') return '--from earliest'
  if (place.kind === 'time') return `--from ${new Date(place.timestampMs).toISOString()}`
  return `--partition ${place.partition} --from ${place.offset}`
}
