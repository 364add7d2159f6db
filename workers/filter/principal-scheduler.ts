/**
 * The filters of one principal take turns: however many there are, a few work at a time, so that the thread has time
 * for those of others.
 * Runs on: filter worker. Touches: nothing.
 */
import type { EventLoop } from '#core/frontend/event-loop.js'

/** While one waits for its records, the others work. */
const defaultTurns = 4
/** What its filters may take at once without a turn. */
const maxOwedMs = 20

export class PrincipalScheduler {
  private readonly maxTurns: number
  private underWay = 0
  private readonly waiting: (() => boolean)[] = []
  /** When others will have had as much time as its filters took without a turn. */
  private evenAtMs = 0
  /** No turn begins before this time. 0: its filters don't rest. */
  private restEndMs = 0

  constructor(maxTurns = defaultTurns) {
    this.maxTurns = maxTurns
  }

  /** Calls `begin` when it is its turn, perhaps at once. It returns whether it takes the turn: then `end` follows. */
  ask(begin: () => boolean): void {
    this.waiting.push(begin)
    this.next()
  }

  /** A filter looked at what arrived without asking for a turn. */
  tookWithoutTurn(ms: number, nowMs: number): void {
    // Others had none of the time that has just passed, so it pays off nothing.
    this.evenAtMs = Math.max(this.evenAtMs + ms, nowMs) + ms
  }

  needsTurn(nowMs: number): boolean {
    return this.restEndMs > 0 || this.evenAtMs - nowMs > maxOwedMs
  }

  /**
   * A filter has just worked for `workedMs`: leaves the thread to others for as long. A turn can't end within a record,
   * and a search that has to wait for four huge records at each of its steps takes seconds.
   */
  rest(workedMs: number, loop: EventLoop): void {
    const nowMs = loop.nowMs()
    // Turns that were under way go on during a rest, and their time doesn't count towards it.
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
