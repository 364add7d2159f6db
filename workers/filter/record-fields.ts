/**
 * The fields of a record that expressions name, and those of its value as JSON.
 * Runs on: filter worker. Touches: the record's bytes.
 */
import type { Candidate } from './candidate.js'
import { findJson, isJsonText, type JsonStep, parseJson, readJson } from './json-field.js'
import { nothing } from './nothing.js'
import { literalOf, type Node, partsOf } from './syntax.js'

export type Evaluate = (record: Candidate) => unknown

/** A field as it is written: `value.items[0]`. */
export interface FieldPath {
  readonly root: string
  readonly steps: readonly JsonStep[]
}

/** Longer strings are cached only while their record is current. */
const largeText = 1000

/** The fields that are not parsed as JSON. */
const plainFields: Readonly<Record<string, Evaluate>> = {
  key: (record) => record.keyText(),
  text: (record) => record.valueText(),
  headers: (record) => {
    record.spendOnHeaders()
    return Object.fromEntries(record.headers.map(({ key, value }) => [key, headerText(value)]))
  },
  partition: (record) => record.partition,
  offset: (record) => record.offset,
  time: (record) => record.timestamp,
  timestamp: (record) => record.timestamp,
}
export const fieldNames = ['value', ...Object.keys(plainFields)]

/** Returns undefined if the expression is not a field, or if its path depends on the record. */
export function pathOf(node: Node, isLocal: (name: string) => boolean): FieldPath | undefined {
  if (node.op === 'id') {
    const root = node.args as string
    return fieldNames.includes(root) && !isLocal(root) ? { root, steps: [] } : undefined
  }
  if (node.op !== '.' && node.op !== '[]') return undefined
  const [parent, step] = partsOf(node)
  const path = pathOf(parent!, isLocal)
  const next = node.op === '.' ? step : literalOf(step!)?.value
  if (path === undefined) return undefined
  if (typeof next === 'string') return { ...path, steps: [...path.steps, { name: next, bytes: Buffer.from(next) }] }
  if (typeof next !== 'number' || !Number.isInteger(next) || next < 0) return undefined
  return { ...path, steps: [...path.steps, next] }
}

/** Returns an evaluator that looks the field up once per record, or undefined if the field has no such parts. */
export function evaluatorOf({ root, steps }: FieldPath): Evaluate | undefined {
  if (root === 'value' || (root === 'key' && steps.length > 0)) return remembered(jsonField(root, steps))
  if (steps.length === 0) return remembered(plainFields[root]!)
  const [first] = steps
  if (root !== 'headers' || steps.length > 1 || typeof first !== 'object') return undefined
  return remembered((record) => headerOf(record, first.name))
}

function remembered(evaluate: Evaluate): Evaluate {
  let stamp = -1
  let value: unknown
  const forget = (): void => {
    stamp = -1
    value = undefined
  }
  return (record) => {
    if (stamp !== record.stamp) {
      value = evaluate(record)
      stamp = record.stamp
      if (isLarge(value)) record.untilNext(forget)
    }
    return value
  }
}

function isLarge(value: unknown): boolean {
  return typeof value === 'string' ? value.length > largeText : typeof value === 'object' && value !== null
}

function jsonField(root: 'key' | 'value', steps: readonly JsonStep[]): Evaluate {
  if (steps.length === 0) return wholeValue
  return (record) => {
    const { buffer } = record
    const start = root === 'key' ? record.keyStart : record.valueStart
    const end = root === 'key' ? record.keyEnd : record.valueEnd
    if (start < 0) return nothing
    const at = findJson(buffer, start, end, steps, record)
    return at < 0 ? nothing : readJson(buffer, at, end, record)
  }
}

/** Returns the value parsed as JSON if possible, and otherwise as text. */
function wholeValue(record: Candidate): unknown {
  const { buffer, valueStart, valueEnd } = record
  if (valueStart < 0) return null
  const value = parseJson(buffer, valueStart, valueEnd, record)
  return value === nothing ? record.valueText() : value
}

function headerOf(record: Candidate, name: string): unknown {
  if (record.headerCount === 0) return nothing
  record.spendOnHeaders()
  const found = record.headers.filter(({ key }) => key === name).at(-1)
  return found === undefined ? nothing : headerText(found.value)
}

/** The values of all headers with this name. `headers[name]` has only the last. */
export function headerValues(record: Candidate, name: string): (string | null)[] {
  if (record.headerCount === 0) return []
  record.spendOnHeaders()
  return record.headers.filter(({ key }) => key === name).map(({ value }) => headerText(value))
}

function headerText(value: Uint8Array | null): string | null {
  return value === null ? null : Buffer.from(value.buffer, value.byteOffset, value.length).toString()
}

/** Tests whether the field is one of these texts without decoding it into a string. This is the most common test. */
export function isOneOf({ root, steps }: FieldPath, texts: readonly string[]): Evaluate | undefined {
  const choices = texts.map((text) => ({ text, bytes: Buffer.from(text) }))
  if (root === 'key' && steps.length === 0) {
    return ({ buffer, keyStart, keyEnd }) =>
      keyStart >= 0 && choices.some(({ bytes }) => bytes.compare(buffer, keyStart, keyEnd) === 0)
  }
  if (root !== 'value' || steps.length === 0) return undefined
  return (record) => {
    const { buffer, valueStart, valueEnd } = record
    const at = valueStart < 0 ? -1 : findJson(buffer, valueStart, valueEnd, steps, record)
    if (at < 0) return nothing
    for (const { text, bytes } of choices) if (isJsonText(buffer, at, valueEnd, text, bytes, record)) return true
    return false
  }
}
