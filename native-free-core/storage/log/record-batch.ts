/**
 * Record batches, version 2, byte for byte Kafka's: header fields, validation, and the walk over records.
 * Runs on: every thread, and browsers. Touches: the bytes it is given. Big-endian.
 *
 *  0             8         12             16      17     21           23              27
 *  +-------------+---------+--------------+-------+------+------------+---------------+
 *  | base offset | length  | leader epoch | magic | crc  | attributes | last offset   |
 *  | i64         | i32     | i32          | i8 = 2| u32  | i16        | delta: i32    |
 *  +-------------+---------+--------------+-------+------+------------+---------------+
 *  27               35              43            51             53              57             61
 *  +----------------+---------------+-------------+--------------+---------------+--------------+- - - -+
 *  | base timestamp | max timestamp | producer id | producer     | base sequence | record count | records
 *  | i64            | i64           | i64         | epoch: i16   | i32           | i32          |
 *  +----------------+---------------+-------------+--------------+---------------+--------------+- - - -+
 *
 * The length counts the bytes that follow it. The crc is the CRC-32C from byte 21 to the end, so the broker can set the
 * base offset and leader epoch without recomputing it. Attribute bits: 0-2 codec, 3 timestamp type, 4 transactional, 5
 * control, 6 delete horizon.
 *
 * record: length varint | attributes i8 | timestamp delta varlong | offset delta varint | key length varint, key |
 * value length varint, value | header count varint, then each: key length varint, key, value length varint, value.
 * A length of -1 is null. The least record takes seven bytes.
 */
import { defaultMaxDecompressedBytes } from '#core/base/config/buffer-sizes.js'
import { readInt64, writeInt64 } from '#core/base/bytes/int64.js'
import { textOfUtf8 } from '#core/base/bytes/utf8.js'
import type { ErrorName } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { crc32cOf } from './crc32c.js'
import { VarintCursor } from './varint.js'

export const BatchLayout = {
  baseOffsetAt: 0,
  lengthAt: 8,
  leaderEpochAt: 12,
  magicAt: 16,
  crcAt: 17,
  attributesAt: 21,
  lastOffsetDeltaAt: 23,
  baseTimestampAt: 27,
  maxTimestampAt: 35,
  producerIdAt: 43,
  producerEpochAt: 51,
  baseSequenceAt: 53,
  recordCountAt: 57,
  recordsAt: 61,
} as const

export const batchHeaderBytes = 61
/** The base offset and length fields, which the length doesn't count. */
export const batchPrefixBytes = 12
export const batchMagic = 2
export const minRecordBytes = 7

/** Compression codecs by their wire id; the id is the position in the list. */
export const codecNames = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const
/** The compression of a batch. */
export type CodecName = (typeof codecNames)[number]

/**
 * What a producer may put into the leader epoch field, which the broker overwrites, to relax the rules for sequences.
 * With either mark, an epoch may begin at any sequence. Brokers before release 0.27 ignore both.
 */
export const SequenceMark = {
  /** The producer has given up on whatever is missing before this batch, so the partition skips those sequences. */
  skipsGap: -2,
  /** The batch is the only one of its epoch, and its sequence is a checksum of the request. */
  isChecksum: -3,
} as const

export function isSequenceMark(leaderEpoch: number): boolean {
  return leaderEpoch === SequenceMark.skipsGap || leaderEpoch === SequenceMark.isChecksum
}

/** Marks a finished batch. The CRC doesn't cover that field. */
export function withSequenceMark(batch: Uint8Array, mark: number): Uint8Array {
  new DataView(batch.buffer, batch.byteOffset).setInt32(BatchLayout.leaderEpochAt, mark)
  return batch
}

export const BatchAttribute = {
  codecMask: 7,
  logAppendTime: 8,
  transactional: 16,
  control: 32,
  deleteHorizon: 64,
  unusedMask: 0xff80,
} as const

// Free functions for hot paths: one DataView over a ring or buffer serves all batches in it. Positions are those of
// the batch's first byte; the header must lie within the view.

export function batchSizeBytes(view: DataView, position: number): number {
  return view.getInt32(position + BatchLayout.lengthAt) + batchPrefixBytes
}

export function batchBaseOffset(view: DataView, position: number): number {
  return readInt64(view, position)
}

export function batchLastOffset(view: DataView, position: number): number {
  return readInt64(view, position) + view.getInt32(position + BatchLayout.lastOffsetDeltaAt)
}

