/**
 * Record batches as JSON text, a part at a time: a batch may unpack to a thousand times its size.
 * Runs on: main; codecs on the threads of libuv. Touches: a copy of the batches.
 */
import { isUtf8 } from 'node:buffer'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { maxRecordHeaders, RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import { JsonScanner } from '#core/base/text/json-scanner.js'
import { openStoredBatch, type Unpacking } from '#core/frontend/compression/stored-batch.js'
import type { ReadEncoding } from '#core/frontend/requests/json-rules.js'
import type { ThreadGate } from '#core/frontend/fair/thread-gate.js'
import { OpenBatch } from '#core/frontend/queues/open-batch.js'
import type { RecordText, SoundBatches } from '#core/frontend/http/record-formats.js'

/** A part is returned once it reaches this size. */
const partBytes = 256 * 1024
/** The amount of work between two checks of the clock. */
const workBytes = 64 * 1024
/** Converting this much costs less than waiting for a turn. */
const smallBytes = 2048
/** The work counted for each record in addition to its bytes. */
const recordWorkBytes = 100
/** For longer strings, the escaped size is computed before memory is allocated. */
const plainBytes = 64 * 1024
/** To pass more records than this, it pays to locate all of a batch that will be read again. */
const skippedRecords = 64
const scanner = new JsonScanner(fixedLimits.jsonValueLevels)

/** The expansion assumed until a batch's unpacked size is known. It is the highest ratio that gzip can reach. */
const usualRatio = 1032
/** The total that all readers hold. It outlasts the unpacking, because a reader waits for its client. */
let unpackedBytes = 0

export interface ReadOptions {
  /** Records before this offset are skipped. */
  readonly offset: number
  readonly encoding: ReadEncoding
  /** If given, each text names it, and has one line. */
  readonly partition?: number
  /** See TextOptions. */
  readonly isBare?: boolean | undefined
  readonly soundBatches?: SoundBatches | undefined
  /** The maximum size of a record's text. */
  readonly maxBytes: number
  readonly unpacking: Unpacking
  readonly turns: Pick<ThreadGate, 'turn' | 'next'>
}

export class JsonRecords {
  /** The offset after the last record returned. */
  nextOffset: number
  private readonly options: ReadOptions
  private readonly bytes: Uint8Array
  /** How each text begins. */
  private readonly head: string
  private readonly batch = new RecordBatchView()
  private reader = new RecordReader()
  /** The reader's bytes. */
  private text: Buffer | undefined
  /** The position of the current batch. */
  private position = 0
  private isOpen = false
  private unpackedBytes = 0
  private readonly records: RecordText[] = []
  private sizeBytes = 0

  /** The batches must stay unchanged while it reads them. */
  constructor(batches: Uint8Array, options: ReadOptions) {
    this.bytes = batches
    this.options = options
    this.head = options.partition === undefined ? '{' : `{"partition":${options.partition},`
    this.nextOffset = options.offset
  }

  /**
   * Returns the next records, separated by commas, or undefined at the end. Returns a promise if the work takes longer.
   */
  next(): string | undefined | Promise<string | undefined> {
    const records = this.nextRecords(Number.POSITIVE_INFINITY)
    return records instanceof Promise ? records.then(joined) : joined(records)
  }

  /** Like `next`, but returns an array of at most `limit` records. */
  nextRecords(limit: number): RecordText[] | Promise<RecordText[]> {
    const { turns, unpacking } = this.options
    while (this.hasSpace(limit) && this.position < this.bytes.length) {
      const isSmall = this.bytes.length + this.unpackedBytes <= smallBytes
      const turn = isSmall ? undefined : turns.turn(unpacking.account, 'records')
      if (turn !== undefined) return turn.then(() => this.nextRecords(limit))
      if (this.isOpen) this.readSome(limit)
      else {
        const unpacked = this.open()
        if (unpacked !== undefined) return unpacked.then(() => this.nextRecords(limit))
      }
    }
    this.sizeBytes = 0
    return this.records.splice(0)
  }

  private hasSpace(limit: number): boolean {
    return this.sizeBytes < partBytes && this.records.length < limit
  }

  private add(offset: number, nextOffset: number, timestampMs: number, text: string, workBytes: number): void {
    const { partition = -1 } = this.options
    this.records.push({ partition, offset, nextOffset, timestampMs, text, sizeBytes: text.length || workBytes })
    this.sizeBytes += Math.max(text.length, workBytes)
    this.nextOffset = nextOffset
  }

  private open(): Promise<void> | undefined {
    const { batch, bytes, reader } = this
    batch.over(bytes, this.position)
    if (batch.isControl || batch.lastOffset < this.nextOffset) return this.close()
    const { unpacking, turns, soundBatches } = this.options
    if (batch.codec !== 0) {
      this.text = undefined
      if (unpackedBytes >= fixedLimits.jsonUnpackedBytes) return turns.next(unpacking.account, 'records')
      this.hold(Math.min(unpacking.maxBytes, batch.sizeBytes * usualRatio))
    }
    const unpacked = soundBatches?.has(this.position) ? undefined : openStoredBatch(batch, unpacking)
    if (unpacked === undefined) {
      try {
        this.seek()
      } catch (error) {
        return this.giveUp(error)
      }
    }
    return unpacked?.then(
      (records) => {
        this.hold(records.length)
        reader.over(batch, () => records, unpacking.maxBytes)
        this.isOpen = true
      },
      (error: unknown) => this.giveUp(error),
    )
  }

  /** Opens the current batch, which is sound and uncompressed. */
  private seek(): void {
    const { batch, bytes, position, nextOffset } = this
    const { soundBatches } = this.options
    let open = soundBatches?.get(position)
    if (soundBatches !== undefined && nextOffset - batch.baseOffset > skippedRecords) {
      open ??= new OpenBatch(new RecordBatchView(bytes, position))
    }
    soundBatches?.set(position, open)
    this.reader = open?.readerFrom(nextOffset) ?? this.reader.over(batch)
    this.isOpen = true
  }

  private hold(sizeBytes: number): void {
    unpackedBytes += sizeBytes - this.unpackedBytes
    this.unpackedBytes = sizeBytes
  }

  /** Frees what was unpacked. `next` unpacks it again. */
  release(): void {
    if (this.unpackedBytes === 0) return
    this.hold(0)
    this.reader = new RecordReader()
    this.text = undefined
    this.isOpen = false
  }

  /** Call it before waiting for the client, so that waiting readers hold at most half of the memory. */
  rest(): void {
    if (unpackedBytes > fixedLimits.jsonUnpackedBytes / 2) this.release()
  }

  private close(): undefined {
    this.release()
    this.isOpen = false
    this.nextOffset = Math.max(this.nextOffset, this.batch.lastOffset + 1)
    this.position += this.batch.sizeBytes
  }

  /** Replaces the batch's remaining records with an error. */
  private giveUp(error: unknown): undefined {
    const { baseOffset, lastOffset } = this.batch
    const offset = Math.max(this.nextOffset, baseOffset)
    this.add(offset, lastOffset + 1, this.batch.maxTimestamp, this.head + unreadable(offset, lastOffset, error), 0)
    return this.close()
  }

  private readSome(limit: number): void {
    const { reader } = this
    try {
      for (let work = 0; work < workBytes && this.hasSpace(limit);) {
        if (!reader.next()) return this.close()
        const recordBytes = recordWorkBytes + reader.valueEnd - reader.valueStart + reader.keyEnd - reader.keyStart
        work += recordBytes
        if (reader.offset < this.nextOffset) continue
        const text = this.options.isBare ? '' : this.recordText(recordBytes)
        this.add(reader.offset, reader.offset + 1, reader.timestamp, text, recordBytes)
      }
    } catch (error) {
      this.giveUp(error)
    }
  }

  private recordText(recordBytes: number): string {
    const { reader } = this
    const { encoding, maxBytes, partition } = this.options
    const { offset, timestamp, keyStart, keyEnd, valueStart, valueEnd } = reader
    const bytes = (this.text ??= Buffer.from(reader.bytes.buffer, reader.bytes.byteOffset, reader.bytes.length))
    try {
      if (recordBytes > maxBytes) throw tooLarge(maxBytes)
      const key = keyStart < 0 ? 'null' : keyText(bytes, keyStart, keyEnd, maxBytes)
      const value = valueText(bytes, valueStart, valueEnd, encoding, maxBytes, partition !== undefined)
      const headers = headersText(reader, maxBytes)
      const text = `"offset":${offset},"timestamp":${timestamp},"key":${key},"headers":${headers},${value}}`
      if (text.length < maxBytes) return this.head + text
      throw tooLarge(maxBytes)
    } catch (error) {
      return this.head + unreadable(offset, offset, error)
    }
  }
}

function joined(records: readonly RecordText[]): string | undefined {
  return records.length === 0 ? undefined : records.map(({ text }) => text).join(',')
}

/** Returns the object without its first brace. */
function unreadable(offset: number, lastOffset: number, thrown: unknown): string {
  const { code, name, message } = StreamBusError.from(thrown)
  return JSON.stringify({ offset, lastOffset, error: { code, name, message } }).slice(1)
}

function tooLarge(maxBytes: number): StreamBusError {
  const what = `the record takes more than ${maxBytes} bytes, the most for readers of JSON`
  return new StreamBusError('MESSAGE_TOO_LARGE', what)
}

/** The value of `headers`, followed by the field `headerEncodings` if any of them is in base64. */
function headersText(reader: RecordReader, maxBytes: number): string {
  if (reader.headerCount === 0) return '{}'
  if (reader.headerCount > maxRecordHeaders) {
    throw new StreamBusError('MESSAGE_TOO_LARGE', `${reader.headerCount} headers; JSON readers get ${maxRecordHeaders}`)
  }
  // If several headers have the same name, the last one wins.
  const texts = new Map<string, string>()
  let binaryNames: Set<string> | undefined
  let sizeBytes = 0
  for (const { key, value } of reader.headers) {
    const isText = value === null || isUtf8(value)
    if (isText) binaryNames?.delete(key)
    else (binaryNames ??= new Set()).add(key)
    const text = value === null ? 'null' : isText ? quoted(value, maxBytes) : base64(value, maxBytes)
    sizeBytes += text.length
    if (sizeBytes > maxBytes) throw tooLarge(maxBytes)
    texts.set(key, text)
  }
  const headers = `{${Array.from(texts, ([name, text]) => `${JSON.stringify(name)}:${text}`).join(',')}}`
  if (binaryNames === undefined || binaryNames.size === 0) return headers
  const encodings = Array.from(binaryNames, (name) => `${JSON.stringify(name)}:"base64"`)
  return `${headers},"headerEncodings":{${encodings.join(',')}}`
}

/** Returns the value of `key`, followed by the field `keyEncoding` if it is in base64. */
function keyText(bytes: Buffer, start: number, end: number, maxBytes: number): string {
  const text = utf8Text(bytes, start, end)
  if (text === undefined) return `${base64(bytes.subarray(start, end), maxBytes)},"keyEncoding":"base64"`
  return end - start > plainBytes ? quoted(bytes.subarray(start, end), maxBytes) : JSON.stringify(text)
}

/** Returns the fields `value` and `encoding`, in the requested encoding if the value allows it. */
function valueText(
  bytes: Buffer,
  start: number,
  end: number,
  encoding: ReadEncoding,
  maxBytes: number,
  isOneLine: boolean,
): string {
  if (start < 0) return `"value":null,"encoding":"${encoding === 'base64' ? 'base64' : 'text'}"`
  const text = encoding === 'base64' ? undefined : utf8Text(bytes, start, end)
  if (text !== undefined && encoding !== 'text' && scanner.over(bytes, start, end).skipValue() && scanner.isAtEnd()) {
    // In JSON text, a line break can only be white space, so replacing it is safe.
    const hasBreak = isOneLine && (text.includes('\n') || text.includes('\r'))
    return `"value":${hasBreak ? text.replace(/[\r\n]/g, ' ') : text},"encoding":"json"`
  }
  // Control characters take six bytes each in a string.
  if (text === undefined || (end - start > plainBytes && escapedBytes(bytes.subarray(start, end)) > maxBytes)) {
    return `"value":${base64(bytes.subarray(start, end), maxBytes)},"encoding":"base64"`
  }
  return `"value":${JSON.stringify(text)},"encoding":"text"`
}

/** Returns undefined unless the bytes are UTF-8. Short texts are decoded first, because that needs no view. */
function utf8Text(bytes: Buffer, start: number, end: number): string | undefined {
  const isShort = end - start <= smallBytes
  if (!isShort && !isUtf8(bytes.subarray(start, end))) return undefined
  const text = bytes.toString('utf8', start, end)
  return isShort && text.includes('\ufffd') && !isUtf8(bytes.subarray(start, end)) ? undefined : text
}

function quoted(bytes: Uint8Array, maxBytes: number): string {
  if (bytes.length > plainBytes && escapedBytes(bytes) > maxBytes) throw tooLarge(maxBytes)
  return JSON.stringify(textOf(bytes))
}

/** Returns an upper bound on the size of the text as a JSON string. */
function escapedBytes(bytes: Uint8Array): number {
  let size = bytes.length
  for (let index = 0; index < bytes.length; index++) {
    const byte = bytes[index]!
    if (byte < 32) size += 5
    else if (byte === 34 || byte === 92) size++
  }
  return size
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('utf8')
}

function base64(bytes: Uint8Array, maxBytes: number): string {
  if (bytes.length > maxBytes * 0.75) throw tooLarge(maxBytes)
  return `"${Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('base64')}"`
}
