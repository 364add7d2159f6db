/**
 * The query to the index of due times, and its answer. Both travel inside those of the key index.
 * Runs on: main, the keys worker. Touches: nothing. Big-endian.
 */
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { encodeQuery, type KeyQuery } from './key-query.js'

/** A place in the index, which is sorted by due time and then by offset. */
export interface DuePosition {
  readonly dueMs: number
  readonly offset: number
}

export interface DueEntry extends DuePosition {
  /** See keyHashOf. */
  readonly keyHash: number
}

export interface DueQuery {
  /** Inclusive, as is `untilMs`. */
  readonly from: DuePosition
  readonly untilMs: number
  /** Entries outside of these offsets are passed over, as are those below the log start. */
  readonly floorOffset: number
  readonly belowOffset: number
  readonly limit: number
}

export interface DuePage {
  readonly entries: readonly DueEntry[]
  /** The first position that wasn't passed: at least `from`, and otherwise at most the start of `untilMs + 1`. */
  readonly next: DuePosition
  /**
   * The due time of the first entry from `next` on, or Infinity. It may ignore entries below the floor, and those from
   * `belowOffset` on that the index hasn't read yet.
   */
  readonly nextDueMs: number
}

export function encodeDueQuery({ from, untilMs, floorOffset, belowOffset, limit }: DueQuery): Uint8Array {
  const writer = new ByteWriter(24)
  const lastMs = Math.min(Math.floor(untilMs), Number.MAX_SAFE_INTEGER - 1)
  for (const value of [Math.ceil(from.dueMs), from.offset, lastMs]) writer.i64(value)
  const offsets = { coverOffset: belowOffset, fromOffset: floorOffset, belowOffset }
  return encodeQuery({ kind: 'due', key: writer.written(), ...offsets, limit })
}

/** Throws MALFORMED_FRAME. */
export function dueQueryOf({ key, fromOffset: floorOffset, belowOffset, limit }: KeyQuery): DueQuery {
  const reader = new ByteReader(key)
  return { from: { dueMs: reader.i64(), offset: reader.i64() }, untilMs: reader.i64(), floorOffset, belowOffset, limit }
}

export function encodeDuePage({ entries, next, nextDueMs }: DuePage): Uint8Array {
  const writer = new ByteWriter(32 + 24 * entries.length)
  writer.count(entries.length)
  for (const { offset, dueMs, keyHash } of entries) {
    writer.i64(offset)
    writer.i64(dueMs)
    writer.i64(keyHash)
  }
  for (const value of [next.dueMs, next.offset, Number.isFinite(nextDueMs) ? nextDueMs : -1]) writer.i64(value)
  return writer.written()
}

/** Throws MALFORMED_FRAME. */
export function decodeDuePage(bytes: Uint8Array): DuePage {
  const reader = new ByteReader(bytes)
  const entries: DueEntry[] = []
  for (let left = reader.count(); left > 0; left--) {
    entries.push({ offset: reader.i64(), dueMs: reader.i64(), keyHash: reader.i64() })
  }
  const next = { dueMs: reader.i64(), offset: reader.i64() }
  const nextDueMs = reader.i64()
  return { entries, next, nextDueMs: nextDueMs < 0 ? Number.POSITIVE_INFINITY : nextDueMs }
}
