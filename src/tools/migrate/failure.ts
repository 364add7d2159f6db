/**
 * The errors of a migration. Retriable ones may clear on their own, and the others need an operator.
 * Runs on: main. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'

export function failure(what: string, remedy: string): StreamBusError {
  return new StreamBusError('MIGRATION_FAILED', what, { remedy })
}

export function retriableFailure(what: string, remedy = ''): StreamBusError {
  return new StreamBusError('MIGRATION_FAILED', what, { remedy, retriable: true })
}

/**
 * The remedy for a topic that can't be resumed. It names no topic, so all topics with the same problem can share it.
 */
export function startOver(targetName: string): string {
  const deletion = `Or delete it on ${targetName} to copy it from its start; its records there are lost then.`
  return `Leave the topic out with --exclude. ${deletion}`
}

/** Use in `catch`. Anything but a StreamBusError is a bug, and is rethrown to end the program. */
export function expected(thrown: unknown): StreamBusError {
  if (StreamBusError.is(thrown)) return thrown
  throw thrown
}

/** The result for one item of a batched request. */
export type Outcome<Value> = Value | StreamBusError

export function orThrow<Value>(outcome: Outcome<Value>): Value {
  if (StreamBusError.is(outcome)) throw outcome
  return outcome
}
