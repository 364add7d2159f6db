/**
 * Reads JSON without losing a digit. A number stays a `number` if that would be written back with the same value.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import {
  isKept,
  maxConvertedLength,
  parseWithNumbers,
  type Reviver,
  significantOf,
} from '#core/base/text/json-numbers.js'
import { setSpelling } from '#core/base/text/spellings.js'
import { ExactNumber } from './exact-number.js'

/** C's libraries print a double with this many digits, although fewer may identify it. */
const doubleDigits = 17

/** Other integers become a `bigint`, and other decimals an `ExactNumber`. Throws as JSON.parse does. */
export function parseJson(text: string, revive?: Reviver): unknown {
  return parseWithNumbers(text, numberOf, revive)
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
