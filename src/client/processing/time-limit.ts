/**
 * The second argument of `run`'s handler, and the time limit of one call.
 * Runs on: main thread of clients, browsers. Touches: the thread's clock, for each call with a limit.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { RunAttempt } from './run-options.js'
import { endLimit, startLimit } from './thread-clock.js'

type Handler = (item: never, attempt: RunAttempt) => unknown

/** Returns a function that takes the attempt's number. Without a limit, a first attempt allocates nothing. */
export function withTimeLimit(
  handler: Handler,
  timeoutMs: number | undefined,
  cancelled: AbortSignal,
): (item: never, attempt: number) => unknown {
  const first: RunAttempt = { attempt: 1, signal: cancelled }
  if (timeoutMs === undefined) return (item, attempt) => handler(item, attempt === 1 ? first : { ...first, attempt })
  if (!(timeoutMs >= 1 && timeoutMs < 2 ** 31)) {
    throw new StreamBusError('USAGE', `timeoutMs is ${timeoutMs}; expected 1 to 2147483647`)
  }
  const running = new Set<AbortController>()
  cancelled.addEventListener('abort', () => {
    for (const ending of running) ending.abort(cancelled.reason)
  })
  return (item, attempt) => {
    const ending = new AbortController()
    const call = { deadlineMs: 0, timedOut: (): void => {} }
    running.add(ending)
    return new Promise((resolve, reject) => {
      call.timedOut = () => {
        const error = timeLimitError('handler', timeoutMs)
        reject(error)
        ending.abort(error)
      }
      startLimit(call, timeoutMs)
      Promise.resolve(handler(item, { attempt, signal: ending.signal })).then(resolve, reject)
    }).finally(() => {
      running.delete(ending)
      endLimit(call)
    })
  }
}

export function timeLimitError(what: string, timeoutMs: number): StreamBusError {
  return new StreamBusError('REQUEST_TIMED_OUT', `the ${what} took longer than timeoutMs (${timeoutMs})`, {
    remedy: 'If it needs that long, raise timeoutMs.',
  })
}

export function cancelledError(): StreamBusError {
  return new StreamBusError('SHUTTING_DOWN', 'the timeoutMs of close() has passed, so this work goes back', {
    remedy: 'To let it finish, give close() a larger timeoutMs, or none.',
  })
}
