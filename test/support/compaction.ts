/**
 * Does to a segment what compaction does: takes records out and leaves the offsets of the others. The last batch
 * stays, empty if need be, so that a segment ends where the next one begins.
 * Runs on: the test process. Touches: the bytes that it is given.
 */
import {
  batchHeaderBytes,
  BatchLayout,
  batchPrefixBytes,
  correctMaxTimestamp,
  forEachBatch,
  RecordBatchView,
  RecordReader,
} from '#core/storage/log/record-batch.js'
import { VarintCursor } from '#core/storage/log/varint.js'

export function compacted(segment: Uint8Array, isKept: (offset: number) => boolean): Uint8Array {
  const batches: Uint8Array[] = []
  forEachBatch(segment, 0, segment.length, (batch) => {
    const records = keptRecords(batch, isKept)
    const isLast = batch.position + batch.sizeBytes === segment.length
    if (records.length > 0 || isLast) batches.push(batchWith(batch, records))
  })
  return Buffer.concat(batches)
}

function keptRecords(batch: RecordBatchView, isKept: (offset: number) => boolean): Uint8Array[] {
  const { bytes, position, sizeBytes, baseOffset, recordCount } = batch
  const cursor = new VarintCursor().over(bytes, position + batchHeaderBytes, position + sizeBytes)
  const kept: Uint8Array[] = []
  for (let index = 0; index < recordCount; index++) {
    const start = cursor.position
    cursor.skip(cursor.int32())
    if (isKept(baseOffset + index)) kept.push(bytes.subarray(start, cursor.position))
  }
  return kept
}

function batchWith({ bytes, position }: RecordBatchView, records: readonly Uint8Array[]): Uint8Array {
  const batch = Buffer.concat([bytes.subarray(position, position + batchHeaderBytes), ...records])
  batch.writeInt32BE(batch.length - batchPrefixBytes, BatchLayout.lengthAt)
  batch.writeInt32BE(records.length, BatchLayout.recordCountAt)
  const view = new DataView(batch.buffer, batch.byteOffset, batch.length)
  let maxTimestamp = -1
  const reader = new RecordReader().over(new RecordBatchView(batch))
  while (reader.next()) maxTimestamp = Math.max(maxTimestamp, reader.timestamp)
  correctMaxTimestamp(batch, view, 0, maxTimestamp)
  return batch
}
