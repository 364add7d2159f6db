/**
 * The operators of expressions. As in JSON, there is one number type. Values of different types are unequal and
 * unordered.
 * Runs on: filter worker. Touches: nothing.
 */
import type { Candidate } from './candidate.js'
import { nothing } from './nothing.js'
import { type Arithmetic, arithmetic, calculate, compare, LongNumber, numericOf } from './numbers.js'

/** Deeper values are not compared, and count as different. */
const maxLevels = 1000

export function equal(record: Candidate, one: unknown, other: unknown, level = 0): boolean {
  if (typeof one === 'number' && typeof other === 'number') return one === other
  const difference = differenceOf(record, one, other)
  if (difference !== undefined) return difference === 0
  if (typeof one === 'string' && typeof other === 'string') {
    if (one.length !== other.length) return false
    record.spend(one.length >> 6)
    return one === other
  }
  if (one === other) return true
  if (level > maxLevels) return false
  if (!isStructure(one) || !isStructure(other) || Array.isArray(one) !== Array.isArray(other)) return false
  if (Array.isArray(one) && Array.isArray(other)) {
    if (one.length !== other.length) return false
    record.spend(one.length)
    return one.every((element, index) => equal(record, element, other[index], level + 1))
  }
  const names = Object.keys(one)
  record.spend(2 * names.length)
  if (names.length !== Object.keys(other).length) return false
  return names.every((name) => Object.hasOwn(other, name) && equal(record, one[name], other[name], level + 1))
}

export function isStructure(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !(value instanceof LongNumber)
}

/** Compares two numbers. Returns undefined unless both are numbers. */
function differenceOf(record: Candidate, one: unknown, other: unknown): number | undefined {
  const left = numericOf(record, one)
  const right = left === undefined ? undefined : numericOf(record, other)
  return right === undefined ? undefined : compare(record, left!, right)
}

type Order = (one: number | string, other: number | string) => boolean

const orders: Readonly<Record<string, Order>> = {
  '<': (one, other) => one < other,
  '<=': (one, other) => one <= other,
  '>': (one, other) => one > other,
  '>=': (one, other) => one >= other,
}

/** For a needle longer than this, V8's search time may grow with the product of both lengths. */
const longPart = 200

export function includes(record: Candidate, text: string, part: string): boolean {
  if (part.length > text.length) return false
  record.spend(part.length > longPart ? (text.length * part.length) / 16 : text.length >> 3)
  return text.includes(part)
}

export type Operate = (record: Candidate, one: unknown, other: unknown) => unknown

/** Returns undefined if there is no such operator. */
export function operatorOf(op: string): Operate | undefined {
  if (op === '==') return (record, one, other) => equal(record, one, other)
  if (op === '!=') return (record, one, other) => !equal(record, one, other)
  if (op === 'in') return isIn
  const order = orders[op]
  if (order !== undefined) {
    return (record, one, other) => {
      if (typeof one === 'number' && typeof other === 'number') return order(one, other)
      const difference = differenceOf(record, one, other)
      if (difference !== undefined) return order(difference, 0)
      if (typeof one !== 'string' || typeof other !== 'string') return nothing
      record.spend(Math.min(one.length, other.length) >> 6)
      return order(one, other)
    }
  }
  const operation = (arithmetic as Readonly<Record<string, Arithmetic>>)[op]
  if (operation === undefined) return undefined
  return (record, one, other) => {
    const left = numericOf(record, one)
    const right = numericOf(record, other)
    if (left !== undefined && right !== undefined) return calculate(record, operation, left, right)
    if (op !== '+' || typeof one !== 'string' || typeof other !== 'string') return nothing
    record.spend((one.length + other.length) >> 3)
    return one + other
  }
}

/** Tests for an element of a list, the name of a field or header, or a substring. */
function isIn(record: Candidate, one: unknown, other: unknown): unknown {
  if (Array.isArray(other)) {
    record.spend(other.length)
    return other.some((element) => equal(record, one, element))
  }
  if (typeof one !== 'string') return nothing
  if (typeof other === 'string') return includes(record, other, one)
  return isStructure(other) ? Object.hasOwn(other, one) : nothing
}
