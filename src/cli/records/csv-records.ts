/**
 * Turns rows of CSV into records: each value is a JSON object with the cells in the order of the columns. They
 * are strings, unless a schema gives them a type.
 * Runs on: main. Touches: the bytes it is given.
 */
import { isUtf8 } from 'node:buffer'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { visibleInLine } from '#core/base/text/safe-text.js'
import { countOf } from '../output.js'
import { CsvRows, invalidRow, type Row } from './csv-rows.js'
import { cellJson, type CellKinds, isRounded } from '#src/client/schemas/encode/cell-json.js'
import { notUtf8 } from './record-json.js'
import type { Parsed, RecordParser, SourceOptions } from './record-source.js'

const titleHint = 'If a title comes before the header row, add --skip-lines N.'
const renameHint = 'Change the header row, or replace it: --skip-lines 1 --columns a,b,c.'

export class CsvRecords implements RecordParser {
  lineNumber = 0
  private readonly options: SourceOptions
  private readonly rows: CsvRows
  /** For each column, its name in JSON and a colon; empty if it has no name. Undefined until the header is read. */
  private labels: readonly string[] | undefined
  private kinds: readonly CellKinds[] | undefined
  private keyIndex = -1
  private header: Row | undefined
  private row: Row | undefined

  constructor(options: SourceOptions) {
    this.options = options
    this.rows = new CsvRows(options)
  }

  get isInsideLine(): boolean {
    return this.rows.isInsideRow
  }

  get line(): Uint8Array {
    return bytesOf(this.row!)
  }

  get head(): Uint8Array | undefined {
    return this.header && bytesOf(this.header)
  }

  async read(chunk: Buffer, isLast: boolean): Promise<Iterable<Parsed>> {
    return this.recordsOf(await this.rows.read(chunk, isLast))
  }

  private *recordsOf(rows: Iterable<Row>): Generator<Parsed> {
    const { columns } = this.options
    for (const row of rows) {
      if (this.labels === undefined) {
        this.labels = this.labelsOf(columns ?? row.cells.map((cell) => checked(cell, row).toString().trim()), row.line)
        if (columns === undefined) {
          this.header = row
          continue
        }
      }
      this.lineNumber = row.line
      this.row = row
      yield this.recordOf(row, this.labels)
    }
  }

  private recordOf(row: Row, labels: readonly string[]): Parsed {
    const { topic, headers, partition } = this.options
    try {
      const value = valueOf(row, labels, this.kinds)
      const cell = this.keyIndex < 0 ? '' : row.cells[this.keyIndex]!
      return { topic, key: cell === '' ? this.options.key : Buffer.from(cell, 'latin1'), value, headers, partition }
    } catch (error) {
      return StreamBusError.from(error)
    }
  }

  private labelsOf(names: readonly string[], line: number): string[] {
    const seen = new Set<string>()
    for (const name of names) {
      if (seen.has(name)) throw invalidRow(line, `two columns have the name ${shown(name)}`, renameHint)
      if (name !== '') seen.add(name)
    }
    const { keyColumn } = this.options
    this.keyIndex = keyColumn === undefined ? -1 : indexOf(keyColumn, names)
    if (keyColumn !== undefined && this.keyIndex < 0) {
      const remedy = `Give --key-column one of ${[...seen].slice(0, 30).map(shown).join(', ')}. ${titleHint}`
      throw invalidRow(line, `there is no column ${shown(keyColumn)}`, remedy)
    }
    const { encoder } = this.options
    this.kinds = encoder && names.map((name) => encoder.kindsOf(name))
    return names.map((name) => (name === '' ? '' : `${Buffer.from(JSON.stringify(name)).toString('latin1')}:`))
  }
}

/** Finds a column ignoring case, unless two columns differ only in case. */
function indexOf(wanted: string, names: readonly string[]): number {
  const alike = names.filter((name) => name.toLowerCase() === wanted.trim().toLowerCase())
  return names.indexOf(alike.length === 1 ? alike[0]! : wanted)
}

/** Omits the empty cells without a heading that spreadsheets add. */
function valueOf(row: Row, labels: readonly string[], kinds: readonly CellKinds[] | undefined): Buffer {
  const { cells, line } = row
  if (cells.length !== labels.length) checkLength(row, labels)
  let fields = ''
  for (let index = 0; index < labels.length; index++) {
    const label = labels[index]!
    const cell = cells[index] ?? ''
    if (label !== '') {
      if (kinds !== undefined && isRounded(cell, kinds[index]!)) {
        const remedy = 'A spreadsheet may have rounded it. Export the column as text, with all its digits.'
        throw invalidRow(line, `column ${index + 1} has ${shown(cell)}, and needs an integer`, remedy)
      }
      const json = kinds === undefined ? JSON.stringify(cell) : cellJson(cell, kinds[index]!)
      if (json !== undefined) fields += `${fields === '' ? '' : ','}${label}${json}`
    } else if (cell !== '') {
      throw invalidRow(line, `column ${index + 1} has a value, but no name`, `${renameHint} ${titleHint}`)
    }
  }
  return checked(`{${fields}}`, row)
}

function checkLength({ cells, line }: Row, labels: readonly string[]): void {
  const surplus = cells.length > labels.length ? cells.slice(labels.length) : labels.slice(cells.length)
  if (labels.length > 1 && surplus.every((text) => text === '')) return
  const what = `the row has ${countOf(cells.length, 'cell')}, but the header has ${labels.length}`
  const advice =
    cells.length > labels.length
      ? 'Put quotes around a cell that holds the separator, or name another one with --separator.'
      : 'Give the row a cell for each column, even an empty one.'
  throw invalidRow(line, what, `${advice} ${titleHint}`)
}

function bytesOf({ raw }: Row): Buffer {
  return Buffer.from(raw.replace(/\r?\n$|\r$/, ''), 'latin1')
}

function checked(text: string, { line }: Row): Buffer {
  const bytes = Buffer.from(text, 'latin1')
  if (isUtf8(bytes)) return bytes
  const { message, remedy } = notUtf8()
  throw invalidRow(line, message, remedy)
}

function shown(name: string): string {
  return `"${visibleInLine(name.slice(0, 60))}"`
}
