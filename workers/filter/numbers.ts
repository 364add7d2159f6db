/**
 * The numbers of expressions. They compare by the digits with which they are written, however many those are.
 * Runs on: filter worker. Touches: nothing.
 *
 * A `number` stands for its shortest decimal form. Only one that a double would change is a `LongNumber`.
 */
import { isKept, maxConvertedLength, significantOf } from '#core/base/text/json-numbers.js'
import { decodedHeaders } from '#core/wire/schemas/framing.js'
import type { Candidate } from './candidate.js'

export class LongNumber {
  readonly text: string
  readonly rounded: number

  constructor(text: string) {
    this.text = text
    this.rounded = Number(text)
  }

  toString(): string {
    return this.text
  }
}

export type Numeric = number | LongNumber

/** The cost of converting a number to or from text. */
export const convertSteps = 20
/** The strings that a decoded record has for the 64-bit integers and decimals that a double would change. */
const decodedNumber = /^-?(?=[\d.]{16})(?:0|[1-9]\d*)(?:\.\d+)?$/

/** `text` is a decimal number, with or without an exponent. */
export function numberOfText(text: string): Numeric {
  return isKept(text) ? Number(text) : new LongNumber(text)
}

export function isNumeric(value: unknown): value is Numeric {
  return typeof value === 'number' || value instanceof LongNumber
}

/** Returns the number that an operand stands for, or undefined. */
export function numericOf(record: Candidate, value: unknown): Numeric | undefined {
  if (isNumeric(value)) return value
  if (typeof value !== 'string' || record.headerCount === 0) return undefined
  if (value.length > maxConvertedLength || !decodedNumber.test(value)) return undefined
  record.spend(convertSteps + value.length)
  record.spendOnHeaders()
  const isDecoded = record.headers.some(({ key }) => key === decodedHeaders.value || key === decodedHeaders.key)
  return isDecoded ? numberOfText(value) : undefined
}

export function roundedOf(value: Numeric): number {
  return typeof value === 'number' ? value : value.rounded
}

export function negated(value: Numeric): Numeric {
  if (typeof value === 'number') return -value
  return new LongNumber(value.text[0] === '-' ? value.text.slice(1) : `-${value.text}`)
}

/** Returns a negative number, 0 or a positive number, or NaN if either is NaN. */
export function compare(record: Candidate, one: Numeric, other: Numeric): number {
  const left = roundedOf(one)
  const right = roundedOf(other)
  // Rounding keeps the order, so only a tie needs the digits.
  if (left !== right) return left - right
  if (!hasDigits(one) || !hasDigits(other)) return left * (Number(hasDigits(other)) - Number(hasDigits(one))) || 0
  const [a, b] = [digitsOf(record, one), digitsOf(record, other)]
  if (a.sign !== b.sign || a.sign === 0) return a.sign - b.sign
  return a.sign * (a.point - b.point || (a.digits === b.digits ? 0 : a.digits < b.digits ? -1 : 1))
}

export interface Arithmetic {
  readonly ofDoubles: (one: number, other: number) => number
  /** Both operands have `scale` decimal places. Returns the result's digits, and the number of its decimal places. */
  readonly ofDigits: (one: bigint, other: bigint, scale: number) => readonly [bigint, number]
  readonly divides?: true
}

export const arithmetic = {
  '+': { ofDoubles: (one, other) => one + other, ofDigits: (one, other, scale) => [one + other, scale] },
  '-': { ofDoubles: (one, other) => one - other, ofDigits: (one, other, scale) => [one - other, scale] },
  '*': { ofDoubles: (one, other) => one * other, ofDigits: (one, other, scale) => [one * other, 2 * scale] },
  '/': { ofDoubles: (one, other) => one / other, ofDigits: quotientOf, divides: true },
  '%': { ofDoubles: (one, other) => one % other, ofDigits: (one, other, scale) => [one % other, scale], divides: true },
} as const satisfies Record<string, Arithmetic>

/** A quotient that ends has at most four places for each digit of the divisor. Any other is cut off. */
function quotientOf(one: bigint, other: bigint): [bigint, number] {
  const places = 20 + 4 * String(other).length
  return [(one * 10n ** BigInt(places)) / other, places]
}

/** Calculates with doubles, as CEL does, unless an operand is a `LongNumber` or a value exceeds 2^53. */
export function calculate(record: Candidate, operation: Arithmetic, one: Numeric, other: Numeric): Numeric {
  const rounded = operation.ofDoubles(roundedOf(one), roundedOf(other))
  if (isShort(one) && isShort(other) && isShort(rounded)) return rounded
  if (!hasDigits(one) || !hasDigits(other) || (operation.divides && other === 0)) return rounded
  const [a, b] = [digitsOf(record, one), digitsOf(record, other)]
  const scale = Math.max(0, a.digits.length - a.point, b.digits.length - b.point)
  const width = Math.max(0, a.point, b.point) + scale
  record.spend(5 * convertSteps + (width * width) / 16)
  const scaled = ({ sign, digits, point }: Digits): bigint => BigInt(sign) * BigInt(digits.padEnd(point + scale, '0'))
  return numberOfText(decimalText(...operation.ofDigits(scaled(a), scaled(b), scale)))
}

function isShort(value: Numeric): boolean {
  return typeof value === 'number' && Math.abs(value) <= Number.MAX_SAFE_INTEGER
}

/** A division by zero has none. */
function hasDigits(value: Numeric): boolean {
  return typeof value !== 'number' || Number.isFinite(value)
}

/** The value is `sign` times 0.DIGITS times 10 to the power of `point`. */
interface Digits {
  readonly sign: number
  readonly digits: string
  readonly point: number
}

function digitsOf(record: Candidate, value: Numeric): Digits {
  const text = String(value)
  record.spend(convertSteps + text.length)
  const digits = significantOf(text)
  if (digits === '') return { sign: 0, digits, point: 0 }
  const [, whole = '', fraction = '', exponent = '0'] = /^-?(\d*)\.?(\d*)(?:e(.+))?$/i.exec(text)!
  const point = whole.length - (whole + fraction).search(/[1-9]/) + Number(exponent)
  return { sign: text[0] === '-' ? -1 : 1, digits, point }
}

function decimalText(scaled: bigint, scale: number): string {
  const digits = String(scaled < 0n ? -scaled : scaled).padStart(scale + 1, '0')
  const point = digits.length - scale
  let end = digits.length
  while (end > point && digits[end - 1] === '0') end--
  return `${scaled < 0n ? '-' : ''}${digits.slice(0, point)}${end > point ? '.' : ''}${digits.slice(point, end)}`
}
