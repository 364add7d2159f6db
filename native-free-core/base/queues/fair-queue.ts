/**
 * Work that waits, by sender: next is that of the sender who had the least so far. Someone with little to do goes
 * ahead of someone with much, however much that is.
 * Runs on: front-end threads. Touches: nothing.
 *
 * Fair queueing: each item begins where its sender's last one ended, counted in cost, and the one that ends first is
 * next. A sender who had nothing waiting begins where the last item that was taken began: nobody saves up turns.
 */
interface SenderQueue<Item> {
  readonly items: { readonly item: Item; readonly cost: number }[]
  /** Of the first item. */
  start: number
}

export class FairQueue<Item> {
  private readonly queues = new Map<unknown, SenderQueue<Item>>()
  /** Where the last item began that was taken. */
  private now = 0

  push(sender: unknown, item: Item, cost: number): void {
    const queue = this.queues.get(sender)
    if (queue === undefined) this.queues.set(sender, { items: [{ item, cost }], start: this.now })
    else queue.items.push({ item, cost })
  }

  /** Takes the item whose turn it is, if `mayGo` says so. */
  take(mayGo: (item: Item) => boolean): Item | undefined {
    let next: [sender: unknown, queue: SenderQueue<Item>] | undefined
    for (const entry of this.queues) if (next === undefined || endOf(entry[1]) < endOf(next[1])) next = entry
    if (next === undefined) return undefined
    const [sender, queue] = next
    const { item, cost } = queue.items[0]!
    if (!mayGo(item)) return undefined
    this.now = queue.start
    queue.start += cost
    queue.items.shift()
    if (queue.items.length === 0) this.queues.delete(sender)
    return item
  }
}

function endOf({ items, start }: SenderQueue<unknown>): number {
  return start + items[0]!.cost
}
