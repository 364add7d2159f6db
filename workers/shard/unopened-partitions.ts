/**
 * Partitions that belong to a shard, but whose logs it has not opened yet. Opening one takes dozens of system calls, so
 * a turn opens only a few: first those that requests and replica sets wait for, then the others.
 * Runs on: shard worker. Touches: nothing itself; Placement opens them.
 *
 * No request is ever answered from here. A request waits until its partition is open, so its answer comes from the
 * files.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'

export interface UnopenedPartition {
  readonly topicId: Uuid
  /** Undefined if the partition has one copy. */
  readonly setId: number | undefined
  /** According to the recovery point. The log may go further. */
  readonly endOffset: number
  /** If it fails, the shard is offline and the partition stays unknown to it. */
  open(): void
}

/** Opening one takes up to a millisecond, and no request is answered meanwhile. */
const openedAtOnce = 16

export class UnopenedPartitions {
  private readonly byId = new Map<number, UnopenedPartition>()
  private readonly recordsBySet = new Map<number | undefined, number>()
  private allowance = 0

  get size(): number {
    return this.byId.size
  }

  has(partitionId: number): boolean {
    return this.byId.has(partitionId)
  }

  ids(): Iterable<number> {
    return this.byId.keys()
  }

  values(): Iterable<UnopenedPartition> {
    return this.byId.values()
  }

  /** The sum of the end offsets, for the figures that copies report. */
  recordsOf(setId: number): number {
    return this.recordsBySet.get(setId) ?? 0
  }

  add(partitionId: number, partition: UnopenedPartition): void {
    this.byId.set(partitionId, partition)
    this.count(partition.setId, partition.endOffset)
  }

  /** Lets `tryOpen` open a few more. */
  renewAllowance(): void {
    this.allowance = openedAtOnce
  }

  /**
   * Returns false if the partition is still unopened; try again in the next turn. Returns true for any id that isn't
   * listed here.
   */
  tryOpen(partitionId: number): boolean {
    if (!this.byId.has(partitionId)) return true
    if (this.allowance === 0) return false
    this.allowance--
    this.open(partitionId)
    return true
  }

  /** Spends what is left of the allowance on partitions that nobody has asked for. */
  openNext(): void {
    for (const partitionId of this.byId.keys()) if (!this.tryOpen(partitionId)) return
  }

  /** Opens the partition regardless of the allowance. */
  open(partitionId: number): void {
    const partition = this.byId.get(partitionId)
    if (partition === undefined) return
    this.byId.delete(partitionId)
    this.count(partition.setId, -partition.endOffset)
    partition.open()
  }

  private count(setId: number | undefined, records: number): void {
    this.recordsBySet.set(setId, (this.recordsBySet.get(setId) ?? 0) + records)
  }
}
