/**
 * Adds up counts of records, and puts a count into words.
 * Runs on: clients, browsers, front-end threads. Touches: nothing.
 */
import type { RecordCount } from '#core/archive/archive-api.js'
import { countText } from '#core/base/text/quantities.js'

/** The total is -1 while a part is, so that nobody takes the rest for the whole. */
export function totalOf(counts: readonly RecordCount[]): RecordCount {
  if (counts.some(({ records }) => records < 0)) return { records: -1, isExact: false }
  const records = counts.reduce((sum, one) => sum + one.records, 0)
  return { records, isExact: records === 0 || counts.every(({ isExact }) => isExact) }
}

/** What goes before a number that may be an upper bound. */
export function upTo(count: number, isExact: boolean | undefined): string {
  return isExact === false && count > 0 ? 'up to ' : ''
}

/** Such as `1 record`, `up to 1,200 jobs`, or `an unknown number of records`. */
export function totalText({ records, isExact }: RecordCount, noun = 'record', numberText = countText): string {
  if (records < 0) return `an unknown number of ${noun}s`
  return `${upTo(records, isExact)}${numberText(records)} ${noun}${records === 1 ? '' : 's'}`
}
