/**
 * Schedules one principal's filters in turns. Only a few work at a time, however many there are, so the thread has time
 * for other principals.
 * Runs on: filter worker. Touches: nothing.
 */
import type { EventLoop } from '#core/frontend/event-loop.js'

/** Several turns run at once, so that others can work while one waits for its records. */
const defaultTurns = 4
/** The most time that a principal's filters may use in a burst without a turn. */
const maxOwedMs = 20

export class PrincipalScheduler {
  private readonly maxTurns: number
  private underWay = 0
  private readonly waiting: (() => boolean)[] = []
  /** The time at which others will have had as much time as this principal's filters used without a turn. */
  private evenAtMs = 0
  /** No turn begins before this time. 0 if the principal's filters are not paused. */
  private restEndMs = 0

  constructor(maxTurns = defaultTurns) {
    this.maxTurns = maxTurns
  }

  /**
   * Calls `begin` when a turn is free, possibly at once. If `begin` returns true it has taken the turn, and `end` must
   * follow.
   */
  ask(begin: () => boolean): void {
    this.waiting.push(begin)
    this.next()
  }

  /** Charges the time that a filter spent on new records without requesting a turn. */
  tookWithoutTurn(ms: number, nowMs: number): void {
    // Others got none of the time that has just passed, so it doesn't reduce the debt.
    this.evenAtMs = Math.max(this.evenAtMs + ms, nowMs) + ms
  }

  needsTurn(nowMs: number): boolean {
    return this.restEndMs > 0 || this.evenAtMs - nowMs > maxOwedMs
  }

  /**
   * Leaves the thread to others for as long as a filter has just worked (`workedMs`). A turn can't end within a record,
   * and a search that waits for four huge records at each step takes seconds.
   */
  rest(workedMs: number, loop: EventLoop): void {
    const nowMs = loop.nowMs()
    // Turns that already started continue during the pause, and their time doesn't count towards it.
    const endMs = Math.max(this.restEndMs + workedMs, nowMs) + workedMs
    this.restEndMs = endMs
    loop.after(endMs - nowMs, () => {
      if (this.restEndMs !== endMs) return
      this.restEndMs = 0
      this.next()
    })
  }

  end(): void {
    this.underWay--
    this.next()
  }

  private next(): void {
    while (this.restEndMs === 0 && this.underWay < this.maxTurns && this.waiting.length > 0) {
      this.underWay++
      if (!this.waiting.shift()!()) this.underWay--
    }
  }
}
