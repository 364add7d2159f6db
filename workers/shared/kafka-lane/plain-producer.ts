/**
 * Batches of producers that are not idempotent. Kafka ignores their epoch and sequence, and clients such as kafkajs
 * write 0 there. Our log requires -1.
 * Runs on: Kafka worker, shards. Touches: the batch's header.
 */
import { crc32cOf } from '#core/storage/log/crc32c.js'
import { batchCrcMatches, batchHeaderBytes, BatchLayout } from '#core/storage/log/record-batch.js'

const { producerIdAt, producerEpochAt, recordCountAt, attributesAt, crcAt } = BatchLayout

/** Leaves a damaged batch as it is, so that the shard refuses it. */
export function clearUnusedSequence(bytes: Uint8Array, start = 0, length = bytes.length): void {
  if (length < batchHeaderBytes || bytes[start + producerIdAt] !== 0xff) return
  let at: number = producerEpochAt
  while (at < recordCountAt && bytes[start + at] === 0xff) at++
  if (at === recordCountAt) return
  const batch = bytes.subarray(start, start + length)
  const view = new DataView(batch.buffer, batch.byteOffset, batch.length)
  if (!batchCrcMatches(batch, view, 0, batch.length)) return
  batch.fill(0xff, producerEpochAt, recordCountAt)
  view.setUint32(crcAt, crc32cOf(batch, attributesAt))
}
