/**
 * Promises that are settled from outside, or rejected by an AbortSignal.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import { withCallerStack } from './caller-stack.js'

export interface Waiter {
  resolve(): void
  reject(error: unknown): void
}

/**
 * `start` gets the waiter and may return a cleanup function, which runs however the wait ends. The promise rejects with
 * the signal's reason if the signal fires first.
 */
export function abortable(start: (waiter: Waiter) => (() => void) | undefined, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) return reject(signal.reason as Error)
    let isSettled = false
    let undo = () => {}
    const settle = (act: () => void) => {
      if (isSettled) return
      isSettled = true
      signal?.removeEventListener('abort', onAbort)
      undo()
      act()
    }
    const onAbort = () => settle(() => reject(signal?.reason as Error))
    signal?.addEventListener('abort', onAbort, { once: true })
    const waiter = { resolve: () => settle(resolve), reject: (error: unknown) => settle(() => reject(error as Error)) }
    undo = start(waiter) ?? undo
    if (isSettled) undo()
  })
}

/** Settles like `promise`, but rejects with the signal's reason if the signal fires first. */
export async function orAborted<Result>(promise: Promise<Result>, signal: AbortSignal): Promise<Result> {
  // Prevent an unhandled rejection, because nothing else observes the promise after an abort.
  promise.catch(() => {})
  let result: Result
  try {
    await abortable((waiter) => {
      promise.then((value) => {
        result = value
        waiter.resolve()
      }, waiter.reject)
      return undefined
    }, signal)
  } catch (error) {
    throw withCallerStack(error)
  }
  return result!
}

/** Resolves after `timeMs`. */
export function delay(timeMs: number, signal?: AbortSignal): Promise<void> {
  return abortable(({ resolve }) => {
    const timer = setTimeout(resolve, timeMs)
    return () => clearTimeout(timer)
  }, signal)
}
