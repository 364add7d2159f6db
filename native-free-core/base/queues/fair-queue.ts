/**
 * A queue of work by sender, which serves the sender that has had the least so far. A sender with little work goes
 * ahead of one with a backlog of any size.
 * Runs on: front-end threads. Touches: nothing.
 *
 * Fair queueing, measured in cost: each item starts where its sender's last one ended, and the item that ends first is
 * next. A sender with nothing queued starts where the last dequeued item started, so idle senders can't save up turns.
 */
interface SenderQueue<Item> {
  readonly items: { readonly item: Item; readonly cost: number }[]
  /** Where the first item starts. */
  start: number
}

export class FairQueue<Item> {
  private readonly queues = new Map<unknown, SenderQueue<Item>>()
  /** Where the last dequeued item started. */
  private now = 0

  push(sender: unknown, item: Item, cost: number): void {
    const queue = this.queues.get(sender)
    if (queue === undefined) this.queues.set(sender, { items: [{ item, cost }], start: this.now })
    else queue.items.push({ item, cost })
  }

  /** Removes and returns the next item, if `mayGo` allows it. */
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
