/**
 * The rows of a configuration table. Validation, documentation and help are generated from them.
 * Runs on: every thread, and browsers. Touches: nothing.
 */
import { formatQuantity, isQuantityUnit } from './quantity.js'

export type ConfigType = 'integer' | 'ratio' | 'boolean' | 'string' | 'choice' | 'strings'
export type ConfigValue = number | boolean | string | readonly string[]

export interface ConfigRow<Value extends ConfigValue = ConfigValue> {
  readonly type: ConfigType
  readonly defaultValue: Value
  /** Inclusive bounds of an integer. */
  readonly min?: number
  readonly max?: number
  /** The permitted words of a choice. */
  readonly choices?: readonly string[]
  /** The unit in words: ms, bytes, percent, count. */
  readonly unit?: string
  readonly description: string
  /** False if a change takes effect while the broker runs. */
  readonly restart: boolean
  /** Whether the value is always hidden. */
  readonly secret?: boolean
}

/** Passed as `restart` in tables, for a setting that can change while the broker runs. */
export const whileRunning = false

export function integerRow(
  defaultValue: number,
  min: number,
  max: number,
  unit: string,
  description: string,
  restart = true,
): ConfigRow<number> {
  return { type: 'integer', defaultValue, min, max, unit, description, restart }
}

export function booleanRow(defaultValue: boolean, description: string, restart = true): ConfigRow<boolean> {
  return { type: 'boolean', defaultValue, description, restart }
}

export function stringRow(defaultValue: string, description: string, restart = true): ConfigRow<string> {
  return { type: 'string', defaultValue, description, restart }
}

/** Marks a row as secret, so that its value is never shown. */
export function secret(row: ConfigRow<string>): ConfigRow<string> {
  return { ...row, secret: true }
}

export function stringsRow(
  defaultValue: readonly string[],
  description: string,
  restart = true,
): ConfigRow<readonly string[]> {
  return { type: 'strings', defaultValue, description, restart }
}

export function choiceRow<Word extends string>(
  defaultValue: Word,
  choices: readonly Word[],
  description: string,
  restart = true,
): ConfigRow<Word> {
  return { type: 'choice', defaultValue, choices, description, restart }
}

export function isRatio(text: string): boolean {
  return /^\d?\.?\d{1,20}(E-\d{1,3})?$/i.test(text) && Number(text) <= 1
}

/** What a row accepts, in words: for messages and documentation. */
export function expectationOf(row: ConfigRow): string {
  switch (row.type) {
    case 'integer':
      return `${row.min} to ${row.max}${row.unit === undefined || row.unit === 'count' ? '' : ` ${row.unit}`}`
    case 'ratio':
      return '0 to 1, such as 0.5'
    case 'boolean':
      return 'true or false'
    case 'choice':
      return (row.choices ?? []).map((word) => (word.includes(',') ? `"${word}"` : word)).join(', ')
    case 'strings':
      return 'a list of strings'
    case 'string':
      return 'a string'
  }
}

export const hiddenValue = '(hidden)'

/** Like `expectationOf`, but also gives sizes and durations with units, for values that may be written that way. */
export function quantityExpectationOf(row: ConfigRow): string {
  if (row.type !== 'integer' || !isQuantityUnit(row.unit)) return expectationOf(row)
  return `${expectationOf(row)} (${formatQuantity(row.min!, row.unit)} to ${formatQuantity(row.max!, row.unit)})`
}

/** A value as it is written in a file or a variable: sizes and durations with their unit, lists with commas. */
export function valueText(value: ConfigValue, row: ConfigRow): string {
  if (typeof value === 'number' && isQuantityUnit(row.unit)) return formatQuantity(value, row.unit)
  return typeof value === 'object' ? value.join(',') : String(value)
}
