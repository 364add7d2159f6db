/**
 * Formats setting values as people write them (7 d, 1 GiB, no limit), and validates typed ones.
 * Runs on: browsers. Touches: nothing.
 */
import { type ConfigRow, expectationOf, isRatio } from '#core/base/config/config-row.js'
import { formatQuantity, isQuantityUnit, parseQuantity } from '#core/base/config/quantity.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { exactText } from '../words.js'

/** 604800000 ms as 7 d, 1073741824 bytes as 1 GiB, -1 as no limit. */
export function settingText(value: string, row: ConfigRow): string {
  if (row.type !== 'integer' || !/^-?\d+$/.test(value)) return value === '' ? 'none' : value
  const number = Number(value)
  if (number < 0 || number === Number.MAX_SAFE_INTEGER) return 'no limit'
  if (!isQuantityUnit(row.unit)) return value
  const text = formatQuantity(number, row.unit).replace(/(?<=\d)(?=[A-Za-z])/, ' ')
  return /\d$/.test(text) ? `${text} ${row.unit === 'ms' ? 'ms' : 'B'}` : text
}

const maxInt32 = 2_147_483_647

/** Describes the accepted values for a table, such as "1 ms to 1 d". */
export function acceptedText(row: ConfigRow): string {
  if (row.type !== 'integer') return expectationOf(row)
  // The largest int32 is one byte short of 2 GiB, which is not worth showing.
  const [least, most] = [String(row.min), String(row.max === maxInt32 ? row.max + 1 : row.max)]
  if (row.max === Number.MAX_SAFE_INTEGER) {
    const example = row.unit === 'ms' ? 'such as 7 d' : row.unit === 'bytes' ? 'such as 1 GiB' : 'a number'
    return row.min! < 0 ? `${example}, or no limit` : `${settingText(least, row)} or more`
  }
  if (row.min === row.max) return settingText(least, row)
  if (!isQuantityUnit(row.unit)) return `${exactText(row.min!)} to ${exactText(row.max!)}`
  return `${settingText(least, row)} to ${settingText(most, row)}`
}

/** Converts typed text to a value that the broker accepts. */
export function settingValue(text: string, row: ConfigRow): string {
  if (row.type !== 'integer' || text.trim() !== 'no limit') return text.trim()
  return String(row.min! < 0 ? -1 : row.max)
}

const examples = { ms: ['a time', '7 d or 12 h'], bytes: ['a size', '1 GiB or 64 KiB'] } as const

/** Returns what is wrong with typed text, or undefined if the console can detect no problem. */
export function settingProblem(text: string, row: ConfigRow): string | undefined {
  const value = settingValue(text, row)
  if (row.type === 'choice' || row.type === 'boolean') {
    const choices = row.choices ?? ['true', 'false']
    return choices.includes(value) ? undefined : `“${value}” isn’t allowed; use ${choices.join(' or ')}`
  }
  if (row.type === 'ratio' && !isRatio(value)) return `“${value}” is not a number from 0 to 1`
  if (row.type !== 'integer') return undefined
  const { unit } = row
  const hasUnits = isQuantityUnit(unit)
  const number = /^-?\d+$/.test(value) ? Number(value) : hasUnits ? parseQuantity(value, unit) : undefined
  if (number === undefined) {
    if (!hasUnits) return `“${value}” is not a whole number`
    const [what, such] = examples[unit]
    const isLimitless = row.min! < 0 || row.max === Number.MAX_SAFE_INTEGER
    return `“${value}” is not ${what}. Write it like ${such}${isLimitless ? ', or no limit' : ''}`
  }
  if (number >= row.min! && number <= row.max!) return undefined
  return `${value} is too ${number < row.min! ? 'small' : 'large'}: it can be ${acceptedText(row)}`
}

/** Returns the values to send to the broker. Throws INVALID_CONFIG for the first invalid one. */
export function settingValues(
  changes: ReadonlyMap<string, string>,
  rows: Readonly<Record<string, ConfigRow>>,
): Record<string, string> {
  for (const [name, text] of changes) {
    const problem = settingProblem(text, rows[name]!)
    if (problem !== undefined)
      throw new StreamBusError('INVALID_CONFIG', `wrong value for ${name}: ${problem}`, { remedy: '' })
  }
  return Object.fromEntries(Array.from(changes, ([name, text]) => [name, settingValue(text, rows[name]!)]))
}
