/**
 * Finds the numbers in JSON that a double would change, and lets a reader choose their values.
 * Runs on: every thread, and browsers. Touches: nothing.
 */

export type Reviver = (this: object, key: string, value: never) => unknown
/** Returns the value of a number. `holder` is its object or array, or undefined if the number is the whole text. */
export type NumberReader = (token: string, holder: object | undefined, key: string) => unknown

/** A double holds any 15 digits, unless the exponent has three. */
const longNumber = /(?:^|[:,[\s])-?\d(?:[\d.]{15}|[\d.]*[eE][+-]?\d{3})/
/** Matches the strings and numbers of valid JSON. */
export const scalarTokens = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g
/** The time to convert a longer token grows with the square of its length. */
export const maxConvertedLength = 1000

/** Like JSON.parse, but if a double would change any number of the text, `numberOf` reads them all. */
export function parseWithNumbers(text: string, numberOf: NumberReader, revive?: Reviver): unknown {
  const rounded: unknown = JSON.parse(text, revive as never)
  if (!longNumber.test(text) || text.match(scalarTokens)!.every((token) => token[0] === '"' || isKept(token)))
    return rounded
  // Older browsers don't show a reviver the text of a number, so each is replaced by its index in this list.
  const tokens: string[] = []
  const indexed = text.replace(scalarTokens, (token) => (token[0] === '"' ? token : String(tokens.push(token) - 1)))
  const isScalar = typeof rounded === 'number'
  return JSON.parse(indexed, function (this: object, key: string, found: unknown): unknown {
    const value = typeof found === 'number' ? numberOf(tokens[found]!, isScalar ? undefined : this, key) : found
    return revive === undefined ? value : revive.call(this, key, value as never)
  })
}

/** Whether the number would be written back from a double with the same value. */
export function isKept(token: string): boolean {
  if (token.length > maxConvertedLength) return false
  const printed = String(Number(token))
  return printed === token || significantOf(printed) === significantOf(token)
}

/** Returns a number's digits without the zeros around them. */
export function significantOf(token: string): string {
  return /[1-9](\d*[1-9])?/.exec(token.replace(/e.*|\D/gi, ''))?.[0] ?? ''
}
