/**
 * The bytes of a run: blocks of entries, then a last block that describes the run. Each block can be read alone.
 * Runs on: workers. Touches: the bytes it is given. Big-endian; varints as in record batches.
 *
 *  block:       | crc u32 | salt u32 | block number u32 | count u16 | entries ...                    | zeros |
 *  last block:  | crc u32 | salt u32 | block number u32 | 0     u16 | format u16 | length u16 | note | zeros |
 *
 *  entry:       | shared varint | length varint | rest of the name | mark varint |
 *  same name:   | -1 varint | mark minus the previous mark varint |
 *
 * The salt is random for each run, so a block that a crash left from another file is recognised.
 */
import { crc32cOf } from '#core/storage/log/crc32c.js'
import { VarintCursor, writeVarint32, writeVarint64 } from '#core/storage/log/varint.js'

export const blockBytes = 4096
export const runFormat = 1
export const BlockLayout = {
  saltAt: 4,
  numberAt: 8,
  countAt: 12,
  entriesAt: 14,
  formatAt: 14,
  noteLengthAt: 16,
  noteAt: 18,
} as const
/** The most bytes that an entry takes besides its name. */
export const entryOverheadBytes = 14
const sameName = -1

export interface RunBlock {
  readonly names: readonly string[]
  readonly marks: readonly number[]
  /** An estimate of its heap size. */
  readonly sizeBytes: number
}

export function sealBlock(block: Buffer, salt: number, number: number, count: number): void {
  block.writeUInt32BE(salt, BlockLayout.saltAt)
  block.writeUInt32BE(number, BlockLayout.numberAt)
  block.writeUInt16BE(count, BlockLayout.countAt)
  block.writeUInt32BE(crc32cOf(block, BlockLayout.saltAt, blockBytes) >>> 0, 0)
}

export function isSealed(block: Buffer, salt: number, number: number): boolean {
  return (
    block.readUInt32BE(BlockLayout.saltAt) === salt &&
    block.readUInt32BE(BlockLayout.numberAt) === number &&
    block.readUInt32BE(0) === crc32cOf(block, BlockLayout.saltAt, blockBytes) >>> 0
  )
}

/** Both return the position after the entry. */
export function writeEntry(block: Buffer, position: number, previous: string, name: string, mark: number): number {
  const most = Math.min(previous.length, name.length)
  let shared = 0
  while (shared < most && previous.charCodeAt(shared) === name.charCodeAt(shared)) shared++
  let at = writeVarint32(block, writeVarint32(block, position, shared), name.length - shared)
  for (let index = shared; index < name.length; index++) block[at++] = name.charCodeAt(index)
  return writeVarint64(block, at, mark)
}

export function writeRepeat(block: Buffer, position: number, difference: number): number {
  return writeVarint64(block, writeVarint32(block, position, sameName), difference)
}

/**
 * Returns the name's highest mark below `belowMark` in the block. It makes no strings, unlike `readEntries`. Throws if
 * the entries are malformed.
 */
export function markBelowIn(block: Buffer, name: string, belowMark: number): number | undefined {
  const cursor = new VarintCursor().over(block, BlockLayout.entriesAt, blockBytes)
  let found: number | undefined
  // The current entry's name begins with this many bytes of the wanted name.
  let matched = 0
  let isWanted = false
  for (let left = block.readUInt16BE(BlockLayout.countAt); left > 0; left--) {
    if (!isWanted) left = skipSharing(cursor, matched, left)
    const shared = cursor.int32()
    if (shared !== sameName) {
      if (isWanted) break
      let at = cursor.skip(cursor.int32())
      const end = cursor.position
      // A name that shares more has the same byte that put its predecessor below the wanted name.
      if (shared <= matched) {
        for (matched = shared; at < end && matched < name.length && block[at] === name.charCodeAt(matched); at++)
          matched++
        if (at < end && (matched === name.length || block[at]! > name.charCodeAt(matched))) break
        isWanted = matched === name.length
      }
    }
    if (isWanted) {
      const mark = (found ?? 0) + cursor.int64()
      if (mark >= belowMark) break
      found = mark
    } else cursor.int64()
  }
  return found
}

/**
 * Skips the entries that share more than `matched` bytes, as long as their lengths take one byte each. Returns how many
 * of `count` are left, which is at least one.
 */
function skipSharing(cursor: VarintCursor, matched: number, count: number): number {
  const { bytes } = cursor
  let at = cursor.position
  let left = count
  for (; left > 1 && bytes[at]! >> 1 > matched && (bytes[at]! | bytes[at + 1]!) < 128; left--) {
    at += 2 + (bytes[at + 1]! >> 1)
    while (bytes[at]! > 127) at++
    at++
  }
  cursor.position = at
  return left
}

/** Reads up to `most` entries. Throws if they are malformed. */
export function readEntries(block: Buffer, most: number): RunBlock {
  const cursor = new VarintCursor().over(block, BlockLayout.entriesAt, blockBytes)
  const count = Math.min(most, block.readUInt16BE(BlockLayout.countAt))
  if (count === 0) throw new Error('a block has no entries')
  // Slices of one string are faster, but each slice keeps the whole string in memory.
  const text = count > 1 ? block.toString('latin1') : undefined
  const names: string[] = []
  const marks: number[] = []
  let sizeBytes = 400 + (text?.length ?? 0) + 24 * count
  let name = ''
  let mark = 0
  while (names.length < count) {
    const shared = cursor.int32()
    if (shared !== sameName) {
      const start = cursor.skip(cursor.int32())
      const end = cursor.position
      name = name.slice(0, shared) + (text?.slice(start, end) ?? block.toString('latin1', start, end))
      sizeBytes += 56 + name.length
      mark = 0
    }
    mark += cursor.int64()
    names.push(name)
    marks.push(mark)
  }
  return { names, marks, sizeBytes }
}
