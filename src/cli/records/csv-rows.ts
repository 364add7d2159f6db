/**
 * Splits CSV into rows of cells, and detects its separator. csv-parse does the parsing.
 * Runs on: main. Touches: the bytes it is given.
 *
 * Cells are strings with one character for each byte of UTF-8. Decoding them here would hide bytes that aren't UTF-8.
 */
import { CsvError, Parser } from 'csv-parse'
import { inputLimits } from '#core/base/config/input-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'

export interface CsvOptions {
  readonly separator?: string | undefined
  readonly keyColumn?: string | undefined
  /** The names of the columns, if the input has no header row. */
  readonly columns?: readonly string[] | undefined
  readonly skipLines?: number | undefined
}

export interface Row {
  readonly cells: readonly string[]
  /** The line on which the row starts, counted from 1. */
  readonly line: number
  /** The row as it was written. */
  readonly raw: string
}

const usualSeparators = [',', ';', '\t', '|']
/** If the header contains several separators, the rows in this much of the input decide. */
const sampleBytes = 64 * 1024
/** csv-parse completes a row only when it has seen a few bytes of the next. */
const lookaheadBytes = 16
const quoteRemedy = 'End a quoted cell with a quote, and double each quote inside it: "5"" disk".'
const lineEnd = /\r\n?|\n/g

export class CsvRows {
  private readonly options: CsvOptions
  /** Buffers the input until its separator is known. */
  private head = ''
  private skippedLines = 0
  private parser: RowParser | undefined

  constructor(options: CsvOptions) {
    this.options = options
  }

  get isInsideRow(): boolean {
    return this.parser?.isInsideRow ?? this.head !== ''
  }

  /** Returns the non-empty rows that the chunk completes. Iterating them throws at a malformed row. */
  async read(chunk: Buffer, isLast: boolean): Promise<Iterable<Row>> {
    if (this.parser !== undefined) return this.parser.read(chunk, isLast)
    this.head += chunk.toString('latin1')
    this.parser = await this.begin(isLast)
    if (this.parser === undefined) {
      if (this.head.length > inputLimits.csvRowBytes) throw tooLong(this.skippedLines + 1)
      return []
    }
    const head = Buffer.from(this.head, 'latin1')
    this.head = ''
    return this.parser.read(head, isLast)
  }

