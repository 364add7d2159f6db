/**
 * A worker's view of its broker's clock.
 * Runs on: workers. Touches: the machine's clocks, the clock's shared memory.
 */
import { BrokerClock } from '#core/base/clock/broker-clock.js'

/** Without `memory`, it is the machine's wall clock. */
export function openBrokerClock(memory: SharedArrayBuffer | undefined): BrokerClock {
  // All threads share hrtime, but it allocates. performance.now() doesn't, but may count from the thread's start.
  const originMs = Number(process.hrtime.bigint()) / 1e6 - performance.now()
  return new BrokerClock({ wallMs: () => Date.now(), steadyMs: () => originMs + performance.now() }, memory)
}
