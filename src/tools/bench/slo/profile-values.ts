/**
 * The scalar values of a profile: each one's validation rule, its conversion to a number, and the description of what
 * is expected.
 * Runs on: main. Touches: nothing.
 */
import { countText } from '#core/base/text/quantities.js'
import { parseQuantity } from '#core/base/config/quantity.js'
import type { Field, Fields } from '#src/broker/config/field-check.js'
import type { FigureUnit } from './figures.js'
import type { ProfileRow, Rows } from './profile-table.js'

const msOf: Readonly<Record<string, number>> = { us: 0.001, ms: 1, s: 1000, m: 60_000, h: 3_600_000 }

/** Converts `500us`, `1.5 ms` or `2s` to `unit`. Fractions are kept, unlike in the broker's configuration. */
function timeIn(given: unknown, unit: 'ms' | 's'): number | undefined {
  const parts = typeof given === 'string' ? /^(\d+(?:\.\d+)?) ?([a-z]+)$/.exec(given) : null
  if (parts === null || !Object.hasOwn(msOf, parts[2]!)) return undefined
  return (Number(parts[1]) * msOf[parts[2]!]!) / msOf[unit]!
}

function bytesIn(given: unknown): number | undefined {
  return typeof given === 'string' ? parseQuantity(given, 'bytes') : undefined
}

export function fieldsOf(rows: Rows): Fields {
  const entries = Object.entries(rows).map(([key, row]) => [key, { ...ruleOf(row), expected: expectationOf(row) }])
  return Object.fromEntries(entries)
}

function ruleOf(row: ProfileRow): Pick<Field, 'rule' | 'read'> {
  const number = { type: 'number', min: row.min ?? 0, max: row.max ?? Number.MAX_SAFE_INTEGER }
  const whole = { ...number, integer: true }
  switch (row.type) {
    case 'text':
      return { rule: { type: 'string', pattern: /\S/ } }
    case 'switch':
      return { rule: { type: 'boolean' } }
    case 'choice':
      return { rule: { type: 'enum', values: row.choices } }
    case 'time':
      return { rule: number, read: (given) => timeIn(given, row.unit === 's' ? 's' : 'ms') }
    case 'number':
      return { rule: number }
    case 'count':
      return { rule: whole }
    case 'size': {
      const rules = row.orText === undefined ? [whole] : [whole, { type: 'string', pattern: row.orText.form }]
      return { rule: { type: 'multi', rules }, read: bytesIn }
    }
  }
}

/** Returns the words that follow "expected" in an error. */
export function expectationOf(row: ProfileRow): string {
  const range = `${grouped(row.min)} to ${grouped(row.max)}`
  switch (row.type) {
    case 'text':
      return 'a string'
    case 'switch':
      return 'true or false'
    case 'choice':
      return row.choices!.join(', ')
    case 'time':
      return `${range} ${row.unit}, or a time such as ${row.unit === 's' ? '5s or 2m' : '500us or 2ms'}`
    case 'number':
      return `a number of ${range}`
    case 'count':
      return `a whole number of ${range}`
    case 'size':
      return `${range} bytes, or a size such as 64KiB${row.orText === undefined ? '' : `, or ${row.orText.words}`}`
  }
}

function grouped(value = 0): string {
  return value < 10_000 ? String(value) : countText(value)
}

/** The field for a bound of a figure in this unit. */
export function boundField(unit: FigureUnit): Field {
  const field = { rule: { type: 'number', min: 0 }, expected: boundWords(unit) }
  if (unit === 'ms') return { ...field, read: (given) => timeIn(given, 'ms') }
  return unit === 'MiB' ? { ...field, read: mebibytesIn } : field
}

function mebibytesIn(given: unknown): number | undefined {
  const bytes = bytesIn(given)
  return bytes === undefined ? undefined : bytes / (1024 * 1024)
}

export function boundWords(unit: FigureUnit): string {
  if (unit === 'ms') return 'milliseconds, or a time such as 500us or 2ms'
  if (unit === 'MiB') return 'MiB, or a size such as 400MiB'
  return `a number, at least 0 (${unit})`
}
