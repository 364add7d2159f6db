/**
 * Where `produce` gets its records: lines, lines of JSON, rows of CSV, or one record for all of the input.
 * Runs on: main. Touches: the stream it is given.
 */
import { isUtf8 } from 'node:buffer'
import type { Readable } from 'node:stream'
import { inputLimits } from '#core/base/config/input-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { openBrace } from '#core/base/text/json-scanner.js'
import { TextReader } from '#core/base/text/text-reader.js'
import type { ProducerRecord } from '#src/client/index.js'
import type { HeaderArgument } from '../arguments.js'
import { LineSplitter } from '../lines.js'
import type { CsvOptions } from './csv-rows.js'
import type { ValueEncoder } from '#src/client/schemas/encode/value-encoder.js'
import type { InputFormat } from './formats.js'
import { parseRecordJson } from './record-json.js'
import { bufferOf } from './value-format.js'

export interface SourceOptions extends CsvOptions {
  readonly topic: string
  readonly format: InputFormat
  /** The input's text encoding. With `binary`, lines end at LF, and no other byte is dropped or converted. */
  readonly encoding?: string | undefined
  readonly keySeparator?: string | undefined
  readonly key?: string | undefined
  readonly headers: readonly HeaderArgument[]
  readonly partition?: number | undefined
  /** Sends an empty value as null, which deletes the key in a compacted topic. */
  readonly nullIfEmpty: boolean
  /** Ignores the partition in a line of JSON. */
  readonly ignorePartition: boolean
  /** The topic's schema, if values are written for it. */
  readonly encoder?: ValueEncoder | undefined
}

const maxRecordBytes = inputLimits.lineBytes
const carriageReturn = 13
const space = 32

/** A record, or why its line can't be read. The error's message begins with the line's number. */
export type Parsed = ProducerRecord | StreamBusError

/** Valid only during the call that gets it. */
export interface InputLine {
  /** It counts from 1. */
  readonly lineNumber: number
  /** The line or row as it was written, without its last line feed. */
  readonly line: Uint8Array
  /** The header row, if there is one. */
  readonly head?: Uint8Array | undefined
}

export interface RecordTaker {
  /** A returned promise is awaited. */
  record(record: ProducerRecord, from: InputLine): Promise<void> | undefined
  /** Without it, a line that can't be read ends the input. */
  readonly unreadable?: ((error: StreamBusError, from: InputLine) => void) | undefined
  /** Awaited after the records of each input chunk, because an await per record would take as long as sending it. */
  chunk(): Promise<void>
}

/** Parses chunks of UTF-8 into records. As an InputLine, it describes what it has yielded last. */
export interface RecordParser extends InputLine {
  /** Iterating throws where the rest of the input can't be split into lines or rows. */
  read(chunk: Buffer, isLast: boolean): Iterable<Parsed> | Promise<Iterable<Parsed>>
  readonly isInsideLine: boolean
}

/** Returns whether the input was interrupted inside a line. That line is not sent, because it may be incomplete. */
export async function readRecords(input: Readable, options: SourceOptions, taker: RecordTaker): Promise<boolean> {
  const { format, encoding } = options
  if (format === 'raw') {
    const value = await readWhole(input)
    await taker.record(plainRecord(value, options), { lineNumber: 1, line: value })
    return false
  }
  const parser = format === 'csv' ? await csvParser(options) : new LineParser(options)
  const text =
    encoding === 'binary' ? undefined : new TextReader({ what: 'the input', encoding, mayBeBinary: format === 'lines' })
  let lastNumber = 0
  const take = async (chunk: Buffer, isLast: boolean) => {
    const utf8 = text === undefined ? chunk : utf8Of(text, chunk, isLast)
    for (const record of await parser.read(utf8, isLast)) {
      if (record instanceof StreamBusError) {
        if (taker.unreadable === undefined) throw record
        taker.unreadable(record, parser)
        continue
      }
      lastNumber = parser.lineNumber
      const wait = taker.record(record, parser)
      if (wait !== undefined) await wait
    }
    await taker.chunk()
  }
  try {
    for await (const chunk of untilInterrupted(input)) await take(chunk, false)
    if (!input.readableEnded) return parser.isInsideLine || (text?.heldBytes ?? 0) > 0
    await take(Buffer.alloc(0), true)
    return false
  } catch (error) {
    if (!StreamBusError.is(error) || !['INVALID_RECORD', 'MESSAGE_TOO_LARGE'].includes(error.name)) throw error
    const sent = lastNumber === 0 ? 'Nothing was sent.' : `The records up to line ${lastNumber} were sent.`
    const rest = lastNumber === 0 ? '' : ' To finish, produce a file with only the rest (and any header row).'
    throw new StreamBusError(error.name, error.message, { remedy: `${error.remedy}${rest} ${sent}`, cause: error })
  }
}

function utf8Of(text: TextReader, chunk: Buffer, isLast: boolean): Buffer {
  try {
    const bytes = isLast ? text.finish(chunk) : text.push(chunk)
    return bufferOf(bytes, 0, bytes.length)
  } catch (cause) {
    const { message, reason } = StreamBusError.from(cause)
    const remedy =
      reason === 'UNMARKED_ENCODING'
        ? 'Add --encoding utf-16le (usual on Windows) or utf-16be. If it is not text, use --encoding binary.'
        : 'Save it as UTF-8. If it is not text, use --encoding binary or --raw.'
    throw new StreamBusError('INVALID_RECORD', message, { remedy, cause })
  }
}

