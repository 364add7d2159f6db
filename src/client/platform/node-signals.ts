/**
 * Stops workers, consumer groups and flows gracefully on SIGTERM (a deploy) and SIGINT (Ctrl-C), and ends the process.
 * Runs on: main thread of clients. Touches: the process's signal handlers, while a run asks for it.
 *
 * A handler replaces the signal's default action. So if the program has no handler of its own, the signal is raised
 * again once all runs have ended and the clients that the program then closes are closed. A second signal in the
 * meantime ends the process at once. A program with its own handlers ends when its other work has ended.
 */
import { constants } from 'node:os'
import { setTimeout as sleep, setImmediate as turn } from 'node:timers/promises'

const signals = ['SIGTERM', 'SIGINT'] as const
/** Time for the rest of the program's cleanup. The program may exit by itself in the meantime. */
const lastWordsMs = 500
/** One Ctrl-C arrives twice under `npm start`: from the terminal, and from npm, which passes it on. */
const sameSignalMs = 500

export interface Stoppable {
  stop(): Promise<void>
  /** Makes sure that the run's client no longer keeps the process alive. */
  letProcessEnd(): void
}

const runs = new Set<Stoppable>()
const closings = new Set<Promise<unknown>>()
let isEnding = false
let isRepeat: (() => boolean) | undefined

/** Stops the run when the process should end. Returns a function that unregisters it. */
export function onStopSignal(run: Stoppable): () => void {
  // Run before other listeners, because `once` listeners are removed as they run and would not be counted.
  if (runs.size === 0 && !isEnding) for (const signal of signals) process.prependListener(signal, end)
  runs.add(run)
  return () => {
    if (runs.delete(run) && runs.size === 0 && !isEnding) forget()
  }
}

/** Delays an exit by signal until this promise settles. */
export function beforeEnd(closing: Promise<unknown>): void {
  const done = () => closings.delete(closing)
  closings.add(closing)
  closing.then(done, done)
}

/** Call it at a signal. The result says whether another one is the same request. */
export function watchForRepeat(): () => boolean {
  let isSame = true
  // A signal that arrived while the thread was blocked is handled after the timers.
  setTimeout(() => setImmediate(() => (isSame = false)), sameSignalMs).unref()
  return () => isSame
}

function forget(): void {
  for (const signal of signals) process.off(signal, end)
}

function end(signal: NodeJS.Signals): void {
  const isOurs = process.listenerCount(signal) - passiveListenerCount() <= 1
  if (isEnding) return isOurs && !isRepeat!() ? endNow(signal) : undefined
  isEnding = true
  isRepeat = watchForRepeat()
  void endProcess(signal, isOurs)
}

/** The package signal-exit, which thousands of others load, acts only if no other listener does. Versions 3 and 4. */
function passiveListenerCount(): number {
  const emitters = [
    Reflect.get(process, '__signal_exit_emitter__'),
    Reflect.get(globalThis, Symbol.for('signal-exit emitter')),
  ] as ({ readonly count?: number } | undefined)[]
  return emitters.reduce((sum, emitter) => sum + (emitter?.count ?? 0), 0)
}

async function endProcess(signal: NodeJS.Signals, isOurs: boolean): Promise<void> {
  const stopped = [...runs]
  await endRuns()
  if (!isOurs) for (const run of stopped) run.letProcessEnd()
  await sleep(lastWordsMs, undefined, { ref: false })
  if (isOurs) {
    // The program may have been starting another run when the signal came.
    await endRuns()
    return endNow(signal)
  }
  isEnding = false
  if (runs.size === 0) forget()
}

async function endRuns(): Promise<void> {
  await Promise.allSettled(Array.from(runs, (run) => run.stop()))
  // Let the code that follows `run` in the program start.
  await turn()
  while (closings.size > 0) await Promise.allSettled(closings)
}

function endNow(signal: NodeJS.Signals): void {
  forget()
  process.kill(process.pid, signal)
  // The first process of a container ignores a signal for which it has no handler.
  setTimeout(() => process.exit(128 + constants.signals[signal]), lastWordsMs)
}
