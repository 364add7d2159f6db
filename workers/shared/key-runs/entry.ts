/**
 * An entry of a run: the name of a key, and the mark of one of its records.
 * Runs on: workers. Touches: nothing.
 *
 * A name has one character for each byte, so JavaScript sorts names in byte order. A mark is twice the record's offset,
 * plus 1 for a tombstone.
 */
import { createHash } from 'node:crypto'
import { fixedLimits } from '#core/base/config/fixed-limits.js'

/** Entries in order. `name` and `mark` are valid after `next` has returned true. */
export interface EntryCursor {
  readonly name: string
  readonly mark: number
  next(): boolean
}

/** A run in memory or in a file. */
export interface SortedEntries {
  /** The first name that is not below `name`. */
  nameFrom(name: string): string | undefined
  /** The name's lowest mark that is not below `mark`. */
  markFrom(name: string, mark: number): number | undefined
  /** The name's highest mark below `mark`. */
  markBelow(name: string, mark: number): number | undefined
  cursor(): EntryCursor
}

export function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
}

/** The name of a long key is its beginning and its SHA-256. */
export function nameOfKey(bytes: Buffer, start = 0, end = bytes.length): string {
  const { sortedKeyBytes } = fixedLimits
  if (end - start <= sortedKeyBytes) return bytes.toString('latin1', start, end)
  const hash = createHash('sha256').update(bytes.subarray(start, end)).digest('binary')
  return bytes.toString('latin1', start, start + sortedKeyBytes) + hash
}

export const markOf = (offset: number, isDeletion = false): number => offset * 2 + (isDeletion ? 1 : 0)
export const offsetOf = (mark: number): number => Math.floor(mark / 2)
export const isTombstone = (mark: number): boolean => mark % 2 === 1

/** Returns how many of `count` sorted items are below the wanted one, by binary search. */
export function countBelow(count: number, isBelow: (index: number) => boolean): number {
  let low = 0
  for (let high = count; low < high;) {
    const middle = (low + high) >>> 1
    if (isBelow(middle)) low = middle + 1
    else high = middle
  }
  return low
}