async function csvParser(options: SourceOptions): Promise<RecordParser> {
  const { CsvRecords } = await import('./csv-records.js')
  return new CsvRecords(options)
}

class LineParser implements RecordParser {
  lineNumber = 0
  line: Uint8Array = new Uint8Array()
  private readonly options: SourceOptions
  private readonly splitter = new LineSplitter(maxRecordBytes)

  constructor(options: SourceOptions) {
    this.options = options
  }

  get isInsideLine(): boolean {
    return this.splitter.isInsideLine
  }

  *read(chunk: Buffer, isLast: boolean): Generator<Parsed> {
    const { options, splitter } = this
    const isText = options.encoding !== 'binary'
    for (const whole of splitter.push(chunk)) {
      const line = isText && whole[whole.length - 1] === carriageReturn ? whole.subarray(0, -1) : whole
      const record = this.recordOf(line, whole)
      if (record !== undefined) yield record
    }
    for (const line of isLast ? splitter.finish() : []) {
      if (isText && this.lineNumber === 0) refuseBareReturns(line)
      const record = this.recordOf(line, line)
      if (record !== undefined) yield record
    }
  }

  private recordOf(line: Buffer, whole: Buffer): Parsed | undefined {
    const { options } = this
    this.line = whole
    try {
      return (options.format === 'ndjson' ? jsonRecord : lineRecord)(line, ++this.lineNumber, options)
    } catch (error) {
      return StreamBusError.from(error)
    }
  }
}

/** A CR inside a line is data. But text that has CRs and no LF at all is a file of lines, not one record. */
function refuseBareReturns(input: Buffer): void {
  if (!input.subarray(0, -1).includes(carriageReturn) || !isUtf8(input) || input.includes(0)) return
  throw new StreamBusError('INVALID_RECORD', 'the lines of the input end with CR alone', {
    remedy: "Convert them with tr '\\r' '\\n', or use --raw to send one record.",
  })
}

/** Ctrl-C destroys the stream. The complete lines read so far still count. */
async function* untilInterrupted(input: Readable): AsyncGenerator<Buffer> {
  try {
    for await (const chunk of input) yield chunk as Buffer
  } catch (error) {
    if ((error as { code?: string }).code !== 'ERR_STREAM_PREMATURE_CLOSE') throw error
  }
}

async function readWhole(input: Readable): Promise<Buffer> {
  const chunks: Buffer[] = []
  let sizeBytes = 0
  for await (const chunk of untilInterrupted(input)) {
    chunks.push(chunk)
    sizeBytes += chunk.length
    if (sizeBytes > maxRecordBytes) {
      throw new StreamBusError('MESSAGE_TOO_LARGE', `the input is larger than ${maxRecordBytes} bytes`, {
        remedy: 'Send it in pieces, or a reference to it.',
      })
    }
  }
  if (input.readableEnded) return Buffer.concat(chunks)
  throw new StreamBusError('INVALID_RECORD', 'the input was interrupted: nothing was sent', { remedy: '' })
}

function lineRecord(line: Buffer, number: number, options: SourceOptions): ProducerRecord | undefined {
  const { keySeparator } = options
  if (keySeparator === undefined) {
    // A blank line is no JSON.
    const isSkipped = options.encoder !== undefined && !options.nullIfEmpty && line.every((byte) => byte <= space)
    return isSkipped ? undefined : plainRecord(line, options)
  }
  const at = line.indexOf(keySeparator)
  if (at < 0) {
    // A blank line has neither a key nor a value.
    if (line.toString().trim() === '') return undefined
    throw new StreamBusError('INVALID_RECORD', `line ${number} has no key separator "${keySeparator}"`, {
      remedy: 'Give each line as KEY, separator, VALUE.',
    })
  }
  const record = plainRecord(line.subarray(at + Buffer.byteLength(keySeparator)), options)
  return { ...record, key: line.subarray(0, at) }
}

function plainRecord(value: Buffer, { topic, key, headers, partition, nullIfEmpty }: SourceOptions): ProducerRecord {
  return { topic, key, value: nullIfEmpty && value.length === 0 ? null : value, headers, partition }
}

/** Options supply the fields that the line omits, and their headers are appended. Empty lines are skipped. */
function jsonRecord(line: Buffer, number: number, options: SourceOptions): ProducerRecord | undefined {
  if (line[0] !== openBrace && line.toString().trim() === '') return undefined
  // Concatenated files have a byte order mark at the start of each.
  const given = parsed(line[0] === 0xef && line[1] === 0xbb && line[2] === 0xbf ? line.subarray(3) : line, number)
  const headers = given.headers.map(({ name, value }) => [name, value] as const)
  return {
    topic: options.topic,
    key: given.key ?? options.key,
    value: given.value,
    headers: [...headers, ...options.headers],
    partition: options.partition ?? (options.ignorePartition ? undefined : given.partition),
    timestampMs: given.timestampMs,
  }
}

function parsed(line: Buffer, number: number): ReturnType<typeof parseRecordJson> {
  try {
    return parseRecordJson(line)
  } catch (error) {
    const { name, message, remedy } = StreamBusError.from(error)
    throw new StreamBusError(name, `line ${number}: ${message}`, { remedy, cause: error })
  }
}
