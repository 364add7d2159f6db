/**
 * Says when long work should pause, so that its thread can serve others: after about a millisecond.
 * Runs on: shard workers. Touches: itself.
 */

/** An item is one map lookup. A pass over an array counts a tenth of an item per element. */
const itemsPerPiece = 5000

/** Returns the cost of a record with these names in its key. It keeps a piece to at most about 100 KiB of keys. */
export function itemsOfRecord(group: string, memberId = ''): number {
  return 10 + (group.length + memberId.length) / 6
}

export class Pace {
  private items = 0

  /** Counts the work done, and returns true if it is time to pause. */
  isDue(items: number): boolean {
    this.items += items
    if (this.items < itemsPerPiece) return false
    this.items = 0
    return true
  }
}
