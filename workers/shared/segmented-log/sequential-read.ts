/**
 * Reads whole batches of a segment one after another, and checks every byte of them.
 * Runs on: shards. Touches: the segment's file, reading.
 */
import type { ReadAt } from '#core/storage/log/batch-scanner.js'
import type { RecordBatchView } from '#core/storage/log/record-batch.js'
import { damagedSegment } from './batch-finder.js'
import type { Segment } from './segment.js'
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
    for (let nextOffset = offset; scan.advance(); ) {
      const { baseOffset, lastOffset } = scan.batch
      // No CRC covers the base offset. A gap is real only if the batch still fits before the next one.
      const isTooLate = baseOffset > nextOffset && lastOffset >= offsetAt(segment, read, scan.position + scan.sizeBytes)
      const isTooEarly = baseOffset < nextOffset && scan.position > position
      if (isTooLate || isTooEarly) throw damagedSegment(segment.path, scan.position)
      nextOffset = lastOffset + 1
      if (!take(scan.wholeBatch())) return
    }
    if (scan.problem !== 'ok') throw damagedSegment(segment.path, scan.position)
  })
}

/** The base offset of the batch at `position`, or the segment's end. */
function offsetAt({ sizeBytes, endOffset }: Segment, read: ReadAt, position: number): number {
  if (position >= sizeBytes) return endOffset
  const bytes = Buffer.alloc(8)
  read(bytes, position)
  return Number(bytes.readBigInt64BE())
}