export function batchRecordCount(view: DataView, position: number): number {
  return view.getInt32(position + BatchLayout.recordCountAt)
}

export function batchMaxTimestamp(view: DataView, position: number): number {
  return readInt64(view, position + BatchLayout.maxTimestampAt)
}

/** Limited because a two-byte header takes 200 bytes in a reader's memory. */
export const maxRecordHeaders = 10_000

/** Sets what the broker assigns; neither field is inside the CRC. */
export function assignBatch(view: DataView, position: number, baseOffset: number, leaderEpoch: number): void {
  writeInt64(view, position, baseOffset)
  view.setInt32(position + BatchLayout.leaderEpochAt, leaderEpoch)
}

/**
 * Sets the max timestamp, which the CRC covers. Retention and searches by time rely on it, and some clients leave it 0.
 */
export function correctMaxTimestamp(bytes: Uint8Array, view: DataView, position: number, maxTimestamp: number): void {
  writeInt64(view, position + BatchLayout.maxTimestampAt, maxTimestamp)
  const end = position + batchSizeBytes(view, position)
  view.setUint32(position + BatchLayout.crcAt, crc32cOf(bytes, position + BatchLayout.attributesAt, end))
}

/** Why a batch is refused: the row of the error table and the sentence for its message. */
export const batchProblems = {
  header: ['CORRUPT_MESSAGE', 'has fewer bytes than a header'],
  length: ['CORRUPT_MESSAGE', 'says a length that its bytes contradict'],
  magic: ['UNSUPPORTED_FOR_MESSAGE_FORMAT', 'has a format other than version 2'],
  crc: ['CORRUPT_MESSAGE', 'fails its CRC-32C'],
  attributes: ['INVALID_RECORD', 'sets attribute bits that have no meaning'],
  codec: ['UNSUPPORTED_COMPRESSION_TYPE', 'names a codec other than none, gzip, snappy, lz4 and zstd'],
  count: ['INVALID_RECORD', 'says a record count that its last offset delta or its size contradicts'],
  number: ['INVALID_RECORD', 'holds an offset, a time or a producer id beyond 2^53 - 1'],
  producer: ['INVALID_RECORD', 'has a producer id without epoch and sequence, or the reverse'],
  timestampType: ['INVALID_TIMESTAMP', 'claims log-append time, which only a broker may set'],
  control: ['INVALID_RECORD', 'is a control batch, which only a broker may write'],
  transactional: ['INVALID_RECORD', 'is transactional, but has no producer id or belongs to no transaction'],
  packed: ['INVALID_RECORD', "has compressed bytes that can't be unpacked"],
  packedCount: ['INVALID_RECORD', 'has more records by its count than its compressed bytes can hold'],
  packedSize: ['MESSAGE_TOO_LARGE', 'unpacks to more than 64 MiB'],
  records: ['INVALID_RECORD', 'has more or fewer bytes than its records take'],
  recordLength: ['INVALID_RECORD', 'has a record whose length contradicts its fields'],
  offsetDelta: ['INVALID_RECORD', 'has a record whose offset delta is not its place in the batch: 0, 1, 2 and so on'],
  varint: ['INVALID_RECORD', 'has a record with a varint that is too long or beyond 2^53 - 1'],
  headers: ['INVALID_RECORD', 'has a record whose headers contradict their count or its length'],
  headerName: ['INVALID_RECORD', 'has a header whose name is null or not UTF-8'],
  headerCount: ['INVALID_RECORD', 'has a record with more than 10,000 headers'],
  recordAttributes: ['INVALID_RECORD', 'has a record whose attributes are not 0'],
  keyless: ['INVALID_RECORD', 'has a record without a key, but its topic is compacted'],
  unsynced: ['INVALID_RECORD', 'is part of a transaction, which needs a topic with flush=commit'],
  migrating: ['TOPIC_MIGRATING', 'is for a topic that is being migrated'],
  copied: ['INVALID_TOPIC_EXCEPTION', 'is a copy, but its topic is not being migrated'],
  misplaced: ['OUT_OF_ORDER_SEQUENCE_NUMBER', 'is a copy that does not begin at the end of the log'],
  misplacedKey: ['INVALID_RECORD', 'has a key that belongs in another partition; in librdkafka, use murmur2_random'],
  delay: ['INVALID_TIMESTAMP', 'has a record with the header streambus-delay, but its topic lacks delay.max.ms'],
} as const satisfies Record<string, readonly [ErrorName, string]>

