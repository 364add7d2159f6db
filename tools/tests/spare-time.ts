/**
 * Tells when the machine has time for one more process of tests.
 */
import { cpus } from 'node:os'
import { setTimeout as delay } from 'node:timers/promises'

const sampleMs = 500
/** A quarter of one processor. */
const minIdleMs = sampleMs / 4

function idleMs(): number {
  return cpus().reduce((sum, { times }) => sum + times.idle, 0)
}

/** Resolves with whether processors were idle during the next half second. */
export async function hasSpareTime(): Promise<boolean> {
  const beforeMs = idleMs()
  await delay(sampleMs)
  return idleMs() - beforeMs >= minIdleMs
}
