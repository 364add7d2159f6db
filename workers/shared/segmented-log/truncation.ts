/**
 * Truncation: cuts off the end of a log, when recovery finds that the journal holds other records there.
 * Runs on: recovery. Touches: the segments' files.
 */
import type { SegmentList } from './segment-list.js'
import { recoverSegment } from './segment-recovery.js'

/** Cuts the segments at the start of the batch that holds `offset`, which is below their end. */
export function truncateSegments(
  segments: SegmentList,
  offset: number,
  indexIntervalBytes: number,
  nowMs: number,
): void {
  // A first segment that is emptied keeps its file. ext4 is slow to create files among thousands of deleted ones.
  if (offset < segments.baseOffset) return segments.restartAt(Math.max(offset, 0), nowMs)
  const segment = segments.holding(offset)
  segments.deleteAfter(segments.all.indexOf(segment))
  if (offset < segment.endOffset) {
    const keptBytes = segments.findBatch(segment, offset).position
    segments.disk.truncate(segment.openFile(), keptBytes)
    recoverSegment(segment, { sizeBytes: keptBytes, endOffset: undefined }, indexIntervalBytes)
  }
  // Sync the index, unlike after an append, so that entries past its new end can't come back.
  segments.markIndexes(segment)
  segments.syncs.mark(segment.path, 'file')
}
