/**
 * The second argument of `run`'s handler, and the time limit of one call.
 * Runs on: main thread of clients, browsers. Touches: a timer for each call with a limit.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { RunAttempt } from './run-options.js'

type Handler = (item: never, attempt: RunAttempt) => unknown

/** Returns a function that takes the attempt's number. Without a limit, a first attempt allocates nothing. */
export function withTimeLimit(
  handler: Handler,
  timeoutMs: number | undefined,
): (item: never, attempt: number) => unknown {
  const first: RunAttempt = { attempt: 1, signal: undefined }
  if (timeoutMs === undefined) return (item, attempt) => handler(item, attempt === 1 ? first : { ...first, attempt })
  if (!(timeoutMs >= 1 && timeoutMs < 2 ** 31)) {
    throw new StreamBusError('USAGE', `timeoutMs is ${timeoutMs}; expected 1 to 2147483647`)
  }
  return (item, attempt) => {
    const late = new AbortController()
    let timer: ReturnType<typeof setTimeout>
    return new Promise((resolve, reject) => {
      timer = setTimeout(() => {
        const error = new StreamBusError('REQUEST_TIMED_OUT', `the handler took longer than timeoutMs (${timeoutMs})`, {
          remedy: 'If it needs that long, raise timeoutMs.',
        })
        reject(error)
        late.abort(error)
      }, timeoutMs)
      Promise.resolve(handler(item, { attempt, signal: late.signal })).then(resolve, reject)
    }).finally(() => clearTimeout(timer))
  }
}
