/**
 * Reads JSON without losing a digit. A number stays a `number` if that would be written back with the same value.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import { setSpelling } from '#core/base/text/spellings.js'
import { ExactNumber } from './exact-number.js'

export type Reviver = (this: object, key: string, value: never) => unknown

/** A double holds any 15 digits, unless the exponent has three. */
const longNumber = /(?:^|[:,[\s])-?\d(?:[\d.]{15}|[\d.]*[eE][+-]?\d{3})/
/** Matches the strings and numbers of valid JSON. */
export const scalarTokens = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g
/** The time to convert a longer token grows with the square of its length. */
const maxConvertedLength = 1000
/** C's libraries print a double with this many digits, although fewer may identify it. */
const doubleDigits = 17

/** Other integers become a `bigint`, and other decimals an `ExactNumber`. Throws as JSON.parse does. */
export function parseJson(text: string, revive?: Reviver): unknown {
  const rounded: unknown = JSON.parse(text, revive as never)
  if (!longNumber.test(text) || text.match(scalarTokens)!.every((token) => token[0] === '"' || isKept(token)))
    return rounded
  // Node.js 20 doesn't show a reviver the text of a number, so each is replaced by its index in this list.
  const tokens: string[] = []
  const indexed = text.replace(scalarTokens, (token) => (token[0] === '"' ? token : String(tokens.push(token) - 1)))
  const isScalar = typeof rounded === 'number'
  return JSON.parse(indexed, function (this: object, key: string, found: unknown): unknown {
    const value = typeof found === 'number' ? numberOf(tokens[found]!, isScalar ? undefined : this, key) : found
    return revive === undefined ? value : revive.call(this, key, value as never)
  })
}

function isKept(token: string): boolean {
  if (token.length > maxConvertedLength) return false
  const printed = String(Number(token))
  return printed === token || significantOf(printed) === significantOf(token)
}

function numberOf(token: string, holder: object | undefined, key: string): number | bigint | ExactNumber {
  const value = Number(token)
  if (isKept(token)) return value
  if (token.length > maxConvertedLength) return new ExactNumber(token)
  if (/^-?\d+$/.test(token)) return BigInt(token)
  if (holder === undefined || significantOf(value.toPrecision(doubleDigits)) !== significantOf(token))
    return new ExactNumber(token)
  setSpelling(holder, key, { value, digits: token })
  return value
}

function significantOf(token: string): string {
  return token.replace(/e.*|\D/gi, '').replace(/^0+|0+$/g, '')
}
