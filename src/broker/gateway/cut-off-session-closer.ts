/**
 * Closes connections that are waiting for records which a cut-off broker can't get. This moves clients that know only a
 * load balancer's address, or that ignore the Leaders push. A client that reconnects can still read the local copies.
 * Runs on: main, once a second. Touches: those connections.
 */
import type { FrontEndServices } from '#core/frontend/front-end-services.js'
import { noMajorityError } from '#core/frontend/requests/no-majority-error.js'
import type { Session } from './session.js'

/** How long a client that connects while the broker is cut off may stay. It may have no better broker to use. */
const stayMs = 10_000

export class CutOffSessionCloser {
  private wasCutOff = false

  sweep(services: FrontEndServices, sessions: Iterable<Session>, nowMs: number): void {
    const { wasCutOff } = this
    this.wasCutOff = services.context.cluster.leaders?.minority !== undefined
    if (!this.wasCutOff) return
    for (const session of sessions) {
      if (wasCutOff && nowMs - session.openedMs < stayMs) continue
      const error =
        noMajorityError(services, session.subscriptions.values()) ?? noMajorityError(services, session.fetches)
      if (error !== undefined) session.fail(error)
    }
  }
}
