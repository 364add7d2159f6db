/**
 * Decides when this broker keeps a tunnel to another one, and through which third broker.
 * Runs on: peer worker. Touches: nothing.
 */
import type { Health } from './route-health.js'

export interface RelayFacts {
  readonly direct: Health
  /** The traffic goes through a tunnel, whichever end has dialled it. */
  readonly isRelayed: boolean
  /** The health of the route through `via`. */
  readonly tunnel: Health
  /** The brokers that have a good direct route to both ends, in ascending order. */
  readonly relays: readonly number[]
}

/** A direct connection that was closed, or is new, usually works within this time. */
const graceMs = 400
/** How long a new tunnel may take before the next third broker is tried. */
const attemptMs = 2000
/** A tunnel stays this long after its last use, because the other end may return to the direct route a little later. */
const lingerMs = 1000

export class RelaySearch {
  /** The third broker to keep a tunnel through. */
  via: number | undefined
  private readonly spread: number
  private possibleSinceMs: number | undefined
  private neededMs = Number.NEGATIVE_INFINITY
  /** Until this time, the tunnel is kept even if it isn't good. */
  private patientUntilMs = 0

  /** `spread` is the sum of both ends' ids, so that both try the same broker first and other pairs try others. */
  constructor(spread: number) {
    this.spread = spread
  }

  /** Call it on every tick. */
  step({ direct, isRelayed, tunnel, relays }: RelayFacts, nowMs: number): void {
    const isNeeded = direct !== 'good' || isRelayed
    this.possibleSinceMs = isNeeded && relays.length > 0 ? (this.possibleSinceMs ?? nowMs) : undefined
    if (isNeeded) this.neededMs = nowMs
    if (this.via !== undefined && tunnel === 'good') {
      this.patientUntilMs = nowMs
      if (nowMs - this.neededMs >= lingerMs) this.via = undefined
    } else if (this.possibleSinceMs === undefined) {
      // Keep a suspect tunnel: it may be the only route left.
      if (!isNeeded || tunnel === 'failed') this.via = undefined
    } else if (this.via === undefined) {
      const isDue = direct === 'suspect' || nowMs - this.possibleSinceMs >= graceMs
      if (isDue) this.attempt(relays[this.spread % relays.length]!, nowMs)
    } else if (nowMs >= this.patientUntilMs || !relays.includes(this.via)) {
      this.attempt(relays[(relays.indexOf(this.via) + 1) % relays.length]!, nowMs)
    }
  }

  private attempt(via: number, nowMs: number): void {
    this.via = via
    this.patientUntilMs = nowMs + attemptMs
  }
}
