/**
 * Finds records by timestamp in one segment, with the semantics of Kafka's ListOffsets.
 * Runs on: shards, the read thread. Touches: the segment's files, reading.
 */
import { findInBatch, largestTime, type TimestampOffset } from '#core/storage/log/time-in-batch.js'
import { OffsetCheck } from './offset-check.js'
import type { Segment } from './segment.js'
import { sharedScanner } from './segment-recovery.js'

/** The first record at or above `startOffset` that is not older than `timestamp`. */
export function findByTimestamp(segment: Segment, timestamp: number, startOffset: number): TimestampOffset | undefined {
  const index = segment.indexes()
  const from = Math.max(index.relativeOffsetForTimestamp(timestamp), startOffset - segment.baseOffset)
  return segment.withReader((read) => {
    const scan = sharedScanner().over(read, index.positionForOffset(from), segment.sizeBytes, 'headers')
    const check = new OffsetCheck(segment.disk, segment, 'listed')
    while (check.advance(scan)) {
      if (scan.batch.maxTimestamp < timestamp || scan.batch.lastOffset < startOffset) continue
      const found = findInBatch(scan.readBatch(), timestamp, startOffset)
      if (found !== undefined) return found
    }
    check.requireEnd(scan)
    return undefined
  })
}

/** The first record with the largest timestamp among those at or above `startOffset`. */
export function findLargestTimestamp(segment: Segment, startOffset: number): TimestampOffset | undefined {
  return findByTimestamp(segment, segment.maxTimestamp, startOffset) ?? largestOfRest(segment, startOffset)
}

/** The index is of no use once the record with the segment's largest timestamp is deleted. */
function largestOfRest(segment: Segment, startOffset: number): TimestampOffset | undefined {
  const position = segment.indexes().positionForOffset(Math.max(0, startOffset - segment.baseOffset))
  return segment.withReader((read) => {
    const scan = sharedScanner().over(read, position, segment.sizeBytes, 'headers')
    let best: TimestampOffset | undefined
    const check = new OffsetCheck(segment.disk, segment, 'listed')
    while (check.advance(scan)) {
      if (scan.batch.maxTimestamp <= (best?.timestamp ?? -1)) continue
      best = newerOf(best, findInBatch(scan.readBatch(), largestTime, startOffset))
    }
    check.requireEnd(scan)
    return best
  })
}

/** If both have the same timestamp, returns the one with the lower offset. */
export function newerOf(
  one: TimestampOffset | undefined,
  other: TimestampOffset | undefined,
): TimestampOffset | undefined {
  if (one === undefined || other === undefined) return one ?? other
  return (other.timestamp - one.timestamp || one.offset - other.offset) > 0 ? other : one
}
