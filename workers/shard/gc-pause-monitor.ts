/**
 * Measures how long each garbage collection pauses a shard's thread. A shard blocks instead of running its event loop,
 * so it gives the loop an occasional turn for this observer and for V8's own tasks.
 * Runs on: shard worker. Touches: the event loop.
 */
import { PerformanceObserver, type PerformanceEntry } from 'node:perf_hooks'
import { setImmediate } from 'node:timers/promises'

/** A turn takes 0.02 ms. */
const intervalMs = 1000

export class GcPauseMonitor {
  private readonly onPause: (pauseMs: number) => void
  private readonly observer = new PerformanceObserver((list) => this.report(list.getEntries()))
  private nextMs = 0

  /**
   * `onPause` is called for each collection within a second or two, provided that `turn` is called whenever it is due.
   */
  constructor(onPause: (pauseMs: number) => void) {
    this.onPause = onPause
    this.observer.observe({ entryTypes: ['gc'] })
  }

  isDue(nowMs: number): boolean {
    return nowMs >= this.nextMs
  }

  /** Gives the event loop one turn. */
  async turn(nowMs: number): Promise<void> {
    this.nextMs = nowMs + intervalMs
    await setImmediate()
    this.report(this.observer.takeRecords())
  }

  private report(entries: readonly PerformanceEntry[]): void {
    for (const { duration } of entries) this.onPause(duration)
  }
}
