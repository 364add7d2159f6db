/**
 * Closes the connections that wait for records which a cut-off broker can't get. That moves clients which know only a
 * load balancer's address, or don't read the push Leaders. One that comes back still reads the local copies.
 * Runs on: main, once a second. Touches: those connections.
 */
import type { FrontEndServices } from '#core/frontend/requests/front-end-services.js'
import { noMajorityError } from '#core/frontend/requests/no-majority-error.js'
import type { Session } from './session.js'

/** For a client that connects during the cut. It may have nowhere better to go. */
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
