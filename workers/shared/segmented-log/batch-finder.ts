/**
 * Finds whole record batches in a segment by their offsets: for shards, recovery and the read thread.
 * Runs on: shards, recovery, the read thread. Touches: the segment's file, reading.
 */
import { BatchScanner, type ReadAt } from '#core/storage/log/batch-scanner.js'
import { batchHeaderBytes, batchLastOffset, batchSizeBytes, checkBatchHeader } from '#core/storage/log/record-batch.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'

/** Where to look, and for what. */
export interface WantedBatch {
  /** The start of a batch at or before the wanted one: a position from the offset index, or 0. */
  readonly fromPosition: number
  /** How far the file is written. */
  readonly endPosition: number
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

/** Throws SEGMENT_DAMAGED when the headers form no chain up to the wanted batch. */
export function findBatch(path: string, read: ReadAt, wanted: WantedBatch): FoundBatch {
  const scan = scanner.over(read, wanted.fromPosition, wanted.endPosition, 'headers')
  while (scan.advance()) {
    const { baseOffset, lastOffset } = scan.batch
    if (lastOffset >= wanted.highWatermark) break
    if (lastOffset >= wanted.offset) return { baseOffset, position: scan.position, sizeBytes: scan.sizeBytes }
  }
  throw damagedSegment(path, scan.position)
}

export interface WholeBatches {
  readonly lengthBytes: number
  /** The offset after their last record. */
  readonly endOffset: number
}

/** Measures the whole, valid batches below the high watermark at the start of the `lengthBytes` bytes. */
export function wholeBatches(view: DataView, start: number, lengthBytes: number, highWatermark: number): WholeBatches {
  const end = start + lengthBytes
  let at = start
  let endOffset = -1
  while (end - at >= batchHeaderBytes && checkBatchHeader(view, at, end - at) === 'ok') {
    const lastOffset = batchLastOffset(view, at)
    if (lastOffset >= highWatermark) break
    endOffset = lastOffset + 1
    at += batchSizeBytes(view, at)
  }
  return { lengthBytes: at - start, endOffset }
}

/** The error for an unreadable header in the middle of a segment. */
export function damagedSegment(path: string, position: number): StreamBusError {
  return new StreamBusError(
    'SEGMENT_DAMAGED',
    `${path}: no record batch of at least ${batchHeaderBytes} sound bytes starts at byte ${position}`,
  )
}
