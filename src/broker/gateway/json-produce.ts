/**
 * Builds a batch from the records of a JSON produce request. JSON values are stored exactly as sent, byte for byte.
 * Runs on: main. Touches: the frame; one builder that all sessions share.
 */
import { isUtf8 } from 'node:buffer'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { maxRecordHeaders } from '#core/storage/log/record-batch.js'
import { type HeaderBytes, noHeaders, RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { type Sliced, sliceBytes } from '#core/base/queues/sliced.js'
import { exactInteger } from '#core/base/text/json-integer.js'
import type { NewJob, NewRecord } from '#core/frontend/http/record-formats.js'
import { invalid, JsonBytes, recordFields, type RequestFrame, scannerFor } from './json-requests.js'
import { closeBrace, closeBracket, type JsonScanner, openBrace, openBracket } from '#core/base/text/json-scanner.js'
import { codecs } from './unpackers.js'

/** A builder that has grown beyond this is not kept. */
const keptBuilderBytes = 2 << 20

const quote = 34
const backslash = 92
/** The only JSON value that begins with this letter is null. */
const letterN = 110

const [keyAt, keyEncodingAt, valueAt, encodingAt, headersAt, timestampAt, headerEncodingsAt] = [0, 1, 2, 3, 4, 5, 6]
/** A job has these fields besides those of a record, and no timestamp. */
const allFields = [...recordFields, 'delay', 'at'] as const
const jobFields = allFields.filter((name) => name !== 'timestamp')
const [delayAt, dueAt] = [7, 8]
const fieldByLength: number[] = []
for (const [index, name] of recordFields.entries()) fieldByLength[name.length] = index

/** Undefined while a request uses it. */
let spareBuilder: RecordBatchBuilder | undefined

export interface ProducedBatch {
  /** Valid until the next request. */
  readonly bytes: Uint8Array
  /** The first record's key, which selects the partition. */
  readonly firstKey: Uint8Array | null
}

/** Throws INVALID_REQUEST, and MESSAGE_TOO_LARGE as soon as the batch exceeds `maxBytes`. */
export function* readRecords(frame: RequestFrame, nowMs: number, maxBytes: number): Sliced<ProducedBatch> {
  const builder = spareBuilder?.reset() ?? new RecordBatchBuilder(16 * 1024)
  spareBuilder = undefined
  codecs.prepare()
  let firstKey: Uint8Array | null = null
  yield* new RecordsReader(frame, nowMs, ({ key, value, timestampMs, headers }) => {
    if (builder.isEmpty) firstKey = key
    if (builder.append(key, value, timestampMs, headers) <= maxBytes) return
    throw new StreamBusError('MESSAGE_TOO_LARGE', `the records make a batch of more than ${maxBytes} bytes`)
  }).readRequest(frame)
  if (builder.memoryBytes <= keptBuilderBytes) spareBuilder = builder
  return { bytes: builder.finish(), firstKey }
}

/** Parses an HTTP body that holds one record or an array of them, into `records`. Throws INVALID_REQUEST. */
export function parseRecords(json: Uint8Array, nowMs: number, records: NewRecord[]): Sliced<void> {
  const remedy = 'Send records such as {"key": "a", "value": 1}, or add ?raw=true to store the body as one value.'
  return parseBody(json, remedy, (text) => new RecordsReader(text, nowMs, (record) => records.push(record)))
}

/** Like `parseRecords`, for the jobs of a queue. */
export function parseJobs(json: Uint8Array, nowMs: number, jobs: NewJob[]): Sliced<void> {
  const remedy = 'Send jobs such as {"key": "a", "value": 1, "delay": "5m"}.'
  return parseBody(json, remedy, (text) => new RecordsReader(text, nowMs, (job) => jobs.push(job), jobFields))
}

function* parseBody(json: Uint8Array, formRemedy: string, readerOf: (text: JsonBytes) => RecordsReader): Sliced<void> {
  const text = new JsonBytes(json)
  if (!isUtf8(json)) {
    const remedy = 'Send UTF-8, or name the encoding in Content-Type, such as "; charset=windows-1252".'
    throw new StreamBusError('INVALID_REQUEST', "the JSON isn't UTF-8", { remedy })
  }
  try {
    yield* readerOf(text).readBody()
  } catch (error) {
    // Broken JSON is the better explanation, wherever it is.
    const scanner = scannerFor(text.bytes)
    if (!(scanner.skipSlice() ?? (yield* scanner.skipRest())) || !scanner.isAtEnd()) {
      const { position } = scanner
      throw invalid(`the JSON is broken at byte ${position}: ${text.shown(position, json.length) || 'it ends there'}`)
    }
    if (!StreamBusError.is(error)) throw error
    throw new StreamBusError(error.name, error.message, { remedy: formRemedy })
  }
}

function requireSound(isSound: boolean): void {
  if (!isSound) throw invalid('the JSON is broken')
}

/** For broken JSON, it throws an error that doesn't say where. */
class RecordsReader {
  private readonly frame: JsonBytes
  private readonly nowMs: number
  private readonly take: (record: NewJob) => void
  private readonly known: readonly string[]
  private readonly scanner: JsonScanner
  /** The positions of the current record's fields, in the order of allFields. -1 for a missing field. */
  private readonly starts = new Int32Array(allFields.length)
  private readonly ends = new Int32Array(allFields.length)
  /** The index of the current record in `records`, or -1 if its fields are at the top level of the request. */
  private index = -1
  private field = 0
  private firstTimestampMs: number | undefined

  constructor(
    frame: JsonBytes,
    nowMs: number,
    take: (record: NewJob) => void,
    known: readonly string[] = recordFields,
  ) {
    this.known = known
    this.frame = frame
    this.nowMs = nowMs
    this.take = take
    this.scanner = scannerFor(frame.bytes)
  }

  *readBody(): Sliced<void> {
    const { bytes } = this.frame
    if (this.scanner.over(bytes, 0, bytes.length).enter(openBrace)) {
      this.scanner.over(bytes, 0, bytes.length)
      if (!this.beginRecord()) yield* this.finishRecord()
      this.append()
    } else yield* this.readList(0, bytes.length)
    requireSound(this.scanner.isAtEnd())
  }

  *readRequest(frame: RequestFrame): Sliced<void> {
    for (const [field, name] of recordFields.entries()) {
      this.starts[field] = frame.startOf(name)
      this.ends[field] = frame.endOf(name)
      this.checkLevels(field, frame.levelsOf(name))
    }
    if (frame.startOf('records') < 0) return this.append()
    const beside = recordFields.find((name) => frame.startOf(name) >= 0)
    if (beside !== undefined) throw invalid(`produce: ${beside} comes beside records; put it into the records`)
    yield* this.readList(frame.startOf('records'), frame.endOf('records'))
  }

  private *readList(start: number, end: number): Sliced<void> {
    const { frame, scanner } = this
    scanner.over(frame.bytes, start, end)
    if (!scanner.enter(openBracket)) {
      throw invalid(`produce: records is ${frame.shown(start, end)}; expected an array of objects`)
    }
    for (let sliceEnd = start + sliceBytes; scanner.next(closeBracket);) {
      if (scanner.position > sliceEnd) {
        yield
        sliceEnd = scanner.position + sliceBytes
      }
      if (++this.index === fixedLimits.jsonRecords)
        throw invalid(`produce: records has more than ${fixedLimits.jsonRecords} elements`)
      if (!this.beginRecord()) yield* this.finishRecord()
      this.append()
    }
    requireSound(scanner.hasEnded)
    if (this.index < 0) throw invalid('produce: records is []; expected at least one record')
  }

  /** Returns false in the middle of a long field. Only such a record needs a generator of its own. */
  private beginRecord(): boolean {
    const { frame, scanner, starts } = this
    const start = scanner.position
    if (!scanner.enter(openBrace)) {
      throw invalid(`produce: records[${this.index}] is ${frame.shown(start, start + 80)}; expected an object`)
    }
    // `fill` is a call into the runtime, which costs more than this loop.
    for (let field = 0; field < starts.length; field++) starts[field] = -1
    return this.readFields()
  }

  private *finishRecord(): Sliced<void> {
    do {
      requireSound(yield* this.scanner.skipRest())
      this.endField()
    } while (!this.readFields())
  }

  private readFields(): boolean {
    const { scanner, starts } = this
    while (scanner.next(closeBrace)) {
      const field = this.fieldAt(scanner.nameStart, scanner.nameEnd)
      if (starts[field]! >= 0) throw this.refusal(allFields[field]!, 'occurs twice')
      starts[field] = scanner.position
      this.field = field
      const isSound = scanner.skipSlice()
      if (isSound === undefined) return false
      requireSound(isSound)
      this.endField()
    }
    requireSound(scanner.hasEnded)
    return true
  }

  private endField(): void {
    this.checkLevels(this.field, this.scanner.levels)
    this.ends[this.field] = this.scanner.position
  }

  private fieldAt(start: number, end: number): number {
    const { bytes } = this.frame
    const field = fieldByLength[end - start]
    if (field !== undefined && (field !== timestampAt || this.known === recordFields)) {
      const name = allFields[field]!
      let length = 0
      while (length < name.length && bytes[start + length] === name.charCodeAt(length)) length++
      if (length === name.length) return field
    }
    const name = this.frame.stringAt(start - 1, end + 1)
    if (this.known.includes(name)) return (allFields as readonly string[]).indexOf(name)
    throw this.refusal(JSON.stringify(name.slice(0, 80)), `is unknown; expected ${this.known.join(', ')}`)
  }

  private append(): void {
    const key = this.key()
    const value = this.value()
    const headers = this.headers()
    const timestampMs = this.timestampMs()
    this.firstTimestampMs ??= timestampMs
    if (!Number.isSafeInteger(timestampMs - this.firstTimestampMs)) {
      throw this.refusal('timestamp', 'is more than 2^53 - 1 ms from that of the first record')
    }
    if (this.known === recordFields) this.take({ key, value, timestampMs, headers })
    else this.take({ key, value, timestampMs, headers, delay: this.scalar(delayAt), at: this.scalar(dueAt) })
  }

  private scalar(field: number): unknown {
    if (this.isMissing(field) || this.isNull(field)) return undefined
    const [start, end] = [this.starts[field]!, this.ends[field]!]
    if (end - start > 100) throw this.wrong(field, 'a number or a short string')
    return JSON.parse(this.frame.bytes.toString('utf8', start, end))
  }

  private key(): Uint8Array | null {
    if (this.isMissing(keyAt) || this.isNull(keyAt)) return null
    const encoding = this.choice(keyEncodingAt, ['text', 'base64'])
    return this.stringBytes(keyAt, encoding === 'base64')
  }

  private value(): Uint8Array | null {
    if (this.isMissing(valueAt)) throw this.refusal('value', 'is missing; null makes a tombstone')
    const encoding = this.choice(encodingAt, ['json', 'text', 'base64'])
    // Null is stored as JSON text only if the request explicitly sets the encoding json.
    if (this.isNull(valueAt) && (encoding !== 'json' || this.isMissing(encodingAt))) return null
    if (encoding !== 'json') return this.stringBytes(valueAt, encoding === 'base64')
    return this.frame.range(this.starts[valueAt]!, this.ends[valueAt]!)
  }

  private headers(): readonly HeaderBytes[] {
    if (this.isMissing(headersAt)) {
      if (this.isMissing(headerEncodingsAt)) return noHeaders
      throw this.refusal('headerEncodings', 'comes without headers')
    }
    const { frame, scanner } = this
    const { position } = scanner
    const headers: HeaderBytes[] = []
    scanner.over(frame.bytes, this.starts[headersAt]!, this.ends[headersAt]!)
    if (!scanner.enter(openBrace)) throw this.wrong(headersAt, 'an object of strings and nulls')
    while (scanner.next(closeBrace)) {
      if (headers.length === maxRecordHeaders) throw this.refusal('headers', `has more than ${maxRecordHeaders} fields`)
      const name = this.bytesOf(headersAt, scanner.nameStart - 1, scanner.nameEnd + 1)
      const start = scanner.position
      scanner.skipValue()
      headers.push({ key: name, value: this.headerValue(start, scanner.position) })
    }
    if (!this.isMissing(headerEncodingsAt)) this.decodeHeaders(headers)
    // Resume scanning the list of records.
    scanner.over(frame.bytes, position, frame.bytes.length)
    return headers
  }

  /** Replaces the values that `headerEncodings` marks as base64 with their bytes. */
  private decodeHeaders(headers: HeaderBytes[]): void {
    const { frame, scanner } = this
    const wrong = () => this.wrong(headerEncodingsAt, 'an object with "text" or "base64" for names of headers')
    const names = headers.map(({ key }) => Buffer.from(key).toString())
    const known = new Set(names)
    const encodings = new Map<string, string>()
    scanner.over(frame.bytes, this.starts[headerEncodingsAt]!, this.ends[headerEncodingsAt]!)
    if (!scanner.enter(openBrace)) throw wrong()
    while (scanner.next(closeBrace)) {
      const name = frame.stringAt(scanner.nameStart - 1, scanner.nameEnd + 1)
      const start = scanner.position
      scanner.skipValue()
      const encoding = frame.bytes[start] === quote ? frame.stringAt(start, scanner.position) : ''
      if (!known.has(name) || encodings.has(name) || (encoding !== 'text' && encoding !== 'base64')) throw wrong()
      encodings.set(name, encoding)
    }
    for (const [index, { key, value }] of headers.entries()) {
      if (value === null || encodings.get(names[index]!) !== 'base64') continue
      headers[index] = { key, value: this.fromBase64(headersAt, Buffer.from(value).toString()) }
    }
  }

  private headerValue(start: number, end: number): Uint8Array | null {
    const first = this.frame.bytes[start]
    if (first === quote) return this.bytesOf(headersAt, start, end)
    if (first === letterN) return null
    throw this.refusal('headers', `holds ${this.frame.shown(start, end)}; expected a string or null`)
  }

  private timestampMs(): number {
    if (this.isMissing(timestampAt)) return this.nowMs
    const [start, end] = [this.starts[timestampAt]!, this.ends[timestampAt]!]
    const value = exactInteger(this.frame.bytes.toString('latin1', start, end))
    if (value !== undefined) return value
    throw this.wrong(timestampAt, 'an integer: milliseconds since 1970')
  }

  // ---- parts of a record

  private isMissing(field: number): boolean {
    return this.starts[field]! < 0
  }

  private isNull(field: number): boolean {
    return this.frame.bytes[this.starts[field]!] === letterN
  }

  /** Returns the first of `names` if the field is missing. */
  private choice<Name extends string>(field: number, names: readonly Name[]): Name {
    if (this.isMissing(field)) return names[0]!
    const [start, end] = [this.starts[field]!, this.ends[field]!]
    const text = this.frame.bytes[start] === quote && end - start < 50 ? this.frame.stringAt(start, end) : ''
    const name = names.find((one) => one === text)
    if (name !== undefined) return name
    throw this.wrong(field, names.map((one) => JSON.stringify(one)).join(' or '))
  }

  private stringBytes(field: number, isBase64: boolean): Uint8Array {
    const [start, end] = [this.starts[field]!, this.ends[field]!]
    if (this.frame.bytes[start] !== quote) {
      throw this.wrong(field, field === keyAt ? 'a string or null' : 'a string, as its encoding says')
    }
    return isBase64 ? this.fromBase64(field, this.frame.stringAt(start, end)) : this.bytesOf(field, start, end)
  }

  private fromBase64(field: number, text: string): Uint8Array {
    if (text.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(text)) return Buffer.from(text, 'base64')
    throw this.wrong(field, 'base64')
  }

  /** Returns a JSON string as UTF-8. The result is a view on the frame, unless the string contains escapes. */
  private bytesOf(field: number, start: number, end: number): Uint8Array {
    const { bytes } = this.frame
    // For a short key, a call into the runtime costs more than this loop.
    let at = start
    while (at < end && bytes[at] !== backslash) at++
    if (at === end) return this.frame.range(start + 1, end - 1)
    const text = this.frame.stringAt(start, end)
    if (!/\p{Surrogate}/u.test(text)) return Buffer.from(text)
    throw this.refusal(allFields[field]!, 'holds half of a surrogate pair, which UTF-8 can not hold; send base64')
  }

  private wrong(field: number, expected: string): StreamBusError {
    const found = this.frame.shown(this.starts[field]!, this.ends[field]!)
    return this.refusal(allFields[field]!, `is ${found}; expected ${expected}`)
  }

  private refusal(field: string, problem: string): StreamBusError {
    return invalid(`produce: ${this.index < 0 ? '' : `records[${this.index}].`}${field} ${problem}`)
  }

  private checkLevels(field: number, levels: number): void {
    if (levels <= fixedLimits.jsonValueLevels) return
    throw this.refusal(
      allFields[field]!,
      `has more than ${fixedLimits.jsonValueLevels} arrays and objects in each other; send it with encoding text`,
    )
  }
}
