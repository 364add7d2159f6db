/**
 * Shuts down group consumers gracefully on SIGTERM (a deploy) and SIGINT (Ctrl-C).
 * Runs on: main thread of clients. Touches: the process's signal handlers, while a run asks for it.
 *
 * A handler replaces the signal's default action. So if the program has no handler of its own, the signal is raised
 * again once all runs have ended and the clients that the program then closes are closed. A second signal in the
 * meantime ends the process at once. A program with its own handlers decides for itself how to exit.
 */
import { setImmediate as turn } from 'node:timers/promises'

const signals = ['SIGTERM', 'SIGINT'] as const
/** Time for the rest of the program's cleanup. The program may exit by itself in the meantime. */
const lastWordsMs = 500

const stops = new Set<() => Promise<void>>()
const closings = new Set<Promise<unknown>>()
let isEnding = false

/** Calls `stop` when the process should end. Returns a function that unregisters it. */
export function onStopSignal(stop: () => Promise<void>): () => void {
  // Run before other listeners, because `once` listeners are removed as they run and would not be counted.
  if (stops.size === 0) for (const signal of signals) process.prependListener(signal, end)
  stops.add(stop)
  return () => {
    if (stops.delete(stop) && stops.size === 0 && !isEnding) forget()
  }
}

/** Delays an exit by signal until this promise settles. */
export function beforeEnd(closing: Promise<unknown>): void {
  const done = () => closings.delete(closing)
  closings.add(closing)
  closing.then(done, done)
}

function forget(): void {
  for (const signal of signals) process.off(signal, end)
}

function end(signal: NodeJS.Signals): void {
  const isOurs = process.listenerCount(signal) === 1
  if (isEnding) return isOurs ? endNow(signal) : undefined
  isEnding = true
  void endRuns().then(() => {
    isEnding = false
    forget()
    if (isOurs) setTimeout(() => process.kill(process.pid, signal), lastWordsMs).unref()
  })
}

async function endRuns(): Promise<void> {
  await Promise.allSettled(Array.from(stops, (stop) => stop()))
  // Let the code that follows `run` in the program start.
  await turn()
  while (closings.size > 0) await Promise.allSettled(closings)
}

function endNow(signal: NodeJS.Signals): void {
  forget()
  process.kill(process.pid, signal)
}
