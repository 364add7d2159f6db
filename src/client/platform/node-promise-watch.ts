/**
 * Notices that a thread which doesn't get to its timers still moves from one job to the next.
 * Runs on: main thread of clients. Touches: V8's promise hooks.
 */
import { promiseHooks } from 'node:v8'

/** The hook costs each `await` of the process about 80 ns. A thread with this many has no long computations. */
const maxCalls = 10_000

/** Calls back whenever the code after an `await` begins, until the returned function is called. */
export function watchPromises(onLife: () => void): () => void {
  let leftCount = maxCalls
  const stop = promiseHooks.onBefore(() => (--leftCount > 0 ? onLife() : stop())) as () => void
  return stop
}
