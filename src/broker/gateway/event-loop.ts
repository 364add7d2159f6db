/**
 * Clock and event loop of the main thread, for the parts of the front end that are in the core.
 * Runs on: main. Touches: timers.
 */
import type { BrokerClock } from '#core/base/clock/broker-clock.js'
import type { EventLoop } from '#core/frontend/event-loop.js'

/** Brokers in one process share a wall clock, so any of them can supply its correction. */
let clocks: readonly BrokerClock[] = []

/** Makes `timeMs` use the clock of a broker in a cluster. Returns a function that undoes this. */
export function useBrokerClock(clock: BrokerClock): () => void {
  clocks = [...clocks, clock]
  return () => void (clocks = clocks.filter((other) => other !== clock))
}

export const eventLoop: EventLoop = {
  nowMs: () => performance.now(),
  timeMs: () => clocks[0]?.timeMs() ?? Date.now(),
  nextTurn: (task) => void setImmediate(task),
  afterPromises: (task) => void Promise.resolve().then(() => process.nextTick(task)),
  after: (delayMs, task) => {
    const timer = setTimeout(task, delayMs)
    return () => clearTimeout(timer)
  },
  every: (intervalMs, task) => {
    const timer = setInterval(task, intervalMs)
    return () => clearInterval(timer)
  },
}
