/**
 * What a front end needs of the thread that it runs in: a clock, and turns of an event loop. The core has neither.
 * Runs on: front-end threads. Touches: types only.
 */
import type { Timers } from '#core/base/clock/waiter.js'

export interface EventLoop extends Timers {
  /** Milliseconds since 1970. */
  timeMs(): number
  /** Runs the task in the next turn, after input and output. */
  nextTurn(task: () => void): void
  /** Runs the task in this turn, once no promise has callbacks left to run. Simulated loops leave it out. */
  afterPromises?(task: () => void): void
  /** Runs the task until the returned function is called. Keeps the thread alive meanwhile. */
  every(intervalMs: number, task: () => void): () => void
}
