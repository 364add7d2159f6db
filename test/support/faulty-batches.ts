/**
 * Batches with a right CRC and wrong records: what clients with mistakes send, and folders of releases before 0.5 hold.
 * Runs on: the test process. Touches: nothing.
 */
import { gzipSync } from 'node:zlib'
import { crc32cOf } from '#core/storage/log/crc32c.js'
import { batchHeaderBytes, BatchLayout, type BatchProblem } from '#core/storage/log/record-batch.js'
import { writeVarint64 } from '#core/storage/log/varint.js'

export interface FaultyBatch {
  readonly name: string
  readonly bytes: Uint8Array
  readonly problem: BatchProblem
}

export const baseTimestamp = 1_700_000_000_000

/** A varint by its value, or as the bytes that are given. */
type Varint = number | readonly number[]

interface Field {
  readonly length?: Varint
  readonly text: string | readonly number[]
}

export interface RawRecord {
  /** What the record says instead of its length. */
  readonly length?: (right: number) => Varint
  readonly timestampDelta?: Varint
  readonly offsetDelta?: Varint
  readonly key?: Field
  readonly value?: Field
  readonly headerCount?: Varint
  readonly headers?: readonly { readonly name: Field; readonly value?: Field }[]
  readonly after?: readonly number[]
}

export function varint(value: Varint): number[] {
  if (typeof value !== 'number') return [...value]
  const bytes = new Uint8Array(10)
  return [...bytes.subarray(0, writeVarint64(bytes, 0, value))]
}

function fieldBytes(field: Field | undefined): number[] {
  if (field === undefined) return varint(-1)
  const text = typeof field.text === 'string' ? [...Buffer.from(field.text)] : field.text
  return [...varint(field.length ?? text.length), ...text]
}

function recordBytes(record: RawRecord, index: number): number[] {
  const headers = record.headers ?? []
  const body = [
    0,
    ...varint(record.timestampDelta ?? 0),
    ...varint(record.offsetDelta ?? index),
    ...fieldBytes(record.key),
    ...fieldBytes(record.value ?? { text: 'value' }),
    ...varint(record.headerCount ?? headers.length),
    ...headers.flatMap(({ name, value }) => [...fieldBytes(name), ...fieldBytes(value)]),
  ]
  return [...varint(record.length?.(body.length) ?? body.length), ...body, ...(record.after ?? [])]
}

/** The records' bytes as a batch may hold them. */
export function recordsOf(records: readonly RawRecord[]): Uint8Array {
  return Uint8Array.from(records.flatMap(recordBytes))
}

export interface BatchHead {
  readonly count: number
  readonly codec?: number
  readonly baseTimestamp?: number
  readonly maxTimestamp?: number
}

/** A batch around `records`, which may be packed or nonsense, with a head that fits and the right CRC. */
export function batchAround(records: Uint8Array, head: BatchHead): Uint8Array {
  const bytes = Buffer.alloc(batchHeaderBytes + records.length)
  bytes.set(records, batchHeaderBytes)
  bytes.writeInt32BE(bytes.length - 12, BatchLayout.lengthAt)
  bytes.writeInt8(2, BatchLayout.magicAt)
  bytes.writeInt16BE(head.codec ?? 0, BatchLayout.attributesAt)
  bytes.writeInt32BE(head.count - 1, BatchLayout.lastOffsetDeltaAt)
  bytes.writeBigInt64BE(BigInt(head.baseTimestamp ?? baseTimestamp), BatchLayout.baseTimestampAt)
  bytes.writeBigInt64BE(BigInt(head.maxTimestamp ?? baseTimestamp), BatchLayout.maxTimestampAt)
  bytes.fill(0xff, BatchLayout.producerIdAt, BatchLayout.recordCountAt)
  bytes.writeInt32BE(head.count, BatchLayout.recordCountAt)
  bytes.writeUInt32BE(crc32cOf(bytes, BatchLayout.attributesAt), BatchLayout.crcAt)
  return new Uint8Array(bytes)
}

/** Two sound records around or after the given one. */
function plain(name: string, problem: BatchProblem, record: RawRecord, place = 1): FaultyBatch {
  const records: RawRecord[] = [{}, {}]
  records.splice(place, 0, record)
  return { name, problem, bytes: batchAround(recordsOf(records), { count: 3 }) }
}

