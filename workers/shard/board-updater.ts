/**
 * Keeps the shard's board up to date: refreshes changed partitions promptly, and the others in rotation.
 * Runs on: shard worker. Touches: the board, partitions (reads).
 */
import { PartitionBoard } from '#core/threads/mailbox/partition-board.js'
import { readCost } from './counts/header-walk.js'
import { counterOf } from './counts/record-counter.js'
import type { Partition } from './partition.js'

/** A step runs ten times a second and takes up to 0.3 ms. */
const changesPerStep = 2000
/** Reviews find deleted partitions, and sizes that changed without a commit. */
const reviewsPerStep = 200
/** For counting the records of partitions with gaps. The next step goes on from there. */
const countBytesPerStep = 6 * readCost

export class BoardUpdater {
  /**
   * Counts changes to partitions that have producers. While it stays the same, no producer or transaction has appeared.
   */
  changesWithProducers = 0
  private readonly board: PartitionBoard
  private readonly partitions: ReadonlyMap<number, Partition>
  private readonly shown: (Partition | undefined)[] = []
  private readonly slots = new Map<Partition, number>()
  private readonly free: number[] = []
  private readonly changed = new Set<Partition>()
  private nextReview = 0
  private readonly budget = { bytes: 0 }

  constructor(memory: SharedArrayBuffer, partitions: ReadonlyMap<number, Partition>) {
    this.board = new PartitionBoard(memory)
    this.partitions = partitions
  }

  /** Call it after each commit that includes the partition. */
  note(partition: Partition): void {
    this.changed.add(partition)
    if (partition.producers.producerCount > 0) this.changesWithProducers++
  }

  step(): void {
    this.budget.bytes = countBytesPerStep
    let count = 0
    for (const partition of this.changed) {
      if (count++ === changesPerStep) break
      this.changed.delete(partition)
      if (this.isOpen(partition)) this.show(partition)
    }
    for (let left = Math.min(reviewsPerStep, this.shown.length); left > 0; left--) this.review()
  }

  private isOpen(partition: Partition): boolean {
    return this.partitions.get(partition.identity.partitionId) === partition
  }

  private review(): void {
    const slot = this.nextReview
    this.nextReview = (slot + 1) % this.shown.length
    const partition = this.shown[slot]
    if (partition === undefined) return
    if (this.isOpen(partition)) return this.show(partition)
    this.board.clear(slot)
    this.shown[slot] = undefined
    this.slots.delete(partition)
    this.free.push(slot)
  }

  private show(partition: Partition): void {
    const slot = this.slots.get(partition) ?? this.takeSlot(partition)
    if (slot < 0) return
    const [figures, counter] = [partition.figures(), counterOf(partition)]
    const { records, isExact } = counter.count(figures.logStartOffset, figures.highWatermark, this.budget)
    this.board.write(slot, partition.identity.partitionId, figures, { records, isExact, gaps: counter.appendedGaps })
  }

  /** Returns -1 if the board is full, in which case the partition's figures aren't published. */
  private takeSlot(partition: Partition): number {
    const slot = this.free.pop() ?? this.shown.length
    if (slot === this.board.capacity) return -1
    this.shown[slot] = partition
    this.slots.set(partition, slot)
    return slot
  }
}
