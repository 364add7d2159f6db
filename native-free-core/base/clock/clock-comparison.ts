/**
 * Compares a broker's clock with those of its cluster, and decides which time it goes by.
 * Runs on: main. Touches: the broker's clock. Its owner asks the other brokers.
 *
 * The time is the first of these that exists:
 * 1. the median of the clocks, if a majority of the cluster's brokers agree with it;
 * 2. the last such time, carried on by the steady clock;
 * 3. the time that another broker has reached in one of these ways;
 * 4. the broker's own clock, but no earlier than its last run. This one is not confirmed, so nothing expires by it.
 */
import { isNumber, maybe, objectOf } from '../text/json-shape.js'
import { type BrokerClock, toleranceMs } from './broker-clock.js'

/** What a broker answers when it is asked for the time. */
export interface ClockAnswer {
  readonly wallMs: number
  /** Absent if the broker knows no time that a majority has agreed on. */
  readonly agreedMs?: number | undefined
  /** See BrokerClock.trustedMs. */
  readonly trustedMs?: number | undefined
}

const answerShape = objectOf({ wallMs: isNumber, agreedMs: maybe(isNumber), trustedMs: maybe(isNumber) })

export function isClockAnswer(value: unknown): value is ClockAnswer {
  return answerShape(value)
}

/** An answer's times as offsets from this broker's steady clock. Absent times are NaN. */
interface Reading {
  readonly askedMs: number
  readonly wall: number
  readonly agreed: number
  readonly trusted: number
}

/** An answer is off by at most half of its round trip. A slower one met a queue or a paused process. */
const longestRoundTripMs = 2000
export const compareIntervalMs = 5000
const readingLifeMs = 3 * compareIntervalMs

export class ClockComparison {
  private readonly brokerId: number
  private readonly clock: BrokerClock
  private readonly readings = new Map<number, Reading>()
  private agreed = Number.NaN
  private ownOffsetMs: number
  private jumpedMs = Number.NEGATIVE_INFINITY

  constructor(brokerId: number, clock: BrokerClock) {
    this.brokerId = brokerId
    this.clock = clock
    this.ownOffsetMs = clock.machine.wallMs() - clock.machine.steadyMs()
  }

  answer(): ClockAnswer {
    const { machine, trustedMs } = this.clock
    const known = (timeMs: number) => (Number.isNaN(timeMs) ? undefined : Math.round(timeMs))
    return { wallMs: machine.wallMs(), agreedMs: known(machine.steadyMs() + this.agreed), trustedMs: known(trustedMs) }
  }

  /** `askedMs` comes from the steady clock. */
  take(from: number, answer: ClockAnswer, askedMs: number): void {
    const roundTripMs = this.clock.machine.steadyMs() - askedMs
    if (roundTripMs > longestRoundTripMs || askedMs < this.jumpedMs) return
    const offsetOf = (timeMs = Number.NaN) => timeMs - (askedMs + roundTripMs / 2)
    const { wallMs, agreedMs, trustedMs } = answer
    this.readings.set(from, {
      askedMs,
      wall: offsetOf(wallMs),
      agreed: offsetOf(agreedMs),
      trusted: offsetOf(trustedMs),
    })
  }

  /** Drops the reading of a broker that is down, because it may return with a different clock. */
  forget(brokerId: number): void {
    this.readings.delete(brokerId)
  }

  hasHeard(brokerId: number): boolean {
    return this.readings.has(brokerId)
  }

  /** Call it after each answer, and about once a second. */
  decide(brokerIds: readonly number[]): void {
    this.dropOldReadings(brokerIds)
    const voterCount = 1 + brokerIds.filter((id) => id !== this.brokerId).length
    const readings = [...this.readings.values()]
    this.agreed = voterCount === 1 ? Number.NaN : this.agreedAmong(readings, voterCount)
    const isConfirmed = voterCount === 1 || !Number.isNaN(this.agreed)
    const trusted = readings.map((reading) => reading.trusted).filter(Number.isFinite)
    this.clock.setVerdict({
      isConfirmed,
      agreedOffsetMs: isConfirmed ? this.agreed : this.lastRunIfLater(),
      vouchedOffsetMs: trusted.length === 0 ? Number.NaN : Math.max(...trusted),
    })
  }

  /** How far each known clock is ahead of the majority's, by broker id. Empty while there is no such time. */
  aheadOfMajority(): Map<number, number> {
    return Number.isNaN(this.agreed) ? new Map() : this.aheadOf(this.agreed)
  }

  /** The same, but ahead of this broker's clock. */
  aheadOfOwn(): Map<number, number> {
    return this.aheadOf(this.ownOffsetMs)
  }

  private aheadOf(offsetMs: number): Map<number, number> {
    const others = Array.from(this.readings, ([id, { wall }]) => [id, Math.round(wall - offsetMs)] as const)
    return new Map([[this.brokerId, Math.round(this.ownOffsetMs - offsetMs)], ...others])
  }

  private dropOldReadings(brokerIds: readonly number[]): void {
    const nowMs = this.clock.machine.steadyMs()
    const ownOffsetMs = this.clock.machine.wallMs() - nowMs
    // The machine may have slept. Its steady clock stood still then, which makes every reading wrong.
    if (Math.abs(ownOffsetMs - this.ownOffsetMs) > toleranceMs) this.jumpedMs = nowMs
    this.ownOffsetMs = ownOffsetMs
    const oldestMs = Math.max(this.jumpedMs, nowMs - readingLifeMs)
    for (const [id, { askedMs }] of this.readings) {
      if (askedMs < oldestMs || !brokerIds.includes(id)) this.readings.delete(id)
    }
  }

  private agreedAmong(readings: readonly Reading[], voterCount: number): number {
    const walls = [this.ownOffsetMs, ...readings.map(({ wall }) => wall)]
    const median = medianOf(walls)
    if (walls.filter((wall) => Math.abs(wall - median) <= toleranceMs).length > voterCount / 2) return median
    if (!Number.isNaN(this.agreed)) return this.agreed
    return medianOf(readings.map(({ agreed }) => agreed).filter(Number.isFinite))
  }

  /** Records stamped by a clock that is far behind would expire as soon as a correct clock checks them. */
  private lastRunIfLater(): number {
    const offsetMs = this.clock.trustedMs - this.clock.machine.steadyMs()
    return offsetMs > this.ownOffsetMs ? offsetMs : Number.NaN
  }
}

/** With an even count, returns the earlier middle value, because less expires by it. Returns NaN for an empty list. */
function medianOf(offsets: readonly number[]): number {
  return [...offsets].sort((a, b) => a - b)[(offsets.length - 1) >> 1] ?? Number.NaN
}
