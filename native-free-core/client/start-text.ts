/**
 * Where to start reading, as people write it on the command line and in addresses.
 * Runs on: every thread, and browsers. Touches: nothing.
 */
import type { Offsets } from './resume-token.js'

export type WrittenStart =
  | 'earliest'
  | 'latest'
  | number
  | { readonly timestampMs: number }
  | { readonly last: number }
  /** `compacted` is set for a reader that continues, such as one with a resume token. */
  | { readonly offsets: Offsets; readonly compacted?: Offsets }

export const startsInWords =
  'earliest, latest, an offset (42), the last records (-10), a time (2026-11-23T10:00), a time ago ' +
  '(-90s, -5m, -2h, -1d, -1h30m), or an offset for each partition (0:42,1:7)'

/** Returns undefined if the text matches none of the forms in `startsInWords`. */
export function startOfText(text: string, nowMs: number): WrittenStart | undefined {
  if (text === 'earliest' || text === 'beginning') return 'earliest'
  if (text === 'latest' || text === 'end') return 'latest'
  if (/^\d{1,15}$/.test(text)) return Number(text)
  if (/^-[1-9]\d{0,14}$/.test(text)) return { last: -Number(text) }
  const pairs = text.split(',')
  if (pairs.every((pair) => /^\d{1,9}:\d{1,15}$/.test(pair))) {
    return { offsets: Object.fromEntries(pairs.map((pair) => pair.split(':').map(Number))) }
  }
  const timestampMs = timeOf(text, nowMs)
  return timestampMs === undefined ? undefined : { timestampMs }
}

/** Parses an absolute or relative time, or returns undefined. A time without a zone is local time. */
function timeOf(text: string, nowMs: number): number | undefined {
  const agoMs = millisecondsAgo(text)
  if (agoMs !== undefined) return Math.max(0, nowMs - agoMs)
  return timeOfDate(text)
}

/** Parses a date with an optional time. Returns undefined for any other text, and for a day that doesn't exist. */
export function timeOfDate(text: string): number | undefined {
  const [date, day] = /^\d{4}-\d{2}-(\d{2})/.exec(text) ?? []
  // Date.parse takes 30 February for a day in March.
  if (date === undefined || new Date(date).getUTCDate() !== Number(day)) return undefined
  // A date alone would be read as UTC.
  const timestampMs = Date.parse(text.length === 10 ? `${text}T00:00` : text)
  return timestampMs >= 0 ? timestampMs : undefined
}

const unitMs: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
}
const timeAgoPattern = /^-(?:\d+(?:\.\d+)?(?:ms|[smhdw]))+$/

/** Converts a relative time such as '-5m' to milliseconds. Returns undefined for any other text. */
export function millisecondsAgo(text: string): number | undefined {
  if (!timeAgoPattern.test(text)) return undefined
  let sumMs = 0
  for (const [, count, unit] of text.matchAll(/(\d+(?:\.\d+)?)(ms|[smhdw])/g)) sumMs += Number(count) * unitMs[unit!]!
  return Math.round(sumMs)
}
