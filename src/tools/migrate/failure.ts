/**
 * The errors of a migration. One that is retriable may pass by itself; the others need a person.
 * Runs on: main. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'

export function failure(what: string, remedy: string): StreamBusError {
  return new StreamBusError('MIGRATION_FAILED', what, { remedy })
}

export function retriableFailure(what: string, remedy = ''): StreamBusError {
  return new StreamBusError('MIGRATION_FAILED', what, { remedy, retriable: true })
}

/** The remedy for a topic that can't be continued. It names none, so it fits all topics with the same problem. */
export function startOver(targetName: string): string {
  const deletion = `Or delete it on ${targetName} to copy it from its start; its records there are lost then.`
  return `Leave the topic out with --exclude. ${deletion}`
}

/** For `catch`: anything but a StreamBusError is a bug of ours, and ends the program. */
export function expected(thrown: unknown): StreamBusError {
  if (StreamBusError.is(thrown)) return thrown
  throw thrown
}

/** The answer for one item of a request about many. */
export type Outcome<Value> = Value | StreamBusError

export function orThrow<Value>(outcome: Outcome<Value>): Value {
  if (StreamBusError.is(outcome)) throw outcome
  return outcome
}
