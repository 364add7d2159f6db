/**
 * Limits how many producers the partitions of a shard remember. Anybody who may write can use any number of producer
 * ids, and each one takes memory.
 * Runs on: shard worker. Touches: the producer states of its partitions.
 *
 * At a limit the producers that were silent longest are forgotten. Those heard within the last minutes stay, because a
 * batch of theirs may still be sent again, and only the partition's memory tells that it is a duplicate. If nobody was
 * silent for that long, new producers are refused until somebody is.
 *
 * A partition may have as many producers as the shard still has room for. So one with few gets new ones even while a
 * client fills others, and many partitions together use nearly all the room.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { Partition } from './partition.js'

const { activeProducerMs, heapBytesPerProducer, producersOfPartition } = fixedLimits
/** A search for silent producers reads all of them, so it is not repeated for each new one. */
const searchIntervalMs = 1000

export class ProducerLimits {
  readonly perShard: number
  readonly perPartition: number
  private readonly partitions: ReadonlyMap<number, Partition>
  /** So many more fit before they have to be counted again. */
  private room: number
  private nextSearchMs = 0
  /** How many the files of all partitions named when they were opened. */
  private storedCount = 0

  constructor(partitions: ReadonlyMap<number, Partition>, shardHeapBytes: number) {
    this.partitions = partitions
    this.perShard = Math.floor(shardHeapBytes / heapBytesPerProducer)
    this.perPartition = Math.ceil(this.perShard * producersOfPartition)
    this.room = this.perShard
  }

  /** Whether the partition may remember one more producer. Forgets silent ones if that is needed. */
  admits(partition: Partition, nowMs: number): boolean {
    if (partition.producers.producerCount >= this.perPartition && !this.evictFrom(partition, nowMs)) return false
    const count = partition.producers.producerCount
    if (count >= this.room && !this.evict(count, nowMs)) return false
    this.room--
    return true
  }

  private evictFrom(partition: Partition, nowMs: number): boolean {
    if (!partition.maySearchProducers(nowMs, searchIntervalMs)) return false
    expireLongestSilent([partition], this.perPartition, nowMs)
    return partition.producers.producerCount < this.perPartition
  }

  /** For more than `least`. */
  private evict(least: number, nowMs: number): boolean {
    if (nowMs < this.nextSearchMs) return false
    this.room = this.perShard - this.count()
    if (this.room > least) return true
    this.nextSearchMs = nowMs + searchIntervalMs
    expireLongestSilent([...this.partitions.values()], this.perShard, nowMs)
    this.room = this.perShard - this.count()
    return this.room > least
  }

  get isFull(): boolean {
    return this.room <= 0
  }

  /** A follower learns of producers without being asked. They take room from the partitions that this shard leads. */
  recount(nowMs: number): void {
    this.evict(0, nowMs)
  }

  private count(): number {
    let count = 0
    for (const { producers } of this.partitions.values()) count += producers.producerCount
    return count
  }

  /**
   * A partition was opened with the producers that its files name. More than the limit come from a release without
   * limits, or from a shard with a larger heap: then the partitions with the most keep only the newest.
   */
  opened({ producers }: Partition): void {
    this.room -= producers.producerCount
    this.storedCount += producers.producerCount
    // New producers may have taken the room while this partition was unopened. That costs no active one its place.
    if (this.storedCount <= this.perShard || producers.producerCount === 0) return
    for (let most = this.perPartition; this.room < 0; most >>= 1) {
      for (const partition of this.partitions.values()) partition.keepNewestProducers(most)
      this.room = this.perShard - this.count()
    }
  }
}

/** Forgets those silent for `activeProducerMs`, the longest silent first, until an eighth of `limit` is free. */
function expireLongestSilent(partitions: readonly Partition[], limit: number, nowMs: number): void {
  const silences = Float64Array.from(partitions.flatMap(({ producers }) => producers.silences(nowMs))).sort()
  const minMs = silences[Math.floor((limit * 7) / 8)] ?? 0
  for (const partition of partitions) partition.expireProducers(nowMs, Math.max(minMs, activeProducerMs))
}
