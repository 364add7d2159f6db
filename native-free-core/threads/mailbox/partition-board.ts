/**
 * What a shard reports about each of its partitions: offsets, sizes, bytes appended. Any thread can read it without
 * asking the shard, so lists of thousands of topics cost producers nothing.
 * Runs on: a shard worker (writes), front-end threads (read). Touches: the shard's board, which is shared memory.
 *
 *  byte 0              64
 *  +---------+---------+------------------------------ - -
 *  | slots   | unused  | slots: 8 float64 each            slots: how many were used so far
 *  +---------+---------+------------------------------ - -
 *
 * No single number is torn, but a slot's numbers can be from different moments, up to a second old. They are for
 * display and for the balancer's estimates. Nothing that must be exact may depend on them.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'

const headerBytes = 64
const numbersPerSlot = 8
/** Positions in a slot. The first number is 0 in a free slot. */
const [idAt, recordsAt, endAt, sizeAt, appendedAt, oldestAt, boundAt, gapsAt] = [0, 1, 2, 3, 4, 5, 6, 7]

/** A partition as its board has it. */
export interface PartitionFigures {
  readonly logStartOffset: number
  readonly highWatermark: number
  readonly sizeBytes: number
  /** Since the shard started. */
  readonly appendedBytes: number
  /** The largest timestamp in the oldest segment, from which retention.ms counts. -1 if there is none. */
  readonly oldestMs: number
}

export interface PartitionCounts {
  readonly records: number
  /** Otherwise `records` is an upper bound. */
  readonly isExact: boolean
  /** The offsets without records that were appended since the shard started. */
  readonly gaps: number
}

/** Only as much of the memory is used as the partitions need. */
export function createBoard(partitions: number = fixedLimits.partitions): SharedArrayBuffer {
  return new SharedArrayBuffer(headerBytes + partitions * numbersPerSlot * 8)
}

export class PartitionBoard {
  readonly capacity: number
  private readonly used: Int32Array
  private readonly numbers: Float64Array

  constructor(memory: SharedArrayBuffer) {
    this.used = new Int32Array(memory, 0, 1)
    this.numbers = new Float64Array(memory, headerBytes)
    this.capacity = this.numbers.length / numbersPerSlot
  }

  /** Slots from here on were never used. */
  get slotCount(): number {
    return Atomics.load(this.used, 0)
  }

  write(slot: number, partitionId: number, figures: PartitionFigures, counts: PartitionCounts): void {
    const { numbers } = this
    const at = slot * numbersPerSlot
    numbers[at + endAt] = figures.highWatermark
    numbers[at + sizeAt] = figures.sizeBytes
    numbers[at + appendedAt] = figures.appendedBytes
    numbers[at + oldestAt] = figures.oldestMs
    numbers[at + recordsAt] = counts.records
    numbers[at + boundAt] = Number(!counts.isExact)
    numbers[at + gapsAt] = counts.gaps
    numbers[at + idAt] = partitionId + 1
    if (slot >= this.slotCount) Atomics.store(this.used, 0, slot + 1)
  }

  clear(slot: number): void {
    this.numbers[slot * numbersPerSlot + idAt] = 0
  }

  /** Returns -1 if the slot is free. */
  partitionIdAt(slot: number): number {
    return this.numbers[slot * numbersPerSlot + idAt]! - 1
  }

  highWatermarkAt(slot: number): number {
    return this.numbers[slot * numbersPerSlot + endAt]!
  }

  recordsAt(slot: number): number {
    return this.numbers[slot * numbersPerSlot + recordsAt]!
  }

  /** Whether `recordsAt` is only an upper bound. */
  isBoundAt(slot: number): boolean {
    return this.numbers[slot * numbersPerSlot + boundAt] === 1
  }

  appendedGapsAt(slot: number): number {
    return this.numbers[slot * numbersPerSlot + gapsAt]!
  }

  sizeBytesAt(slot: number): number {
    return this.numbers[slot * numbersPerSlot + sizeAt]!
  }

  appendedBytesAt(slot: number): number {
    return this.numbers[slot * numbersPerSlot + appendedAt]!
  }

  oldestMsAt(slot: number): number {
    return this.numbers[slot * numbersPerSlot + oldestAt]!
  }
}
