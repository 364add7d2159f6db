/**
 * Decides when a copy of a set ticks: 25 times a second, or not at all while its set is quiet.
 * Runs on: shard worker. Touches: nothing.
 */
import { idleAfterMs, Quiescence, renewalMs } from './quiescence.js'
import { tickMs } from './set-node.js'

/** All sets tick on one grid, so that their heartbeats can share a frame. */
export function nextTickAfter(nowMs: number, intervalMs: number = tickMs): number {
  return (Math.floor(nowMs / intervalMs) + 1) * intervalMs
}

export class SetTicker {
  readonly quiescence = new Quiescence()
  /** When the next tick is due or, while the copy is quiet, the latest time at which it wakes. */
  dueMs = 0
  private ticksDue = 1
  private idleFromMs = 0

  /** Call this when the copy has applied an entry or received a new plan. */
  worked(nowMs: number): void {
    this.idleFromMs = nowMs + idleAfterMs
  }

  isIdle(nowMs: number): boolean {
    return nowMs >= this.idleFromMs
  }

  pauseAsLeader(nowMs: number): void {
    this.dueMs = nextTickAfter(nowMs, renewalMs)
  }

  /** Makes `ticks` ticks due at once. With 0, the next tick is the next one on the grid. */
  resume(ticks: number, nowMs: number): void {
    this.dueMs = ticks > 0 ? nowMs : nextTickAfter(nowMs)
    this.ticksDue = Math.max(1, ticks)
  }

  /** Returns the number of ticks to run. Call this once `dueMs` is reached. */
  take(nowMs: number): number {
    const { ticksDue } = this
    this.ticksDue = 1
    this.dueMs = nextTickAfter(nowMs)
    return ticksDue
  }
}
