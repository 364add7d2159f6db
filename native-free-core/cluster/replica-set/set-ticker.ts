/**
 * When a copy of a set ticks: 25 times a second, or not at all while its set is quiet.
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
  /** While it is quiet: when that ends at the latest. */
  dueMs = 0
  private ticksDue = 1
  private idleFromMs = 0

  /** It has applied an entry, or got another plan. */
  worked(nowMs: number): void {
    this.idleFromMs = nowMs + idleAfterMs
  }

  isIdle(nowMs: number): boolean {
    return nowMs >= this.idleFromMs
  }

  pauseAsLeader(nowMs: number): void {
    this.dueMs = nextTickAfter(nowMs, renewalMs)
  }

  /** Makes so many ticks due at once, or none before the next on the grid. */
  resume(ticks: number, nowMs: number): void {
    this.dueMs = ticks > 0 ? nowMs : nextTickAfter(nowMs)
    this.ticksDue = Math.max(1, ticks)
  }

  /** How many ticks to make now. Call it when `dueMs` has come. */
  take(nowMs: number): number {
    const { ticksDue } = this
    this.ticksDue = 1
    this.dueMs = nextTickAfter(nowMs)
    return ticksDue
  }
}
