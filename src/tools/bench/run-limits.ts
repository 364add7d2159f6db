/**
 * Determines what limited a figure, and whether the figure is valid at all.
 * Runs on: main. Touches: nothing.
 */
import { isRateKept } from './verdicts.js'
import type { LatencyResult, Load, RunResult } from './run-result.js'

/** A thread that used more than this share of a core is saturated. */
const fullPercent = 90

export interface Busy {
  /** CPU use of each side's busiest thread, in percent of one core. */
  readonly clientThreadPercent: number | undefined
  readonly brokerThreadPercent: number | undefined
}

/**
 * - `rate`: the rate was kept, so more was not asked for;
 * - `client`: a thread of the load used up its core, and no thread of the broker did;
 * - `broker`: a thread of the broker used up its core;
 * - otherwise it can't be told from here: the disk, answer times, or the machine as a whole.
 */
export function limitOf(load: Load, recordsPerSecond: number, busy: Busy): RunResult['limitedBy'] {
  if (load.rate !== undefined && isRateKept(recordsPerSecond / load.rate)) return 'rate'
  const { clientThreadPercent = 0, brokerThreadPercent = 0 } = busy
  if (clientThreadPercent > fullPercent && brokerThreadPercent <= clientThreadPercent) return 'client'
  return brokerThreadPercent > fullPercent ? 'broker' : undefined
}

/** Less lateness than this never voids a run unless a bound is given. */
const leastMaxLatenessMs = 1
const latenessShare = 0.5

/** Returns why the load was too late for its latencies to reflect the broker, or undefined if it was on time. */
export function latenessProblem(
  lateness: LatencyResult | undefined,
  measured: LatencyResult | undefined,
  maxLatenessMs: number | undefined,
): string | undefined {
  if (lateness === undefined) return undefined
  const share = (measured?.p99Ms ?? 0) * latenessShare
  const boundMs = maxLatenessMs ?? Math.max(leastMaxLatenessMs, share)
  if (lateness.p99Ms <= boundMs) return undefined
  const bound = maxLatenessMs === undefined ? `${boundMs.toFixed(2)} ms (half of the P99 measured)` : `${boundMs} ms`
  return `the load itself was late: P99 ${lateness.p99Ms.toFixed(2)} ms, and the bound is ${bound}`
}
