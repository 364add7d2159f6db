/**
 * Limits how many calls run at once.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
export class Slots {
  private freeCount: number
  private readonly waiting: (() => void)[] = []

  constructor(count: number) {
    this.freeCount = count
  }

  /** Returns undefined if a slot was free, or a promise that resolves when one is. */
  take(): Promise<void> | undefined {
    if (this.freeCount > 0) {
      this.freeCount--
      return undefined
    }
    return new Promise((resolve) => {
      this.waiting.push(resolve)
    })
  }

  /** Passes the slot to the caller that has waited longest. */
  giveBack(): void {
    const next = this.waiting.shift()
    if (next === undefined) this.freeCount++
    else next()
  }
}
