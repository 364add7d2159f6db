/**
 * Batches that `streambus migrate` or a restore copies from another log. Unlike a producer's, they carry their own
 * offsets, and may lack records for some or all of them. A partition accepts one only at its end offset, so sending one
 * twice does no harm.
 * Runs on: shards, front-end threads, the command line. Touches: the bytes it is given.
 */
import { BatchAttribute, batchHeaderBytes, BatchLayout, type BatchProblem } from './record-batch.js'

/** Marks a copied batch in the leader epoch field, which the broker overwrites. Producers put -1 or an epoch there. */
export const copyMark = -0x434f_5059

/** The same limit as for replication's gap batches. */
export const maxCopiedOffsets = 2 ** 30

/** The batch begins at `position`, and may be too short to be valid. */
export function isCopied(view: DataView, position: number, lengthBytes: number): boolean {
  return lengthBytes >= batchHeaderBytes && view.getInt32(position + BatchLayout.leaderEpochAt) === copyMark
}

/** Used instead of `checkProducedBatch`. Producer ids and transactions mean nothing outside their own cluster. */
export function checkCopiedBatch(view: DataView, position: number, mayHaveAppendTime = false): BatchProblem | 'ok' {
  const attributes = view.getUint16(position + BatchLayout.attributesAt)
  const allowed = BatchAttribute.codecMask | (mayHaveAppendTime ? BatchAttribute.logAppendTime : 0)
  if ((attributes & ~allowed) !== 0) return 'attributes'
  const isEmpty = view.getInt32(position + BatchLayout.recordCountAt) === 0
  if (isEmpty && attributes !== 0) return 'count'
  if (view.getInt32(position + BatchLayout.lastOffsetDeltaAt) >= maxCopiedOffsets) return 'count'
  for (let at = BatchLayout.producerIdAt; at < BatchLayout.recordCountAt; at += 2) {
    if (view.getInt16(position + at) !== -1) return 'producer'
  }
  return 'ok'
}

/** How many of its offsets have no record. */
export function missingRecordsOf(view: DataView, position: number): number {
  const offsetCount = view.getInt32(position + BatchLayout.lastOffsetDeltaAt) + 1
  return offsetCount - view.getInt32(position + BatchLayout.recordCountAt)
}
