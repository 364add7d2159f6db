/**
 * About when the record with an offset was produced, from the time index of its segment: a few small reads, however
 * large the segment is.
 * Runs on: shards. Touches: the segment's time index, reading.
 */
import { timeEntryBytes, timeRelativeOffsetAt, timestampAt } from '#core/storage/log/index-format.js'
import type { Disk } from '../disk.js'
import type { Segment } from './segment.js'

/**
 * The largest time of the records up to the first index entry at or behind `offset`, which is in the segment: right to
 * within a few KiB of records. -1: the records have no time.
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
