/**
 * Repeats a round of work, one at a time. A failure is logged once, and tried again.
 * Runs on: the operator. Touches: a timer, the log.
 */
import { messageOf } from './reporter.js'

const retryMs = 2000

export class Poller {
  /** Resolves after `close`, when the last round has ended. */
  readonly closed: Promise<void>
  private isOpen = true
  private state = ''
  private wake: () => void = () => undefined

  /** `round` returns the time until the next one. */
  constructor(round: () => Promise<number>, warn: (message: string) => void) {
    this.closed = this.run(round, warn)
  }

  /** Starts the next round early if `state` differs from the last call. */
  notify(state: string): void {
    if (state === this.state) return
    this.state = state
    this.wake()
  }

  close(): void {
    this.isOpen = false
    this.wake()
  }

  private async run(round: () => Promise<number>, warn: (message: string) => void): Promise<void> {
    let failure: string | undefined
    while (this.isOpen) {
      const woken = new Promise<void>((resolve) => (this.wake = resolve))
      const outcome = await round().catch(messageOf)
      if (typeof outcome === 'string' && outcome !== failure) warn(outcome)
      failure = typeof outcome === 'string' ? outcome : undefined
      const timer = setTimeout(this.wake, typeof outcome === 'string' ? retryMs : outcome)
      await woken
      clearTimeout(timer)
    }
  }
}
