/**
 * Reads a partition's batches in slices, for a coordinator that loads its state or a copy that catches up. Neither may
 * continue from a partial log, so every batch is checked and none may be missing unless the log is compacted.
 * Runs on: shard worker. Touches: segment files (reads), the journal's memory.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { RecordBatchView } from '#core/storage/log/record-batch.js'
import type { Partition } from './partition.js'

export class LogReplay {
  private readonly partition: Partition
  private readonly endOffset: number
  /** The offset of the next batch. */
  private offset: number
  /** The total size of the batches read so far. */
  readBytes = 0

  constructor(partition: Partition, startOffset = partition.logStartOffset, endOffset = partition.logEndOffset) {
    this.partition = partition
    this.offset = startOffset
    this.endOffset = endOffset
  }

  /**
   * Passes about `budgetBytes` of batches to `take`, and returns whether there are more. Throws SEGMENT_DAMAGED. A
   * batch is valid only during the call.
   */
  step(budgetBytes: number, take: (batch: RecordBatchView) => void): boolean {
    const { partition, endOffset } = this
    if (partition.log.lacksStart && this.offset === partition.log.baseOffset) throw this.missing('the first segments')
    const wantedBytes = this.readBytes + budgetBytes
    const takeNext = (batch: RecordBatchView): boolean => {
      if (batch.baseOffset > this.offset && !partition.log.compaction.hasBegun)
        throw this.missing(`the records ${this.offset} to ${batch.baseOffset - 1}`)
      this.readBytes += batch.sizeBytes
      this.offset = batch.lastOffset + 1
      take(batch)
      return this.readBytes < wantedBytes && this.offset < endOffset
    }
    if (this.offset >= endOffset) return false
    if (this.offset < partition.log.endOffset) partition.log.readFrom(this.offset, takeNext)
    else this.readJournal(takeNext)
    return this.offset < endOffset
  }

  /** Reads batches that aren't in a segment yet. */
  private readJournal(take: (batch: RecordBatchView) => boolean): void {
    const { extents, ring } = this.partition
    const first = extents.find(this.offset)
    if (first < 0) throw this.missing(`record ${this.offset}`)
    for (let index = first; index < extents.count; index++) {
      if (!take(new RecordBatchView(ring.bytes, ring.indexOf(extents.positionAt(index))))) return
    }
  }

  private missing(what: string): StreamBusError {
    return new StreamBusError('SEGMENT_DAMAGED', `${this.partition.log.folder} lacks ${what}`)
  }
}
