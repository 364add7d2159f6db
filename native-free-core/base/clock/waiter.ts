/**
 * Lets one task sleep until it is woken, its time is up, or it is cancelled.
 * Runs on: threads with an event loop. Touches: one timer, while it waits.
 */
import { assert } from '../errors/assert.js'

export interface Timers {
  /** Milliseconds of a clock that never goes back. */
  nowMs(): number
  /** Returns a function that cancels the timer. Simulated loops may return nothing. */
  after(delayMs: number, task: () => void): (() => void) | undefined
}

export class Waiter {
  isCancelled = false
  private readonly timers: Timers
  private resolve: ((isWoken: boolean) => void) | undefined
  private stopTimer: (() => void) | undefined

  constructor(timers: Timers) {
    this.timers = timers
  }

  get isWaiting(): boolean {
    return this.resolve !== undefined
  }

  /** Resolves with true after `wake`, and with false at `untilMs` or after `cancel`. */
  wait(untilMs = Number.POSITIVE_INFINITY): Promise<boolean> {
    assert(!this.isWaiting, 'a waiter serves one task at a time')
    if (this.isCancelled) return Promise.resolve(false)
    return new Promise((resolve) => {
      this.resolve = resolve
      const check = (): void => {
        if (this.resolve !== resolve) return
        // A timer may fire a little early, so the clock decides.
        const leftMs = untilMs - this.timers.nowMs()
        if (leftMs > 0) this.stopTimer = this.timers.after(Math.ceil(leftMs), check)
        else this.end(false)
      }
      if (untilMs !== Number.POSITIVE_INFINITY) check()
    })
  }

  /** Ends the current wait. It has no effect on later ones, so check the condition just before each `wait`. */
  wake(): void {
    this.end(true)
  }

  /** Ends the current wait and all later ones. */
  cancel(): void {
    this.isCancelled = true
    this.end(false)
  }

  private end(isWoken: boolean): void {
    this.stopTimer?.()
    this.resolve?.(isWoken)
    this.resolve = this.stopTimer = undefined
  }
}
