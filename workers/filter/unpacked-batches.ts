/**
 * Caches decompressed batches, so that all filters on a partition share one decompression.
 * Runs on: filter worker. Touches: its own memory, which is bounded.
 */
import { defaultMaxDecompressedBytes } from '#core/base/config/buffer-sizes.js'
import { type RecordBatchView } from '#core/storage/log/record-batch.js'
import { batchHeaderBytes } from '#core/storage/log/record-batch.js'
import { unpack } from '../shared/unpack.js'

/** The cache's size limit, not counting the newest batch. */
const keptBytes = 32 << 20

export class UnpackedBatches {
  /** In insertion order, with the newest last. */
  private readonly kept = new Map<string, Buffer>()
  private sizeBytes = 0

  /** Throws what `unpack` throws. */
  recordsOf(batch: RecordBatchView, partitionId: number): Buffer {
    const start = batch.position + batchHeaderBytes
    const end = batch.position + batch.sizeBytes
    const { bytes, codec, baseOffset } = batch
    if (codec === 0) return Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start)
    // Neither a partition id nor an offset is ever reused.
    const key = `${partitionId}:${baseOffset}`
    const known = this.kept.get(key)
    if (known !== undefined) return known
    const unpacked = unpack(codec, bytes, start, end, defaultMaxDecompressedBytes)
    const records = Buffer.from(unpacked.buffer, unpacked.byteOffset, unpacked.length)
    this.keep(key, records)
    return records
  }

  private keep(key: string, records: Buffer): void {
    for (const [oldKey, old] of this.kept) {
      if (this.sizeBytes <= keptBytes) break
      this.kept.delete(oldKey)
      this.sizeBytes -= old.length
    }
    this.kept.set(key, records)
    this.sizeBytes += records.length
  }

  clear(): void {
    this.kept.clear()
    this.sizeBytes = 0
  }
}
