/**
 * What calls a program's handlers: a queue's worker, or the run of a consumer group. Closing waits for those calls.
 * Runs on: main thread of clients, browsers. Touches: the runs that it is given.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { checkOptions } from './check-options.js'
import type { Platform } from './platform/platform.js'
import { delay } from './waiter.js'

export interface Run {
  /** The calls of the handler that are under way. */
  readonly callCount: number
  /** How many of them wait for a `close` that they have called. */
  readonly closerCount: number
  readonly whenEnded: Promise<void>
  /** Starts no more calls. */
  stop(): void
  /** Fires the signals of the calls under way. Their work goes to another worker, however they end. */
  cancel(): void
}

/** A call of a handler, as the code within it sees it. */
export interface Caller {
  /** Counts the call among those that wait for a `close`. Returns what undoes that, or nothing if it has ended. */
  waitsForClose(): (() => void) | undefined
}

export const pollMs = 20
/** How long cancelled calls get to end, so that they don't run beside their next attempt. */
export const cancelGraceMs = 1000

export const hasCalls = (runs: Iterable<Run>): boolean => [...runs].some(({ callCount }) => callCount > 0)

/** Throws USAGE, so that a mistyped limit doesn't cut jobs off. */
export function checkCloseOptions(options: { readonly timeoutMs?: number | undefined }): void {
  checkOptions('close()', options, { timeoutMs: 1 })
  const { timeoutMs = 0 } = options
  if (!(timeoutMs >= 0)) throw new StreamBusError('USAGE', `timeoutMs is ${timeoutMs}; expected 0 or more milliseconds`)
}

/** Stops the runs, and waits for their calls. Cancels those that outlast `timeoutMs`. */
export async function finishCalls(runs: Iterable<Run>, timeoutMs = Number.POSITIVE_INFINITY): Promise<void> {
  const startMs = performance.now()
  for (let lateMs = -timeoutMs; lateMs < cancelGraceMs; lateMs = performance.now() - startMs - timeoutMs) {
    // A handler may start another run meanwhile.
    for (const run of runs) {
      run.stop()
      if (lateMs >= 0) run.cancel()
    }
    const busy = [...runs].filter(({ callCount }) => callCount > 0)
    if (busy.length === 0) return
    await Promise.race([delay(pollMs), Promise.all(busy.map(({ whenEnded }) => whenEnded))])
  }
}

/**
 * Returns what `close` gives its caller, who may be one of the handlers that it waits for. A page can't tell, so there
 * the promise resolves after five seconds at the latest, and closing goes on.
 */
export function forCaller(platform: Platform, closing: Promise<void>, runs: Iterable<Run>): Promise<void> {
  return platform.forCaller?.(closing, runs) ?? (hasCalls(runs) ? Promise.race([closing, delay(5000)]) : closing)
}
