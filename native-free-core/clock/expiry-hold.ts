/**
 * Holds expiry after the time has leapt far ahead. Nobody can tell a wrong clock from a long stop, so the broker gives
 * its operator time to look, and then believes the clock.
 * Runs on: metadata worker. Touches: the broker's clock. Its owner stores the mark.
 *
 * The mark holds the trusted time, never the wall clock's, so neither restarts nor writes end a hold. It also holds
 * the time served, so restarts don't prolong one either.
 */
import { isCount, objectOf } from '../cluster/json-shape.js'
import { type BrokerClock, longestTrustedLeapMs, toleranceMs } from './broker-clock.js'

/** What outlives a restart. */
export interface ClockMark {
  readonly trustedMs: number
  /** The leap that began the hold, and how long the broker has run since. Both are 0 without a hold. */
  readonly leapMs: number
  readonly heldMs: number
}

const markShape = objectOf({ trustedMs: isCount, leapMs: isCount, heldMs: isCount })

export function isClockMark(value: unknown): value is ClockMark {
  return markShape(value)
}

/** A night's stop holds expiry for an hour or two, and a leap beyond the default retention for most of a day. */
const heldShare = 1 / 8

export class ExpiryHold {
  private readonly clock: BrokerClock
  private firstLeapMs: number
  private heldMs: number
  private lastLeapMs = 0
  private sinceMs = Number.NaN
  private steppedMs: number

  /** Without a mark, the data folder is new. */
  constructor(clock: BrokerClock, mark: ClockMark | undefined) {
    this.clock = clock
    this.firstLeapMs = mark?.leapMs ?? 0
    this.heldMs = mark?.heldMs ?? 0
    this.steppedMs = clock.machine.steadyMs()
    if (mark !== undefined) clock.trust(mark.trustedMs)
  }

  /** Undefined: no time is trusted yet. */
  get mark(): ClockMark | undefined {
    const trustedMs = Math.max(0, Math.round(this.clock.trustedMs))
    if (Number.isNaN(trustedMs)) return undefined
    return { trustedMs, leapMs: Math.round(this.firstLeapMs), heldMs: Math.round(this.heldMs) }
  }

  /** Call it about once a second. Returns what is worth a line in the log. */
  step(): 'began' | 'ended' | 'leapt back' | undefined {
    const { clock } = this
    const nowMs = clock.machine.steadyMs()
    const elapsedMs = nowMs - this.steppedMs
    this.steppedMs = nowMs
    if (!clock.isConfirmed) return undefined
    // A broker with a new disk must not talk its cluster into a time that the others doubt.
    if (Number.isNaN(clock.trustedMs)) clock.trust(clock.vouchedMs)
    const timeMs = clock.timeMs()
    const leapMs = timeMs - clock.trustedMs
    if (leapMs < -longestTrustedLeapMs) {
      // A mark that stayed in the future would let every later leap pass.
      this.accept(timeMs)
      return 'leapt back'
    }
    const isVouchedFor = timeMs - clock.vouchedMs <= longestTrustedLeapMs
    if (!(leapMs > longestTrustedLeapMs) || isVouchedFor) return this.accept(timeMs)
    const isNew = Math.abs(leapMs - this.lastLeapMs) > toleranceMs
    // Each stop adds to the leap. Only one that doubles it starts over, so that a hold ends on a laptop too.
    if (leapMs > 2 * this.firstLeapMs) [this.firstLeapMs, this.heldMs] = [leapMs, 0]
    else if (!isNew) this.heldMs += elapsedMs
    const leftMs = Math.min(clock.maxHoldMs, this.firstLeapMs * heldShare) - this.heldMs
    if (leftMs <= 0) return this.accept(timeMs)
    if (isNew) [this.lastLeapMs, this.sinceMs] = [leapMs, timeMs]
    clock.hold(this.sinceMs, leftMs)
    return isNew ? 'began' : undefined
  }

  private accept(timeMs: number): 'ended' | undefined {
    const wasHolding = this.lastLeapMs > 0
    this.firstLeapMs = this.lastLeapMs = this.heldMs = 0
    this.clock.trust(timeMs)
    return wasHolding ? 'ended' : undefined
  }
}