export type BatchProblem = keyof typeof batchProblems

/**
 * Builds the error for a refused batch. `where` identifies it, for example "batch at byte 4096 of FILE". `record` is
 * the index of the record with the problem.
 */
export function batchError(problem: BatchProblem, where: string, record = -1): StreamBusError {
  const [name, text] = batchProblems[problem]
  const which = record < 0 ? '' : ` (record ${record}, counted from 0)`
  return new StreamBusError(name, `${where} ${text}${which}`)
}

/** Returns just the problem's text, for reports. */
export function describeProblem(problem: BatchProblem): string {
  return batchProblems[problem][1]
}

/** Checks the header fields against each other and against `availableBytes`. Doesn't check the CRC. */
export function checkBatchHeader(view: DataView, position: number, availableBytes: number): BatchProblem | 'ok' {
  if (availableBytes < batchHeaderBytes) return 'header'
  const size = view.getInt32(position + BatchLayout.lengthAt) + batchPrefixBytes
  if (size < batchHeaderBytes || size > availableBytes) return 'length'
  if (view.getInt8(position + BatchLayout.magicAt) !== batchMagic) return 'magic'
  const attributes = view.getUint16(position + BatchLayout.attributesAt)
  if ((attributes & BatchAttribute.unusedMask) !== 0) return 'attributes'
  if ((attributes & BatchAttribute.codecMask) >= codecNames.length) return 'codec'
  const count = view.getInt32(position + BatchLayout.recordCountAt)
  const offsetCount = view.getInt32(position + BatchLayout.lastOffsetDeltaAt) + 1
  // Compaction removes records, perhaps all of them, but the batch keeps its offsets.
  if (count < 0 || offsetCount < 1 || count > offsetCount) return 'count'
  const least = (attributes & BatchAttribute.codecMask) === 0 ? count * minRecordBytes : Math.min(count, 1)
  if (size - batchHeaderBytes < least) return 'count'
  return checkNumbers(view, position)
}

function checkNumbers(view: DataView, position: number): BatchProblem | 'ok' {
  const isSafe =
    isSafeInt64(view, position) &&
    isSafeInt64(view, position + BatchLayout.baseTimestampAt) &&
    isSafeInt64(view, position + BatchLayout.maxTimestampAt) &&
    isSafeInt64(view, position + BatchLayout.producerIdAt)
  if (!isSafe) return 'number'
  // Without a producer id, the epoch and sequence are -1. Control batches have an id but no sequence.
  const hasProducer = view.getInt32(position + BatchLayout.producerIdAt) >= 0
  const isControl = (view.getUint16(position + BatchLayout.attributesAt) & BatchAttribute.control) !== 0
  const hasEpoch = view.getInt16(position + BatchLayout.producerEpochAt) >= 0
  const hasSequence = view.getInt32(position + BatchLayout.baseSequenceAt) >= 0
  return hasProducer === hasEpoch && (isControl || hasProducer === hasSequence) ? 'ok' : 'producer'
}

function isSafeInt64(view: DataView, position: number): boolean {
  const high = view.getInt32(position)
  return high < 0x20_0000 && (high > -0x20_0000 || (high === -0x20_0000 && view.getUint32(position + 4) > 0))
}

export function batchCrcMatches(bytes: Uint8Array, view: DataView, position: number, sizeBytes: number): boolean {
  const computed = crc32cOf(bytes, position + BatchLayout.attributesAt, position + sizeBytes)
  return computed === view.getUint32(position + BatchLayout.crcAt)
}

/**
 * Checks the header and CRC of the batch at `position`, of which `availableBytes` are present. `view` covers `bytes`.
 */
export function validateBatch(
  bytes: Uint8Array,
  view: DataView,
  position: number,
  availableBytes: number,
): BatchProblem | 'ok' {
  const problem = checkBatchHeader(view, position, availableBytes)
  if (problem !== 'ok') return problem
  return batchCrcMatches(bytes, view, position, batchSizeBytes(view, position)) ? 'ok' : 'crc'
}

/**
 * Checks, beyond `validateBatch`, that a producer's batch has a record for each offset and nothing that only a broker
 * may write.
 */
