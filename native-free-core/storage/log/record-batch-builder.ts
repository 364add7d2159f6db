/**
 * Builds record batches into one growing buffer that is reused: nothing is allocated per record.
 * Runs on: clients, browsers, the gateway (JSON), tests. Touches: its own buffer. The layout is drawn in record-batch.
 */
import { writeInt64 } from '#core/base/bytes/int64.js'
import { assert } from '#core/base/errors/assert.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { crc32cOf } from './crc32c.js'
import { BatchAttribute, BatchLayout, batchHeaderBytes, batchMagic, batchPrefixBytes } from './record-batch.js'
import {
  maxVarint32Bytes,
  maxVarint64Bytes,
  sizeOfVarint32,
  sizeOfVarint64,
  writeVarint32,
  writeVarint64,
} from './varint.js'

/** A record's header as bytes; the key is UTF-8. */
export interface HeaderBytes {
  readonly key: Uint8Array
  readonly value: Uint8Array | null
}

/**
 * Compresses bytes[start, end); the result may be any view. Returns undefined if it can't yet, and the batch then stays
 * uncompressed.
 */
export type Compress = (codec: number, bytes: Uint8Array, start: number, end: number) => Uint8Array | undefined

export interface BatchOptions {
  readonly producerId?: number
  readonly producerEpoch?: number
  readonly baseSequence?: number
  readonly isTransactional?: boolean
  /** 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd; all but 0 need `compress`. */
  readonly codec?: number
  readonly compress?: Compress | undefined
}

export const noHeaders: readonly HeaderBytes[] = []

/** Up to this length a loop is no slower than a call of `set` (16 ns at any length; the loop 6 ns at 4, 57 at 24). */
const loopCopyBytes = 8

export class RecordBatchBuilder {
  private buffer: Uint8Array
  private view: DataView
  private packed: Uint8Array | undefined
  private end = batchHeaderBytes
  private count = 0
  private firstTimestamp = 0
  private largestTimestamp = 0

  constructor(initialBytes = 16 * 1024) {
    this.buffer = new Uint8Array(Math.max(initialBytes, batchHeaderBytes))
    this.view = new DataView(this.buffer.buffer)
  }

  /** Discards all records but keeps the memory. Views that `finish` returned become invalid. */
  reset(): this {
    this.end = batchHeaderBytes
    this.count = 0
    return this
  }

  get recordCount(): number {
    return this.count
  }

  /** The memory that the builder holds, whether used or not. */
  get memoryBytes(): number {
    return this.buffer.length + (this.packed?.length ?? 0)
  }

  get isEmpty(): boolean {
    return this.count === 0
  }

  /** The current size of the batch, uncompressed. */
  get sizeBytes(): number {
    return this.end
  }

  /** Returns an upper bound on the batch's size after adding this record. */
  sizeWith(key: Uint8Array | null, value: Uint8Array | null, headers: readonly HeaderBytes[] = noHeaders): number {
    return this.end + bodyBytes(key, value, headers) + maxVarint32Bytes * 2 + maxVarint64Bytes + 1
  }

  /** Adds a record; returns the size of the batch after it, uncompressed. */
  append(
    key: Uint8Array | null,
    value: Uint8Array | null,
    timestampMs: number,
    headers: readonly HeaderBytes[] = noHeaders,
  ): number {
    if (this.count === 0) {
      this.firstTimestamp = timestampMs
      this.largestTimestamp = timestampMs
    } else if (timestampMs > this.largestTimestamp) this.largestTimestamp = timestampMs
    const timestampDelta = timestampMs - this.firstTimestamp
    const size = 1 + sizeOfVarint64(timestampDelta) + sizeOfVarint32(this.count) + bodyBytes(key, value, headers)
    const need = this.end + size + maxVarint32Bytes
    if (need > this.buffer.length) this.grow(need)
    const { buffer } = this
    let at = writeVarint32(buffer, this.end, size)
    buffer[at++] = 0
    at = writeVarint64(buffer, at, timestampDelta)
    at = writeVarint32(buffer, at, this.count)
    at = writeField(buffer, at, key)
    at = writeField(buffer, at, value)
    this.end = headers.length === 0 ? writeVarint32(buffer, at, 0) : writeHeaders(buffer, at, headers)
    this.count++
    return this.end
  }

