/**
 * Writes the responses that grow with the number of records: deliveries, and the places of stored records.
 * Runs on: main. Touches: nothing. `npm run fuzz -- grpc` compares it with the protobuf library.
 */
import type { BlockPool } from '#core/base/bytes/block-pool.js'
import { encodeUtf8, isUtf8, textOfUtf8 } from '#core/base/bytes/utf8.js'
import type { RecordReader } from '#core/storage/log/record-batch.js'
import { VarintCursor } from '#core/storage/log/varint.js'
import { messageHeadBytes } from '../message-reader.js'
import { PooledBytes } from '../pooled-bytes.js'
import {
  bytesTag,
  copyRange,
  fieldBytes,
  type Memory,
  memoryOf,
  ProtobufWriter,
  putVarint,
  varintBytes,
  varintTag,
} from './protobuf.js'

export const deliveryBytes = 256 * 1024
/** Space for the message's head, and for the tag and length of its one field. */
const frontBytes = messageHeadBytes + 6
/** Space for the numbers that follow the records. */
const backBytes = 44
const cursor = new VarintCursor()

/** For a dead letter that was sent back: its encoded Origin, and the time of the original. */
export interface SentBack {
  readonly origin: Uint8Array
  readonly timestampMs: number
}

export interface DeliveryFacts {
  readonly partition: number
  readonly nextOffset: number
  readonly endOffset: number
  /** 0 in Subscribe. */
  readonly lease: number
}

export class DeliveryWriter {
  readonly memory: PooledBytes
  private readonly writer: ProtobufWriter

  constructor(expectedBytes: number, pool?: BlockPool) {
    this.memory = new PooledBytes(Math.min(expectedBytes, deliveryBytes) + frontBytes + backBytes, pool)
    this.writer = new ProtobufWriter(this.memory.bytes)
    this.writer.at = frontBytes
  }

  /** Adds the reader's current record, which lies in `from`. Returns false if the delivery is too full for it. */
  add(record: RecordReader, from: Memory, sentBack?: SentBack): boolean {
    return (sentBack === undefined && this.addShort(record, from)) || this.addAny(record, from, sentBack)
  }

  /** The usual record, a quarter faster. Returns false for any other, and near the end of the memory. */
  private addShort(record: RecordReader, from: Memory): boolean {
    const { writer } = this
    const { keyStart, keyEnd, valueStart, valueEnd, offset, timestamp } = record
    const { memory } = writer
    const { bytes } = memory
    const keyBytes = keyStart < 0 ? 0 : 2 + keyEnd - keyStart
    // A time from 1971 to 2109 takes six bytes.
    if (record.headerCount > 0 || valueStart < 0 || keyBytes > 64 || timestamp < 2 ** 35 || timestamp >= 2 ** 42)
      return false
    const sizeBytes = keyBytes + fieldBytes(valueEnd - valueStart) + 8 + varintBytes(offset)
    let { at } = writer
    if (at + 6 + sizeBytes + backBytes > Math.min(bytes.length, deliveryBytes)) return false
    bytes[at] = bytesTag(2)
    at = putVarint(bytes, at + 1, sizeBytes)
    if (keyBytes > 0) {
      bytes[at++] = bytesTag(1)
      bytes[at++] = keyBytes - 2
      for (let next = keyStart, source = from.bytes; next < keyEnd;) bytes[at++] = source[next++]!
    }
    bytes[at] = bytesTag(2)
    at = copyRange(from, valueStart, valueEnd, memory, putVarint(bytes, at + 1, valueEnd - valueStart))
    bytes[at++] = varintTag(4)
    for (let shift = 0, low = timestamp | 0; shift < 28; shift += 7) bytes[at++] = (low >> shift) | 128
    writer.at = putVarint(bytes, at, (timestamp / 2 ** 28) | 0)
    writer.field(varintTag(5), offset)
    return true
  }

  private addAny(record: RecordReader, from: Memory, sentBack: SentBack | undefined): boolean {
    const { writer } = this
    const { keyStart, keyEnd, valueStart, valueEnd, offset } = record
    const timestampMs = sentBack?.timestampMs ?? record.timestamp
    let sizeBytes = 2 + varintBytes(timestampMs) + varintBytes(offset)
    if (keyStart >= 0) sizeBytes += fieldBytes(keyEnd - keyStart)
    if (valueStart >= 0) sizeBytes += fieldBytes(valueEnd - valueStart)
    if (record.headerCount > 0) sizeBytes += writeHeaders(record, from, undefined)
    if (sentBack !== undefined) sizeBytes += fieldBytes(sentBack.origin.length)
    const neededBytes = fieldBytes(sizeBytes) + backBytes
    if (writer.at > frontBytes && writer.at + neededBytes > deliveryBytes) return false
    writer.reserve(neededBytes)
    writer.field(bytesTag(2), sizeBytes)
    if (keyStart >= 0) writer.copy(bytesTag(1), from, keyStart, keyEnd)
    if (valueStart >= 0) writer.copy(bytesTag(2), from, valueStart, valueEnd)
    if (record.headerCount > 0) writeHeaders(record, from, writer)
    writer.field(varintTag(4), timestampMs)
    writer.field(varintTag(5), offset)
    if (sentBack !== undefined) writer.copy(bytesTag(7), memoryOf(sentBack.origin))
    return true
  }

