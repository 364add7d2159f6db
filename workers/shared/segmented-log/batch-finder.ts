/**
 * Finds whole record batches in a segment by their offsets: for shards, recovery and the read thread.
 * Runs on: shards, recovery, the read thread. Touches: the segment's files, reading.
 */
import { BatchScanner, type ReadAt, storedOffsetAt } from '#core/storage/log/batch-scanner.js'
import {
  batchBaseOffset,
  batchHeaderBytes,
  batchLastOffset,
  batchSizeBytes,
  checkBatchHeader,
} from '#core/storage/log/record-batch.js'
import type { Disk } from '../disk.js'
import { OffsetCheck, type SegmentBounds, type WalkStart } from './offset-check.js'

/** Where to look, and for what. */
export interface WantedBatch {
  /** The start of a batch at or before the wanted one. */
  readonly fromPosition: number
  readonly start: WalkStart
  /** The wanted batch holds this offset, or is the next one if compaction removed that. */
  readonly offset: number
  /** The batch must be below this offset. */
  readonly highWatermark: number
}

export interface FoundBatch {
  readonly baseOffset: number
  readonly position: number
  readonly sizeBytes: number
}

/** An index entry is a few KiB away from the batch. */
const scanner = new BatchScanner(8 * 1024)
const offsetBytes = 8

/** Throws SEGMENT_DAMAGED when the headers form no chain up to the wanted batch. */
export function findBatch(disk: Disk, segment: SegmentBounds, read: ReadAt, wanted: WantedBatch): FoundBatch {
  const { fromPosition, start } = wanted
  const scan = scanner.over(read, fromPosition, segment.sizeBytes, 'headers')
  const check = new OffsetCheck(disk, segment, start)
  while (check.advance(scan)) {
    const { baseOffset, lastOffset } = scan.batch
    if (lastOffset >= wanted.highWatermark) break
    if (lastOffset >= wanted.offset) return { baseOffset, position: scan.position, sizeBytes: scan.sizeBytes }
  }
  if (!check.hasRefused || start !== 'listed' || scan.position !== fromPosition || fromPosition === 0) {
    throw check.errorAt(scan.position)
  }
  // The index entry may be what is damaged. The batch's neighbours decide.
  return findBatch(disk, segment, read, { ...wanted, fromPosition: check.earlierPosition })
}

/** Bytes that were read from a segment, from a batch that `findBatch` has found. */
export interface ReadBytes {
  readonly view: DataView
  /** Where they are in `view`, and in the file. */
  readonly at: number
  readonly position: number
  readonly lengthBytes: number
  readonly highWatermark: number
}

export interface WholeBatches {
  readonly lengthBytes: number
  /** The offset after their last record. */
  readonly endOffset: number
}

/** Measures the whole, valid batches below the high watermark with which the bytes begin. */
export function wholeBatches(disk: Disk, segment: SegmentBounds, read: ReadAt, bytes: ReadBytes): WholeBatches {
  const { view, at: start, highWatermark } = bytes
  const check = new OffsetCheck(disk, segment, 'checked')
  const end = start + bytes.lengthBytes
  let at = start
  let endOffset = -1
  while (end - at >= batchHeaderBytes && checkBatchHeader(view, at, end - at) === 'ok') {
    const lastOffset = batchLastOffset(view, at)
    if (lastOffset >= highWatermark) break
    const next = at + batchSizeBytes(view, at)
    const position = bytes.position + at - start
    const nextPosition = position + next - at
    const nextOffset = end - next >= offsetBytes ? storedOffsetAt(view, next) : readOffset(segment, read, nextPosition)
    // The first batch was checked when it was found. The next read reports a later one that is damaged.
    if (!check.accepts(position, batchBaseOffset(view, at), lastOffset + 1, nextOffset) && at > start) break
    endOffset = lastOffset + 1
    at = next
  }
  return { lengthBytes: at - start, endOffset }
}

function readOffset({ sizeBytes }: SegmentBounds, read: ReadAt, position: number): number | undefined {
  return scanner.over(read, position, sizeBytes, 'headers').nextBaseOffset()
}
