/**
 * Holds expiry after the time has leapt far ahead. A wrong clock looks the same as a long stop, so the broker gives its
 * operator time to check, and then trusts the clock.
 * Runs on: metadata worker. Touches: the broker's clock. Its owner stores the mark.
 *
 * The mark stores the trusted time, never the wall clock's, so neither restarts nor writes end a hold. It also stores
 * how long the hold has lasted, so restarts don't prolong one either.
 */
import { isCount, objectOf } from '../text/json-shape.js'
import { type BrokerClock, longestTrustedLeapMs, toleranceMs } from './broker-clock.js'

/** The state that survives a restart. */
export interface ClockMark {
  readonly trustedMs: number
  /** The sum of the stops and jumps since the trusted time. This and the next two are 0 without a hold. */
  readonly leapMs: number
  /** The largest single one of them. */
  readonly largestLeapMs: number
  /** How long the broker has run since the hold began, or started over. */
  readonly heldMs: number
}

const markShape = objectOf({ trustedMs: isCount, leapMs: isCount, largestLeapMs: isCount, heldMs: isCount })

export function isClockMark(value: unknown): value is ClockMark {
  return markShape(value)
}

/** A night's stop holds expiry for an hour or two, and a leap beyond the default retention for most of a day. */
const heldShare = 1 / 8

export class ExpiryHold {
  private readonly clock: BrokerClock
  private leapMs: number
  private largestLeapMs: number
  private heldMs: number
  private steppedMs: number

  /** Without a mark, the data folder is new. */
  constructor(clock: BrokerClock, mark: ClockMark | undefined) {
    this.clock = clock
    this.leapMs = mark?.leapMs ?? 0
    this.largestLeapMs = mark?.largestLeapMs ?? 0
    this.heldMs = mark?.heldMs ?? 0
    this.steppedMs = clock.machine.steadyMs()
    if (mark !== undefined) clock.trust(mark.trustedMs)
  }

  /** Undefined if no time is trusted yet. */
  get mark(): ClockMark | undefined {
    const trustedMs = Math.max(0, Math.round(this.clock.trustedMs))
    if (Number.isNaN(trustedMs)) return undefined
    const { round } = Math
    return {
      trustedMs,
      leapMs: round(this.leapMs),
      largestLeapMs: round(this.largestLeapMs),
      heldMs: round(this.heldMs),
    }
  }

  /** Call it about once a second. Returns an event to log, if there is one. */
  step(): 'began' | 'ended' | 'leapt back' | undefined {
    const { clock } = this
    const nowMs = clock.machine.steadyMs()
    const elapsedMs = nowMs - this.steppedMs
    this.steppedMs = nowMs
    if (!clock.isConfirmed) return undefined
    // A broker with a new disk must not make its cluster accept a time that the others doubt.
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
    const addedMs = leapMs - this.leapMs
    // Stops add up to the leap. Only a single, far larger one restarts the hold, so that a hold ends on a laptop too.
    this.heldMs = addedMs > 2 * this.largestLeapMs ? 0 : this.heldMs + elapsedMs
    this.largestLeapMs = Math.max(this.largestLeapMs, addedMs)
    const leftMs = Math.min(clock.maxHoldMs, this.largestLeapMs * heldShare) - this.heldMs
    if (leftMs <= 0) return this.accept(timeMs)
    const isNew = Math.abs(addedMs) > toleranceMs || Number.isNaN(clock.holdLeftMs)
    this.leapMs = leapMs
    clock.hold(leftMs)
    return isNew ? 'began' : undefined
  }

  private accept(timeMs: number): 'ended' | undefined {
    const wasHolding = this.leapMs > 0
    this.leapMs = this.largestLeapMs = this.heldMs = 0
    this.clock.trust(timeMs)
    return wasHolding ? 'ended' : undefined
  }
}
