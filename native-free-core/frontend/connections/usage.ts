/**
 * What the connections of one principal hold in memory, or those of all together: their fetches and subscriptions.
 * Runs on: front-end threads. Touches: nothing.
 */
export class Usage {
  fetches = 0
  subscriptions = 0
  /** Undefined if this is the total for all connections. */
  private readonly all: Usage | undefined

  constructor(all?: Usage) {
    this.all = all
  }

  addFetches(count: number): void {
    this.fetches += count
    this.all?.addFetches(count)
  }

  addSubscriptions(count: number): void {
    this.subscriptions += count
    this.all?.addSubscriptions(count)
  }

  /** Returns whether one more would exceed the limit. One principal may use half of the total. */
  isFull(what: 'fetches' | 'subscriptions', most: number): boolean {
    if (this.all === undefined) return this[what] >= most
    return this.all[what] >= most || this[what] >= most / 2
  }
}
