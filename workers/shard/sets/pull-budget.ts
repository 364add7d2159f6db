/**
 * Throttles what a shard pulls from other brokers, so that producers keep most of the disk and of the journal.
 * Runs on: shard worker. Touches: the background budget.
 */
import type { BackgroundBudget } from '#core/threads/mailbox/background-budget.js'
import type { SetHost } from './set-context.js'

/** A throttled shard checks again at its next tick, and may make up for that wait. */
const burstMs = 50

export class PullBudget {
  pulledBytes = 0
  private bytesPerSecond: number
  private readonly shard: SetHost
  private readonly shared: BackgroundBudget | undefined
  private paidUntilMs = 0

  constructor(shard: SetHost, bytesPerSecond: number, shared: BackgroundBudget | undefined) {
    this.shared = shared
    this.shard = shard
    this.bytesPerSecond = bytesPerSecond
  }

  set(bytesPerSecond: number): void {
    this.bytesPerSecond = bytesPerSecond
  }

  mayPull(nowMs: number): boolean {
    const { journal, settler, gate, unopened } = this.shard
    // A request names open partitions only, so no answer could complete it.
    if (unopened.size > 0) return false
    const isCrowded = journal.usedBytes > journal.lapBytes / 2
    // With a high settleStartPercent, nothing else would free space.
    if (isCrowded) settler.settleUpTo(journal.committedPosition)
    return nowMs >= this.paidUntilMs && !isCrowded && !gate.reserve.isExhausted
  }

  pulled(sizeBytes: number, nowMs: number): void {
    this.pulledBytes += sizeBytes
    this.paidUntilMs = Math.max(this.paidUntilMs, nowMs - burstMs) + (1000 * sizeBytes) / this.bytesPerSecond
    const pauseMs = this.shared?.spend('catch-up', sizeBytes, this.paidUntilMs - nowMs) ?? 0
    if (pauseMs >= 1) this.paidUntilMs = nowMs + pauseMs
  }
}
