/**
 * Keeps retries and unauthenticated peers from flooding the log. Each warning is logged at most once a minute, and the
 * number of distinct ones is limited.
 * Runs on: peer worker. Touches: nothing.
 */

const periodMs = 60_000
const maxPerPeriod = 20

export class Warnings {
  private readonly log: (message: string) => void
  private readonly logged = new Set<string>()
  private sinceMs = performance.now()

  constructor(log: (message: string) => void) {
    this.log = log
  }

  warn(message: string): void {
    if (performance.now() - this.sinceMs > periodMs) {
      this.sinceMs = performance.now()
      this.logged.clear()
    }
    if (this.logged.has(message) || this.logged.size >= maxPerPeriod) return
    this.logged.add(message)
    this.log(message)
  }
}
