/**
 * Makes long waits end together. A thread that wakes for one of thousands takes many times as long for it as for one of
 * a hundred that are due at once.
 * Runs on: every thread, clients. Touches: nothing.
 */

const stepMs = 1000
const longMs = 5000

/** Returns the wait, or for a long one up to a second less, so that it ends at a whole second of the clock. */
export function alignedWaitMs(nowMs: number, waitMs: number): number {
  return waitMs < longMs ? waitMs : waitMs - ((nowMs + waitMs) % stepMs)
}