const three = recordsOf([{}, {}, {}])
const name = { text: 'name' }

/** Every one is refused when it is produced. */
export const faultyPlainBatches: readonly FaultyBatch[] = [
  { name: 'more records than its count', problem: 'records', bytes: batchAround(three, { count: 2 }) },
  { name: 'fewer records than its count', problem: 'records', bytes: batchAround(three, { count: 4 }) },
  {
    name: 'one byte after the last record',
    problem: 'records',
    bytes: batchAround(Uint8Array.of(...three, 0), { count: 3 }),
  },
  {
    name: 'half a record at its end',
    problem: 'recordLength',
    bytes: batchAround(three.subarray(0, -4), { count: 3 }),
  },
  { name: 'gzip without saying so', problem: 'recordLength', bytes: batchAround(gzipSync(three), { count: 3 }) },
  plain('an offset delta of 5 in place of 1', 'offsetDelta', { offsetDelta: 5 }),
  plain('the same offset delta twice', 'offsetDelta', { offsetDelta: 0 }),
  plain('a negative offset delta', 'offsetDelta', { offsetDelta: -1 }, 0),
  plain('offset deltas that begin with 1', 'offsetDelta', { offsetDelta: 1 }, 0),
  plain('a record length that is too long', 'recordLength', { length: (right) => right + 1 }),
  plain('a record length beyond the batch', 'recordLength', { length: () => 1_000_000 }),
  plain('a record length of 2^30', 'recordLength', { length: () => 2 ** 30 }),
  plain('a record length that is too short', 'recordLength', { length: (right) => right - 1 }),
  plain('a record length of 0', 'recordLength', { length: () => 0 }),
  plain('a negative record length', 'recordLength', { length: () => -1 }),
  plain('a byte between two records', 'recordLength', { after: [0] }),
  plain('a key length beyond the record', 'recordLength', { key: { text: 'k', length: 100 } }),
  plain('a key length of -2', 'recordLength', { key: { text: '', length: -2 } }),
  plain('a value length beyond the record', 'recordLength', { value: { text: 'v', length: 100 } }),
  plain('a value length of 2^31 - 1', 'recordLength', { value: { text: 'v', length: 2 ** 31 - 1 } }),
  plain('a value length of -2', 'recordLength', { value: { text: '', length: -2 } }),
  plain('a header count of -1', 'headers', { headerCount: -1 }),
  plain('a header count that is too high', 'headers', { headerCount: 2, headers: [{ name }] }),
  plain('a header count of 2^31 - 1', 'headers', { headerCount: 2 ** 31 - 1, headers: [{ name }] }),
  plain('a header count that is too low', 'recordLength', { headerCount: 1, headers: [{ name }, { name }] }),
  plain('a header name that is null', 'headerName', { headers: [{ name: { text: '', length: -1 } }] }),
  plain('a header name that is not UTF-8', 'headerName', { headers: [{ name: { text: [0xc3, 0x28] } }] }),
  plain('a header name with a surrogate', 'headerName', { headers: [{ name: { text: [0xed, 0xa0, 0x80] } }] }),
  plain('a header name beyond the record', 'headers', { headers: [{ name: { text: 'n', length: 100 } }] }),
  plain('a header value beyond the record', 'headers', { headers: [{ name, value: { text: 'v', length: 100 } }] }),
  plain('a header value length of -2', 'headers', { headers: [{ name, value: { text: '', length: -2 } }] }),
  plain('10,001 headers', 'headerCount', { headers: Array<{ name: Field }>(10_001).fill({ name }) }),
  plain('a varint of six bytes', 'varint', { offsetDelta: [0x82, 0x80, 0x80, 0x80, 0x80, 0] }),
  plain('a varint of more than 32 bits', 'varint', { value: { text: 'v', length: [0x82, 0x80, 0x80, 0x80, 0x10] } }),
  plain('a timestamp delta of eleven bytes', 'varint', { timestampDelta: [...Array<number>(10).fill(0x80), 0] }),
  plain('a timestamp delta of 2^62', 'varint', { timestampDelta: [...Array<number>(8).fill(0x80), 0x80, 1] }),
  plain('a timestamp beyond 2^53 - 1', 'number', { timestampDelta: Number.MAX_SAFE_INTEGER }),
]
