/**
 * Locates one partition's batches in the journal's memory: one extent per batch, in offset order.
 * Runs on: shard worker. Touches: nothing but its own arrays.
 * It uses circular typed arrays, because a shard holds up to a few hundred thousand extents and adds one per batch.
 */
import { assert } from '#core/base/errors/assert.js'

const initialSize = 8
/** 2.5 KiB. An index of this size isn't worth shrinking. */
const keptSize = 64
/** Shared until the first batch, because most of very many partitions are idle. */
const noFloats = new Float64Array(0)
const noIntegers = new Uint32Array(0)

export class ExtentIndex {
  private baseOffsets = noFloats
  private positions = noFloats
  private maxTimestamps = noFloats
  private lengths = noIntegers
  private counts = noIntegers
  /** The running total of bytes at the end of each batch, counted from the first batch ever added. */
  private endBytes = noFloats
  private addedBytes = 0
  private first = 0
  /** The number of extents in memory, settled or not. */
  count = 0
  /** The first `settledCount` of them are settled. */
  settledCount = 0

  /**
   * `recordCount` is the number of offsets that the batch occupies. Extents below the floor are dropped when their
   * slots are needed, because nothing else would drop them in a partition that nobody reads.
   */
  push(
    baseOffset: number,
    recordCount: number,
    position: number,
    lengthBytes: number,
    maxTimestamp: number,
    floorPosition: number,
  ): void {
    if (this.count === this.lengths.length) this.trimBelow(floorPosition)
    if (this.count === this.lengths.length) this.resize(Math.max(initialSize, 2 * this.count))
    const slot = (this.first + this.count) & (this.lengths.length - 1)
    this.baseOffsets[slot] = baseOffset
    this.counts[slot] = recordCount
    this.positions[slot] = position
    this.lengths[slot] = lengthBytes
    this.maxTimestamps[slot] = maxTimestamp
    this.addedBytes += lengthBytes
    this.endBytes[slot] = this.addedBytes
    this.count++
  }

  private slot(index: number): number {
    return (this.first + index) & (this.lengths.length - 1)
  }

  baseOffsetAt(index: number): number {
    return this.baseOffsets[this.slot(index)]!
  }

  /** The offset after the batch's last. */
  endOffsetAt(index: number): number {
    const slot = this.slot(index)
    return this.baseOffsets[slot]! + this.counts[slot]!
  }

  positionAt(index: number): number {
    return this.positions[this.slot(index)]!
  }

  lengthAt(index: number): number {
    return this.lengths[this.slot(index)]!
  }

  maxTimestampAt(index: number): number {
    return this.maxTimestamps[this.slot(index)]!
  }

  /** Index of the extent that holds `offset`, or -1 when the oldest one is above it or the newest below. */
  find(offset: number): number {
    if (this.count === 0 || offset < this.baseOffsetAt(0)) return -1
    let low = 0
    let high = this.count - 1
    while (low < high) {
      const middle = (low + high + 1) >> 1
      if (this.baseOffsetAt(middle) <= offset) low = middle
      else high = middle - 1
    }
    return offset < this.endOffsetAt(low) ? low : -1
  }

  /** Returns the size of extents `first` to `last` in constant time, because many fetches may ask after each commit. */
  bytesBetween(first: number, last: number): number {
    return this.endBytes[this.slot(last)]! - this.endBytes[this.slot(first)]! + this.lengthAt(first)
  }

  /** Drops the extents whose memory is below the floor. */
  trimBelow(floorPosition: number): void {
    while (this.count > 0 && this.positionAt(0) < floorPosition) {
      // Everything below the floor is settled, because the journal's head passed it first.
      assert(this.settledCount > 0, 'an unsettled extent is overwritten')
      this.first = (this.first + 1) & (this.lengths.length - 1)
      this.count--
      this.settledCount--
    }
  }

  /** Drops the extents below `offset`, which must be settled. */
  trimBelowOffset(offset: number): void {
    const last = this.find(offset - 1)
    if (last >= 0) this.trimBelow(this.positionAt(last) + 1)
  }

  clear(): void {
    this.count = 0
    this.settledCount = 0
  }

  /** Drops the extents below the floor. If the rest fill at most an eighth of the slots, it frees most of those. */
  shrink(floorPosition: number): void {
    if (this.lengths.length <= keptSize) return
    this.trimBelow(floorPosition)
    if (8 * this.count > this.lengths.length) return
    let size = keptSize
    while (size < 2 * this.count) size *= 2
    this.resize(size)
  }

  /** `size` is a power of two. */
  private resize(size: number): void {
    this.baseOffsets = this.unrolled(this.baseOffsets, new Float64Array(size))
    this.positions = this.unrolled(this.positions, new Float64Array(size))
    this.maxTimestamps = this.unrolled(this.maxTimestamps, new Float64Array(size))
    this.lengths = this.unrolled(this.lengths, new Uint32Array(size))
    this.counts = this.unrolled(this.counts, new Uint32Array(size))
    this.endBytes = this.unrolled(this.endBytes, new Float64Array(size))
    this.first = 0
  }

  /**
   * Copies the slots in use to the start of `into`, and returns `into`. It copies in bulk, because a closure per
   * element takes milliseconds (measured: 20 times as long).
   */
  private unrolled<Elements extends Float64Array | Uint32Array>(from: Elements, into: Elements): Elements {
    const beforeWrap = from.subarray(this.first, this.first + this.count)
    into.set(beforeWrap)
    into.set(from.subarray(0, this.count - beforeWrap.length), beforeWrap.length)
    return into
  }
}
