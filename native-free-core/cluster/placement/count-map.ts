/**
 * Counting and choosing, for the code that spreads copies and leaders.
 * Runs on: every thread. Touches: nothing.
 */

export class CountMap<Key = number> {
  private readonly counts = new Map<Key, number>()

  constructor(keys: Iterable<Key> = []) {
    for (const key of keys) this.add(key)
  }

  of(key: Key): number {
    return this.counts.get(key) ?? 0
  }

  add(key: Key, count = 1): void {
    this.counts.set(key, this.of(key) + count)
  }
}

type Costs = readonly (number | boolean)[]

/** The first item with the lowest costs. Later costs break ties of earlier ones, and false is lower than true. */
export function cheapest<Item>(items: readonly Item[], costsOf: (item: Item, at: number) => Costs): Item | undefined {
  let best: { item: Item; costs: Costs } | undefined
  for (const [at, item] of items.entries()) {
    const costs = costsOf(item, at)
    if (best === undefined || isLower(costs, best.costs)) best = { item, costs }
  }
  return best?.item
}

function isLower(costs: Costs, others: Costs): boolean {
  const at = costs.findIndex((cost, index) => cost !== others[index])
  return at >= 0 && costs[at]! < others[at]!
}
