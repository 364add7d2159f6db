/**
 * Splits batches into records, and packs records into new batches. A record's key, value and headers are copied byte
 * for byte.
 * Runs on: main. Touches: the bytes it is given.
 */
import { defaultMaxDecompressedBytes } from '#core/base/config/buffer-sizes.js'
import { writeInt64 } from '#core/base/bytes/int64.js'
import { joinCrcs } from '#core/storage/journal/body-crc.js'
import { crc32c } from '#core/storage/log/crc32c.js'
import {
  BatchAttribute,
  batchHeaderBytes,
  BatchLayout,
  batchMagic,
  batchPrefixBytes,
  correctMaxTimestamp,
  RecordBatchView,
} from '#core/storage/log/record-batch.js'
import { sizeOfVarint32, sizeOfVarint64, VarintCursor, writeVarint32, writeVarint64 } from '#core/storage/log/varint.js'
import { compressWith, decompressWith } from '#src/client/compression.js'
import { nodePlatform } from '#src/client/platform/node-platform.js'
import { failure } from './failure.js'

export const decompress = decompressWith(nodePlatform)

export function hasAppendTime(batch: RecordBatchView): boolean {
  return (batch.attributes & BatchAttribute.logAppendTime) !== 0
}

export function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
}

/** The records of one batch. The fields describe the current one. */
export class Records {
  readonly bytes: Buffer
  offset = -1
  /** The timestamp that a consumer sees. */
  timestamp = 0
  /** Where key, value and headers are in `bytes`. */
  bodyStart = 0
  bodyEnd = 0
  private readonly cursor = new VarintCursor()
  private readonly baseOffset: number
  private readonly lastOffset: number
  private readonly baseTimestamp: number
  private readonly appendTimestamp: number | undefined
  private leftCount: number

  constructor(batch: RecordBatchView) {
    const { bytes, codec, position } = batch
    const [start, end] = [position + batchHeaderBytes, position + batch.sizeBytes]
    this.bytes = bufferOf(
      codec === 0 ? bytes.subarray(start, end) : decompress(codec, bytes, start, end, defaultMaxDecompressedBytes),
    )
    this.baseOffset = batch.baseOffset
    this.lastOffset = batch.lastOffset
    this.baseTimestamp = batch.baseTimestamp
    this.appendTimestamp = hasAppendTime(batch) ? batch.maxTimestamp : undefined
    this.leftCount = batch.recordCount
  }

  next(): boolean {
    if (this.leftCount === 0) return false
    this.leftCount--
    const cursor = this.cursor.over(this.bytes, this.bodyEnd, this.bytes.length)
    const lengthBytes = cursor.int32()
    const start = cursor.skip(lengthBytes)
    this.bodyEnd = start + lengthBytes
    cursor.over(this.bytes, start + 1, this.bodyEnd)
    const timestampDelta = cursor.int64()
    const offset = this.baseOffset + cursor.int32()
    if (offset <= this.offset || offset < this.baseOffset || offset > this.lastOffset) {
      throw failure(
        `the batch at offset ${this.baseOffset} has a record out of order`,
        'Leave the topic out with --exclude.',
      )
    }
    this.offset = offset
    this.timestamp = this.appendTimestamp ?? this.baseTimestamp + timestampDelta
    this.bodyStart = cursor.position
    return true
  }

  keyAndKind(): { readonly key: Buffer | null; readonly isTombstone: boolean } {
    const cursor = this.cursor.over(this.bytes, this.bodyStart, this.bodyEnd)
    const keyBytes = cursor.int32()
    const key = keyBytes < 0 ? null : this.bytes.subarray(cursor.skip(keyBytes), cursor.position)
    return { key, isTombstone: cursor.int32() < 0 }
  }
}

/** Collects records into a batch. It can be reused after `take`. */
export class Packer {
  count = 0
  sizeBytes = 0
  private buffer = Buffer.allocUnsafe(0)
  private baseTimestamp = 0
  private maxTimestamp = 0
  private lastOffsetDelta = 0