export function checkProducedBatch(view: DataView, position: number): BatchProblem | 'ok' {
  const count = view.getInt32(position + BatchLayout.recordCountAt)
  if (count < 1 || view.getInt32(position + BatchLayout.lastOffsetDeltaAt) !== count - 1) return 'count'
  const attributes = view.getUint16(position + BatchLayout.attributesAt)
  if ((attributes & BatchAttribute.logAppendTime) !== 0) return 'timestampType'
  if ((attributes & (BatchAttribute.control | BatchAttribute.deleteHorizon)) !== 0) return 'control'
  const hasProducer = view.getInt32(position + BatchLayout.producerIdAt) >= 0
  if ((attributes & BatchAttribute.transactional) !== 0 && !hasProducer) return 'transactional'
  return hasNumbersOfNobody(view, position) ? 'producer' : 'ok'
}

/**
 * Whether a batch without a producer id has producer fields that are negative but not -1. Folders from releases before
 * 0.5 may hold such batches.
 */
function hasNumbersOfNobody(view: DataView, position: number): boolean {
  const high = view.getInt32(position + BatchLayout.producerIdAt)
  if (high >= 0) return false
  const low = view.getInt32(position + BatchLayout.producerIdAt + 4)
  const epoch = view.getInt16(position + BatchLayout.producerEpochAt)
  return (high & low & epoch & view.getInt32(position + BatchLayout.baseSequenceAt)) !== -1
}

/** A reusable cursor on one batch. Reading a field beyond 2^53 - 1 throws CORRUPT_MESSAGE, so call `validate` first. */
export class RecordBatchView {
  bytes: Uint8Array
  view: DataView
  /** The position of the batch's first byte in `bytes`. */
  position: number

  constructor(bytes: Uint8Array = new Uint8Array(0), position = 0) {
    this.bytes = bytes
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    this.position = position
  }

  /** Moves to a batch. Switching to a different `bytes` allocates one DataView. */
  over(bytes: Uint8Array, position: number): this {
    if (bytes !== this.bytes) {
      this.bytes = bytes
      this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    }
    this.position = position
    return this
  }

  get baseOffset(): number {
    return readInt64(this.view, this.position)
  }

  set baseOffset(offset: number) {
    writeInt64(this.view, this.position, offset)
  }

  /** The size of the whole batch. */
  get sizeBytes(): number {
    return batchSizeBytes(this.view, this.position)
  }

  get partitionLeaderEpoch(): number {
    return this.view.getInt32(this.position + BatchLayout.leaderEpochAt)
  }

  set partitionLeaderEpoch(epoch: number) {
    this.view.setInt32(this.position + BatchLayout.leaderEpochAt, epoch)
  }

  get magic(): number {
    return this.view.getInt8(this.position + BatchLayout.magicAt)
  }

  /** Whether the batch still matches the CRC that its producer computed. */
  crcMatches(): boolean {
    return batchCrcMatches(this.bytes, this.view, this.position, this.sizeBytes)
  }

  get crc(): number {
    return this.view.getUint32(this.position + BatchLayout.crcAt)
  }

  get attributes(): number {
    return this.view.getUint16(this.position + BatchLayout.attributesAt)
  }

  get codec(): number {
    return this.attributes & BatchAttribute.codecMask
  }

  get isControl(): boolean {
    return (this.attributes & BatchAttribute.control) !== 0
  }

  get isTransactional(): boolean {
    return (this.attributes & BatchAttribute.transactional) !== 0
  }

  get lastOffsetDelta(): number {
    return this.view.getInt32(this.position + BatchLayout.lastOffsetDeltaAt)
  }

  get lastOffset(): number {
    return this.baseOffset + this.lastOffsetDelta
  }

  get baseTimestamp(): number {
    return readInt64(this.view, this.position + BatchLayout.baseTimestampAt)
  }

  get maxTimestamp(): number {
    return readInt64(this.view, this.position + BatchLayout.maxTimestampAt)
  }

  get producerId(): number {
    return readInt64(this.view, this.position + BatchLayout.producerIdAt)
  }

  get producerEpoch(): number {
    return this.view.getInt16(this.position + BatchLayout.producerEpochAt)
  }

  get baseSequence(): number {
    return this.view.getInt32(this.position + BatchLayout.baseSequenceAt)
  }

  get recordCount(): number {
    return this.view.getInt32(this.position + BatchLayout.recordCountAt)
  }

