/**
 * Guarded batches. A partition takes one only if it has taken no other guarded batch at or after a given offset. So of
 * several writers that have read the same log, one succeeds, and the others must read on. Other batches don't matter.
 * Runs on: front-end threads, shards. Touches: two fields that the broker overwrites, and that the CRC doesn't cover.
 */
import { writeInt64 } from '#core/base/bytes/int64.js'
import { BatchLayout } from './record-batch.js'

/** In the leader epoch field, like a SequenceMark. It needs feature level 11. */
export const guardMark = -4

/** Marks a finished batch. The writer has read the partition up to `readOffset`. Its refusal is KEY_CHANGED. */
export function guarded(batch: Uint8Array, readOffset: number): Uint8Array {
  const view = new DataView(batch.buffer, batch.byteOffset)
  writeInt64(view, BatchLayout.baseOffsetAt, readOffset)
  view.setInt32(BatchLayout.leaderEpochAt, guardMark)
  return batch
}
