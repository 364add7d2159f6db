/**
 * Estimates when the record at an offset was produced, from its segment's time index. It takes a few small reads,
 * however large the segment is.
 * Runs on: shards. Touches: the segment's time index, reading.
 */
import { timeEntryBytes, timeRelativeOffsetAt, timestampAt } from '#core/storage/log/index-format.js'
import type { Disk } from '../disk.js'
import type { Segment } from './segment.js'

/**
 * Returns the largest timestamp up to the first index entry at or after `offset`, which must be in the segment. It is
 * accurate to within a few KiB of records. Returns -1 if the records have no timestamps.
 */
export function timeAtOffset(disk: Disk, segment: Segment, offset: number): number {
  const { timeIndexPath, baseOffset, maxTimestamp } = segment
  if (!disk.exists(timeIndexPath)) return maxTimestamp
  const entry = new DataView(new ArrayBuffer(timeEntryBytes))
  const bytes = new Uint8Array(entry.buffer)
  const file = disk.open(timeIndexPath, 'read')
  try {
    let found = maxTimestamp
    let low = 0
    let high = Math.floor(disk.size(file) / timeEntryBytes)
    while (low < high) {
      const middle = (low + high) >> 1
      if (disk.read(file, bytes, middle * timeEntryBytes) < timeEntryBytes) break
      if (baseOffset + timeRelativeOffsetAt(entry, 0) < offset) low = middle + 1
      else {
        found = timestampAt(entry, 0)
        high = middle
      }
    }
    return found
  } finally {
    disk.close(file)
  }
}
