/**
 * Where the batches of one partition lie in the journal's memory: one extent a batch, in offset order.
 * Runs on: shard worker. Touches: nothing but its own arrays.
 * Circular typed arrays, because a shard holds up to some hundred thousand of them and adds one per batch.
 */
import { assert } from '#core/base/errors/assert.js'

const initialSize = 8
/** Shared until the first batch, because most of very many partitions are idle. */
const noFloats = new Float64Array(0)
const noIntegers = new Uint32Array(0)

export class ExtentIndex {
  private baseOffsets = noFloats
  private positions = noFloats
  private maxTimestamps = noFloats
  private lengths = noIntegers
  private counts = noIntegers
  /** The bytes of all batches up to the end of this one, since the first that was ever added. */
  private endBytes = noFloats
  private addedBytes = 0
  private first = 0
  /** Extents, resident and perhaps settled. */
  count = 0
  /** The first `settledCount` of them are settled. */
  settledCount = 0

  /**
   * `recordCount` is what the batch takes of the offsets. What lies below the floor goes when its place is needed: of a
   * partition that nobody reads nothing else would drop it.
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
    if (this.count === this.lengths.length) this.grow()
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

  /** The bytes of the extents `first` to `last`, without adding them up: many fetches may ask after each commit. */
  bytesBetween(first: number, last: number): number {
    return this.endBytes[this.slot(last)]! - this.endBytes[this.slot(first)]! + this.lengthAt(first)
  }

  /** Forgets the extents whose memory is below the floor. */
  trimBelow(floorPosition: number): void {
    while (this.count > 0 && this.positionAt(0) < floorPosition) {
      // What the floor has passed is settled: the journal's head went first.
      assert(this.settledCount > 0, 'an unsettled extent is overwritten')
      this.first = (this.first + 1) & (this.lengths.length - 1)
      this.count--
      this.settledCount--
    }
  }

  /** Forgets the extents below `offset`, which are settled. */
  trimBelowOffset(offset: number): void {
    const last = this.find(offset - 1)
    if (last >= 0) this.trimBelow(this.positionAt(last) + 1)
  }

  clear(): void {
    this.count = 0
    this.settledCount = 0
  }

  /** All slots are taken: copied whole, because a closure for each element takes milliseconds (measured: 20 times). */
  private grow(): void {
    const size = Math.max(initialSize, this.lengths.length * 2)
    this.baseOffsets = unrolled(this.baseOffsets, this.first, new Float64Array(size))
    this.positions = unrolled(this.positions, this.first, new Float64Array(size))
    this.maxTimestamps = unrolled(this.maxTimestamps, this.first, new Float64Array(size))
    this.lengths = unrolled(this.lengths, this.first, new Uint32Array(size))
    this.counts = unrolled(this.counts, this.first, new Uint32Array(size))
    this.endBytes = unrolled(this.endBytes, this.first, new Float64Array(size))
    this.first = 0
  }
}

/** Puts a full circle that begins at `first` at the beginning of `into`, which it returns. */
function unrolled<Elements extends Float64Array | Uint32Array>(
  from: Elements,
  first: number,
  into: Elements,
): Elements {
  into.set(from.subarray(first))
  into.set(from.subarray(0, first), from.length - first)
  return into
}
