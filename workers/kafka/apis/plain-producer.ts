/**
 * Batches of producers that are not idempotent. Kafka ignores their epoch and sequence, and clients such as kafkajs
 * write 0 there. Our log requires -1.
 * Runs on: Kafka worker. Touches: the batch's header.
 */
import { crc32cOf } from '#core/storage/log/crc32c.js'
import { batchCrcMatches, batchHeaderBytes, BatchLayout } from '#core/storage/log/record-batch.js'

const { producerIdAt, producerEpochAt, baseSequenceAt, recordCountAt, attributesAt, crcAt } = BatchLayout

/** Leaves a damaged batch as it is, so that the shard refuses it. */
export function clearUnusedSequence(batch: Uint8Array): void {
  if (batch.length < batchHeaderBytes || batch[producerIdAt] !== 0xff) return
  const view = new DataView(batch.buffer, batch.byteOffset, batch.length)
  if (view.getInt16(producerEpochAt) === -1 && view.getInt32(baseSequenceAt) === -1) return
  if (!batchCrcMatches(batch, view, 0, batch.length)) return
  batch.fill(0xff, producerEpochAt, recordCountAt)
  view.setUint32(crcAt, crc32cOf(batch, attributesAt))
}
