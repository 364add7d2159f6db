/**
 * Converts PostgreSQL's dates and times to Debezium's JSON. The texts are in the styles that database.ts sets.
 * Runs on: main. Touches: nothing.
 */
const dayMs = 86_400_000
const dayUs = 1000 * dayMs
/** The Gregorian calendar repeats after 400 years. */
const cycleDays = 146_097
const monthDays = 365.25 / 12
/** What PostgreSQL's Java driver, and so Debezium, puts for the two infinities. */
const infinities: Readonly<Record<string, string>> = {
  infinity: '9223372036825200000',
  '-infinity': '-9223372036832400000',
}

function yearOf(text: string): number {
  const year = Number.parseInt(text, 10)
  return text.endsWith('BC') ? 1 - year : year
}

function daysOf(text: string): number {
  const [year, dash] = [yearOf(text), text.indexOf('-')]
  // Date.UTC misreads years below 100, and ends before PostgreSQL's dates do.
  const cycles = Math.floor(year / 400) - 5
  return (
    Date.UTC(year - 400 * cycles, twoDigits(text, dash + 1) - 1, twoDigits(text, dash + 4)) / dayMs + cycles * cycleDays
  )
}

function twoDigits(text: string, index: number): number {
  return 10 * (text.charCodeAt(index) - 48) + text.charCodeAt(index + 1) - 48
}

function timeOfDayUs(text: string): number {
  const colon = text.indexOf(':')
  const minutes = 60 * twoDigits(text, colon - 2) + twoDigits(text, colon + 1)
  return minutes * 60e6 + Math.round(Number.parseFloat(text.slice(colon + 4)) * 1e6)
}

/** Columns with up to three fractional digits count milliseconds. */
export function unitUs(precision: number): number {
  return precision >= 0 && precision <= 3 ? 1000 : 1
}

export function dateJson(text: string): string {
  if (text.endsWith('infinity')) return String(text === 'infinity' ? 2 ** 31 - 1 : -(2 ** 31))
  return String(daysOf(text))
}

export function timeJson(text: string, precision: number): string {
  return String(timeOfDayUs(text) / unitUs(precision))
}

export function timestampJson(text: string, precision: number): string {
  const unit = unitUs(precision)
  if (text.endsWith('infinity')) return String(BigInt(infinities[text]!) / BigInt(unit))
  return String(BigInt(daysOf(text)) * BigInt(dayUs / unit) + BigInt(timeOfDayUs(text) / unit))
}

export function zonedTimestampJson(text: string, precision: number): string {
  if (text.endsWith('infinity')) return `"${text}"`
  const [year, dash] = [yearOf(text), text.indexOf('-')]
  const yearText = `${year < 0 ? '-' : year > 9999 ? '+' : ''}${String(Math.abs(year)).padStart(4, '0')}`
  const fraction = text.slice(dash + 16, text.indexOf('+')).padEnd(precision < 0 ? 6 : precision, '0')
  return `"${yearText}${text.slice(dash, dash + 6)}T${text.slice(dash + 7, dash + 15)}${fraction && '.'}${fraction}Z"`
}

export function zonedTimeJson(text: string): string {
  const [, fraction = '', sign, hours, minutes = 0, seconds = 0] = /(\.\d+)?([+-])(\d+):?(\d+)?:?(\d+)?$/.exec(text)!
  const zoneMs = (sign === '-' ? -1000 : 1000) * (3600 * Number(hours) + 60 * Number(minutes) + Number(seconds))
  return `"${new Date(Math.floor(timeOfDayUs(text) / 1000) - zoneMs).toISOString().slice(11, 19)}${fraction}Z"`
}

export function intervalJson(text: string): string {
  if (text.endsWith('infinity')) return infinities[text]!
  const parts = /^P(?:(-?\d+)Y)?(?:(-?\d+)M)?(?:(-?\d+)D)?T?(?:(-?\d+)H)?(?:(-?\d+)M)?(?:(.+)S)?$/.exec(text)!
  const unitsUs = [12 * monthDays * dayUs, monthDays * dayUs, dayUs, 3600e6, 60e6]
  const secondsUs = BigInt(Math.round(Number(parts[6] ?? 0) * 1e6))
  return String(unitsUs.reduce((sum, unit, index) => sum + BigInt(unit) * BigInt(parts[index + 1] ?? 0), secondsUs))
}
