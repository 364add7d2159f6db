/**
 * Collects the agreed batches and log starts that another copy lacks, as many as fit into one body.
 * Runs on: shard worker. Touches: segment files (reads), the journal's memory.
 */
import { endOffsetOf } from '../../../native-free-core/journal/replay-table.js'
import { BodyWriter } from '../../../native-free-core/replica-set/entry-body.js'
import { gapBatches } from '../../../native-free-core/replica-set/gap-batches.js'
import type { PartitionBounds } from '../../../native-free-core/replica-set/peer-message.js'
import { LogReplay } from '../log-replay.js'
import type { Partition } from '../partition.js'

export class MissingChanges {
  readonly body = new BodyWriter()
  private readonly mostBytes: number
  private isFull = false
  /** Where the other copy of the present partition will end. */
  private endOffset = 0

  constructor(mostBytes: number) {
    this.mostBytes = mostBytes
  }

  /** False: the body is full, and something may be left. Throws SEGMENT_DAMAGED. */
  add(partition: Partition, theirs: PartitionBounds): boolean {
    if (this.body.sizeBytes >= this.mostBytes) return false
    const { logStartOffset, highWatermark } = partition
    this.endOffset = theirs.highWatermark
    const replay = new LogReplay(partition, Math.max(this.endOffset, logStartOffset), highWatermark)
    for (let hasMore = true; hasMore && !this.isFull; ) {
      hasMore = replay.step(this.mostBytes - this.body.sizeBytes, ({ baseOffset, bytes, position, sizeBytes }) => {
        this.fillUpTo(partition, baseOffset)
        this.append(partition, [bytes.subarray(position, position + sizeBytes)])
      })
    }
    this.fillUpTo(partition, logStartOffset)
    const start = Math.min(logStartOffset, this.endOffset)
    if (start > theirs.logStartOffset) this.body.logStart(theirs.partitionId, start)
    return !this.isFull
  }

  private fillUpTo(partition: Partition, offset: number): void {
    if (this.isFull || offset <= this.endOffset) return
    for (const batches of gapBatches(partition.producers, this.endOffset, offset)) {
      if (!this.append(partition, batches)) return
    }
  }

  /** All of them or none. The first batch of a body may be of any size. */
  private append({ identity }: Partition, batches: readonly Uint8Array[]): boolean {
    const { body } = this
    const sizeBytes = batches.reduce((sum, { length }) => sum + length, body.sizeBytes)
    this.isFull ||= body.sizeBytes > 0 && sizeBytes > this.mostBytes
    if (this.isFull) return false
    for (const batch of batches) body.append(identity.partitionId, batch)
    this.endOffset = endOffsetOf(batches.at(-1)!)
    return true
  }
}