  /** Checks the header and CRC. `availableBytes` counts from the batch's first byte. */
  validate(availableBytes = this.bytes.length - this.position): BatchProblem | 'ok' {
    return validateBatch(this.bytes, this.view, this.position, availableBytes)
  }
}

/**
 * Calls `onBatch` with a cursor on each whole batch in bytes[start, end), without checking CRCs. Returns where the last
 * whole batch ends. Throws if a header isn't a valid version 2 header.
 */
export function forEachBatch(
  bytes: Uint8Array,
  start: number,
  end: number,
  onBatch: (batch: RecordBatchView) => void,
): number {
  const batch = new RecordBatchView(bytes, start)
  while (end - batch.position >= batchHeaderBytes) {
    const { position } = batch
    const problem = checkBatchHeader(batch.view, position, end - position)
    if (problem === 'length' && batch.sizeBytes >= batchHeaderBytes) break
    if (problem !== 'ok') throw batchError(problem, `the record batch at byte ${position}`)
    const { sizeBytes } = batch
    onBatch(batch)
    batch.over(bytes, position + sizeBytes)
  }
  return batch.position
}

/** Decodes bytes[start, end) of a codec; must throw rather than return more than `maxBytes`. */
export type Decompress = (codec: number, bytes: Uint8Array, start: number, end: number, maxBytes: number) => Uint8Array

/** A header of a record. */
export interface RecordHeader {
  readonly key: string
  readonly value: Uint8Array | null
}

/** Reads `count` headers of a record; values are views. Bytes of a name that are not UTF-8 become U+FFFD. */
export function readHeaders(bytes: Uint8Array, start: number, count: number): RecordHeader[] {
  const cursor = new VarintCursor().over(bytes, start, bytes.length)
  const headers: RecordHeader[] = []
  for (let index = 0; index < count; index++) {
    const keyBytes = cursor.int32()
    const keyStart = cursor.skip(keyBytes)
    const key = textOfUtf8(bytes, keyStart, keyStart + keyBytes)
    const valueBytes = cursor.int32()
    const valueStart = valueBytes < 0 ? -1 : cursor.skip(valueBytes)
    headers.push({ key, value: valueStart < 0 ? null : bytes.subarray(valueStart, valueStart + valueBytes) })
  }
  return headers
}

/** Reads the records of a batch one after the other. The fields describe the current record. */
export class RecordReader {
  offset = 0
  timestamp = 0
  /** Where key and value are in `bytes`. A start of -1 means null. */
  keyStart = -1
  keyEnd = -1
  valueStart = -1
  valueEnd = -1
  headerCount = 0
  /** Where the headers start in `bytes`, for `readHeaders`. */
  headersStart = 0
  /** @internal */
  protected readonly cursor = new VarintCursor()
  /** @internal */
  protected baseOffset = 0
  private baseTimestamp = 0
  private appendTimestamp: number | undefined
  /** @internal */
  protected recordCount = 0
  /** @internal Of the next record. */
  protected index = 0
  /** @internal Offsets of the batch before the current record that have no record any more: compaction took it. */
  protected missingCount = 0
  private maxMissing = 0
  /** @internal A record with more can't be read. */
  protected maxHeaders = Number.POSITIVE_INFINITY

  /**
   * Throws CORRUPT_MESSAGE or UNSUPPORTED_COMPRESSION_TYPE; the batch's header must have been validated.
   * @internal
   */
  over(batch: RecordBatchView, decompress?: Decompress, maxBytes = defaultMaxDecompressedBytes): this {
    const start = batch.position + batchHeaderBytes
    const end = batch.position + batch.sizeBytes
    if (batch.codec === 0) this.cursor.over(batch.bytes, start, end)
    else {
      const records = decodeRecords(batch, start, end, decompress, maxBytes)
      this.cursor.over(records, 0, records.length)
    }
    this.baseOffset = batch.baseOffset
    this.baseTimestamp = batch.baseTimestamp
    this.appendTimestamp = (batch.attributes & BatchAttribute.logAppendTime) !== 0 ? batch.maxTimestamp : undefined
    this.recordCount = batch.recordCount
    this.index = 0
    this.missingCount = 0
    this.maxMissing = batch.lastOffsetDelta + 1 - this.recordCount
    return this
  }

  /** The bytes that the positions refer to. */
  get bytes(): Uint8Array {
    return this.cursor.bytes
  }

  /** The key of the current record. */
  get key(): Uint8Array | null {
    return this.keyStart < 0 ? null : this.bytes.subarray(this.keyStart, this.keyEnd)
  }

