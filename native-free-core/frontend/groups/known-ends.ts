/**
 * Where logs end at least, as far as this thread has seen: fetches and subscriptions tell with each answer.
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
