/**
 * Queries to the key index of one partition, and their answers. The same bytes travel between threads and brokers.
 * Runs on: main, the keys worker. Touches: nothing. Big-endian.
 */
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'

/** A kind's position is its number on the wire. See KeyIndex for what each does. */
const kinds = ['latest', 'list', 'records', 'batches', 'change', 'write', 'due'] as const

/** What a write may expect of a key, besides the offset of its current value. */
export const Expected = { anything: -1, noValue: -2, anyValue: -3 } as const

export interface KeyQuery {
  readonly kind: (typeof kinds)[number]
  /** For `list` the prefix, for `write` the batch. */
  readonly key: Uint8Array
  /** Where a list continues. */
  readonly cursor: Uint8Array
  /** The index must have read all records below this offset. -1 means all acknowledged records. */
  readonly coverOffset: number
  readonly fromOffset: number
  readonly belowOffset: number
  readonly expectedOffset: number
  readonly limit: number
  readonly maxBytes: number
  readonly waitMs: number
  readonly isBackward: boolean
  readonly omitsValues: boolean
}

export interface KeyAnswer {
  /** The answer accounts for every record below this offset, and for no other. */
  readonly endOffset: number
  readonly logStartOffset: number
  /** Where the next page of a key's records begins, or the offset of a write. -1 if there is none. */
  readonly offset: number
  readonly batches: Uint8Array
  /** For a list: the name under which each record is sorted. It is the key, unless that is very long. */
  readonly names: readonly Uint8Array[]
  /** Where a list continues, or empty if it is complete. */
  readonly cursor: Uint8Array
}

export const noBytes: Uint8Array = new Uint8Array(0)

export function encodeQuery(query: Partial<KeyQuery> & Pick<KeyQuery, 'kind' | 'key'>): Uint8Array {
  const writer = new ByteWriter(64 + query.key.length)
  writer.u8(kinds.indexOf(query.kind))
  writer.blob(query.key)
  writer.blob(query.cursor ?? noBytes)
  writer.i64(query.coverOffset ?? -1)
  writer.i64(query.fromOffset ?? 0)
  writer.i64(query.belowOffset ?? Number.MAX_SAFE_INTEGER)
  writer.i64(query.expectedOffset ?? Expected.anything)
  writer.u32(within(query.limit, fixedLimits.keyPageRecords))
  writer.u32(within(query.maxBytes, fixedLimits.keyPageBytes))
  writer.u32(query.waitMs ?? 0)
  writer.bool(query.isBackward ?? false)
  writer.bool(query.omitsValues ?? false)
  return writer.written()
}

/** Throws MALFORMED_FRAME. */
export function decodeQuery(bytes: Uint8Array): KeyQuery {
  const reader = new ByteReader(bytes)
  const kind = kinds[reader.u8()]
  if (kind === undefined) throw new StreamBusError('MALFORMED_FRAME', `a key query of kind ${bytes[0]}`)
  return {
    kind,
    key: reader.blob(),
    cursor: reader.blob(),
    coverOffset: reader.i64(),
    fromOffset: reader.i64(),
    belowOffset: reader.i64(),
    expectedOffset: reader.i64(),
    limit: within(reader.u32(), fixedLimits.keyPageRecords),
    maxBytes: within(reader.u32(), fixedLimits.keyPageBytes),
    waitMs: within(reader.u32(), fixedLimits.keyChangeWaitMs),
    isBackward: reader.bool(),
    omitsValues: reader.bool(),
  }
}

/** Returns the batch of an encoded write, or undefined for any other query. */
export function batchToWrite(query: Uint8Array): Uint8Array | undefined {
  return query[0] === kinds.indexOf('write') ? decodeQuery(query).key : undefined
}

function within(value: number | undefined, most: number): number {
  return Math.max(1, Math.min(value ?? most, most))
}

export function encodeAnswer(answer: KeyAnswer): Uint8Array {
  const writer = new ByteWriter(answer.names.reduce((sum, name) => sum + 4 + name.length, 128 + answer.batches.length))
  writer.i64(answer.endOffset)
  writer.i64(answer.logStartOffset)
  writer.i64(answer.offset)
  writer.blob(answer.batches)
  writer.count(answer.names.length)
  for (const name of answer.names) writer.blob(name)
  writer.blob(answer.cursor)
  return writer.written()
}

function readNames(reader: ByteReader): Uint8Array[] {
  const names: Uint8Array[] = []
  for (let left = reader.count(); left > 0; left--) names.push(reader.blob())
  return names
}

/** Throws MALFORMED_FRAME. */
export function decodeAnswer(bytes: Uint8Array): KeyAnswer {
  const reader = new ByteReader(bytes)
  return {
    endOffset: reader.i64(),
    logStartOffset: reader.i64(),
    offset: reader.i64(),
    batches: reader.blob(),
    names: readNames(reader),
    cursor: reader.blob(),
  }
}
