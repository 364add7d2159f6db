/**
 * Searches through long lists: one at a time, each sender in turn, and a limited number waiting.
 * Runs on: front-end threads. Touches: nothing.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { FairSemaphore } from '#core/base/queues/fair-semaphore.js'

export class Searches {
  private readonly slot = new FairSemaphore(1)
  private readonly maxWaiting: number

  /** `maxWaiting` applies to each sender. */
  constructor(maxWaiting: number = fixedLimits.waitingSearches) {
    this.maxWaiting = maxWaiting
  }

  /** `sender` is as `senderOf` returns it. Rejects with THROTTLING_QUOTA_EXCEEDED. */
  async run<Found>(sender: unknown, search: () => Promise<Found>): Promise<Found> {
    if (this.slot.waitingCountOf(sender) < this.maxWaiting) return this.slot.run(sender, search)
    throw new StreamBusError('THROTTLING_QUOTA_EXCEEDED', `${this.maxWaiting} searches of this principal wait already`)
  }
}
