/**
 * One retention check: visits every open partition of a shard, a slice per turn, and advances log starts.
 * Runs on: shard worker. Touches: segments (seals expired ones), the open commit.
 */
import type { Partition } from './partition.js'
import type { Shard } from './shard.js'

/** Checking a partition is one unit of work. Sealing its segment creates five files and takes about a millisecond. */
const sliceWork = 4096
const sealWork = 128

export class RetentionCheck {
  private readonly shard: Shard
  private left: Iterator<Partition, undefined> | undefined
  private nowMs = Number.NEGATIVE_INFINITY

  constructor(shard: Shard) {
    this.shard = shard
  }

  get isUnderWay(): boolean {
    return this.left !== undefined
  }

  /** Runs the first slice. A check in progress continues where it is, so that the last partitions get their turn. */
  begin(nowMs: number): void {
    this.nowMs = nowMs
    this.left ??= this.shard.partitions.values()
    this.step()
  }

  /** Returns false if no check was in progress. */
  step(): boolean {
    if (this.left === undefined) return false
    const { shard } = this
    for (let work = 0; work < sliceWork && this.left !== undefined; work++) {
      const partition = this.left.next().value
      if (partition === undefined || shard.failure !== undefined || shard.gate.isStopping) this.left = undefined
      else if (this.check(partition)) work += sealWork
    }
    return true
  }

  /** True if it has sealed a segment. */
  private check(partition: Partition): boolean {
    const { nowMs, shard } = this
    const { settler, journal, streams, gate } = shard
    // Only segments expire, and a quiet journal would never fill up enough to be settled.
    if (partition.hasAgedInJournal(nowMs)) settler.settleUpTo(journal.committedPosition)
    try {
      const { segmentCount } = partition.log
      const retained = this.retentionStart(partition)
      const start = shard.archive.allowedStart(partition, Math.max(retained, streams.retentionStart(partition)))
      const hasSealed = partition.log.segmentCount > segmentCount
      // The expired segment can be deleted only once the seal is synced.
      if (hasSealed) settler.volatileFlush.add(partition, 0)
      // A replica with an exhausted reserve stores no entries, not even those that would free its disk.
      if (partition.set !== undefined && gate.reserve.isExhausted) partition.applyLogStart(start)
      // If the journal is full, the next check retries.
      if (start > partition.nextLogStartOffset) partition.moveLogStart(start)
      else settler.trim(partition)
      return hasSealed
    } catch (error) {
      shard.takeOffline(error)
      return false
    }
  }

  /** An open transaction holds back all retention, and a queue only that by age. */
  private retentionStart(partition: Partition): number {
    const { log, config, logStartOffset, lastStableOffset } = partition
    // Readers find the older records of a tiered topic in the archive, so their hold applies there.
    if (config.isTiered || logStartOffset >= log.endOffset) return log.retentionStart(this.nowMs, lastStableOffset)
    const { heldOffset, heldMs } = this.shard.coordinators.holds.of(partition)
    const heldNowMs = Math.min(this.nowMs, heldMs + config.retentionMs)
    const byAge = log.retentionStart(heldNowMs, Math.min(lastStableOffset, heldOffset))
    return config.retentionBytes < 0 ? byAge : Math.max(byAge, log.retentionStart(-Infinity, lastStableOffset))
  }
}
