/**
 * The batches that were read ahead from one partition. Responses take them from the front, without a copy.
 * Runs on: Kafka worker. Touches: its block.
 */
import type { Block } from '#core/base/bytes/block-pool.js'
import { batchLastOffset, batchRecordCount, batchSizeBytes } from '#core/storage/log/record-batch.js'
import type { AbortedRange } from '#core/storage/transactions/aborted.js'
import type { FetchPartitionState } from './fetch-partition.js'

export class PrefetchedBatches {
  readonly block: Block
  readonly sizeBytes: number
  readonly aborted: readonly AbortedRange[]
  /** Where the log ended for this reader at the time of the read. */
  readonly endOffset: number
  /** The most that one response has taken. */
  largestPartBytes = 0
  /** What the last part keeps in memory beside itself, until it is sent. */
  pinnedBytes = 0
  usedMs = performance.now()
  private readonly readsUncommitted: boolean
  private offset: number
  private position: number

  /** Only the block's last batch may be empty. */
  constructor(read: FetchPartitionState, block: Block, aborted: readonly AbortedRange[]) {
    this.sizeBytes = block.end - block.start
    this.block = block
    this.aborted = aborted
    this.endOffset = read.endOffset
    this.readsUncommitted = read.readsUncommitted
    this.offset = read.offset
    this.position = this.block.start
  }

  get leftBytes(): number {
    return this.block.end - this.position
  }

  /** Reading a small rest again is cheaper than giving it a response of its own. */
  get isUsedUp(): boolean {
    return this.leftBytes <= this.largestPartBytes / 8 || batchRecordCount(this.block.view, this.position) === 0
  }

  matches({ offset, readsUncommitted }: FetchPartitionState): boolean {
    return offset === this.offset && readsUncommitted === this.readsUncommitted
  }

  /** Takes whole batches up to `maxBytes`, and at least one. Takes nothing if `fits` refuses their size. */
  take(maxBytes: number, fits: (sizeBytes: number) => boolean): Block | undefined {
    const { block, position: start } = this
    const { bytes, view } = block
    let last = start
    let end = start
    do {
      last = end
      end += batchSizeBytes(view, end)
    } while (end < block.end && end + batchSizeBytes(view, end) - start <= maxBytes)
    if (!fits(end - start)) return undefined
    this.position = end
    this.offset = batchLastOffset(view, last) + 1
    this.largestPartBytes = Math.max(this.largestPartBytes, end - start)
    this.pinnedBytes = this.sizeBytes - (end - start)
    this.usedMs = performance.now()
    return { bytes, view, start, end }
  }
}
