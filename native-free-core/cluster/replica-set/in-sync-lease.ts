/**
 * How long a follower may count itself as in sync. Its leader renews that with every `inSync` message.
 * Runs on: shard worker. Touches: nothing.
 */
import { inSyncMs } from './followers.js'

export class InSyncLease {
  private sinceMs = 0
  private untilMs = Number.NEGATIVE_INFINITY

  holds(nowMs: number): boolean {
    return nowMs < this.untilMs
  }

  hasHeldFor(durationMs: number, nowMs: number): boolean {
    return this.holds(nowMs) && nowMs - this.sinceMs >= durationMs
  }

  renew(nowMs: number): void {
    if (!this.holds(nowMs)) this.sinceMs = nowMs
    this.untilMs = Math.max(this.untilMs, nowMs + inSyncMs)
  }

  /** Extends the lease, because a quiet leader sends no renewals. */
  extendTo(timeMs: number): void {
    this.untilMs = timeMs
  }

  /** Undoes `extendTo`, as if the last renewal had arrived at `renewedMs`. */
  limitTo(renewedMs: number): void {
    this.untilMs = Math.min(this.untilMs, renewedMs + inSyncMs)
  }
}
