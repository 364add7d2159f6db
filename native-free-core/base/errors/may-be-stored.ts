/**
 * Failed writes whose outcome is unknown: which errors mean that, and how an error says so.
 * Runs on: front-end threads, clients, browsers. Touches: nothing.
 */
import { withReason } from './error-reasons.js'
import type { ErrorName } from './error-table.js'
import { StreamBusError } from './streambus-error.js'

/** A broker may answer with these after it has accepted or forwarded the write. Any other answer is a refusal. */
const doubtfulErrors: readonly ErrorName[] = [
  'NETWORK_EXCEPTION',
  'REQUEST_TIMED_OUT',
  'NOT_LEADER_OR_FOLLOWER',
  'KAFKA_STORAGE_ERROR',
  'SHUTTING_DOWN',
  'UNKNOWN_SERVER_ERROR',
]

/** Whether the attempt that got this answer may have been stored. */
export function leavesDoubt({ name }: Pick<StreamBusError, 'name'>): boolean {
  return doubtfulErrors.includes(name)
}

export function withDoubt(message: string): string {
  return `${message.replace(/\.$/, '')}; what was sent may be stored`
}

/** Returns a copy that says "may be stored", in its message and its field. Several records may share the original. */
export function mayBeStored(error: StreamBusError): StreamBusError {
  if (error.mayBeStored) return error
  const message = withDoubt(error.message)
  return Object.assign(withReason(new StreamBusError(error.name, message, error), error), { mayBeStored: true })
}
