/**
 * Reads the text of a JSON number without going through a double.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
const maxDigits = 1000

export function isNumberText(text: string): boolean {
  return /^-?\d+(\.\d+)?(e[+-]?\d+)?$/i.test(text)
}

/** Returns the number times 10 to the power of `scale`, or undefined if that is not a whole number. */
export function scaledInteger(text: string, scale = 0): bigint | undefined {
  if (!isNumberText(text)) return undefined
  const [mantissa = '', exponent = '0'] = text.toLowerCase().split('e')
  const [whole = '', fraction = ''] = mantissa.split('.')
  const shift = Number(exponent) + scale - fraction.length
  if (mantissa.length > maxDigits || Math.abs(shift) > maxDigits) return undefined
  const [digits, power] = [BigInt(whole + fraction), 10n ** BigInt(Math.abs(shift))]
  if (shift >= 0) return digits * power
  return digits % power === 0n ? digits / power : undefined
}

/** A fraction is rounded by nature. A whole number that is written out, such as an id, must keep every digit. */
export function losesDigits(text: string, stored: number): boolean {
  if (!Number.isFinite(stored)) return true
  return /^-?\d+$/.test(text) && BigInt(text) !== BigInt(stored) && BigInt(text) !== scaledInteger(String(stored))
}
