/**
 * Counts a shard's producers and measures how long readers wait for transactions. Both read every partition, so both
 * are skipped while their results can't have changed.
 * Runs on: shard worker. Touches: its partitions' producer states, a gauge.
 */
import type { Shard } from './shard.js'
import { TransactionWaits } from './transactions.js'

export class ProducerMonitor {
  private readonly shard: Shard
  private readonly waits = new TransactionWaits()
  private seenChanges = 0

  constructor(shard: Shard) {
    this.shard = shard
  }

  /** Call it about once a second, with a monotonic clock. */
  look(nowMs: number): void {
    const { board, gate, metrics, partitions, sets } = this.shard
    const hasChanged = board.changesWithProducers !== this.seenChanges
    this.seenChanges = board.changesWithProducers
    // A full shard keeps counting, because it evicts producers once they have been idle for long enough.
    if (sets !== undefined && (hasChanged || gate.producerLimits.isFull)) gate.producerLimits.recount(nowMs)
    if (hasChanged || this.waits.isWaiting) metrics.transactionWait(this.waits.look(partitions.values(), nowMs))
  }
}
