/**
 * Clock and event loop of a worker that is a front end.
 * Runs on: workers with an event loop. Touches: timers.
 */
import { workerData } from 'node:worker_threads'
import type { EventLoop } from '#core/frontend/event-loop.js'
import { openBrokerClock } from './broker-clock.js'

/** Tests load this on their main thread, which has no workerData. */
const clock = openBrokerClock(workerData?.clock)

export const eventLoop: EventLoop = {
  nowMs: () => performance.now(),
  timeMs: () => clock.timeMs(),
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