  add({ bytes, bodyStart, bodyEnd, timestamp }: Records, offsetDelta: number): void {
    if (this.count++ === 0) this.baseTimestamp = this.maxTimestamp = timestamp
    this.maxTimestamp = Math.max(this.maxTimestamp, timestamp)
    this.lastOffsetDelta = offsetDelta
    const timestampDelta = timestamp - this.baseTimestamp
    const lengthBytes = 1 + sizeOfVarint64(timestampDelta) + sizeOfVarint32(offsetDelta) + bodyEnd - bodyStart
    const needBytes = this.sizeBytes + sizeOfVarint32(lengthBytes) + lengthBytes
    if (needBytes > this.buffer.length) this.buffer = Buffer.concat([this.buffer], 2 * needBytes)
    const { buffer } = this
    let at = writeVarint32(buffer, this.sizeBytes, lengthBytes)
    buffer[at++] = 0
    at = writeVarint32(buffer, writeVarint64(buffer, at, timestampDelta), offsetDelta)
    this.sizeBytes = at + bytes.copy(buffer, at, bodyStart, bodyEnd)
  }

  /** Returns the batch, which the caller must still seal. */
  take(codec: number): RecordBatchView {
    const { buffer, sizeBytes } = this
    const records =
      codec === 0 ? buffer.subarray(0, sizeBytes) : compressWith(nodePlatform, codec)(codec, buffer, 0, sizeBytes)!
    const batch = new RecordBatchView(Buffer.concat([Buffer.alloc(batchHeaderBytes), records]))
    const { view, bytes } = batch
    view.setInt32(BatchLayout.lengthAt, bytes.length - batchPrefixBytes)
    view.setInt8(BatchLayout.magicAt, batchMagic)
    view.setUint16(BatchLayout.attributesAt, codec)
    view.setInt32(BatchLayout.lastOffsetDeltaAt, this.lastOffsetDelta)
    writeInt64(view, BatchLayout.baseTimestampAt, this.baseTimestamp)
    view.setInt32(BatchLayout.recordCountAt, this.count)
    // This sets the CRC.
    correctMaxTimestamp(bytes, view, 0, this.maxTimestamp)
    this.count = this.sizeBytes = 0
    return batch
  }
}

export interface Stamp {
  readonly leaderEpoch: number
  /** -1 if the batch has no producer id. */
  readonly producerId: number
  readonly baseSequence: number
}

/**
 * Replaces the source cluster's fields in place (producer, transaction, delete horizon), and returns the bytes. The CRC
 * is adjusted rather than recomputed, which is faster and keeps the records covered by the source's checksum.
 */
export function seal(batch: RecordBatchView, stamp: Stamp, lastOffsetDelta = batch.lastOffsetDelta): Uint8Array {
  const { bytes, view, position, sizeBytes } = batch
  const { leaderEpoch, producerId, baseSequence } = stamp
  const [start, end] = [position + BatchLayout.attributesAt, position + batchHeaderBytes]
  const before = crc32c(bytes, start, end)
  batch.partitionLeaderEpoch = leaderEpoch
  view.setUint16(start, batch.codec)
  view.setInt32(position + BatchLayout.lastOffsetDeltaAt, lastOffsetDelta)
  writeInt64(view, position + BatchLayout.producerIdAt, producerId)
  view.setInt16(position + BatchLayout.producerEpochAt, producerId < 0 ? -1 : 0)
  view.setInt32(position + BatchLayout.baseSequenceAt, baseSequence)
  // A CRC is linear, so the change of the header's CRC is joined in, and the records aren't read again.
  const change = before ^ crc32c(bytes, start, end)
  view.setUint32(position + BatchLayout.crcAt, joinCrcs(change, batch.crc, sizeBytes - batchHeaderBytes))
  return bytes.subarray(position, position + sizeBytes)
}

/** A batch on its way to the target. */
export interface Outgoing {
  readonly bytes: Uint8Array
  /** The offset at which the batch must land, and the end of the target's log afterwards. */
  readonly targetOffset: number
  readonly targetEnd: number
}
