/**
 * Parses the requests that carry many records. Keys and values stay in the message.
 * Runs on: main. Touches: nothing. `npm run fuzz -- grpc` compares it with the protobuf library.
 */
import { decodeUtf8, isUtf8 } from '#core/base/bytes/utf8.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { invalid } from '#core/frontend/validation/problem.js'
import { bytesTag, malformed, ProtobufReader, tooMany, varintTag } from './protobuf.js'
import { newRecords, Pair, Row, type SentRecords, WideRow } from './sent-records.js'

export interface Append {
  number: number
  partitionCount: number
  readonly records: SentRecords
  /** See refusals.ts. */
  skips?: number[]
  /** Whether its client can send it again without a bad record. */
  canResend?: boolean
}

const maxUint32 = 0xffff_ffff

export function parseSend(bytes: Uint8Array): { topic: string; records: SentRecords } {
  const reader = new ProtobufReader(bytes, fixedLimits.grpcRecordFields)
  const end = bytes.length
  const records = newRecords()
  let [topicBytes, topicEnd] = [0, 0]
  while (reader.at < end) {
    const tag = reader.tag(end)
    if (tag === bytesTag(1)) [topicBytes, topicEnd] = [passText(reader, end, 'topic'), reader.at]
    else if (tag === bytesTag(2)) addRecord(records, reader, reader.fieldEnd(end))
    else reader.skipUnknown(tag, end, 2)
  }
  return { topic: decodeUtf8(bytes, topicEnd - topicBytes, topicEnd), records }
}

/** Parses a ProduceRequest after the first. Returns undefined for an empty one. */
export function parseAppend(bytes: Uint8Array): Append | undefined {
  const reader = new ProtobufReader(bytes, fixedLimits.grpcRecordFields)
  let append: Append | undefined
  while (reader.at < bytes.length) {
    const tag = reader.tag(bytes.length)
    if (tag === bytesTag(1)) throw invalid('`open` came twice; use a call of its own for each topic')
    if (tag !== bytesTag(2)) reader.skipUnknown(tag, bytes.length, 2)
    else
      mergeAppend(
        (append ??= { number: 0, partitionCount: 0, records: newRecords() }),
        reader,
        reader.fieldEnd(bytes.length),
      )
  }
  return append
}

function mergeAppend(append: Append, reader: ProtobufReader, end: number): void {
  while (reader.at < end) {
    const tag = reader.tag(end)
    if (tag === bytesTag(3)) addRecord(append.records, reader, reader.fieldEnd(end))
    else if (tag === varintTag(1)) append.number = readNumber(reader, end, 'number', Number.MAX_SAFE_INTEGER)
    else if (tag === varintTag(2)) append.partitionCount = readNumber(reader, end, 'partition_count', maxUint32)
    else if (tag === varintTag(4)) addSkip(append, reader, end)
    else if (tag === bytesTag(4))
      for (const last = reader.fieldEnd(end); reader.at < last;) addSkip(append, reader, last)
    else reader.skipUnknown(tag, end, 4)
  }
}

function addSkip(append: Append, reader: ProtobufReader, end: number): void {
  const count = (append.skips ??= []).push(readNumber(reader, end, 'a skip', maxUint32))
  if (count > fixedLimits.grpcRecords) throw tooMany('skips', fixedLimits.grpcRecords)
}

function addRecord(records: SentRecords, reader: ProtobufReader, end: number): void {
  if (records.length === fixedLimits.grpcRecords) throw tooMany('records', fixedLimits.grpcRecords)
  const index = records.add()
  const { rows, wideRows } = records
  const row = index * Row.fields
  const wideRow = index * WideRow.fields
  rows[row + Pair.keyBytes] = rows[row + Pair.valueBytes] = -1
  rows[row + Row.sizeBytes] = end - reader.at
  rows[row + Row.headersStart] = records.headersEnd
  wideRows[wideRow + WideRow.timestampMs] = wideRows[wideRow + WideRow.partition] = -1
  while (reader.at < end) {
    const tag = reader.tag(end)
    if (tag === bytesTag(1)) {
      rows[row + Pair.keyBytes] = reader.pass(end)
      rows[row + Pair.keyEnd] = reader.at
    } else if (tag === bytesTag(2)) {
      rows[row + Pair.valueBytes] = reader.pass(end)
      rows[row + Pair.valueEnd] = reader.at
    } else if (tag === bytesTag(3)) addHeader(records, reader, reader.fieldEnd(end))
    else if (tag === varintTag(4))
      wideRows[wideRow + WideRow.timestampMs] = readNumber(reader, end, 'timestamp_ms', Number.MAX_SAFE_INTEGER)
    else if (tag === varintTag(6))
      wideRows[wideRow + WideRow.partition] = readNumber(reader, end, 'partition', maxUint32)
    // A program may pass on a record that it has read, with its offset and origin.
    else if (tag === varintTag(5)) reader.varint(end)
    else if (tag === bytesTag(7)) skipOrigin(reader, reader.fieldEnd(end))
    else reader.skipUnknown(tag, end, 7)
  }
  rows[row + Row.headersEnd] = records.headersEnd
}

function skipOrigin(reader: ProtobufReader, end: number): void {
  while (reader.at < end) {
    const tag = reader.tag(end)
    if (tag === bytesTag(1)) passText(reader, end, "the origin's topic")
    else if (tag === varintTag(2) || tag === varintTag(3)) reader.varint(end)
    else reader.skipUnknown(tag, end, 3)
  }
}

function addHeader(records: SentRecords, reader: ProtobufReader, end: number): void {
  const pair = records.addHeader()
  const { headers } = records
  headers[pair + Pair.keyBytes] = 0
  headers[pair + Pair.valueBytes] = -1
  while (reader.at < end) {
    const tag = reader.tag(end)
    if (tag === bytesTag(1)) {
      headers[pair + Pair.keyBytes] = passText(reader, end, "a header's key")
      headers[pair + Pair.keyEnd] = reader.at
    } else if (tag === bytesTag(2)) {
      headers[pair + Pair.valueBytes] = reader.pass(end)
      headers[pair + Pair.valueEnd] = reader.at
    } else reader.skipUnknown(tag, end, 2)
  }
}

function passText(reader: ProtobufReader, end: number, name: string): number {
  const sizeBytes = reader.pass(end)
  if (sizeBytes > fixedLimits.grpcTextBytes) throw tooMany(`bytes in ${name}`, fixedLimits.grpcTextBytes)
  if (!isUtf8(reader.bytes, reader.at - sizeBytes, reader.at)) throw malformed(`${name} is not UTF-8`)
  return sizeBytes
}

function readNumber(reader: ProtobufReader, end: number, name: string, most: number): number {
  const value = reader.varint(end)
  if (value <= most) return value
  throw invalid(`${name} is ${value >= 2 ** 63 ? 'negative' : value}; expected 0 to ${most}`)
}
