/**
 * Checks what a program gives to a flow, and what its functions return.
 * Runs on: main thread of clients. Touches: nothing.
 */
import { hasLoneSurrogate } from '#core/base/bytes/utf8.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { millisecondsAgo } from '#core/client/start-text.js'
import { ExactNumber } from '../json/exact-number.js'
import type { Duration } from './flow-types.js'

export function usage(message: string, remedy: string): StreamBusError {
  return new StreamBusError('USAGE', message, { remedy })
}

/** A mistake that every record would meet. It ends the run, and makes no dead letter. */
export class ProgramError extends StreamBusError {}

/** What brokers get instead of an error's text. */
export const hiddenReason = "The reason may quote encrypted data, so see the program's log."

function shown(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value.slice(0, 100))
  return typeof value === 'object' && value !== null ? 'an object' : String(value).slice(0, 100)
}

export function durationMs(what: string, given: Duration, minMs = 0): number {
  const timeMs = typeof given === 'string' ? millisecondsAgo(`-${given}`) : given
  if (timeMs !== undefined && Number.isSafeInteger(timeMs) && timeMs >= minMs) return timeMs
  throw usage(`${what} is ${shown(given)}`, `Use whole milliseconds from ${minMs} on, or text such as '10s' or '5m'.`)
}

export function checkName(what: string, name: string, pattern: RegExp): void {
  if (typeof name === 'string' && pattern.test(name)) return
  throw usage(`the name of ${what} is ${shown(name)}`, 'It names topics: use up to 100 letters, digits, - and _.')
}

export function checkFunction(call: string, given: unknown): void {
  if (typeof given !== 'function') throw usage(`${call} got ${shown(given)}`, 'Give it a function.')
}

/** Returns the result of a program's function, unless it is a promise. */
export function synchronous<Result>(result: Result): Result {
  if (!(result instanceof Promise)) return result
  // The error below ends the run. The promise's own error would end the process first.
  result.catch(() => {})
  throw new ProgramError('USAGE', "a flow's function has returned a promise", {
    remedy: 'Steps are synchronous. Look values up with join(), or write to a topic whose consumer does the call.',
  })
}

export function stateKey(step: string, key: unknown): string {
  if (typeof key === 'string') return wellFormed(step, key)
  throw new Error(`the key is ${shown(key)}, but step "${step}" needs a string; put keyBy() before it`)
}

export function newKey(step: string, key: unknown): string {
  if (typeof key === 'string') return wellFormed(step, key)
  if (typeof key === 'bigint' || Number.isFinite(key) || key instanceof ExactNumber) return String(key)
  throw new Error(`keyBy("${step}") got ${shown(key)} as the key; return a string or a number`)
}

/** UTF-8 would turn every lone surrogate into U+FFFD, and so merge different keys. */
function wellFormed(step: string, key: string): string {
  if (!hasLoneSurrogate(key)) return key
  throw new Error(`the key ${shown(key)} of step "${step}" has half of a surrogate pair; use toWellFormed()`)
}

/**
 * Beyond 2^53, different ids round to the same number. A round id such as 1850000000000000000 is read as a number too,
 * so a key passes if the value has it, and the record has no other digits that round to it.
 */
export function checkUnrounded(step: string, key: number, valueText: string, recordText: string): void {
  const digits = String(key)
  const rivals = recordText.match(/-?\d{16,}/g)?.filter((one) => Number(one) === key) ?? []
  const isRounded = rivals.length > 0 && !rivals.includes(digits)
  if (!isRounded && valueText.match(/-?\d[\d.e+]*/g)?.includes(digits)) return
  throw new Error(
    `keyBy("${step}") got ${digits}, which is beyond 2^53 and may be rounded; return a bigint or a string`,
  )
}

/** As a topic's default for `message.timestamp.after.max.ms`. */
export const maxAheadMs = 3_600_000

export function timeError(timestampMs: number, problem: string): Error {
  return new Error(`the record's time, ${new Date(timestampMs).toJSON() ?? timestampMs}, is ${problem}`)
}

export function checkedTime(what: string, given: number | Date): number {
  const timeMs = given instanceof Date || (given as unknown) instanceof ExactNumber ? Number(given) : given
  // A time beyond the year 5000 is in microseconds or nanoseconds, and its window would never close.
  if (typeof timeMs === 'number' && timeMs >= 0 && timeMs < 1e14) return Math.floor(timeMs)
  throw new Error(`${what} is ${shown(timeMs)}; expected milliseconds since 1970`)
}
