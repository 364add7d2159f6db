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
/** V8 looks `buffer.set` up at every call, even in optimised code. That takes 15 ns. */
// oxlint-disable-next-line unbound-method
const setBytes = Uint8Array.prototype.set
/** The varint for -1. */
const nullLength = 1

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
    const bodyBytes = fieldBytes(key) + fieldBytes(value) + headersBytes(headers)
    return this.end + bodyBytes + maxVarint32Bytes * 2 + maxVarint64Bytes + 1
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
    const { count } = this
    const keyBytes = key === null ? 0 : key.length
    const valueBytes = value === null ? 0 : value.length
    const isSoon = timestampDelta >= 0 && timestampDelta < 64
    let size = 1 + (isSoon ? 1 : sizeOfVarint64(timestampDelta)) + sizeOfCount(count)
    size += sizeOfCount(keyBytes) + keyBytes + sizeOfCount(valueBytes) + valueBytes
    size += headers.length === 0 ? 1 : headersBytes(headers)
    const need = this.end + size + maxVarint32Bytes
    if (need > this.buffer.length) this.grow(need)
    const { buffer } = this
    let at = writeCount(buffer, this.end, size)
    buffer[at++] = 0
    if (isSoon) buffer[at++] = timestampDelta << 1
    else at = writeVarint64(buffer, at, timestampDelta)
    at = writeCount(buffer, at, count)
    if (key === null) buffer[at++] = nullLength
    else at = writeField(buffer, at, key)
    if (value === null) buffer[at++] = nullLength
    else {
      at = writeCount(buffer, at, valueBytes)
      setBytes.call(buffer, value, at)
      at += valueBytes
    }
    if (headers.length === 0) buffer[at++] = 0
    else at = writeHeaders(buffer, at, headers)
    this.count = count + 1
    this.end = at
    return at
  }

  /**
   * Like `append` without headers, but faster. Returns 0 and adds nothing unless the record is small, has the
   * batch's latest timestamp, and fits the memory that the builder has.
   */
  appendSmall(key: Uint8Array | null, value: Uint8Array, timestampMs: number): number {
    const { buffer, view, count } = this
    const delta = timestampMs - this.firstTimestamp
    if (count === 0 || timestampMs !== this.largestTimestamp || delta > 63) return 0
    const valueBytes = value.length
    const size = (key === null ? 1 : fieldBytes(key)) + valueBytes + (valueBytes < 64 ? 4 : 5) + sizeOfCount(count)
    const start = this.end + (size < 64 ? 1 : 2)
    const end = start + size
    if (size >= 8192 || end > buffer.length) return 0
    // A varint of one byte is written as two, and the next field overwrites the second.
    view.setUint16(this.end, shortVarint(size), true)
    view.setUint16(start, delta << 9, true)
    const at = writeCount(buffer, start + 2, count)
    buffer[at] = nullLength
    view.setUint16(key === null ? at + 1 : writeField(buffer, at, key), shortVarint(valueBytes), true)
    setBytes.call(buffer, value, end - 1 - valueBytes)
    buffer[end - 1] = 0
    this.count = count + 1
    this.end = end
    return end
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

/** This and `writeCount` handle varints that aren't negative. They are short enough for V8 to inline every use. */
function sizeOfCount(count: number): number {
  return count < 64 ? 1 : count < 8192 ? 2 : sizeOfVarint32(count)
}

function writeCount(buffer: Uint8Array, position: number, count: number): number {
  let at = position
  let rest = count << 1
  for (; rest >>> 7 !== 0; rest >>>= 7) buffer[at++] = rest | 128
  buffer[at] = rest
  return at + 1
}

/** Returns the varint of 0 to 8191 as a little-endian number. */
function shortVarint(count: number): number {
  return count < 64 ? count << 1 : ((count << 1) & 127) | 128 | ((count >> 6) << 8)
}

function headersBytes(headers: readonly HeaderBytes[]): number {
  let size = sizeOfCount(headers.length)
  for (let index = 0; index < headers.length; index++) {
    size += fieldBytes(headers[index]!.key) + fieldBytes(headers[index]!.value)
  }
  return size
}

function fieldBytes(field: Uint8Array | null): number {
  return field === null ? 1 : sizeOfCount(field.length) + field.length
}

function writeField(buffer: Uint8Array, position: number, field: Uint8Array | null): number {
  if (field === null) return writeVarint32(buffer, position, -1)
  const { length } = field
  const at = writeCount(buffer, position, length)
  if (length > loopCopyBytes) setBytes.call(buffer, field, at)
  else for (let index = 0; index < length; index++) buffer[at + index] = field[index]!
  return at + length
}

function writeHeaders(buffer: Uint8Array, position: number, headers: readonly HeaderBytes[]): number {
  let at = writeCount(buffer, position, headers.length)
  for (const header of headers) {
    at = writeField(buffer, at, header.key)
    at = writeField(buffer, at, header.value)
  }
  return at
}
