/**
 * Reads whole batches of a segment one after another, and checks every byte of them.
 * Runs on: shards. Touches: the segment's files, reading.
 */
import type { RecordBatchView } from '#core/storage/log/record-batch.js'
import { OffsetCheck } from './offset-check.js'
import type { SegmentList } from './segment-list.js'
import { sharedScanner } from './segment-recovery.js'

/**
 * Passes `take` the batch that holds `offset`, and the later ones in the same segment, until it returns false. Each
 * batch is valid only during the call. Throws SEGMENT_DAMAGED.
 */
export function readBatches(segments: SegmentList, offset: number, take: (batch: RecordBatchView) => boolean): void {
  const segment = segments.holding(offset)
  const { position } = segments.findBatch(segment, offset)
  segment.withReader((read) => {
    const scan = sharedScanner().over(read, position, segment.sizeBytes, 'crc')
    const check = new OffsetCheck(segments.disk, segment, 'checked')
    while (check.advance(scan)) if (!take(scan.wholeBatch())) return
    check.requireEnd(scan)
  })
}
