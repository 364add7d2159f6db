/**
 * Finds fields in the bytes of a JSON value without parsing the rest. A field of a small record takes 0.1 µs, whereas
 * JSON.parse takes 1 µs plus a copy into a string.
 * Runs on: filter worker. Touches: the bytes it is given.
 *
 * Invalid JSON has no fields, but only errors on the way to a field are noticed. If two fields have the same name, the
 * first wins.
 */
import { parseWithNumbers } from '#core/base/text/json-numbers.js'
import { FilterError } from './filter.js'
import { nothing } from './nothing.js'
import { numberOfText } from './numbers.js'
import type { JsonOutline } from './json-outline.js'

/** A field's name, or the index of an element. */
export type JsonStep = { readonly name: string; readonly bytes: Uint8Array } | number

/** The budget that is charged for work that grows with the number of bytes. */
export interface StepBudget {
  readonly stepsLeft: number
  /** Throws when the budget is exceeded. */
  spend(steps: number): void
}

/** A character of a string may be written as \u and four digits. */
const escapeBytes = 6
/** The fixed cost of JSON.parse, in steps. */
const parseSteps = 30
/** The cost of each number in a text that has a long one. */
const numberSteps = 10
const largeBytes = 1024 * 1024

const quote = 0x22
const backslash = 0x5c
const comma = 0x2c
const colon = 0x3a
const minus = 0x2d
const point = 0x2e
const openBracket = 0x5b
const closeBracket = 0x5d
const openBrace = 0x7b
const closeBrace = 0x7d
/** Numbers with up to this many digits are exact, and so is a single division of two of them. */
const exactDigits = 15

let outline: JsonOutline | undefined

/** Sets the outline of the batch that is being searched. */
export function useOutline(current: JsonOutline | undefined): void {
  outline = current
}

/** Follows `path` into the JSON in bytes[start, end). Returns the position of the value, or -1 if there is none. */
export function findJson(
  bytes: Buffer,
  start: number,
  end: number,
  path: readonly JsonStep[],
  payer: StepBudget,
): number {
  // This throws for a record that is too large. The remaining steps are charged once they are known.
  if (end - start > largeBytes) payer.spend(1)
  let at = skipSpace(bytes, start, end)
  for (const step of path) {
    at = typeof step === 'number' ? findElement(bytes, at, end, step) : findField(bytes, at, end, step, payer)
    if (at < 0) break
  }
  payer.spend(((at < 0 ? end : at) - start) >> 3)
  return at < end ? at : -1
}

function findField(
  bytes: Buffer,
  start: number,
  end: number,
  wanted: Exclude<JsonStep, number>,
  payer: StepBudget,
): number {
  if (bytes[start] !== openBrace) return -1
  let at = skipSpace(bytes, start + 1, end)
  while (at < end && bytes[at] === quote) {
    const nameEnd = skipString(bytes, at, end)
    if (nameEnd < 0) return -1
    const isWanted = isName(bytes, at + 1, nameEnd - 1, wanted, payer)
    at = skipSpace(bytes, nameEnd, end)
    if (bytes[at] !== colon) return -1
    at = skipSpace(bytes, at + 1, end)
    if (isWanted) return at
    at = skipSpace(bytes, skipValue(bytes, at, end), end)
    if (bytes[at] !== comma) return -1
    at = skipSpace(bytes, at + 1, end)
  }
  return -1
}

function isName(
  bytes: Buffer,
  start: number,
  end: number,
  { name, bytes: wanted }: Exclude<JsonStep, number>,
  payer: StepBudget,
): boolean {
  const length = end - start
  for (let index = 0; index < length; index++) {
    const byte = bytes[start + index]!
    if (byte === backslash) {
      return length <= escapeBytes * name.length && parse(bytes, start - 1, end + 1, payer) === name
    }
    if (byte !== wanted[index]) return false
  }
  return length === wanted.length
}

function findElement(bytes: Buffer, start: number, end: number, index: number): number {
  if (bytes[start] !== openBracket) return -1
  let at = skipSpace(bytes, start + 1, end)
  for (let left = index; left > 0; left--) {
    at = skipSpace(bytes, skipValue(bytes, at, end), end)
    if (bytes[at] !== comma) return -1
    at = skipSpace(bytes, at + 1, end)
  }
  return at < end && bytes[at] !== closeBracket ? at : -1
}

function skipSpace(bytes: Buffer, start: number, end: number): number {
  let at = start
  while (at < end && bytes[at]! <= 0x20) at++
  return at
}

