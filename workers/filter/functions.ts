/**
 * The functions and methods that expressions may call. docs/using/filters.md lists them.
 * Runs on: filter worker. Touches: nothing.
 */
import type { Candidate } from './candidate.js'
import { nothing } from './nothing.js'
import { includes, isStructure } from './operators.js'
import { headerValues } from './record-fields.js'

/** Converting numbers and times to or from text costs more than other steps. */
const convertSteps = 20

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
  return { count: 0, call: (_record, ms) => (typeof ms === 'number' ? part(new Date(ms)) : nothing) }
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
  int: converted((subject) => numberOf(subject, Math.trunc)),
  double: converted((subject) => numberOf(subject, (value) => value)),
  timestamp: converted((subject) => timeOf(subject) ?? nothing),
}

function converted(convert: (subject: unknown) => unknown): Row {
  return {
    count: 0,
    call(record, subject) {
      record.spend(typeof subject === 'string' ? convertSteps + subject.length : convertSteps)
      return convert(subject)
    },
  }
}

function numberOf(subject: unknown, change: (value: number) => number): unknown {
  const value = typeof subject === 'string' && subject.trim() !== '' ? Number(subject) : subject
  return typeof value === 'number' && !Number.isNaN(value) ? change(value) : nothing
}

/** Milliseconds since 1970, from a text such as 2026-12-17T10:00:00Z. */
export function timeOf(subject: unknown): number | undefined {
  if (typeof subject === 'number') return subject
  const timeMs = typeof subject === 'string' ? Date.parse(subject) : Number.NaN
  return Number.isNaN(timeMs) ? undefined : timeMs
}
