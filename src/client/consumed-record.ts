/**
 * One record as a consumer receives it, with its offset and timestamp. The key, value and headers are decoded on
 * access.
 * Runs on: main thread of clients, browsers. Touches: the bytes of its batch.
 *
 * A record consists of numbers and a reference to its batch's bytes, which are never overwritten, so it may be kept. It
 * retains the whole delivery that it came in (up to the consumer's credit), so use `copy()` to keep a few records out
 * of many.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { readHeaders, type RecordHeader, type RecordReader } from '#core/storage/log/record-batch.js'
import { VarintCursor } from '#core/storage/log/varint.js'
import { findHeader } from './find-header.js'
import { parseJson } from './json/parse-json.js'
import type { Platform } from './platform/platform.js'

/** Where a record came from; all records of a batch share it. */
export interface RecordOrigin {
  readonly topic: string
  readonly partition: number
  readonly platform: Platform
}

/** The location of a record, as given by a reader that is positioned on it. */
export type RecordPlace = Pick<
  RecordReader,
  'offset' | 'timestamp' | 'bytes' | 'keyStart' | 'keyEnd' | 'valueStart' | 'valueEnd' | 'headersStart' | 'headerCount'
>

const noHeaders: readonly RecordHeader[] = []
const inspect = Symbol.for('nodejs.util.inspect.custom')

/** A record of a topic. Don't change the bytes of `key`, `value` and `headers`: other records share them. */
export class ConsumedRecord {
  /** The record's offset in its partition. */
  readonly offset: number
  /** Milliseconds since 1970, set by the producer. */
  readonly timestampMs: number
  private readonly origin: RecordOrigin
  private readonly bytes: Uint8Array
  private readonly keyStart: number
  private readonly keyEnd: number
  private readonly valueStart: number
  private readonly valueEnd: number
  private readonly headersStart: number
  private readonly headerCount: number

  /** @internal Captures the current record of `reader`. */
  constructor(origin: RecordOrigin, reader: RecordPlace) {
    this.origin = origin
    this.offset = reader.offset
    this.timestampMs = reader.timestamp
    this.bytes = reader.bytes
    this.keyStart = reader.keyStart
    this.keyEnd = reader.keyEnd
    this.valueStart = reader.valueStart
    this.valueEnd = reader.valueEnd
    this.headersStart = reader.headersStart
    this.headerCount = reader.headerCount
  }

  /** The topic of the record. */
  get topic(): string {
    return this.origin.topic
  }

  /** The partition of the record. */
  get partition(): number {
    return this.origin.partition
  }

  /**
   * Where to continue after this record: store it together with your result.
   * @example
   * positions[record.partition] = record.nextOffset
   */
  get nextOffset(): number {
    return this.offset + 1
  }

  /** The key, or null. In Node.js a Buffer. */
  get key(): Uint8Array | null {
    const { keyStart } = this
    return keyStart < 0 ? null : this.origin.platform.viewOf(this.bytes, keyStart, this.keyEnd)
  }

  /** The value, or null. In Node.js a Buffer. */
  get value(): Uint8Array | null {
    const { valueStart } = this
    return valueStart < 0 ? null : this.origin.platform.viewOf(this.bytes, valueStart, this.valueEnd)
  }

  /** All headers in order. A name can occur more than once. */
  get headers(): readonly RecordHeader[] {
    if (this.headerCount === 0) return noHeaders
    const { platform } = this.origin
    return readHeaders(this.bytes, this.headersStart, this.headerCount).map(({ key, value }) => {
      return { key, value: value === null ? null : platform.viewOf(value, 0, value.length) }
    })
  }

  /** The value of the last header with this name; undefined if it is missing or null. */
  header(name: string): Uint8Array | undefined {
    // oxlint-disable-next-line no-unused-labels -- The bundles for browsers leave this statement out.
    forSpeed: if (typeof name === 'string') {
      return findHeader(this.bytes, this.headersStart, this.headerCount, name, this.origin.platform)
    }
    for (const { key, value } of [...this.headers].reverse()) if (key === name) return value ?? undefined
    return undefined
  }

  /** The key as a string, or null. Bytes that are not UTF-8 become U+FFFD. */
  keyText(): string | null {
    const { keyStart } = this
    return keyStart < 0 ? null : this.origin.platform.textOf(this.bytes, keyStart, this.keyEnd)
  }

  /** The value as a string, or null. Bytes that are not UTF-8 become U+FFFD. */
  text(): string | null {
    const { valueStart } = this
    return valueStart < 0 ? null : this.origin.platform.textOf(this.bytes, valueStart, this.valueEnd)
  }

  /**
   * Parses the value as JSON, without checking that it is a `T`. Throws INVALID_RECORD if it is not JSON.
   * Numbers keep their digits as with the codec `json()`.
   * @example
   * const order = record.json<Order>()
   */
  json<T = unknown>(): T {
    try {
      return parseJson(this.text() ?? 'null') as T
    } catch (cause) {
      const message = `record ${this.offset} of ${this.topic}-${this.partition}: its value is not JSON`
      const remedy = 'Read it with text() or value, and see who produced it.'
      throw new StreamBusError('INVALID_RECORD', `${message}: ${(cause as Error).message}`, { cause, remedy })
    }
  }

  /**
   * Returns a copy that owns its bytes. Use it when you keep only a few records, because the original holds its whole
   * delivery in memory.
   */
  copy(): ConsumedRecord {
    const { bytes, keyStart, valueStart, valueEnd, headersStart, headerCount } = this
    const start = keyStart >= 0 ? keyStart : valueStart >= 0 ? valueStart : headersStart
    const last =
      headerCount === 0 ? Math.max(start, this.keyEnd, valueEnd) : headersEnd(bytes, headersStart, headerCount)
    const moved = (position: number) => (position < 0 ? -1 : position - start)
    return new ConsumedRecord(this.origin, {
      offset: this.offset,
      timestamp: this.timestampMs,
      // Avoid slice(), which returns a view for a Buffer.
      bytes: new Uint8Array(bytes.subarray(start, last)),
      keyStart: moved(keyStart),
      keyEnd: this.keyEnd - start,
      valueStart: moved(valueStart),
      valueEnd: valueEnd - start,
      headersStart: headersStart - start,
      headerCount,
    })
  }

  /** Key, value and headers as strings, for logs. */
  toJSON(): Record<string, unknown> {
    const { topic, partition, offset, timestampMs } = this
    const { platform } = this.origin
    const headers = this.headers.map(({ key, value }) => [key, value && platform.textOf(value, 0, value.length)])
    return { topic, partition, offset, timestampMs, key: this.keyText(), value: this.text(), headers }
  }

  /** @internal What console.log shows. */
  [inspect](): Record<string, unknown> {
    return this.toJSON()
  }
}

function headersEnd(bytes: Uint8Array, start: number, count: number): number {
  const cursor = new VarintCursor().over(bytes, start, bytes.length)
  for (let index = 0; index < count; index++) {
    cursor.skip(cursor.int32())
    const valueBytes = cursor.int32()
    if (valueBytes >= 0) cursor.skip(valueBytes)
  }
  return cursor.position
}
