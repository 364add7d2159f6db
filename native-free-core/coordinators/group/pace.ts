/**
 * Says when long work should pause, so that its thread can serve others: after about a millisecond.
 * Runs on: shard workers. Touches: itself.
 */

/** Look-ups in maps; a pass over an array counts a tenth for each item. */
const itemsPerPiece = 5000

/** What a record with these names in its key counts for. A piece then writes about 100 KiB of keys at most. */
export function itemsOfRecord(group: string, memberId = ''): number {
  return 10 + (group.length + memberId.length) / 6
}

export class Pace {
  private items = 0

  /** Counts what was done. True: pause now. */
  isDue(items: number): boolean {
    this.items += items
    if (this.items < itemsPerPiece) return false
    this.items = 0
    return true
  }
}
