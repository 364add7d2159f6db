/**
 * Fetches that wait for records of one shard: how much of the reply ring those in the shard have reserved, and which
 * wait here for room there. Each client's next one gets its turn before any client's second.
 * Runs on: front-end threads. Touches: nothing.
 */
export class LongPolls<Fetch> {
  parkedBytes = 0
  /** By client; the first is served next. */
  private readonly lines = new Map<unknown, Set<Fetch>>()

  get hasWaiting(): boolean {
    return this.lines.size > 0
  }

  add(client: unknown, fetch: Fetch): void {
    const line = this.lines.get(client)
    if (line === undefined) this.lines.set(client, new Set([fetch]))
    else line.add(fetch)
  }

  /** Whether it was waiting here. */
  delete(client: unknown, fetch: Fetch): boolean {
    const line = this.lines.get(client)
    if (line?.delete(fetch) !== true) return false
    if (line.size === 0) this.lines.delete(client)
    return true
  }

  shift(): Fetch | undefined {
    for (const [client, line] of this.lines) {
      const [fetch] = line
      line.delete(fetch!)
      // Behind the other clients.
      this.lines.delete(client)
      if (line.size > 0) this.lines.set(client, line)
      return fetch
    }
    return undefined
  }
}
