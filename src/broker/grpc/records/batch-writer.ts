/**
 * Writes parsed records as a record batch, straight from their message. RecordBatchBuilder gives the same bytes, but
 * needs a view on each key and value, which costs more than the copy.
 * Runs on: main. Touches: its part of the memory that it is given.
 */
import { writeInt64 } from '#core/base/bytes/int64.js'
import { assert } from '#core/base/errors/assert.js'
import type { ProducerIdentity } from '#core/client/partition-producer.js'
import { crc32cOf } from '#core/storage/log/crc32c.js'
import {
  BatchAttribute,
  BatchLayout,
  batchHeaderBytes,
  batchMagic,
  batchPrefixBytes,
} from '#core/storage/log/record-batch.js'
import { sizeOfVarint32, sizeOfVarint64, writeVarint32, writeVarint64 } from '#core/storage/log/varint.js'
import type { SentPair, SentRecord } from './parse-records.js'
import { copyRange, type Memory } from './protobuf.js'

/** A record takes at most this much more in a batch than in its message. */
export const recordGrowthBytes = 24

export class BatchWriter {
  recordCount = 0
  private readonly from: Memory
  private readonly into: Memory
  private readonly start: number
  private readonly limit: number
  private end: number
  private firstMs = 0
  private latestMs = 0

  constructor(from: Memory, into: Memory, start: number, limit: number) {
    this.from = from
    this.into = into
    this.start = start
    this.limit = limit
    this.end = start + batchHeaderBytes
  }

  get sizeBytes(): number {
    return this.end - this.start
  }

  add(record: SentRecord, nowMs: number): void {
    const { headers } = record
    const { bytes } = this.into
    const timestampMs = record.timestampMs < 0 ? nowMs : record.timestampMs
    const index = this.recordCount++
    if (index === 0) this.firstMs = timestampMs
    if (timestampMs > this.latestMs) this.latestMs = timestampMs
    const deltaMs = timestampMs - this.firstMs
    const headerCount = headers === undefined ? 0 : headers.length
    let sizeBytes =
      1 + sizeOfVarint64(deltaMs) + sizeOfVarint32(index) + pairBytes(record) + sizeOfVarint32(headerCount)
    if (headers !== undefined) for (const header of headers) sizeBytes += pairBytes(header)
    let at = writeVarint32(bytes, this.end, sizeBytes)
    bytes[at++] = 0
    at = writeVarint32(bytes, writeVarint64(bytes, at, deltaMs), index)
    at = writeVarint32(bytes, this.writePair(record, at), headerCount)
    if (headers !== undefined) for (const header of headers) at = this.writePair(header, at)
    this.end = at
  }

  finish({ producerId, producerEpoch, isTransactional }: ProducerIdentity, baseSequence: number): Uint8Array {
    const { start, end, recordCount } = this
    const { bytes, view } = this.into
    assert(end <= this.limit, 'a batch stays within its space')
    writeInt64(view, start + BatchLayout.baseOffsetAt, 0)
    view.setInt32(start + BatchLayout.lengthAt, this.sizeBytes - batchPrefixBytes)
    view.setInt32(start + BatchLayout.leaderEpochAt, -1)
    view.setInt8(start + BatchLayout.magicAt, batchMagic)
    view.setInt16(start + BatchLayout.attributesAt, isTransactional ? BatchAttribute.transactional : 0)
    view.setInt32(start + BatchLayout.lastOffsetDeltaAt, recordCount - 1)
    writeInt64(view, start + BatchLayout.baseTimestampAt, this.firstMs)
    writeInt64(view, start + BatchLayout.maxTimestampAt, this.latestMs)
    writeInt64(view, start + BatchLayout.producerIdAt, producerId)
    view.setInt16(start + BatchLayout.producerEpochAt, producerEpoch)
    view.setInt32(start + BatchLayout.baseSequenceAt, baseSequence)
    view.setInt32(start + BatchLayout.recordCountAt, recordCount)
    view.setUint32(start + BatchLayout.crcAt, crc32cOf(bytes, start + BatchLayout.attributesAt, end))
    return bytes.subarray(start, end)
  }

  private writePair({ keyEnd, keyBytes, valueEnd, valueBytes }: SentPair, start: number): number {
    const { from, into } = this
    const at = copyRange(from, keyEnd - keyBytes, keyEnd, into, writeVarint32(into.bytes, start, keyBytes))
    return copyRange(from, valueEnd - valueBytes, valueEnd, into, writeVarint32(into.bytes, at, valueBytes))
  }
}

function pairBytes({ keyBytes, valueBytes }: SentPair): number {
  return sizeOfVarint32(keyBytes) + Math.max(0, keyBytes) + sizeOfVarint32(valueBytes) + Math.max(0, valueBytes)
}
