/**
 * Reads a JSON number that must be an integer, without rounding it.
 * Runs on: every thread. Touches: nothing.
 */

/** Undefined if `json` isn't exactly a safe integer. `1.0` and `1e3` are; `1700000000000.00001` only rounds to one. */
export function exactInteger(json: string): number | undefined {
  const value = Number(json)
  if (!Number.isSafeInteger(value)) return undefined
  if (!/[.e]/i.test(json)) return value
  const [, whole = '', fraction = '', exponent = '0'] = /^-?(\d+)(?:\.(\d+))?(?:e(.+))?$/i.exec(json) ?? []
  return /[1-9]/.test((whole + fraction).slice(Math.max(0, whole.length + Number(exponent)))) ? undefined : value
}
