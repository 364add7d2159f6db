/**
 * A replica set's part of a recovery point: all that the journal's head is about to pass and no segment holds.
 * Runs on: shards, recovery. Touches: the bytes it is given. Big-endian.
 *
 *   set:   id u32 | raft id, generation, term, vote, base index, base term, base serial: i64 each
 *          | members | count u32, entries
 *   entry: index i64 | term i64 | length u32, body
 */
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { encodeMembership, type Membership, readMembership, unchanged } from './membership.js'
import type { SetEntry } from './set-record.js'

export interface SetBase {
  readonly index: number
  readonly term: number
  readonly serial: number
  readonly members: Membership
}

export interface SetPoint {
  readonly setId: number
  readonly raftId: number
  /** Increases with each point. Several files may contain the set, and the newest point wins. */
  readonly generation: number
  readonly term: number
  readonly vote: number
  /** The last entry that is in synced segments. Recovery skips the journal's records up to `serial`. */
  readonly base: SetBase
  /** The entries above the base that the journal doesn't keep. */
  readonly entries: readonly SetEntry[]
}

/** Founders start after this entry. Every later member starts before it, so it gets a snapshot and pulls. */
export const foundingEntry = { index: 1, term: 1 } as const

export function firstPoint(setId: number, raftId: number): SetPoint {
  const base = { index: 0, term: 0, serial: 0, members: unchanged }
  return { setId, raftId, generation: 0, term: 1, vote: 0, base, entries: [] }
}

export function encodeSetPoints(points: readonly SetPoint[]): Uint8Array {
  const writer = new ByteWriter()
  for (const { setId, raftId, generation, term, vote, base, entries } of points) {
    writer.u32(setId)
    for (const value of [raftId, generation, term, vote, base.index, base.term, base.serial]) writer.i64(value)
    writer.raw(encodeMembership(base.members))
    writer.u32(entries.length)
    for (const entry of entries) {
      writer.i64(entry.index)
      writer.i64(entry.term)
      writer.blob(entry.body)
    }
  }
  return writer.written()
}

export function decodeSetPoints(bytes: Uint8Array): SetPoint[] {
  const reader = new ByteReader(bytes)
  const readEntry = (): SetEntry => ({ index: reader.i64(), term: reader.i64(), body: reader.blob() })
  const points: SetPoint[] = []
  while (reader.remainingBytes > 0) {
    points.push({
      setId: reader.u32(),
      raftId: reader.i64(),
      generation: reader.i64(),
      term: reader.i64(),
      vote: reader.i64(),
      base: { index: reader.i64(), term: reader.i64(), serial: reader.i64(), members: readMembership(reader) },
      entries: Array.from({ length: reader.count() }, readEntry),
    })
  }
  return points
}