  /** The value of the current record. */
  get value(): Uint8Array | null {
    return this.valueStart < 0 ? null : this.bytes.subarray(this.valueStart, this.valueEnd)
  }

  /** The headers of the current record, decoded at each call. */
  get headers(): RecordHeader[] {
    return readHeaders(this.bytes, this.headersStart, this.headerCount)
  }

  /** Moves to the next record; returns false after the last. Throws CORRUPT_MESSAGE if the record can't be read. */
  next(): boolean {
    const { cursor } = this
    if (this.index === this.recordCount) {
      if (cursor.position !== cursor.end) throw this.corruptEnd()
      return false
    }
    const lengthBytes = cursor.int32()
    const end = cursor.skip(lengthBytes) + lengthBytes
    cursor.position = end - lengthBytes
    cursor.skip(1)
    const timestampDelta = cursor.int64()
    const offsetDelta = cursor.int32()
    if (offsetDelta !== this.index + this.missingCount) this.passGap(offsetDelta)
    this.offset = this.baseOffset + offsetDelta
    this.timestamp = this.appendTimestamp ?? this.baseTimestamp + timestampDelta
    this.readKeyAndValue(end)
    this.index++
    return true
  }

  /** Offsets must ascend, and leave enough offsets for the records that follow. */
  private passGap(offsetDelta: number): void {
    const missingCount = offsetDelta - this.index
    const isInOrder = missingCount >= this.missingCount && missingCount <= this.maxMissing
    if (!isInOrder) throw this.corrupt('an offset delta out of order')
    this.missingCount = missingCount
  }

  private readKeyAndValue(end: number): void {
    const { cursor } = this
    const keyBytes = cursor.int32()
    this.keyStart = keyBytes < 0 ? -1 : cursor.skip(keyBytes)
    this.keyEnd = this.keyStart + keyBytes
    const valueBytes = cursor.int32()
    this.valueStart = valueBytes < 0 ? -1 : cursor.skip(valueBytes)
    this.valueEnd = this.valueStart + valueBytes
    this.headerCount = cursor.int32()
    this.headersStart = cursor.position
    this.skipHeaders()
    if (cursor.position !== end) throw this.corrupt(`a length that its fields miss by ${end - cursor.position} bytes`)
  }

  private skipHeaders(): void {
    const { cursor } = this
    if (this.headerCount < 0 || this.headerCount > this.maxHeaders) throw this.corrupt(`${this.headerCount} headers`)
    for (let index = 0; index < this.headerCount; index++) {
      cursor.skip(cursor.int32())
      const valueBytes = cursor.int32()
      if (valueBytes >= 0) cursor.skip(valueBytes)
    }
  }

  private corruptEnd(): StreamBusError {
    const { cursor, baseOffset } = this
    const count = cursor.end - cursor.position
    return new StreamBusError(
      'CORRUPT_MESSAGE',
      `the batch at offset ${baseOffset} has ${count} bytes after its last record`,
    )
  }

  private corrupt(what: string): StreamBusError {
    return new StreamBusError(
      'CORRUPT_MESSAGE',
      `record ${this.index} of ${this.recordCount} of the batch at offset ${this.baseOffset} has ${what}`,
    )
  }
}

function decodeRecords(
  batch: RecordBatchView,
  start: number,
  end: number,
  decompress: Decompress | undefined,
  maxBytes: number,
): Uint8Array {
  const name = codecNames[batch.codec] ?? `codec ${batch.codec}`
  if (decompress === undefined) {
    throw new StreamBusError(
      'UNSUPPORTED_COMPRESSION_TYPE',
      `the batch at offset ${batch.baseOffset} is packed with ${name}, and no decoder for it is at hand`,
    )
  }
  const records = decompress(batch.codec, batch.bytes, start, end, maxBytes)
  if (records.length <= maxBytes) return records
  throw new StreamBusError(
    'MESSAGE_TOO_LARGE',
    `the batch at offset ${batch.baseOffset} unpacks to ${records.length} bytes; at most ${maxBytes} are allowed`,
  )
}

/** Sums the record counts in the headers of the batches in view[start, end). */
export function recordCountOf({ view, start, end }: { view: DataView; start: number; end: number }): number {
  let count = 0
  for (let at = start; at < end; at += batchSizeBytes(view, at)) count += batchRecordCount(view, at)
  return count
}
