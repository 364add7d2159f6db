/**
 * The index of due times: the names of its entries, and the walk that answers a query.
 * Runs on: keys worker. Touches: a partition's index (reads).
 *
 *  name:  | due time, 7 bytes | offset, 7 bytes | the key's hash, 4 bytes, if there is a key |    Big-endian.
 */
import type { DueEntry, DuePage, DuePosition, DueQuery } from '#core/frontend/keys/due-query.js'
import { isDelayed, keyHashOf } from '#core/storage/log/delayed-record.js'
import { offsetOf } from '../shared/key-runs/entry.js'
import { KeyedRecords } from './keyed-records.js'
import type { PartitionIndex } from './partition-index.js'

const numberBytes = 7
const hashAt = 2 * numberBytes
/** A walk of this many entries takes about 2 ms. */
const maxEntriesSeen = 8192
const scratch = Buffer.alloc(hashAt + 4)

function writeNumber(value: number, at: number): void {
  scratch.writeUIntBE(Math.floor(value / 2 ** 32), at, 3)
  scratch.writeUInt32BE(value >>> 0, at + 3)
}

function numberIn(name: string, start: number, end: number): number {
  let value = 0
  for (let at = start; at < end; at++) value = value * 256 + name.charCodeAt(at)
  return value
}

function nameOf(dueMs: number, offset: number, keyHash: number): string {
  writeNumber(dueMs, 0)
  writeNumber(offset, numberBytes)
  scratch.writeUInt32BE(keyHash >>> 0, hashAt)
  return scratch.toString('latin1', 0, keyHash < 0 ? hashAt : scratch.length)
}

/** Iterates over the delayed records of a stored batch. */
export class DelayedRecords extends KeyedRecords {
  override get name(): string {
    return nameOf(this.timestamp, this.offset, keyHashOf(this))
  }

  protected override isIndexed(): boolean {
    return this.timestamp >= 0 && isDelayed(this)
  }
}

/** Throws DamagedRun. */
export function walkDue(index: PartitionIndex, { from, untilMs, floorOffset, belowOffset, limit }: DueQuery): DuePage {
  const first = from.dueMs < 0 ? '' : nameOf(from.dueMs, Math.max(0, from.offset), -1)
  const end: DuePosition = from.dueMs > untilMs ? from : { dueMs: untilMs + 1, offset: 0 }
  const entries: DueEntry[] = []
  const cursor = index.entriesFrom(first, floorOffset)
  for (let seenCount = 0; cursor.next(); seenCount++) {
    const { name } = cursor
    const dueMs = numberIn(name, 0, numberBytes)
    const offset = offsetOf(cursor.mark)
    if (dueMs > untilMs) return { entries, next: end, nextDueMs: dueMs }
    if (entries.length === limit || seenCount === maxEntriesSeen) {
      return { entries, next: { dueMs, offset }, nextDueMs: dueMs }
    }
    if (offset < floorOffset || offset >= belowOffset) continue
    entries.push({ offset, dueMs, keyHash: name.length > hashAt ? numberIn(name, hashAt, name.length) : -1 })
  }
  return { entries, next: end, nextDueMs: Number.POSITIVE_INFINITY }
}