/** `start` is at the opening quote. Returns the position after the string, or -1 if it is unterminated. */
function skipString(bytes: Buffer, start: number, end: number): number {
  for (let at = start + 1; at < end; at++) {
    const byte = bytes[at]!
    if (byte === quote) return at + 1
    if (byte === backslash) at++
  }
  return -1
}

/** Returns the position after the value, or `end` if it is unterminated. */
function skipValue(bytes: Buffer, start: number, end: number): number {
  const knownEnd = outline?.get(start)
  if (knownEnd !== undefined) return Math.min(knownEnd, end)
  const first = bytes[start]
  if (first === quote) return orEnd(skipString(bytes, start, end), end)
  if (first === openBrace || first === openBracket) return skipNested(bytes, start, end)
  let at = start
  for (; at < end; at++) {
    const byte = bytes[at]!
    if (byte === comma || byte === closeBrace || byte === closeBracket || byte <= 0x20) break
  }
  return at
}

function skipNested(bytes: Buffer, start: number, end: number): number {
  let depth = 0
  for (let at = start; at < end; at++) {
    const byte = bytes[at]!
    if (byte === quote) {
      at = skipString(bytes, at, end) - 1
      if (at < 0) return end
    } else if (byte === openBrace || byte === openBracket) depth++
    else if ((byte === closeBrace || byte === closeBracket) && --depth === 0) return at + 1
  }
  return end
}

function orEnd(position: number, end: number): number {
  return position < 0 ? end : position
}

/** Decodes the value that begins at `start`. */
export function readJson(bytes: Buffer, start: number, end: number, payer: StepBudget): unknown {
  const first = bytes[start]!
  const isNested = first === openBrace || first === openBracket
  // Parsing takes one step per byte, so there is no need to look for the end beyond the remaining budget.
  const valueEnd = skipValue(bytes, start, isNested ? Math.min(end, start + payer.stepsLeft + 1) : end)
  if (isNested) return parse(bytes, start, valueEnd, payer)
  payer.spend((valueEnd - start) >> 2)
  if (first === quote && !hasEscape(bytes, start, valueEnd)) {
    return valueEnd > start + 1 && bytes[valueEnd - 1] === quote
      ? bytes.toString('utf8', start + 1, valueEnd - 1)
      : nothing
  }
  if (first === minus || (first >= 0x30 && first <= 0x39)) return readNumber(bytes, start, valueEnd, payer)
  return parse(bytes, start, valueEnd, payer)
}

function hasEscape(bytes: Buffer, start: number, end: number): boolean {
  for (let at = start; at < end; at++) if (bytes[at] === backslash) return true
  return false
}

function readNumber(bytes: Buffer, start: number, end: number, payer: StepBudget): unknown {
  const isNegative = bytes[start] === minus
  let digits = 0
  let value = 0
  let divisor = 0
  let at = isNegative ? start + 1 : start
  for (; at < end; at++) {
    const digit = bytes[at]! - 0x30
    if (digit >= 0 && digit <= 9) {
      value = value * 10 + digit
      digits++
      divisor *= 10
    } else if (bytes[at] === point && divisor === 0 && digits > 0) divisor = 1
    else break
  }
  if (at < end || digits === 0) return parse(bytes, start, end, payer)
  if (digits > exactDigits) {
    payer.spend(parseSteps + end - start)
    return numberOfText(bytes.toString('latin1', start, end))
  }
  const size = divisor > 1 ? value / divisor : value
  return isNegative ? -size : size
}

/** Whether the JSON value at `start` is the string `text`, whose bytes are `wanted`. */
export function isJsonText(
  bytes: Buffer,
  start: number,
  end: number,
  text: string,
  wanted: Uint8Array,
  payer: StepBudget,
): boolean {
  if (bytes[start] !== quote) return false
  let index = 0
  for (let at = start + 1; at < end; at++, index++) {
    const byte = bytes[at]!
    if (byte === backslash) return readJson(bytes, start, end, payer) === text
    if (index === wanted.length) return byte === quote
    if (byte !== wanted[index]) return false
  }
  return false
}

function parse(bytes: Buffer, start: number, end: number, payer: StepBudget): unknown {
  payer.spend(parseSteps + end - start)
  try {
    return parseWithNumbers(bytes.toString('utf8', start, end), (token) => {
      payer.spend(numberSteps)
      return numberOfText(token)
    })
  } catch (error) {
    if (error instanceof FilterError) throw error
    return nothing
  }
}

/** Parses all of bytes[start, end). Returns `nothing` if it is not JSON. */
export function parseJson(bytes: Buffer, start: number, end: number, payer: StepBudget): unknown {
  return parse(bytes, start, end, payer)
}
