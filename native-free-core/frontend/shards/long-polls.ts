/**
 * Fetches that wait for records of one shard: how much of the reply ring those in the shard have reserved, and which
 * wait here for room there. Each client's next one gets its turn before any client's second.
 * Runs on: front-end threads. Touches: nothing.
 */
export class LongPolls<Fetch> {
  parkedBytes = 0
  /** By client; the first is served next. */
  private readonly queues = new Map<unknown, Set<Fetch>>()

  get hasWaiting(): boolean {
    return this.queues.size > 0
  }

  add(client: unknown, fetch: Fetch): void {
    const queue = this.queues.get(client)
    if (queue === undefined) this.queues.set(client, new Set([fetch]))
    else queue.add(fetch)
  }

  /** Whether it was waiting here. */
  delete(client: unknown, fetch: Fetch): boolean {
    const queue = this.queues.get(client)
    if (queue?.delete(fetch) !== true) return false
    if (queue.size === 0) this.queues.delete(client)
    return true
  }

  shift(): Fetch | undefined {
    for (const [client, queue] of this.queues) {
      const [fetch] = queue
      queue.delete(fetch!)
      // Behind the other clients.
      this.queues.delete(client)
      if (queue.size > 0) this.queues.set(client, queue)
      return fetch
    }
    return undefined
  }
}
