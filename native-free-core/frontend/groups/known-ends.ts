/**
 * Lower bounds on where logs end, from the answers to this thread's fetches and subscriptions.
 * Runs on: front-end threads. Touches: nothing.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'

export class KnownEnds {
  private readonly ends = new Map<number, number>()

  /** A log never gets shorter while the broker runs. */
  saw(partitionId: number, highWatermark: number): void {
    if (highWatermark <= this.of(partitionId)) return
    // Partitions come and go, and their ids are never reused.
    if (this.ends.size > fixedLimits.partitions) this.ends.clear()
    this.ends.set(partitionId, highWatermark)
  }

  clear(): void {
    this.ends.clear()
  }

  of(partitionId: number): number {
    return this.ends.get(partitionId) ?? 0
  }
}
