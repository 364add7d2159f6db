/**
 * One clock for all threads of a process. `performance.now()` may start with its thread (the web's rule, which Node.js
 * 20 doesn't follow), but the system's monotonic clock does not. Each thread adds an offset to its own readings.
 * Runs on: every thread, once. Touches: the two clocks that it is given.
 */

const attempts = 8

/**
 * Returns what to add to `now()` to get milliseconds of the monotonic clock. It is accurate to the time between two
 * readings, a few microseconds, because it uses the least interrupted of several attempts.
 */
export function sharedClockOffsetMs(hrtime: () => readonly [number, number], now: () => number): number {
  let offsetMs = 0
  let bestMs = Number.POSITIVE_INFINITY
  for (let attempt = 0; attempt < attempts; attempt++) {
    const before = now()
    const [seconds, nanoseconds] = hrtime()
    const after = now()
    if (after - before >= bestMs) continue
    bestMs = after - before
    offsetMs = seconds * 1000 + nanoseconds / 1e6 - (before + after) / 2
  }
  return offsetMs
}
