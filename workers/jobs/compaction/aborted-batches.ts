/**
 * Determines which batches of a pass are aborted, reading the log's index one window at a time.
 * Runs on: job workers. Touches: the partition's .aborted files (reads).
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { assert } from '#core/base/errors/assert.js'
import type { RecordBatchView } from '#core/storage/log/record-batch.js'
import type { CompactionPlan } from '#core/threads/mailbox/compaction-messages.js'
import { type AbortedRange, abortedWindow, isAbortedBy } from '#core/storage/transactions/aborted.js'
import type { Disk } from '../../shared/disk.js'
import { AbortedIndex } from '../../shared/segmented-log/aborted-index.js'

/** Well above the number of transactions that can be open at one offset. */
const maxInWindow = 5 * fixedLimits.transactionsPerPartition

export class AbortedBatches {
  private readonly disk: Disk
  private readonly plan: CompactionPlan
  private byProducer = new Map<number, AbortedRange[]>()
  private endOffset = -1

  constructor(disk: Disk, plan: CompactionPlan) {
    this.disk = disk
    this.plan = plan
  }

  /** Batches must come in order. */
  isAborted(batch: RecordBatchView): boolean {
    if (!batch.isTransactional || batch.isControl || this.plan.abortedCount === 0) return false
    if (batch.baseOffset >= this.endOffset) this.readWindow(batch.baseOffset)
    // The oldest is last.
    const own = this.byProducer.get(batch.producerId) ?? []
    while (own.length > 0 && own.at(-1)!.markerOffset < batch.baseOffset) own.pop()
    return own.length > 0 && isAbortedBy(own.at(-1)!, batch)
  }

  private readWindow(offset: number): void {
    const { folder, abortedCount, segments } = this.plan
    const index = new AbortedIndex(this.disk, folder).find(this.disk.list(folder))
    const window = abortedWindow(index.from(offset, abortedCount), segments.at(-1)!.endOffset, maxInWindow)
    assert(window.endOffset > offset, 'more transactions were open than a partition allows')
    this.endOffset = window.endOffset
    this.byProducer = new Map()
    for (const range of [...window.aborted].sort((one, other) => other.markerOffset - one.markerOffset)) {
      const own = this.byProducer.get(range.producerId)
      if (own === undefined) this.byProducer.set(range.producerId, [range])
      else own.push(range)
    }
  }
}
