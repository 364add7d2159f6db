/**
 * The fields that the JSON values of records share, as columns of a list.
 * Runs on: browsers. Touches: nothing.
 */
import { visibleInLine } from '#core/base/text/safe-text.js'
import { lineOf, textOf } from './field-text.js'
import { type JsonField, jsonFields, maxFieldCharacters, type Part, partsOf } from './json-text.js'
import type { Line, ShownRecord } from './records.js'

export interface Column {
  readonly name: string
  readonly isNumber: boolean
  /** In characters. */
  readonly width: number
  /** The width of its longest value, which the column gets if there is space to spare. */
  readonly fullWidth: number
  /** Numbers are padded to this many decimal places, so that they line up. */
  readonly places: number
}

/** A row inspects only this much of a value. */
const rowBytes = 4096
const maxCharacters = 28
/** The width of an array or object. It gets more only if that displaces no column. */
const nestedCharacters = 12
const maxColumns = 12
/** The columns are fixed after this many records. */
const enoughRecords = 60
/** After this many consecutive records without any of the columns, assume that the topic's format has changed. */
const strangeRecords = 40
const plainNumber = /^-?\d+(?:\.(\d{1,4}))?$/

const known = new WeakMap<ShownRecord, ReadonlyMap<string, JsonField> | undefined>()

/** Returns a value's fields by name, or undefined if it is not a JSON object. */
export function fieldsOf(record: ShownRecord): ReadonlyMap<string, JsonField> | undefined {
  if (known.has(record)) return known.get(record)
  const fields = readFields(record)
  known.set(record, fields)
  return fields
}

function readFields({ value }: ShownRecord): ReadonlyMap<string, JsonField> | undefined {
  if (value === null) return undefined
  const start = { bytes: value.bytes.subarray(0, rowBytes), sizeBytes: value.sizeBytes }
  const text = textOf(start)
  const parts = text === undefined ? undefined : partsOf(text, start.bytes.length < start.sizeBytes)
  if (parts === undefined || parts[0]?.text !== '{') return undefined
  const fields = jsonFields(parts).map((field): [string, JsonField] => {
    const name = visibleInLine(field.name)
    return [name, { ...field, name, text: visibleInLine(field.text.slice(0, maxFieldCharacters)) }]
  })
  return new Map(fields)
}

const lines = new WeakMap<ShownRecord, Part[]>()

/** The whole value as one line, for records without these columns. */
export function valueLine(record: ShownRecord): Part[] {
  let line = lines.get(record)
  if (line === undefined) {
    line = lineOf(record.value)
    lines.set(record, line)
  }
  return line
}

export function cellText({ kind, text }: JsonField, { places }: Column): string {
  const digits = kind === 'number' && places > 0 ? plainNumber.exec(text) : null
  if (digits === null) return text
  const behind = digits[1] ?? ''
  return `${digits[1] === undefined ? `${text}.` : text}${'0'.repeat(Math.max(0, places - behind.length))}`
}

interface Seen {
  readonly name: string
  count: number
  numberCount: number
  width: number
  places: number
  isNested: boolean
}

export class Columns {
  list: readonly Column[] = []
  /** The width of the key column, in characters. */
  keyWidth = 4
  private readonly fields = new Map<string, Seen>()
  private seenCount = 0
  private strangeCount = 0

  see(shown: readonly Line[]): void {
    const records = shown.filter((line) => line.kind === 'record').slice(-enoughRecords)
    for (const record of records) {
      const width = record.key === null ? 0 : lineOf(record.key).reduce((sum, { text }) => sum + text.length, 0)
      this.keyWidth = Math.min(maxCharacters, Math.max(this.keyWidth, width))
      this.seeFields(fieldsOf(record))
    }
    if (records.length > 0) this.choose()
  }

  private seeFields(fields: ReadonlyMap<string, JsonField> | undefined): void {
    const isStrange = fields === undefined || !this.list.some(({ name }) => fields.has(name))
    this.strangeCount = isStrange && this.seenCount > 0 ? this.strangeCount + 1 : 0
    if (this.strangeCount >= strangeRecords && fields !== undefined) {
      this.fields.clear()
      this.seenCount = this.strangeCount = 0
    }
    const isSettled = this.seenCount >= enoughRecords
    if (!isSettled) this.seenCount++
    for (const { name, kind, text } of fields?.values() ?? []) {
      let seen = this.fields.get(name)
      if (isSettled && seen === undefined) continue
      if (seen === undefined) {
        seen = { name, count: 0, numberCount: 0, width: name.length, places: 0, isNested: kind === 'mark' }
        this.fields.set(name, seen)
      }
      if (!isSettled) {
        seen.count++
        if (kind === 'number') seen.numberCount++
      }
      const places = kind === 'number' ? (plainNumber.exec(text)?.[1]?.length ?? 0) : 0
      seen.places = Math.max(seen.places, places)
      const more = kind === 'number' && seen.places > places ? seen.places - places + (places === 0 ? 1 : 0) : 0
      seen.width = Math.max(seen.width, text.length + more)
    }
  }

  private choose(): void {
    const shared = Array.from(this.fields.values()).filter(({ count }) => 2 * count >= this.seenCount)
    this.list = shared.slice(0, maxColumns).map(({ name, count, numberCount, width, places, isNested }) => ({
      name,
      isNumber: 2 * numberCount > count,
      width: Math.min(isNested ? Math.max(nestedCharacters, name.length) : maxCharacters, maxCharacters, width),
      fullWidth: width,
      places,
    }))
  }
}

/** Returns as many columns as fit in `characters`, and at least one. Truncated columns share the remaining space. */
export function columnsWithin(columns: readonly Column[], characters: number): readonly Column[] {
  // The gap after each column but the last.
  const gap = 3.25
  let left = characters + gap
  const fitting: Column[] = []
  for (const column of columns) {
    if (left < column.width + gap) break
    left -= column.width + gap
    fitting.push(column)
  }
  if (fitting.length === 0) return columns.slice(0, 1)
  const lackOf = ({ fullWidth, width }: Column) => fullWidth - width
  const cut = fitting.filter((column) => lackOf(column) > 0).sort((one, other) => lackOf(one) - lackOf(other))
  for (const [index, column] of cut.entries()) {
    const more = Math.min(lackOf(column), Math.floor(left / (cut.length - index)))
    left -= more
    fitting[fitting.indexOf(column)] = { ...column, width: column.width + more }
  }
  return fitting
}
