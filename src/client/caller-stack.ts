/**
 * Adds the line of the program that awaits an error to the error's stack. V8 knows that line only while an async
 * function resumes after an await, so the stack is captured there, and only on failure.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import { withReason } from '#core/base/errors/error-reasons.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'

/** Available in V8 and in newer browsers. */
const { captureStackTrace } = Error as { captureStackTrace?: (error: object, above: unknown) => void }

/**
 * Returns a copy of the error with the current stack. It must copy because several callers may await the same error.
 */
export function withCallerStack(error: unknown): unknown {
  if (!StreamBusError.is(error) || captureStackTrace === undefined) return error
  const copy = withReason(new StreamBusError(error.name, error.message, error), error)
  if (error.mayBeStored) Object.assign(copy, { mayBeStored: true })
  captureStackTrace(copy, withCallerStack)
  return copy
}

/** Rejects with the error once the caller is visible in the async stack. Resolve the caller's promise with this one. */
export async function rejectAtCaller(error: unknown): Promise<never> {
  // The caller's promise adopts this one after one microtask turn.
  await Promise.resolve()
  await Promise.resolve()
  throw withCallerStack(error)
}
