/**
 * Builds uncompressed batches with the offsets, times and headers of the originals, and decoded keys and values.
 * Runs on: the schemas worker. Touches: its own memory.
 */
import { crc32cOf } from '#core/storage/log/crc32c.js'
import {
  BatchAttribute,
  BatchLayout,
  batchHeaderBytes,
  batchPrefixBytes,
  maxRecordHeaders,
  type RecordBatchView,
  type RecordReader,
} from '#core/storage/log/record-batch.js'
import { writeVarint32, writeVarint64 } from '#core/storage/log/varint.js'
import { decodedHeaders } from '#core/wire/schemas/framing.js'

export interface DecodedPart {
  readonly id: number
  readonly json: string
}

/** The most that a record's length takes. */
const lengthBytes = 5

export class DecodedBatches {
  sizeBytes = 0
  private bytes = Buffer.allocUnsafeSlow(16 * 1024)
  private batchAt = 0
  private count = 0
  private baseOffset = 0
  private baseTimestamp = 0
  private lastDelta = 0

  begin({ bytes, position, baseOffset, baseTimestamp }: RecordBatchView): void {
    this.batchAt = this.sizeBytes
    this.count = 0
    this.baseOffset = baseOffset
    this.baseTimestamp = baseTimestamp
    this.raw(bytes.subarray(position, position + batchHeaderBytes))
  }

  add(
    record: RecordReader & { readonly end: number },
    key: DecodedPart | undefined,
    value: DecodedPart | undefined,
  ): void {
    const start = this.sizeBytes
    this.reserve(32)
    this.bytes[start + lengthBytes] = 0
    this.sizeBytes = writeVarint64(this.bytes, start + lengthBytes + 1, record.timestamp - this.baseTimestamp)
    this.number((this.lastDelta = record.offset - this.baseOffset))
    this.sized(key?.json ?? record.key)
    this.sized(value?.json ?? record.value)
    const hasRoom = record.headerCount + 2 <= maxRecordHeaders
    this.number(record.headerCount + (hasRoom ? Number(key !== undefined) + Number(value !== undefined) : 0))
    if (record.headerCount > 0) this.raw(record.bytes.subarray(record.headersStart, record.end))
    if (hasRoom && key !== undefined) this.header(decodedHeaders.key, key.id)
    if (hasRoom && value !== undefined) this.header(decodedHeaders.value, value.id)
    const bodyBytes = this.sizeBytes - start - lengthBytes
    const bodyAt = writeVarint32(this.bytes, start, bodyBytes)
    this.bytes.copyWithin(bodyAt, start + lengthBytes, this.sizeBytes)
    this.sizeBytes = bodyAt + bodyBytes
    this.count++
  }

  /** Ends the batch at its last added record, or drops it if it has none. */
  cut(): void {
    this.bytes.writeInt32BE(this.lastDelta, this.batchAt + BatchLayout.lastOffsetDeltaAt)
    if (this.count > 0) this.close()
    else this.sizeBytes = this.batchAt
  }

  close(): void {
    const { bytes, batchAt, sizeBytes } = this
    bytes[batchAt + BatchLayout.attributesAt + 1]! &= ~BatchAttribute.codecMask
    bytes.writeInt32BE(sizeBytes - batchAt - batchPrefixBytes, batchAt + BatchLayout.lengthAt)
    bytes.writeInt32BE(this.count, batchAt + BatchLayout.recordCountAt)
    bytes.writeUInt32BE(crc32cOf(bytes, batchAt + BatchLayout.attributesAt, sizeBytes), batchAt + BatchLayout.crcAt)
  }

  take(): Uint8Array {
    return new Uint8Array(this.bytes.subarray(0, this.sizeBytes))
  }

  private header(name: string, id: number): void {
    this.sized(name)
    this.sized(String(id))
  }

  private sized(data: string | Uint8Array | null): void {
    if (data === null) return this.number(-1)
    const sizeBytes = Buffer.byteLength(data)
    this.number(sizeBytes)
    if (typeof data !== 'string') return this.raw(data)
    this.reserve(sizeBytes)
    this.sizeBytes += this.bytes.write(data, this.sizeBytes)
  }

  private number(value: number): void {
    this.reserve(lengthBytes)
    this.sizeBytes = writeVarint32(this.bytes, this.sizeBytes, value)
  }

  private raw(data: Uint8Array): void {
    this.reserve(data.length)
    this.bytes.set(data, this.sizeBytes)
    this.sizeBytes += data.length
  }

  private reserve(moreBytes: number): void {
    const neededBytes = this.sizeBytes + moreBytes
    if (neededBytes > this.bytes.length) this.bytes = Buffer.concat([this.bytes], 2 * neededBytes)
  }
}
