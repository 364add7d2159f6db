/**
 * The functions and methods that expressions may call. docs/reference/filter-language.md lists them.
 * Runs on: filter worker. Touches: nothing.
 */
import type { Candidate } from './candidate.js'
import { nothing } from './nothing.js'
import { arithmetic, calculate, convertSteps, isNumeric, type Numeric, numberOfText, roundedOf } from './numbers.js'
import { includes, isStructure } from './operators.js'
import { headerValues } from './record-fields.js'

type Call = (record: Candidate, subject: unknown, argument: unknown) => unknown

/** A function with its number of arguments besides the subject: `subject.name(argument)` or `name(subject)`. */
interface Row {
  readonly count: 0 | 1
  readonly call: Call
}

function onText(test: (record: Candidate, text: string, argument: string) => unknown): Row {
  return {
    count: 1,
    call(record, text, argument) {
      if (typeof text !== 'string' || typeof argument !== 'string') return nothing
      record.spend(argument.length >> 3)
      return test(record, text, argument)
    },
  }
}

function ofText(change: (text: string) => unknown): Row {
  return {
    count: 0,
    call(record, text) {
      if (typeof text !== 'string') return nothing
      record.spend(text.length >> 1)
      return change(text)
    },
  }
}

/** Builds a method that returns a part of a time, in UTC. */
function ofTime(part: (time: Date) => number): Row {
  return { count: 0, call: (_record, ms) => (isNumeric(ms) ? part(new Date(roundedOf(ms))) : nothing) }
}

const size: Row = {
  count: 0,
  call(record, subject) {
    if (typeof subject === 'string' || Array.isArray(subject)) return subject.length
    if (!isStructure(subject)) return nothing
    const count = Object.keys(subject).length
    record.spend(count)
    return count
  },
}

export const methods: Readonly<Record<string, Row>> = {
  contains: onText(includes),
  startsWith: onText((_record, text, part) => text.startsWith(part)),
  endsWith: onText((_record, text, part) => text.endsWith(part)),
  lowerAscii: ofText((text) => text.toLowerCase()),
  upperAscii: ofText((text) => text.toUpperCase()),
  size,
  getFullYear: ofTime((time) => time.getUTCFullYear()),
  getMonth: ofTime((time) => time.getUTCMonth()),
  getDate: ofTime((time) => time.getUTCDate()),
  getDayOfWeek: ofTime((time) => time.getUTCDay()),
  getHours: ofTime((time) => time.getUTCHours()),
  getMinutes: ofTime((time) => time.getUTCMinutes()),
  getSeconds: ofTime((time) => time.getUTCSeconds()),
}

export const functions: Readonly<Record<string, Row>> = {
  size,
  headerValues: { count: 0, call: (record, name) => (typeof name === 'string' ? headerValues(record, name) : nothing) },
  string: converted((subject) => (isStructure(subject) ? nothing : String(subject))),
  int: converted((subject, record) => truncated(record, numberOf(subject))),
  double: converted(numberOf),
  timestamp: converted((subject) => timeOf(subject) ?? nothing),
}

function converted(convert: (subject: unknown, record: Candidate) => unknown): Row {
  return {
    count: 0,
    call(record, subject) {
      record.spend(typeof subject === 'string' ? convertSteps + subject.length : convertSteps)
      return convert(subject, record)
    },
  }
}

function numberOf(subject: unknown): Numeric | typeof nothing {
  if (typeof subject !== 'string') return isNumeric(subject) && !Number.isNaN(subject) ? subject : nothing
  const text = subject.trim().replace(/^\+(?=[\d.])/, '')
  if (text === '' || Number.isNaN(Number(text))) return nothing
  return /^[-+\d.e]+$/i.test(text) ? numberOfText(text) : Number(text)
}

function truncated(record: Candidate, value: Numeric | typeof nothing): unknown {
  if (value === nothing) return nothing
  if (typeof value === 'number') return Math.trunc(value)
  return calculate(record, arithmetic['-'], value, calculate(record, arithmetic['%'], value, 1))
}

/** Milliseconds since 1970, from a text such as 2026-12-17T10:00:00Z. */
export function timeOf(subject: unknown): number | undefined {
  if (isNumeric(subject)) return roundedOf(subject)
  const timeMs = typeof subject === 'string' ? Date.parse(subject) : Number.NaN
  return Number.isNaN(timeMs) ? undefined : timeMs
}
