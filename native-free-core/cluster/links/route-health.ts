/**
 * Tracks the health of one route to another broker: the direct connections, or those through one third broker.
 * Runs on: peer worker. Touches: nothing.
 *
 * Pass a clock that stops while this process is frozen, so that it doesn't blame the others afterwards.
 */

/** A suspect route is still up, but it is time to look for another. */
export type Health = 'good' | 'suspect' | 'failed'

export interface RouteFacts {
  readonly hasControl: boolean
  /** Every lane has a connection that has echoed a large probe since the route last failed. */
  readonly isProved: boolean
  /** The longest time for which a connection has delivered no byte of what the other broker says it has sent. */
  readonly stalledMs: number
}

export const heartbeatMs = 400
export const suspectAfterMs = 600
export const downAfterMs = 1000

export class RouteHealth {
  /** This broker's own verdict, which its heartbeats carry. The route works if both brokers find it sound. */
  isSound = false
  /** When the last frame arrived. */
  heardMs = Number.NEGATIVE_INFINITY
  private readonly stuckAfterMs: number
  private isSoundThere = false
  private beatMs = Number.NEGATIVE_INFINITY
  private provedMs = Number.NEGATIVE_INFINITY

  constructor(stuckAfterMs = downAfterMs) {
    this.stuckAfterMs = stuckAfterMs
  }

  /** A frame has arrived on any lane. */
  heard(nowMs: number): void {
    this.heardMs = nowMs
  }

  /** A heartbeat has arrived, with the other broker's verdict. */
  beat(isSoundThere: boolean, nowMs: number): void {
    this.isSoundThere = isSoundThere
    this.heardMs = nowMs
    this.beatMs = nowMs
  }

  /** When `isSound` turns false, the caller must have every connection proved again. */
  evaluate({ hasControl, isProved, stalledMs }: RouteFacts, nowMs: number): Health {
    if (isProved) this.provedMs = nowMs
    const lateMs = Math.max(nowMs - this.heardMs, nowMs - this.beatMs - heartbeatMs)
    const stuckMs = Math.max(stalledMs, nowMs - this.provedMs)
    this.isSound = hasControl && lateMs <= downAfterMs && (this.isSound ? stuckMs <= this.stuckAfterMs : isProved)
    if (!this.isSound || !this.isSoundThere) return 'failed'
    return Math.max(lateMs, stuckMs) > suspectAfterMs ? 'suspect' : 'good'
  }
}
