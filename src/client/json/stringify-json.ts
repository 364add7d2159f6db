/**
 * Writes JSON with every digit of its numbers, and refuses what JSON.stringify would spoil.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import { scalarTokens } from '#core/base/text/json-numbers.js'
import { hasSpellings, spellingOf } from '#core/base/text/spellings.js'
import { ExactNumber } from './exact-number.js'

/** A deeper value may contain itself, which JSON.stringify reports. */
const maxPlainDepth = 100

/** Like JSON.stringify, it calls `toJSON`, leaves out undefined properties, and writes undefined items as null. */
export function stringifyJson(value: unknown): string {
  const text = isPlain(value, 0) ? (JSON.stringify(value) as string | undefined) : stringifyChecked(value)
  if (text === undefined) throw new Error(`JSON has no ${typeof value}`)
  return text
}

function isPlain(value: unknown, depth: number): boolean {
  if (typeof value === 'number') return Number.isFinite(value) && !Object.is(value, -0)
  if (typeof value !== 'object') return typeof value === 'string' || typeof value === 'boolean' || value === undefined
  if (value === null) return true
  if (depth === maxPlainDepth || hasSpellings(value)) return false
  if (Array.isArray(value)) {
    for (const item of value) if (!isPlain(item, depth + 1)) return false
    return true
  }
  if (Object.getPrototypeOf(value) !== Object.prototype) return value instanceof Date && !Number.isNaN(value.getTime())
  for (const name in value) if (!isPlain(value[name as never], depth + 1)) return false
  return true
}

function stringifyChecked(root: unknown): string | undefined {
  // The replacer meets numbers in the order of the text. It leaves a 0 for each, which their digits replace.
  const numbers: string[] = []
  const text = JSON.stringify(root, function (this: Record<string, unknown>, key: string, value: unknown): unknown {
    const problem = problemOf(value, this[key])
    if (problem !== undefined) throw new Error(key === '' ? problem : `${key.slice(0, 100)}: ${problem}`)
    if (typeof value !== 'number' && typeof value !== 'bigint' && !(value instanceof Number)) return value
    numbers.push(spellingOf(this, key, value)?.digits ?? (Object.is(value, -0) ? '-0' : String(value)))
    return 0
  }) as string | undefined
  let index = 0
  return text?.replace(scalarTokens, (token) => (token === '0' ? numbers[index++]! : token))
}

/** `given` is the value before its `toJSON`. */
function problemOf(value: unknown, given: unknown): string | undefined {
  if (value === null) return given instanceof Date ? 'the Date is invalid; use a valid one, or null' : undefined
  if (value instanceof ExactNumber) return undefined
  if (typeof value === 'number' || value instanceof Number)
    return Number.isFinite(Number(value)) ? undefined : `JSON has no ${String(value)}; use null or a string`
  if (typeof value !== 'object' || Array.isArray(value)) return undefined
  if (ArrayBuffer.isView(value) || value instanceof ArrayBuffer) return 'JSON has no bytes; convert them to base64'
  const kind = Object.prototype.toString.call(value).slice(8, -1)
  if (kind === 'Set') return 'JSON has no Set; convert it with [...set]'
  if (kind === 'Map') return 'JSON has no Map; convert it with Object.fromEntries(map)'
  // Built-in classes keep their contents outside their properties.
  const isHollow = kind === 'Error' || (!/^(Object|Boolean)$/.test(kind) && Object.keys(value).length === 0)
  return isHollow ? `JSON has no ${kind}; convert it to plain data` : undefined
}
