/**
 * Parses command-line arguments into values. An error names the text and what was expected.
 * Runs on: main. Touches: the clock, for times ago.
 */
import { InvalidArgumentError } from 'commander'
import type { StartPoint } from '#src/client/index.js'
import type { PointChoice } from '#core/archive/archive-api.js'
import { startOfText, startsInWords } from '#core/client/start-text.js'
import { isPort } from './plain-arguments.js'
import type { HeaderFilter } from './records/filter-text.js'

export function asCount(text: string): number {
  return wholeNumber(text, 1)
}

export function asPartition(text: string): number {
  return wholeNumber(text, 0)
}

export function asId(text: string): number {
  if (wholeNumber(text, 0) < 2 ** 31) return Number(text)
  throw new InvalidArgumentError('Expected a number that `cluster status` shows.')
}

export function asPort(text: string): number {
  if (isPort(text)) return Number(text)
  throw new InvalidArgumentError('Expected a port from 0 to 65535.')
}

function wholeNumber(text: string, min: number): number {
  const value = Number(text)
  if (/^\d+$/.test(text) && Number.isSafeInteger(value) && value >= min) return value
  throw new InvalidArgumentError(`Expected a whole number of at least ${min}.`)
}

const maxPartitions = 10_000

/** `0,2,5-7`; may be repeated. */
export function collectPartitions(text: string, before: readonly number[] = []): number[] {
  const found = new Set(before)
  for (const piece of text.split(',')) {
    const match = /^(\d+)(?:-(\d+))?$/.exec(piece.trim())
    const first = Number(match?.[1])
    const last = Number(match?.[2] ?? first)
    if (match === null || last < first || last >= maxPartitions) {
      throw new InvalidArgumentError('Expected partitions such as 3, 0,2 or 0-5.')
    }
    for (let partition = first; partition <= last; partition++) found.add(partition)
  }
  return [...found].sort((a, b) => a - b)
}

export function asFraction(text: string): number {
  const value = Number(text)
  if (/^\d+(\.\d+)?$/.test(text) && value <= 1e9) return value
  throw new InvalidArgumentError('Expected a number of at least 0, such as 10 or 0.5.')
}

export function asRate(text: string): number {
  const value = asFraction(text)
  if (value > 0) return value
  throw new InvalidArgumentError('Expected a number above 0, such as 10 or 0.5.')
}

export function parseAcks(text: string): -1 | 0 | 1 {
  if (text === 'all' || text === '-1') return -1
  if (text === '1') return 1
  if (text === '0') return 0
  throw new InvalidArgumentError('Expected all, 1 or 0.')
}

/** Parses a comma-separated list. */
export function listOf(text: string): string[] {
  const items = text.split(',').map((item) => item.trim())
  if (items.every((item) => item !== '')) return items
  throw new InvalidArgumentError('Expected one or several, with commas between.')
}

/** A comma-separated list that may be repeated. */
export function collectList(text: string, before: readonly string[] = []): string[] {
  return [...new Set([...before, ...listOf(text)])]
}

/** For options that may be repeated. */
export function collectNames(text: string, before: readonly string[] = []): string[] {
  return [...before, text]
}

export function collectEntries(text: string, before: Readonly<Record<string, string>> = {}): Record<string, string> {
  const at = text.indexOf('=')
  if (at < 1) throw new InvalidArgumentError('Expected NAME=VALUE, such as retention.ms=3600000.')
  return { ...before, [text.slice(0, at)]: text.slice(at + 1) }
}

export type HeaderArgument = readonly [name: string, value: string]

export function collectHeaders(text: string, before: readonly HeaderArgument[] = []): HeaderArgument[] {
  const at = text.indexOf('=')
  if (at < 1) throw new InvalidArgumentError('Expected NAME=VALUE, such as trace=4711.')
  return [...before, [text.slice(0, at), text.slice(at + 1)]]
}

/** NAME=VALUE, or NAME alone for any value. */
export function collectHeaderFilters(text: string, before: readonly HeaderFilter[] = []): HeaderFilter[] {
  const at = text.indexOf('=')
  if (at === 0 || text === '') throw new InvalidArgumentError('Expected NAME or NAME=VALUE, such as trace=4711.')
  return [...before, at < 0 ? { name: text, value: undefined } : { name: text.slice(0, at), value: text.slice(at + 1) }]
}

/** Only validates the pattern. It is compiled later, once case sensitivity is known. */
export function asRegex(text: string): string {
  try {
    new RegExp(text, 'u')
  } catch (error) {
    throw new InvalidArgumentError(`${(error as Error).message.replace(/\.$/, '')}.`)
  }
  return text
}

/** A record's partition and offset: `3:81204`. */
export function asPlace(text: string): string {
  if (/^\d+:\d+$/.test(text)) return text
  throw new InvalidArgumentError('Expected partition and offset, such as 3:81204.')
}

/** Where to begin reading; see the help of `consume`. */
export function parseFrom(text: string, _before?: unknown, nowMs = Date.now()): StartPoint {
  const start = startOfText(text, nowMs)
  if (start !== undefined) return start
  throw new InvalidArgumentError(`Expected ${startsInWords}.`)
}

const timesInWords = "a time ('2027-01-08 09:14' is local; add Z for UTC) or a time ago (10m, 2d)"
const pointName = /^[A-Za-z][\w-]*$/

/** A time as for --from. A time ago may lack its minus, because no backup lies in the future. */
function timeOf(text: string): number | undefined {
  const start = startOfText(text, Date.now()) ?? startOfText(`-${text}`, Date.now())
  return typeof start === 'object' && 'timestampMs' in start ? start.timestampMs : undefined
}

export function asTime(text: string): number {
  const timeMs = timeOf(text)
  if (timeMs !== undefined) return timeMs
  throw new InvalidArgumentError(`Expected ${timesInWords}.`)
}

export function asPointName(text: string): string {
  if (pointName.test(text)) return text
  throw new InvalidArgumentError('Expected letters, digits, - and _, beginning with a letter.')
}

/** A bare number of ten digits or more is probably a time since 1970, so it is refused. */
export function asPoint(text: string): PointChoice {
  if (/^(#\d{1,15}|\d{1,9})$/.test(text)) return { number: Number(text.replace('#', '')) }
  if (pointName.test(text)) return { name: text }
  const timeMs = timeOf(text)
  if (timeMs !== undefined) return { timeMs }
  throw new InvalidArgumentError(`Expected a point's number, a kept name, ${timesInWords}.`)
}
