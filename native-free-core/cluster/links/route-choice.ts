/**
 * Decides which route carries the traffic to another broker. It leaves a failing route as soon as another is good,
 * and returns to the direct one only after that has been good for a while.
 * Runs on: peer worker. Touches: nothing.
 */
import type { Health } from './route-health.js'

export const shortestHoldMs = 3000
export const longestHoldMs = 48_000
/** A direct route that fails again within this time has to stay good twice as long before the next return. */
const probationMs = 60_000

export class RouteChoice {
  /** The third broker in use, or undefined for the direct route, whether that works or not. */
  via: number | undefined
  private holdMs = shortestHoldMs
  private goodSinceMs: number | undefined
  private returnedMs = Number.NEGATIVE_INFINITY

  /** Call this on every tick, and whenever a route's health changes. `relays` is keyed by the third broker's id. */
  step(direct: Health, relays: ReadonlyMap<number, Health>, nowMs: number): void {
    const inUse = this.via === undefined ? direct : (relays.get(this.via) ?? 'failed')
    this.goodSinceMs = direct === 'good' ? (this.goodSinceMs ?? nowMs) : undefined
    if (this.goodSinceMs !== undefined) {
      if (this.via === undefined || (inUse === 'good' && nowMs - this.goodSinceMs < this.holdMs)) return
      this.via = undefined
      this.returnedMs = nowMs
      return
    }
    if (inUse === 'good') return
    const better = [...relays].find(([, health]) => health === 'good')?.[0]
    if (better === undefined && inUse === 'suspect') return
    if (better !== undefined && this.via === undefined) this.lengthenHold(nowMs)
    this.via = better
  }

  private lengthenHold(nowMs: number): void {
    const isRelapse = nowMs - this.returnedMs < probationMs
    this.holdMs = isRelapse ? Math.min(2 * this.holdMs, longestHoldMs) : shortestHoldMs
  }
}
