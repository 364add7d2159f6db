/**
 * Decides how long a compaction pauses between its slices, by its setting and by the background budget.
 * Runs on: job workers. Touches: the budget.
 */
import type { BackgroundBudget } from '#core/threads/mailbox/background-budget.js'

/** Sorting small keys takes much time for few bytes. In the budget, a busy core counts as about 64 MiB/s. */
const bytesPerBusyMs = 64 * 1024
/** A thread that was paused or kept waiting must not sleep many times as long afterwards. */
const maxBusyMs = 50

export class CompactionPace {
  private readonly budget: BackgroundBudget
  /** Pauses that were too short for a timer add up. */
  private owedMs = 0

  constructor(budget: BackgroundBudget) {
    this.budget = budget
  }

  /** Returns 0, or at least 1 ms. */
  pauseMsAfter(handledBytes: number, busyMs: number, bytesPerSecond: number): number {
    const ownPauseMs = Math.max(0, this.owedMs + (1000 * handledBytes) / bytesPerSecond - busyMs)
    const costBytes = Math.max(handledBytes, Math.min(busyMs, maxBusyMs) * bytesPerBusyMs)
    const pauseMs = this.budget.spend('compaction', costBytes, ownPauseMs)
    // A timer drops the fraction.
    const wholeMs = Math.floor(pauseMs)
    this.owedMs = Math.max(0, ownPauseMs - wholeMs)
    return wholeMs
  }
}
