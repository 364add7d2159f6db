/**
 * The errors that end a WebSocket, with their close codes and the reasons that metrics count.
 * Runs on: main. Touches: nothing.
 */
import type { ErrorName } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { FailureReason } from '#core/frontend/auth/authentication-failures.js'
import { closeCodes } from './origin-policy.js'

const closeCodeByError: Partial<Record<ErrorName, number>> = {
  AUTHENTICATION_REQUIRED: closeCodes.unauthenticated,
  FRAME_TOO_LARGE: closeCodes.tooLarge,
  IDLE_TIMEOUT: closeCodes.timeout,
  SASL_AUTHENTICATION_FAILED: closeCodes.unauthenticated,
  CONNECTION_CLOSED: closeCodes.down,
  NO_MAJORITY: closeCodes.down,
  NOT_LEADER_OR_FOLLOWER: closeCodes.down,
  SHUTTING_DOWN: closeCodes.down,
  THROTTLING_QUOTA_EXCEEDED: closeCodes.slow,
  TOO_MANY_CONNECTIONS: closeCodes.down,
  UNKNOWN_SERVER_ERROR: closeCodes.internal,
  UNSUPPORTED_SASL_MECHANISM: closeCodes.unauthenticated,
}

export function closeCodeOf(error: StreamBusError): number {
  return closeCodeByError[error.name] ?? closeCodes.malformed
}

const reasonByError: Partial<Record<ErrorName, FailureReason>> = {
  AUTHENTICATION_REQUIRED: 'missing',
  UNSUPPORTED_SASL_MECHANISM: 'mechanism',
}

export function reasonOf(error: StreamBusError): FailureReason {
  return reasonByError[error.name] ?? 'token'
}

export function tokenMissing(what: string): StreamBusError {
  return new StreamBusError('AUTHENTICATION_REQUIRED', `${what}, and this broker answers only those who authenticate`)
}
