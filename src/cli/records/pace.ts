/**
 * Limits the record rate evenly, without bursts.
 * Runs on: main. Touches: a timer.
 */

const maxLateMs = 100

/** Lets records pass at an even rate. After a delay, it catches up by at most `maxLateMs`. */
export class Pace {
  private readonly intervalMs: number
  private dueMs = performance.now()

  constructor(recordsPerSecond: number) {
    this.intervalMs = 1000 / recordsPerSecond
  }

  async next(): Promise<void> {
    const nowMs = performance.now()
    const aheadMs = this.dueMs - nowMs
    this.dueMs = Math.max(this.dueMs, nowMs - maxLateMs) + this.intervalMs
    if (aheadMs >= 1) await new Promise((resolve) => setTimeout(resolve, aheadMs))
  }
}