  /** Returns a SubscribeResponse, or with a lease a ConsumeResponse, including the message's head. */
  finish({ partition, nextOffset, endOffset, lease }: DeliveryFacts): Uint8Array {
    const { writer } = this
    writer.field(varintTag(1), partition)
    writer.field(varintTag(3), nextOffset)
    writer.field(varintTag(4), endOffset)
    writer.field(varintTag(5), lease)
    const end = writer.at
    const start = end - fieldBytes(end - frontBytes) - messageHeadBytes
    writer.at = start + messageHeadBytes
    writer.field(bytesTag(lease === 0 ? 2 : 3), end - frontBytes)
    return framed(writer.memory, start, end)
  }
}

/** Returns their size. Without a writer, it only measures. */
function writeHeaders(
  { bytes, headersStart, headerCount }: RecordReader,
  from: Memory,
  writer: ProtobufWriter | undefined,
): number {
  let totalBytes = 0
  cursor.over(bytes, headersStart, bytes.length)
  for (let index = 0; index < headerCount; index++) {
    const keyStart = cursor.skip(cursor.int32())
    const keyEnd = cursor.position
    // A string that isn't UTF-8 would make clients refuse the whole delivery.
    const repaired = isUtf8(bytes, keyStart, keyEnd) ? undefined : encodeUtf8(textOfUtf8(bytes, keyStart, keyEnd))
    const valueBytes = cursor.int32()
    const valueStart = cursor.skip(Math.max(0, valueBytes))
    const sizeBytes = fieldBytes(repaired?.length ?? keyEnd - keyStart) + (valueBytes < 0 ? 0 : fieldBytes(valueBytes))
    totalBytes += fieldBytes(sizeBytes)
    if (writer === undefined) continue
    writer.field(bytesTag(3), sizeBytes)
    if (repaired === undefined) writer.copy(bytesTag(1), from, keyStart, keyEnd)
    else writer.copy(bytesTag(1), memoryOf(repaired))
    if (valueBytes >= 0) writer.copy(bytesTag(2), from, valueStart, cursor.position)
  }
  return totalBytes
}

export interface Places {
  readonly partitions: readonly number[]
  readonly offsets: readonly number[]
}

export interface ProduceNews {
  readonly marks: ReadonlyMap<number, number>
  readonly partitionCount: number
  readonly maxAppendBytes: number
}

/** Returns a ProduceResponse, including the message's head. */
export function appendedMessage(number: number, { partitions, offsets }: Places, news: ProduceNews): Uint8Array {
  const [partitionsBytes, offsetsBytes] = [packedBytes(partitions), packedBytes(offsets)]
  const placesBytes = fieldBytes(partitionsBytes) + fieldBytes(offsetsBytes)
  const writer = new ProtobufWriter(Buffer.allocUnsafe(frontBytes + placesBytes + 20 * news.marks.size + backBytes))
  writer.at = messageHeadBytes
  writer.field(bytesTag(2), 1 + varintBytes(number) + fieldBytes(placesBytes))
  writer.field(varintTag(1), number)
  writer.field(bytesTag(2), placesBytes)
  writer.field(bytesTag(1), partitionsBytes)
  writer.packed(partitions)
  writer.field(bytesTag(2), offsetsBytes)
  writer.packed(offsets)
  for (const [partitionId, mark] of news.marks) {
    writer.field(bytesTag(3), 2 + varintBytes(partitionId) + varintBytes(mark))
    writer.field(varintTag(1), partitionId)
    writer.field(varintTag(2), mark)
  }
  writer.field(varintTag(4), news.partitionCount)
  writer.field(varintTag(5), news.maxAppendBytes)
  return framed(writer.memory, 0, writer.at)
}

function packedBytes(numbers: readonly number[]): number {
  let sizeBytes = 0
  for (let index = 0; index < numbers.length; index++) sizeBytes += varintBytes(numbers[index]!)
  return sizeBytes
}

function framed({ bytes, view }: Memory, start: number, end: number): Uint8Array {
  bytes[start] = 0
  view.setUint32(start + 1, end - start - messageHeadBytes)
  return bytes.subarray(start, end)
}
