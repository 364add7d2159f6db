/**
 * Kafka's sparse indexes and the names of a partition's files.
 * Runs on: shards, recovery, jobs, `log dump`. Touches: the bytes it is given. Big-endian.
 *
 * offset index: 8 bytes an entry          time index: 12 bytes an entry
 *  0                 4          8          0             8                 12
 *  +-----------------+----------+          +-------------+-----------------+
 *  | relative offset | position |          | timestamp   | relative offset |
 *  | i32             | i32      |          | i64         | i32             |
 *  +-----------------+----------+          +-------------+-----------------+
 *
 * An offset entry holds a batch's last offset, relative to the segment's base offset, and the batch's position. A time
 * entry says that no record up to and including the offset is newer than the timestamp, and that the batch ending at
 * that offset holds a record with that timestamp. Offsets and timestamps strictly ascend.
 */
import { readInt64 } from '#core/base/bytes/int64.js'

export const offsetEntryBytes = 8
export const timeEntryBytes = 12

export function relativeOffsetAt(view: DataView, index: number): number {
  return view.getInt32(index * offsetEntryBytes)
}

export function positionAt(view: DataView, index: number): number {
  return view.getInt32(index * offsetEntryBytes + 4)
}

export function timestampAt(view: DataView, index: number): number {
  return readInt64(view, index * timeEntryBytes)
}

/** Like `timestampAt(...) === timestamp`, but returns false for a damaged entry instead of throwing. */
export function hasTimestamp(view: DataView, index: number, timestamp: number): boolean {
  const at = index * timeEntryBytes
  return view.getInt32(at) === Math.floor(timestamp / 0x1_0000_0000) && view.getInt32(at + 4) === (timestamp | 0)
}

export function timeRelativeOffsetAt(view: DataView, index: number): number {
  return view.getInt32(index * timeEntryBytes + 8)
}

/** The last of `count` ascending entries whose `valueOf` is at most `wanted`; -1 if none is. */
function lastAtMost(
  view: DataView,
  count: number,
  wanted: number,
  valueOf: (view: DataView, index: number) => number,
): number {
  let low = -1
  let high = count - 1
  while (low < high) {
    const middle = (low + high + 1) >> 1
    if (valueOf(view, middle) <= wanted) low = middle
    else high = middle - 1
  }
  return low
}

/** Returns the entry to start from when looking for an offset, or -1 for the segment's start. */
export function lookUpOffset(view: DataView, count: number, relativeOffset: number): number {
  return lastAtMost(view, count, relativeOffset, relativeOffsetAt)
}

/** Returns the last entry that isn't newer than `timestamp`, or -1 if there is none. */
export function lookUpTimestamp(view: DataView, count: number, timestamp: number): number {
  return lastAtMost(view, count, timestamp, timestampAt)
}

/** Returns the last time entry whose offset is at most `relativeOffset`, or -1 if there is none. */
export function lookUpTimeOffset(view: DataView, count: number, relativeOffset: number): number {
  return lastAtMost(view, count, relativeOffset, timeRelativeOffsetAt)
}

/**
 * Counts the leading entries that strictly ascend, as they must; the rest were torn. A first entry of zeros is blank
 * unless a second one follows: the batch at position 0 has an entry only if it is beside a gap.
 */
export function validOffsetEntries(view: DataView): number {
  const count = Math.floor(view.byteLength / offsetEntryBytes)
  let offset = -1
  let position = -1
  let index = 0
  for (; index < count; index++) {
    const nextOffset = relativeOffsetAt(view, index)
    const nextPosition = positionAt(view, index)
    if (nextOffset <= offset || nextPosition <= position) break
    offset = nextOffset
    position = nextPosition
  }
  return offset === 0 && position === 0 ? 0 : index
}

/**
 * Counts the leading entries that strictly ascend, as they must; the rest were torn. A first entry for time 0 looks
 * blank and is treated as blank: an index may be sparser than necessary, but never wrong.
 */
export function validTimeEntries(view: DataView): number {
  const count = Math.floor(view.byteLength / timeEntryBytes)
  let offset = -1
  let timestamp = 0
  for (let index = 0; index < count; index++) {
    const highWord = view.getInt32(index * timeEntryBytes)
    if (highWord < 0 || highWord >= 0x20_0000) return index
    const nextOffset = timeRelativeOffsetAt(view, index)
    const nextTimestamp = timestampAt(view, index)
    if (nextOffset <= offset || nextTimestamp <= timestamp) return index
    offset = nextOffset
    timestamp = nextTimestamp
  }
  return count
}

const suffixes = ['log', 'index', 'timeindex', 'snapshot'] as const
export type SegmentFileKind = (typeof suffixes)[number]

/** `00000000000000000042.log` */
export function segmentFileName(baseOffset: number, kind: SegmentFileKind): string {
  return `${String(baseOffset).padStart(20, '0')}.${kind}`
}

/** Returns the base offset and kind in a file name, or undefined if it isn't a segment file's name. */
export function parseSegmentFileName(name: string): { baseOffset: number; kind: SegmentFileKind } | undefined {
  const match = /^(\d{20})\.(log|index|timeindex|snapshot)$/.exec(name)
  if (match === null) return undefined
  const baseOffset = Number(match[1])
  return Number.isSafeInteger(baseOffset) ? { baseOffset, kind: match[2] as SegmentFileKind } : undefined
}

/** The bytes of an offset index. Positions must ascend. */
export function offsetIndexOf(entries: readonly (readonly [position: number, relativeOffset: number])[]): Uint8Array {
  const view = new DataView(new ArrayBuffer(entries.length * offsetEntryBytes))
  for (const [index, [position, relativeOffset]] of entries.entries()) {
    view.setInt32(index * offsetEntryBytes, relativeOffset)
    view.setInt32(index * offsetEntryBytes + 4, position)
  }
  return new Uint8Array(view.buffer)
}

export const partitionMetadataFileName = 'partition.metadata'
export const leaderEpochFileName = 'leader-epoch-checkpoint'
