/**
 * Flushes data that bypasses the journal. Topics with flush `interval` or `os` write straight to their segments, which
 * are synced when they are due. Other files whose sync no journal entry will trigger wait here too.
 * Runs on: shard worker. Touches: segments of those partitions.
 */
import type { Partition } from './partition.js'

/** How long records of a topic with flush os stay out of the recovery point. */
const osFlushMs = 60_000
/** The same for records that bypass the journal. They are synced already, but a start after a crash verifies them. */
const bypassFlushMs = 500

export class VolatileFlush {
  /** When each partition's files are due, in monotonic time. */
  private readonly dueMs = new Map<Partition, number>()
  /** Nothing is due before this time. */
  nextMs = Number.POSITIVE_INFINITY

  /**
   * Writes a volatile partition's new batches into its segment, unsynced. Acknowledged records then survive a process
   * crash, but not a machine crash. `nowMs` is wall-clock time, by which segments age. Returns their size.
   */
  writeThrough(partition: Partition, nowMs: number, steadyMs: number): number {
    const all = Number.POSITIVE_INFINITY
    const sizeBytes = partition.settle(all, all, all, nowMs)
    const { flush, flushMs } = partition.config
    const delayMs = flush === 'interval' ? flushMs : flush === 'os' ? osFlushMs : bypassFlushMs
    if (!this.dueMs.has(partition)) this.add(partition, steadyMs + delayMs)
    return sizeBytes
  }

  add(partition: Partition, dueMs: number): void {
    this.dueMs.set(partition, dueMs)
    this.nextMs = Math.min(this.nextMs, dueMs)
  }

  has(partition: Partition): boolean {
    return this.dueMs.has(partition)
  }

  get size(): number {
    return this.dueMs.size
  }

  get isEmpty(): boolean {
    return this.dueMs.size === 0
  }

  /** Moves the partitions that are due, or all of them, into `round`. Returns false if there were none. */
  takeDue(nowMs: number, all: boolean, round: Set<Partition>): boolean {
    if (!all && nowMs < this.nextMs) return false
    let isDue = false
    this.nextMs = Number.POSITIVE_INFINITY
    for (const [partition, dueMs] of this.dueMs) {
      if (!all && nowMs < dueMs) {
        this.nextMs = Math.min(this.nextMs, dueMs)
        continue
      }
      this.dueMs.delete(partition)
      round.add(partition)
      isDue = true
    }
    return isDue
  }

  /** Drops a partition that was deleted. */
  delete(partition: Partition): void {
    this.dueMs.delete(partition)
  }
}