  private grow(need: number): void {
    const larger = new Uint8Array(Math.max(this.buffer.length * 2, need))
    larger.set(this.buffer.subarray(0, this.end))
    this.buffer = larger
    this.view = new DataView(larger.buffer)
  }

  /**
   * Returns the batch with base offset 0 and no leader epoch, since the broker assigns both. It is a view on the
   * builder's memory, valid until the next `reset`, `append` or `finish`. Throws UNSUPPORTED_COMPRESSION_TYPE for a
   * codec without `compress`.
   */
  finish(options: BatchOptions = {}): Uint8Array {
    assert(this.count > 0, 'a batch without records is finished')
    const codec = options.codec ?? 0
    if (codec === 0) return this.seal(this.buffer, this.view, this.end, codec, options)
    if (options.compress === undefined) {
      throw new StreamBusError('UNSUPPORTED_COMPRESSION_TYPE', `codec ${codec} was asked for without a compressor`)
    }
    const records = options.compress(codec, this.buffer, batchHeaderBytes, this.end)
    if (records === undefined) return this.seal(this.buffer, this.view, this.end, 0, options)
    const size = batchHeaderBytes + records.length
    if (this.packed === undefined || this.packed.length < size) this.packed = new Uint8Array(size)
    this.packed.set(records, batchHeaderBytes)
    return this.seal(this.packed, new DataView(this.packed.buffer), size, codec, options)
  }

  private seal(bytes: Uint8Array, view: DataView, size: number, codec: number, options: BatchOptions): Uint8Array {
    writeInt64(view, BatchLayout.baseOffsetAt, 0)
    view.setInt32(BatchLayout.lengthAt, size - batchPrefixBytes)
    view.setInt32(BatchLayout.leaderEpochAt, -1)
    view.setInt8(BatchLayout.magicAt, batchMagic)
    view.setInt16(BatchLayout.attributesAt, codec | (options.isTransactional ? BatchAttribute.transactional : 0))
    view.setInt32(BatchLayout.lastOffsetDeltaAt, this.count - 1)
    writeInt64(view, BatchLayout.baseTimestampAt, this.firstTimestamp)
    writeInt64(view, BatchLayout.maxTimestampAt, this.largestTimestamp)
    writeInt64(view, BatchLayout.producerIdAt, options.producerId ?? -1)
    view.setInt16(BatchLayout.producerEpochAt, options.producerEpoch ?? -1)
    view.setInt32(BatchLayout.baseSequenceAt, options.baseSequence ?? -1)
    view.setInt32(BatchLayout.recordCountAt, this.count)
    view.setUint32(BatchLayout.crcAt, crc32cOf(bytes, BatchLayout.attributesAt, size))
    return bytes.subarray(0, size)
  }
}

/** The size of the key, value and headers, including their length prefixes. */
function bodyBytes(key: Uint8Array | null, value: Uint8Array | null, headers: readonly HeaderBytes[]): number {
  let size = fieldBytes(key) + fieldBytes(value)
  if (headers.length === 0) return size + 1
  size += sizeOfVarint32(headers.length)
  for (const header of headers) size += fieldBytes(header.key) + fieldBytes(header.value)
  return size
}

function fieldBytes(field: Uint8Array | null): number {
  return field === null ? 1 : sizeOfVarint32(field.length) + field.length
}

function writeField(buffer: Uint8Array, position: number, field: Uint8Array | null): number {
  if (field === null) return writeVarint32(buffer, position, -1)
  const { length } = field
  const at = writeVarint32(buffer, position, length)
  if (length > loopCopyBytes) buffer.set(field, at)
  else for (let index = 0; index < length; index++) buffer[at + index] = field[index]!
  return at + length
}

function writeHeaders(buffer: Uint8Array, position: number, headers: readonly HeaderBytes[]): number {
  let at = writeVarint32(buffer, position, headers.length)
  for (const header of headers) {
    at = writeField(buffer, at, header.key)
    at = writeField(buffer, at, header.value)
  }
  return at
}
