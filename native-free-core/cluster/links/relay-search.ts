/**
 * Decides when this broker keeps a relay to another one, and through which third broker.
 * Runs on: peer worker. Touches: nothing.
 */
import type { Health } from './route-health.js'

export interface RelayFacts {
  readonly direct: Health
  /** The traffic goes through a relay, whichever end has dialled it. */
  readonly isRelayed: boolean
  /** The health of the route through `via`. */
  readonly relay: Health
  /** The brokers that have a good direct route to both ends, in ascending order. */
  readonly thirdBrokers: readonly number[]
}

/** A direct connection that was closed, or is new, usually works within this time. */
const graceMs = 400
/** How long a new relay may take before the next third broker is tried. */
const attemptMs = 2000
/** A relay stays this long after its last use, because the other end may return to the direct route a little later. */
const lingerMs = 1000

export class RelaySearch {
  /** The third broker to keep a relay through. */
  via: number | undefined
  private readonly spread: number
  private possibleSinceMs: number | undefined
  private neededMs = Number.NEGATIVE_INFINITY
  /** Until this time, the relay is kept even if it isn't good. */
  private patientUntilMs = 0

  /** `spread` is the sum of both ends' ids, so that both try the same broker first and other pairs try others. */
  constructor(spread: number) {
    this.spread = spread
  }

  /** Call it on every tick. */
  step({ direct, isRelayed, relay, thirdBrokers }: RelayFacts, nowMs: number): void {
    const isNeeded = direct !== 'good' || isRelayed
    this.possibleSinceMs = isNeeded && thirdBrokers.length > 0 ? (this.possibleSinceMs ?? nowMs) : undefined
    if (isNeeded) this.neededMs = nowMs
    if (this.via !== undefined && relay === 'good') {
      this.patientUntilMs = nowMs
      if (nowMs - this.neededMs >= lingerMs) this.via = undefined
    } else if (this.possibleSinceMs === undefined) {
      // Keep a suspect relay: it may be the only route left.
      if (!isNeeded || relay === 'failed') this.via = undefined
    } else if (this.via === undefined) {
      const isDue = direct === 'suspect' || nowMs - this.possibleSinceMs >= graceMs
      if (isDue) this.attempt(thirdBrokers[this.spread % thirdBrokers.length]!, nowMs)
    } else if (nowMs >= this.patientUntilMs || !thirdBrokers.includes(this.via)) {
      this.attempt(thirdBrokers[(thirdBrokers.indexOf(this.via) + 1) % thirdBrokers.length]!, nowMs)
    }
  }

  private attempt(via: number, nowMs: number): void {
    this.via = via
    this.patientUntilMs = nowMs + attemptMs
  }
}
