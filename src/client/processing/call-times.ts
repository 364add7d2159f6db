/**
 * Tracks how long the oldest unfinished call of the program's handler has run. One call may hang while others make
 * progress.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */

/** Calls that begin within one step share a counter, so a record needs no entry of its own. */
const stepMs = 100

export class CallTimes {
  /** Unfinished calls by the step in which they began. */
  private readonly counts = new Map<number, number>()

  /** Returns what to pass to `end`. */
  begin(nowMs: number): number {
    const step = Math.ceil(nowMs / stepMs)
    this.counts.set(step, (this.counts.get(step) ?? 0) + 1)
    return step
  }

  end(step: number): void {
    this.counts.set(step, this.counts.get(step)! - 1)
  }

  /**
   * The result may be up to one step too low. Call this regularly, because it also drops the counters of finished
   * calls.
   */
  longestMs(nowMs: number): number {
    let longestMs = 0
    for (const [step, count] of this.counts) {
      if (count === 0) this.counts.delete(step)
      else longestMs = Math.max(longestMs, Math.floor(nowMs - step * stepMs))
    }
    return longestMs
  }
}
