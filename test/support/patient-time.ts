/**
 * Keeps a busy machine from deciding a test of code whose time limits have no setting.
 * Runs on: the test process, or a command under test. Touches: the global timers and `performance.now`.
 */

/** Makes timeouts of half a second or more six times as long. Returns what undoes it. */
export function stretchTimeouts(): () => void {
  const [realSetTimeout, realTimeout] = [setTimeout, AbortSignal.timeout]
  const stretched = (delayMs: number) => (delayMs >= 500 ? 6 * delayMs : delayMs)
  globalThis.setTimeout = (run, delayMs, ...args) => realSetTimeout(run, stretched(delayMs), ...args)
  AbortSignal.timeout = (delayMs) => realTimeout.call(AbortSignal, stretched(delayMs))
  return () => {
    globalThis.setTimeout = realSetTimeout
    AbortSignal.timeout = realTimeout
  }
}

const preload = `import { stretchTimeouts } from ${JSON.stringify(import.meta.url)}; stretchTimeouts()`

/** The environment of a process whose timeouts are stretched. */
export const stretchedEnv = { NODE_OPTIONS: `--import data:text/javascript,${encodeURIComponent(preload)}` }

/** During `work`, `performance.now` advances only while this thread has nothing to do. */
export async function countingOnlyPauses<T>(work: () => Promise<T>): Promise<T> {
  const busyMs = performance.now() - performance.nodeTiming.idleTime
  const { now } = performance
  performance.now = () => busyMs + performance.nodeTiming.idleTime
  try {
    return await work()
  } finally {
    performance.now = now
  }
}
