/**
 * Sorts long lists without holding the thread: a few milliseconds a turn.
 * Runs on: front-end threads. Touches: nothing.
 */

/** Returns undefined if there is time left in this turn, or else a promise to wait for. */
export type YieldIfDue = () => Promise<void> | undefined

/** This many items are sorted in one go, which takes 0.5 ms for strings. */
const runLength = 1024
const stepsPerLook = 2048

export async function sortInSlices<Item>(
  items: readonly Item[],
  compare: (one: Item, other: Item) => number,
  rest: YieldIfDue,
): Promise<readonly Item[]> {
  let runs: Item[][] = []
  for (let at = 0; at < items.length; at += runLength) {
    runs.push(items.slice(at, at + runLength).sort(compare))
    await rest()
  }
  while (runs.length > 1) {
    const longer: Item[][] = []
    for (let index = 0; index < runs.length; index += 2) {
      const [one, other] = [runs[index]!, runs[index + 1]]
      longer.push(other === undefined ? one : await merge(one, other, compare, rest))
    }
    runs = longer
  }
  return runs[0] ?? []
}

async function merge<Item>(
  one: readonly Item[],
  other: readonly Item[],
  compare: (one: Item, other: Item) => number,
  rest: YieldIfDue,
): Promise<Item[]> {
  const merged: Item[] = []
  let [a, b] = [0, 0]
  while (a < one.length && b < other.length) {
    merged.push(compare(one[a]!, other[b]!) <= 0 ? one[a++]! : other[b++]!)
    if (merged.length % stepsPerLook === 0) await rest()
  }
  while (a < one.length) merged.push(one[a++]!)
  while (b < other.length) merged.push(other[b++]!)
  return merged
}

/** Finds the first of very many items without sorting all. */
export class TopK<Item> {
  private readonly most: number
  private readonly compare: (one: Item, other: Item) => number
  private readonly kept: Item[] = []
  /** Items that sort after this one can be ignored. */
  private last: Item | undefined

  constructor(most: number, compare: (one: Item, other: Item) => number) {
    this.most = most
    this.compare = compare
  }

  add(item: Item): void {
    if (this.last !== undefined && this.compare(item, this.last) >= 0) return
    this.kept.push(item)
    if (this.kept.length === 2 * this.most) this.last = this.sorted()[this.most - 1]
  }

  sorted(): readonly Item[] {
    this.kept.sort(this.compare)
    if (this.kept.length > this.most) this.kept.length = this.most
    return this.kept
  }
}
