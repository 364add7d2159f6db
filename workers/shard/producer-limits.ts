/**
 * Limits how many producers the partitions of a shard remember. Anybody who may write can use any number of producer
 * ids, and each one takes memory.
 * Runs on: shard worker. Touches: the producer states of its partitions.
 *
 * At a limit, the longest-idle producers are evicted. Those active in the last few minutes stay, because they may still
 * resend a batch, and only this state identifies it as a duplicate. If none has been idle that long, new producers are
 * refused until one has.
 *
 * A partition may have as many producers as the shard still has space for. So a partition with few producers gets new
 * ones even while a client fills others, and many partitions together can use nearly all the space.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { Partition } from './partition.js'

const { activeProducerMs, heapBytesPerProducer, producersOfPartition } = fixedLimits
/** A search for idle producers reads all of them, so it isn't repeated for each new producer. */
const searchIntervalMs = 1000

export class ProducerLimits {
  readonly perShard: number
  readonly perPartition: number
  private readonly partitions: ReadonlyMap<number, Partition>
  /** How many more producers fit before a recount is needed. */
  private freeCount: number
  private nextSearchMs = 0
  /** How many producers the files of all partitions listed when they were opened. */
  private storedCount = 0

  constructor(partitions: ReadonlyMap<number, Partition>, shardHeapBytes: number) {
    this.partitions = partitions
    this.perShard = Math.floor(shardHeapBytes / heapBytesPerProducer)
    this.perPartition = Math.ceil(this.perShard * producersOfPartition)
    this.freeCount = this.perShard
  }

  /** Returns whether the partition may remember one more producer, evicting idle ones if necessary. */
  admits(partition: Partition, nowMs: number): boolean {
    if (partition.producers.producerCount >= this.perPartition && !this.evictFrom(partition, nowMs)) return false
    const count = partition.producers.producerCount
    if (count >= this.freeCount && !this.evict(count, nowMs)) return false
    this.freeCount--
    return true
  }

  private evictFrom(partition: Partition, nowMs: number): boolean {
    if (!partition.maySearchProducers(nowMs, searchIntervalMs)) return false
    expireLongestSilent([partition], this.perPartition, nowMs)
    return partition.producers.producerCount < this.perPartition
  }

  /** Tries to make space for more than `least` producers. */
  private evict(least: number, nowMs: number): boolean {
    if (nowMs < this.nextSearchMs) return false
    this.freeCount = this.perShard - this.count()
    if (this.freeCount > least) return true
    this.nextSearchMs = nowMs + searchIntervalMs
    expireLongestSilent([...this.partitions.values()], this.perShard, nowMs)
    this.freeCount = this.perShard - this.count()
    return this.freeCount > least
  }

  get isFull(): boolean {
    return this.freeCount <= 0
  }

  /** A follower gains producers without admitting them. They take space from the partitions that this shard leads. */
  recount(nowMs: number): void {
    this.evict(0, nowMs)
  }

  private count(): number {
    let count = 0
    for (const { producers } of this.partitions.values()) count += producers.producerCount
    return count
  }

  /**
   * Counts the producers listed in a newly opened partition's files. They can exceed the limit if they come from a
   * release without limits, or from a shard with a larger heap. The partitions with the most then keep only their
   * newest.
   */
  opened({ producers }: Partition): void {
    this.freeCount -= producers.producerCount
    this.storedCount += producers.producerCount
    // New producers may have taken the space while this partition was unopened. That must not evict an active producer.
    if (this.storedCount <= this.perShard || producers.producerCount === 0) return
    for (let maxPerPartition = this.perPartition; this.freeCount < 0; maxPerPartition >>= 1) {
      for (const partition of this.partitions.values()) partition.keepNewestProducers(maxPerPartition)
      this.freeCount = this.perShard - this.count()
    }
  }
}

/**
 * Evicts producers that were idle for `activeProducerMs`, the longest idle first, until an eighth of `limit` is free.
 */
function expireLongestSilent(partitions: readonly Partition[], limit: number, nowMs: number): void {
  const silences = Float64Array.from(partitions.flatMap(({ producers }) => producers.silences(nowMs))).sort()
  const minMs = silences[Math.floor((limit * 7) / 8)] ?? 0
  for (const partition of partitions) partition.expireProducers(nowMs, Math.max(minMs, activeProducerMs))
}
