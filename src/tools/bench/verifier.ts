/**
 * Compares what was read back with what was acknowledged. Each record must appear once, intact, and in its producer's
 * order.
 * Runs on: main. Touches: memory, one bit a record.
 *
 * Every value carries its producer's tag and a number that the producer used once. A number that is missing from the
 * acknowledged offsets is lost, and a repeated one is a duplicate. A number below an earlier one from the same producer
 * and partition is out of order.
 */
import type { Sent } from './thread/thread-data.js'

export interface Verified {
  readonly lost: number
  readonly duplicated: number
  readonly outOfOrder: number
}

class Source {
  readonly seen: Uint32Array
  readonly last: Float64Array
  /** For each place: a cursor into its bounds, and the sorted bounds. */
  readonly cursors: Int32Array
  readonly bounds: readonly Float64Array[]
  acknowledgedCount = 0
  foundCount = 0

  constructor({ count, ranges }: Sent) {
    this.seen = new Uint32Array(Math.ceil(count / 32) + 1)
    this.last = new Float64Array(ranges.length).fill(-1)
    this.cursors = new Int32Array(ranges.length)
    this.bounds = ranges.map(sortedBounds)
    for (const bounds of ranges) {
      for (let at = 0; at < bounds.length; at += 2) this.acknowledgedCount += bounds[at + 1]! - bounds[at]!
    }
  }

  /** The offsets of each place must be passed in order. */
  isAcknowledged(place: number, offset: number): boolean {
    const bounds = this.bounds[place]!
    let at = this.cursors[place]!
    while (at < bounds.length && bounds[at + 1]! <= offset) at += 2
    this.cursors[place] = at
    return at < bounds.length && bounds[at]! <= offset
  }
}

/** Responses on several connections arrive in any order. Skips the sort if they arrived in log order. */
function sortedBounds(bounds: readonly number[]): Float64Array {
  const pairs = Array.from({ length: bounds.length / 2 }, (_, index) => [bounds[2 * index]!, bounds[2 * index + 1]!])
  if (pairs.some(([start], index) => index > 0 && start! < pairs[index - 1]![0]!)) pairs.sort(([a], [b]) => a! - b!)
  return Float64Array.from(pairs.flat())
}

export class Verifier {
  private readonly sources: Map<number, Source>
  private lastTag = -1
  private lastSource: Source | undefined
  private duplicated = 0
  private outOfOrder = 0

  constructor(sent: readonly Sent[]) {
    this.sources = new Map(sent.map((one) => [one.tag, new Source(one)]))
  }

  /** Counts an intact record found at an offset of a place. Each place's records must be passed in offset order. */
  found(place: number, offset: number, tag: number, number: number): void {
    if (tag !== this.lastTag) {
      this.lastTag = tag
      this.lastSource = this.sources.get(tag)
    }
    const source = this.lastSource
    // Ignore records from other producers, and numbers that were never issued.
    if (source === undefined || !(number >= 0 && number < source.seen.length * 32)) return
    const word = number >>> 5
    const bit = 1 << (number & 31)
    if ((source.seen[word]! & bit) !== 0) this.duplicated++
    else {
      source.seen[word]! |= bit
      if (number < source.last[place]!) this.outOfOrder++
      else source.last[place] = number
      if (source.isAcknowledged(place, offset)) source.foundCount++
    }
  }

  result(): Verified {
    let lost = 0
    for (const { acknowledgedCount, foundCount } of this.sources.values()) lost += acknowledgedCount - foundCount
    return { lost, duplicated: this.duplicated, outOfOrder: this.outOfOrder }
  }
}
