/**
 * The wall clock without an injected jump. Whatever decides when records expire uses it: an experiment must not cost
 * anybody's data.
 * Runs on: main, shards. Touches: one variable of its thread.
 */

let readTrueMs: (() => number) | undefined

/** Call it before replacing the thread's clock, and with undefined after restoring it. */
export function keepTrueTime(read: (() => number) | undefined): void {
  readTrueMs = read
}

/** The timestamp for a record that a front end builds. */
export function recordTimeMs(loop: { timeMs(): number }): number {
  return Math.floor(trueTimeOr(loop.timeMs()))
}

/** Returns `wallMs` on a thread whose clock was never replaced. */
export function trueTimeOr(wallMs: number): number {
  return readTrueMs === undefined ? wallMs : readTrueMs()
}
