/**
 * Shrinks the background budget when producers' commits take much longer than they do without background work.
 * Runs on: shard worker. Touches: the budget.
 *
 * A commit's time includes the wait for a core after the disk has answered, so it shows a lack of either.
 */
import type { BackgroundBudget } from '#core/threads/mailbox/background-budget.js'

const harmlessMs = 1
const slowFactor = 1.5
/** How far one window moves the usual time. It also moves during background work, because the load may change. */
const [calmStep, busyStep] = [1.2, 1.01]
/** This share of the windows has a longer commit than the usual time. */
const unusualShare = 0.2

export class ProducerWaits {
  private readonly budget: BackgroundBudget
  private hasProducers = false
  private longestMs = 0
  private usualMs = 0

  constructor(budget: BackgroundBudget) {
    this.budget = budget
  }

  produced(): void {
    this.hasProducers = true
  }

  committed(durationMs: number): void {
    if (durationMs > this.longestMs) this.longestMs = durationMs
  }

  /** Call it about ten times a second. */
  endWindow(): void {
    const { budget, longestMs, hasProducers } = this
    this.hasProducers = false
    this.longestMs = 0
    if (!hasProducers || longestMs === 0) return
    const { isInUse } = budget
    this.usualMs ||= longestMs
    if (isInUse && longestMs > Math.max(harmlessMs, slowFactor * this.usualMs)) budget.shrink()
    this.usualMs *= (isInUse ? busyStep : calmStep) ** (Number(longestMs > this.usualMs) - unusualShare)
  }
}
