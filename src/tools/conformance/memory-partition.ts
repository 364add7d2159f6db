/**
 * An in-memory partition that applies the real broker's rules for producers.
 * Runs on: main. Touches: nothing.
 */
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { refusalDetail } from '#core/storage/log/batch-refusal.js'
import { ProducerState } from '#core/storage/log/producer-state.js'
import { assignBatch, RecordBatchView } from '#core/storage/log/record-batch.js'

interface StoredBatch {
  readonly endOffset: number
  readonly bytes: Uint8Array
}

export class MemoryPartition {
  readonly topic: string
  readonly partition: number
  readonly partitionId: number
  logStartOffset = 0
  endOffset = 0
  private readonly batches: StoredBatch[] = []
  private readonly producers = new ProducerState()

  constructor(topic: string, partition: number, partitionId: number) {
    this.topic = topic
    this.partition = partition
    this.partitionId = partitionId
  }

  /**
   * Returns the offset of a duplicate batch, or undefined if the batch is new. Throws if an earlier batch is missing.
   */
  offsetOf(batch: RecordBatchView): number | undefined {
    const { producerId, producerEpoch, baseSequence, recordCount, partitionLeaderEpoch: mark } = batch
    const verdict = this.producers.check(producerId, producerEpoch, baseSequence, recordCount, mark)
    if (verdict.kind === 'error') {
      const { code, meaning } = errorTable[verdict.error]
      throw new StreamBusError(verdict.error, `${meaning}${refusalDetail(code, verdict.expected)}`)
    }
    return verdict.kind === 'duplicate' ? verdict.baseOffset : undefined
  }

  /** Returns the offset of the first record. */
  append(batch: Uint8Array): number {
    const bytes = new Uint8Array(batch)
    const { endOffset: baseOffset } = this
    assignBatch(new DataView(bytes.buffer), 0, baseOffset, 0)
    const { producerId, producerEpoch, baseSequence, recordCount, maxTimestamp } = new RecordBatchView(bytes)
    this.producers.append(producerId, producerEpoch, baseSequence, recordCount, baseOffset, maxTimestamp)
    this.endOffset += recordCount
    this.batches.push({ endOffset: this.endOffset, bytes })
    return baseOffset
  }

  /**
   * Reads from the batch that contains `offset`: the first batch whatever its size, then as many as `maxBytes` allows.
   */
  read(offset: number, maxBytes: number): { readonly bytes: Uint8Array; readonly nextOffset: number } {
    const found: Uint8Array[] = []
    let sizeBytes = 0
    let nextOffset = offset
    for (const { endOffset, bytes } of this.batches) {
      if (endOffset <= offset) continue
      if (found.length > 0 && sizeBytes + bytes.length > maxBytes) break
      found.push(bytes)
      sizeBytes += bytes.length
      nextOffset = endOffset
    }
    return { bytes: Buffer.concat(found), nextOffset }
  }

  /** Resolves the special timestamps of ListOffsets: -2 for earliest and -1 for latest. */
  offsetFor(timestampMs: number): number {
    if (timestampMs === -2) return this.logStartOffset
    return timestampMs === -1 ? this.endOffset : -1
  }
}
