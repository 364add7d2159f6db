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
import { copyRange, type Memory, putVarint } from './protobuf.js'
import { Pair, Row, type SentRecords, WideRow } from './sent-records.js'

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

  add({ rows, wideRows, headers }: SentRecords, record: number, nowMs: number): void {
    const { bytes } = this.into
    const row = record * Row.fields
    const sentMs = wideRows[record * WideRow.fields + WideRow.timestampMs]!
    const timestampMs = sentMs < 0 ? nowMs : sentMs
    const index = this.recordCount++
    if (index === 0) this.firstMs = timestampMs
    if (timestampMs > this.latestMs) this.latestMs = timestampMs
    const deltaMs = timestampMs - this.firstMs
    const first = rows[row + Row.headersStart]!
    const last = rows[row + Row.headersEnd]!
    const headerCount = (last - first) / Pair.fields
    if (headerCount === 0 && deltaMs === 0 && this.addShort(rows, row, index)) return
    let sizeBytes =
      1 + sizeOfVarint64(deltaMs) + sizeOfVarint32(index) + pairBytes(rows, row) + sizeOfVarint32(headerCount)
    for (let pair = first; pair < last; pair += Pair.fields) sizeBytes += pairBytes(headers, pair)
    let at = writeVarint32(bytes, this.end, sizeBytes)
    bytes[at++] = 0
    at = writeVarint32(bytes, writeVarint64(bytes, at, deltaMs), index)
    at = writeVarint32(bytes, this.writePair(rows, row, at), headerCount)
    for (let pair = first; pair < last; pair += Pair.fields) at = this.writePair(headers, pair, at)
    this.end = at
  }

  /** The usual record, a quarter faster. Returns false unless each of its numbers fits into two bytes. */
  private addShort(rows: Int32Array, row: number, index: number): boolean {
    const keyBytes = rows[row + Pair.keyBytes]!
    const valueBytes = rows[row + Pair.valueBytes]!
    if (keyBytes > 63 || valueBytes < 0 || valueBytes > 8000 || index > 8000) return false
    const { from, into } = this
    const { bytes } = into
    const source = from.bytes
    const numbersBytes = 4 + (index < 64 ? 1 : 2) + (valueBytes < 64 ? 1 : 2)
    let at = putVarint(bytes, this.end, (numbersBytes + Math.max(0, keyBytes) + valueBytes) << 1)
    bytes[at] = bytes[at + 1] = 0
    at = putVarint(bytes, at + 2, index << 1)
    bytes[at++] = keyBytes < 0 ? 1 : keyBytes << 1
    for (let end = rows[row + Pair.keyEnd]!, next = end - keyBytes; next < end;) bytes[at++] = source[next++]!
    const valueEnd = rows[row + Pair.valueEnd]!
    at = copyRange(from, valueEnd - valueBytes, valueEnd, into, putVarint(bytes, at, valueBytes << 1))
    bytes[at] = 0
    this.end = at + 1
    return true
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

  private writePair(table: Int32Array, pair: number, start: number): number {
    const at = this.writeField(table[pair + Pair.keyEnd]!, table[pair + Pair.keyBytes]!, start)
    return this.writeField(table[pair + Pair.valueEnd]!, table[pair + Pair.valueBytes]!, at)
  }

  private writeField(end: number, sizeBytes: number, at: number): number {
    return copyRange(this.from, end - sizeBytes, end, this.into, writeVarint32(this.into.bytes, at, sizeBytes))
  }
}

function pairBytes(table: Int32Array, pair: number): number {
  const keyBytes = table[pair + Pair.keyBytes]!
  const valueBytes = table[pair + Pair.valueBytes]!
  return sizeOfVarint32(keyBytes) + Math.max(0, keyBytes) + sizeOfVarint32(valueBytes) + Math.max(0, valueBytes)
}
