/**
 * Work that waits, by sender: next is that of the sender who had the least so far. Someone with little to do goes
 * ahead of someone with much, however much that is.
 * Runs on: front-end threads. Touches: nothing.
 *
 * Fair queueing: each item begins where its sender's last one ended, counted in cost, and the one that ends first is
 * next. A sender who had nothing waiting begins where the last item that was taken began: nobody saves up turns.
 */
interface Line<Item> {
  readonly items: { readonly item: Item; readonly cost: number }[]
  /** Of the first item. */
  start: number
}

export class FairLines<Item> {
  private readonly lines = new Map<unknown, Line<Item>>()
  /** Where the last item began that was taken. */
  private now = 0

  push(sender: unknown, item: Item, cost: number): void {
    const line = this.lines.get(sender)
    if (line === undefined) this.lines.set(sender, { items: [{ item, cost }], start: this.now })
    else line.items.push({ item, cost })
  }

  /** Takes the item whose turn it is, if `mayGo` says so. */
  take(mayGo: (item: Item) => boolean): Item | undefined {
    let next: [sender: unknown, line: Line<Item>] | undefined
    for (const entry of this.lines) if (next === undefined || endOf(entry[1]) < endOf(next[1])) next = entry
    if (next === undefined) return undefined
    const [sender, line] = next
    const { item, cost } = line.items[0]!
    if (!mayGo(item)) return undefined
    this.now = line.start
    line.start += cost
    line.items.shift()
    if (line.items.length === 0) this.lines.delete(sender)
    return item
  }
}

function endOf({ items, start }: Line<unknown>): number {
  return start + items[0]!.cost
}
