/**
 * Searches through long lists: one at a time, each sender in turn, and a limited number waiting.
 * Runs on: front-end threads. Touches: nothing.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { RoundRobinQueue } from '#core/base/queues/round-robin-queue.js'

export class Searches {
  private readonly waiting = new RoundRobinQueue<() => void>(() => 1)
  private readonly maxWaiting: number
  private isBusy = false

  /** `maxWaiting`: of one sender. */
  constructor(maxWaiting: number = fixedLimits.waitingSearches) {
    this.maxWaiting = maxWaiting
  }

  /** `sender` is as `senderOf` returns it. Rejects with THROTTLING_QUOTA_EXCEEDED. */
  async run<Found>(sender: unknown, search: () => Promise<Found>): Promise<Found> {
    await this.turnOf(sender)
    try {
      return await search()
    } finally {
      this.isBusy = false
      this.startNext()
    }
  }

  private turnOf(sender: unknown): Promise<void> {
    if (this.waiting.sizeBytesOf(sender) >= this.maxWaiting) {
      const what = `${this.maxWaiting} searches of this principal wait already`
      throw new StreamBusError('THROTTLING_QUOTA_EXCEEDED', what)
    }
    return new Promise((start) => {
      this.waiting.push(sender, start)
      this.startNext()
    })
  }

  private startNext(): void {
    const next = this.waiting.peek()
    if (this.isBusy || next === undefined) return
    this.isBusy = true
    this.waiting.shift()
    next()
  }
}
