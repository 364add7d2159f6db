/**
 * What sessions share: one object for a gateway.
 * Runs on: main. Touches: types only.
 */
import type { OperationContext } from '#core/frontend/front-end-services.js'
import type { ThreadGate } from '#core/frontend/fair/thread-gate.js'
import type { AuthenticationFailures } from '#core/frontend/auth/authentication-failures.js'
import type { Authenticator } from '#core/frontend/auth/authenticator.js'
import type { LeaderPushes } from './leader-pushes.js'
import type { ProduceSockets } from './produce-sockets/produce-sockets.js'

export interface GatewayContext extends OperationContext {
  readonly authenticator: Authenticator
  readonly failures: AuthenticationFailures
  /** Logs a warning. */
  warn(message: string): void
  readonly turns: ThreadGate
  /** Undefined for a standalone broker. */
  readonly leaderPushes: LeaderPushes | undefined
  /** Absent if this gateway offers none. */
  produceSockets?: ProduceSockets
}
