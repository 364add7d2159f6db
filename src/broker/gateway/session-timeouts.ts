/**
 * Closes silent connections: those that send no Hello, no token, or nothing at all for too long.
 * Runs on: main, once a second. Touches: the connections that have to go.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { tokenMissing } from './session-errors.js'
import type { Session } from './session.js'

const { authenticationTimeoutMs, helloTimeoutMs } = fixedLimits

export function endSilentSessions(sessions: Iterable<Session>, nowMs: number): void {
  for (const session of sessions) {
    const error = timeoutOf(session, nowMs)
    if (error !== undefined) session.fail(error)
  }
}

function timeoutOf(session: Session, nowMs: number): StreamBusError | undefined {
  const { idleTimeoutMs, isGreeted, isAuthenticated, isRejected, openedMs, lastActiveMs } = session
  if (!isGreeted && nowMs - openedMs > helloTimeoutMs) {
    return new StreamBusError('HANDSHAKE_REQUIRED', `no Hello came within ${helloTimeoutMs} ms`)
  }
  if (!isAuthenticated && !isRejected && nowMs - openedMs > authenticationTimeoutMs) {
    return tokenMissing(`nothing came within ${authenticationTimeoutMs} ms`)
  }
  if (nowMs - lastActiveMs <= idleTimeoutMs || session.hasWaitingRequests) return undefined
  return new StreamBusError('IDLE_TIMEOUT', `nothing came for ${idleTimeoutMs} ms`)
}