  /** Returns undefined if more input is needed to determine the separator. */
  private async begin(isLast: boolean): Promise<RowParser | undefined> {
    while (this.skippedLines < (this.options.skipLines ?? 0)) if (!this.skip(/^[^\r\n]*/, isLast)) return undefined
    let isBlank = true
    while (isBlank) isBlank = this.skip(/^[ \t,;]*/, isLast)
    // Excel reads this line, and some programs write it for Excel.
    const declared = /^"?sep=([^"\r\n])"?[,;\t]*(?=[\r\n]|$)/i.exec(this.head)?.[1]
    if (declared !== undefined && !this.skip(/^[^\r\n]*/, isLast)) return undefined
    const given = this.options.separator ?? declared
    const separators = given === undefined ? await this.detect(isLast) : [given]
    // Even with a given separator, a "sep=" line may still arrive.
    if (separators === undefined || (declared === undefined && !isLast && !/[\r\n]./s.test(this.head))) return undefined
    return new RowParser(separators, this.skippedLines + 1)
  }

  /** Drops the first line if it is complete and matches the pattern entirely. */
  private skip(pattern: RegExp, isLast: boolean): boolean {
    const start = pattern.exec(this.head)![0].length
    // An LF may follow a CR at the end of the chunk.
    const end = (isLast ? /^(\r\n?|\n)/ : /^(\r\n|\n|\r(?=.))/s).exec(this.head.slice(start, start + 2))?.[0]
    if (end === undefined) return false
    this.head = this.head.slice(start + end.length)
    this.skippedLines++
    return true
  }

  private async detect(isLast: boolean): Promise<readonly string[] | undefined> {
    const [header, end] = /^[^\r\n]*(?=(.?))/s.exec(this.head.replace(/"[^"]*("|$)/g, ''))!
    if (end === '' && !isLast) return undefined
    const found = usualSeparators.filter((separator) => header.includes(separator))
    // With a single column, treat any separator in a later row as an error, because the first line may be a title.
    if (found.length === 0) return usualSeparators
    if (found.length === 1) return spellingsOf(found[0]!, header)
    if (this.head.length < sampleBytes && !isLast) return undefined
    const fitting: string[] = []
    for (const separator of found) if (await this.fits(separator, isLast)) fitting.push(separator)
    if (fitting.length === 1) return spellingsOf(fitting[0]!, header)
    const names = found.map((separator) => JSON.stringify(separator)).join(' or ')
    throw invalidRow(this.skippedLines + 1, `the separator could be ${names}`, 'Name it with --separator.')
  }

  private async fits(separator: string, isLast: boolean): Promise<boolean> {
    try {
      const rows = [...(await new RowParser([separator], 1).read(Buffer.from(this.head, 'latin1'), isLast))]
      return rows.every(({ cells }) => cells.length === rows[0]!.cells.length)
    } catch {
      return false
    }
  }
}

/** In a file that is typed as `id, name, price`, the space belongs to the separator. */
function spellingsOf(separator: string, header: string): string[] {
  const isSpaced = header.split(separator).every((heading, index) => index === 0 || heading.startsWith(' '))
  return isSpaced ? [`${separator} `, separator] : [separator]
}

interface RawRow {
  readonly record: string[]
  readonly raw: string
}

class RowParser {
  private readonly parser: Parser
  private readonly parsed: RawRow[] = []
  /** The line number of the next row. */
  private line: number
  private fedBytes = 0
  /** Where the last complete row ends. */
  private rowEndPosition = 0

  constructor(separators: readonly string[], firstLine: number) {
    this.line = firstLine
    this.parser = new Parser({
      delimiter: separators.map((separator) => Buffer.from(separator)),
      record_delimiter: ['\r\n', '\n', '\r'],
      encoding: 'latin1',
      raw: true,
      relax_column_count: true,
      // As in spreadsheets, a quote inside a cell without quotes is text: 5" disk.
      relax_quotes: true,
      // A stream that fails drops the rows that it holds, so they are collected here.
      on_record: (row, { bytes }) => {
        // csv-parse's types don't cover the shape that `raw` gives a row.
        this.parsed.push(row as unknown as RawRow)
        this.rowEndPosition = bytes
        return undefined
      },
    })
    // The callbacks in `read` get the error.
    this.parser.on('error', () => {})
  }

  get isInsideRow(): boolean {
    return this.fedBytes > this.rowEndPosition
  }

  async read(chunk: Buffer, isLast: boolean): Promise<Iterable<Row>> {
    const { parser } = this
    this.fedBytes += chunk.length
    const error = await new Promise<unknown>((done) =>
      isLast ? parser.end(chunk, done as () => void) : parser.write(chunk, done),
    )
    return this.rowsBefore(error)
  }

  private *rowsBefore(error: unknown): Generator<Row> {
    for (const { record: cells, raw } of this.parsed.splice(0)) {
      const { line } = this
      if (raw.replace(/[\r\n]$/, '').length > inputLimits.csvRowBytes) throw tooLong(line)
      if (cells.some((cell) => goesOnAfterQuote(cell, raw))) {
        throw invalidRow(line, 'a quoted cell goes on after its closing quote', quoteRemedy)
      }
      this.line += raw.match(lineEnd)?.length ?? 0
      const isEmpty = cells.length === 1 ? /^[ \t]*$/.test(cells[0]!) : cells.every((cell) => cell === '')
      if (!isEmpty) yield { cells, line, raw }
    }
    if (error instanceof CsvError && error.code === 'CSV_QUOTE_NOT_CLOSED') {
      throw invalidRow(this.line, 'a quote is never closed', quoteRemedy)
    }
    if (error instanceof Error) throw error
    if (this.fedBytes - this.rowEndPosition > inputLimits.csvRowBytes + lookaheadBytes) throw tooLong(this.line)
  }
}

/** The relaxed parser returns `"a"b` with its quotes. That is refused: a missing quote joins two rows in this way. */
function goesOnAfterQuote(cell: string, raw: string): boolean {
  return cell.startsWith('"') && !raw.includes(`"${cell.replaceAll('"', '""')}"`)
}

function tooLong(line: number): StreamBusError {
  const message = `line ${line}: the row is longer than ${inputLimits.csvRowBytes} bytes`
  return new StreamBusError('MESSAGE_TOO_LARGE', message, { remedy: 'Look there for a quote that is never closed.' })
}

export function invalidRow(line: number, what: string, remedy: string): StreamBusError {
  return new StreamBusError('INVALID_RECORD', `line ${line}: ${what}`, { remedy })
}
