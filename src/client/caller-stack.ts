/**
 * Shows in an error's stack which line of the program waits for it. V8 knows that only while an async function goes on
 * after an await, so the stack is taken there: nothing is captured unless something fails.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'

/** Of V8, and of newer browsers. */
const { captureStackTrace } = Error as { captureStackTrace?: (error: object, above: unknown) => void }

/** The same error with the stack of this moment. It is a copy: several callers may wait for one error. */
export function withCallerStack(error: unknown): unknown {
  if (!StreamBusError.is(error) || captureStackTrace === undefined) return error
  const { name, message, cause, remedy, retriable } = error
  const copy = new StreamBusError(name, message, { cause, remedy, retriable })
  captureStackTrace(copy, withCallerStack)
  return copy
}

/** Rejects with the error once the caller can be seen: resolve the promise that the caller waits for with this one. */
export async function rejectAtCaller(error: unknown): Promise<never> {
  // The caller's promise follows this one after one turn of the microtasks.
  await Promise.resolve()
  await Promise.resolve()
  throw withCallerStack(error)
}
