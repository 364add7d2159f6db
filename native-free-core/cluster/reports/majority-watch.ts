/**
 * Decides whether this broker is cut off, meaning that it reaches a majority of neither the brokers nor the metadata
 * voters.
 * Runs on: main. Touches: nothing. Its owner passes the time.
 *
 * Either majority is enough. Two of four brokers keep working if both are voters, and so do 97 of 100 that have lost
 * three voters. Leaders aren't considered, so an election raises no alarm.
 */
import type { Minority } from './leaders.js'

/** Lists of broker ids, at one moment. */
export interface Reach {
  readonly brokers: readonly number[]
  /** Has one entry for each vote. -1 represents a voter whose data folder is gone. */
  readonly voters: readonly number[]
  /** The brokers that respond to this broker, including itself. */
  readonly reached: readonly number[]
  /** The brokers whose hosts report that nothing is listening on their port. */
  readonly stopped: readonly number[]
}

/** A longer gap between two observations means that this process was paused. */
const pauseMs = 2000
/** How long links get to come up after a start or a pause. */
const connectMs = 2000

export class MajorityWatch {
  /** Undefined if this broker isn't cut off. It stays the same object while nothing changes. */
  minority: Minority | undefined
  private readonly graceMs: number
  private observedMs = Number.NEGATIVE_INFINITY
  private connectedMs = 0
  private lostMs: number | undefined

  /** `graceMs` is how long the majority may be missing before this broker counts as cut off. */
  constructor(graceMs: number) {
    this.graceMs = graceMs
  }

  /** When a verdict is due, unless the majority returns first. */
  get dueMs(): number | undefined {
    if (this.lostMs === undefined || this.minority !== undefined) return undefined
    return Math.max(this.lostMs, this.connectedMs) + this.graceMs
  }

  /** Call it when a link changes, at `dueMs`, and at least once a second. */
  observe(reach: Reach, nowMs: number): void {
    if (nowMs - this.observedMs > pauseMs) this.connectedMs = nowMs + connectMs
    this.observedMs = nowMs
    if (isMajority(reach.reached, reach)) {
      this.lostMs = this.minority = undefined
      return
    }
    this.lostMs ??= nowMs
    if (nowMs < (this.dueMs ?? nowMs)) return
    const unknown = reach.brokers.filter((id) => !reach.reached.includes(id) && !reach.stopped.includes(id))
    const minority = { brokers: reach.reached, mayOthersWork: isMajority(unknown, reach) }
    if (JSON.stringify(minority) !== JSON.stringify(this.minority)) this.minority = minority
  }
}

function isMajority(group: readonly number[], { brokers, voters }: Reach): boolean {
  return [brokers, voters].some((all) => 2 * all.filter((id) => group.includes(id)).length > all.length)
}
