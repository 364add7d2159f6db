/**
 * Numbers, sizes, spans and times as the console writes them: the core's formatters, with narrow spaces.
 * Runs on: browsers. Touches: nothing.
 */
import type { RecordCount } from '#core/archive/archive-api.js'
import { totalText } from '#core/client/record-total.js'
import { signal } from '@preact/signals'
import { countText as exactText, scaledSize, spanText as twoUnitsText } from '#core/base/text/quantities.js'

/** Whether times are shown in UTC rather than local time. */
export const utc = signal(false)

/** A narrow no-break space. */
export const thin = '\u202f'
/** The placeholder for an unknown or absent value. */
export const none = '–'

/** Every digit: 12,418. */
export { exactText }

/** Formats 12,418 exactly, and counts from a million up as 3.1 M or 37 bn. */
export function countText(count: number): string {
  if (count >= 1e9) return `${digits(count / 1e9, 2)}${thin}bn`
  return count >= 1e6 ? `${digits(count / 1e6, 2)}${thin}M` : exactText(count)
}

/** Formats with at most `most` digits, of which at most two are decimals. */
export function digits(value: number, most = 3): string {
  // Round first, so that 9.97 becomes 10, not 10.0.
  const rounded = Number(value.toPrecision(most))
  const before = rounded >= 1 ? Math.floor(Math.log10(rounded)) + 1 : 1
  return value.toFixed(Math.max(0, Math.min(2, most - before)))
}

/** 184,210/s, 3.4/s, <0.1/s. */
export function rateText(perSecond: number): string {
  if (!(perSecond >= 0)) return none
  if (perSecond >= 9.95) return `${exactText(perSecond)}/s`
  if (perSecond >= 0.05) return `${perSecond.toFixed(1)}/s`
  return perSecond > 0 ? '<0.1/s' : '0/s'
}

/** Three digits: 404 GiB, 1.59 GiB. */
export function sizeText(bytes: number): string {
  const [value, unit] = scaledSize(bytes)
  return `${unit === 'B' ? exactText(value) : digits(value)}${thin}${unit}`
}

/** Always milliseconds, three digits: 0.68 ms, 13.0 ms. */
export function latencyText(ms: number): string {
  return ms >= 0 ? `${ms >= 1000 ? exactText(ms) : digits(ms)}${thin}ms` : none
}

/** Formats a share from 0 to 1. */
export function percentText(share: number): string {
  if (!(share >= 0)) return none
  if (share < 0.0005) return share === 0 ? `0${thin}%` : `<0.1${thin}%`
  return `${digits(share * 100, 2)}${thin}%`
}

/** Two units: 4 m 10 s, 3 d 4 h. */
export function spanText(ms: number): string {
  const seconds = ms / 1000
  if (seconds < 0.95) return `${Math.max(seconds, 0.1).toFixed(1)}${thin}s`
  return twoUnitsText(Math.round(seconds) * 1000, thin)
}

/** An estimate has one unit: 32 m. */
export function roughSpanText(ms: number): string {
  return spanText(ms).split(' ')[0]!
}

const two = (value: number) => String(value).padStart(2, '0')

/** Formats 07:23, 07:23:34 or 07:23:34.120, in local time or UTC. */
export function timeText(timeMs: number, until: 'm' | 's' | 'ms' = 's'): string {
  const date = new Date(timeMs)
  if (Number.isNaN(date.getTime())) return 'no time'
  const [hours, minutes] = utc.value ? [date.getUTCHours(), date.getUTCMinutes()] : [date.getHours(), date.getMinutes()]
  const start = `${two(hours)}:${two(minutes)}`
  if (until === 'm') return start
  const seconds = `${start}:${two(date.getSeconds())}`
  return until === 's' ? seconds : `${seconds}.${String(date.getMilliseconds()).padStart(3, '0')}`
}

const dayFormat = { day: 'numeric', month: 'short', year: 'numeric' } as const
/** Reused, because creating a formatter takes longer than everything else that a row needs. */
const localDays = new Intl.DateTimeFormat('en-GB', dayFormat)
const utcDays = new Intl.DateTimeFormat('en-GB', { ...dayFormat, timeZone: 'UTC' })

/** 17 Dec 2026. */
export function dayText(timeMs: number): string {
  if (Number.isNaN(new Date(timeMs).getTime())) return ''
  return (utc.value ? utcDays : localDays).format(timeMs)
}

/** Whether both times fall on the same day. */
export function isSameDay(timeMs: number, otherMs: number): boolean {
  const [one, other] = [new Date(timeMs), new Date(otherMs)]
  if (utc.value) return Math.floor(timeMs / 86_400_000) === Math.floor(otherMs / 86_400_000)
  return (
    one.getDate() === other.getDate() &&
    one.getMonth() === other.getMonth() &&
    one.getFullYear() === other.getFullYear()
  )
}

export function dateText(timeMs: number): string {
  return `${dayText(timeMs)} ${timeText(timeMs, 'ms')}`.trim()
}

/** "1 record", "3 records". */
export function countOf(count: number, noun: string): string {
  return `${countText(count)} ${noun}${count === 1 ? '' : 's'}`
}

/** Such as "500 records", or "up to 500 records". */
export function recordsText(count: RecordCount): string {
  return totalText(count, 'record', countText)
}

/** "One thing needs a look", "Two things need a look". */
export function numberWord(count: number): string {
  const words = ['No', 'One', 'Two', 'Three', 'Four', 'Five', 'Six', 'Seven', 'Eight', 'Nine', 'Ten']
  return words[count] ?? exactText(count)
}

/** A name at the start, such as `orders-0:` or `archiveUrl`, stays as it is. */
export function capital(text: string): string {
  if (/^\S*([\dA-Z]|[._]\w)/.test(text)) return text
  return text.charAt(0).toUpperCase() + text.slice(1)
}
