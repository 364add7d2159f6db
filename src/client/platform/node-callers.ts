/**
 * Knows which handler has called `close`, so that closing doesn't wait for its own caller.
 * Runs on: main thread of clients. Touches: the asynchronous context.
 */
import { AsyncLocalStorage } from 'node:async_hooks'
import { type Caller, hasCalls, pollMs, type Run } from '../runs.js'

/** A handler need not await its `close`. If it ends within this time, the promise means that all is closed. */
const callerGraceMs = 1000
const callers = new AsyncLocalStorage<Caller>()

export function asCaller<Result>(caller: Caller, call: () => Result): Result {
  return callers.run(caller, call)
}

/** Within a handler, the result also resolves once the only calls left are those that wait for a `close`. */
export function forCaller(closing: Promise<void>, runs: Iterable<Run>): Promise<void> {
  const resume = callers.getStore()?.waitsForClose()
  if (resume === undefined) return closing
  let timer: NodeJS.Timeout
  const othersEnded = new Promise<void>((resolve) => {
    let aloneMs = 0
    timer = setInterval(() => {
      const isAlone = hasCalls(runs) && [...runs].every((run) => run.callCount <= run.closerCount)
      aloneMs = isAlone ? aloneMs + pollMs : 0
      if (aloneMs < callerGraceMs) return
      closing.catch((error: unknown) => console.warn('streambus: closing has failed:', error))
      resolve()
    }, pollMs)
  })
  return Promise.race([closing, othersEnded]).finally(() => {
    clearInterval(timer)
    resume()
  })
}
