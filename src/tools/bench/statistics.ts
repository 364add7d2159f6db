/**
 * Statistics for a few repeated runs: the median, and the difference between two groups of runs with its confidence
 * interval. The methods are distribution-free and deterministic.
 * Runs on: main. Touches: nothing.
 *
 * The difference is the Hodges-Lehmann estimate: the median of all pairwise differences between the two groups. Its
 * interval comes from the exact distribution of the Mann-Whitney U (Hollander, Wolfe, Nonparametric Statistical
 * Methods, 4.3): the k-th smallest to the k-th largest of these differences. Three runs against three have no 95 %
 * interval, because their most extreme order has a chance of 1 in 20 on either side.
 */
import type { LatencyResult } from './run-result.js'

export interface Spread {
  /** For an even number of values, the mean of the middle two. */
  readonly median: number
  readonly lowest: number
  readonly highest: number
  readonly count: number
}

/** Undefined for no values. */
export function spreadOf(values: readonly number[]): Spread | undefined {
  if (values.length === 0) return undefined
  const sorted = [...values].sort((a, b) => a - b)
  const middle = sorted.length >> 1
  const median = sorted.length % 2 === 1 ? sorted[middle]! : (sorted[middle - 1]! + sorted[middle]!) / 2
  return { median, lowest: sorted[0]!, highest: sorted.at(-1)!, count: sorted.length }
}

export function median(values: readonly number[]): number | undefined {
  return spreadOf(values)?.median
}

/** Percentiles of times that were kept one by one. Sorts `times` (milliseconds). */
export function latencyOf(times: number[]): LatencyResult {
  times.sort((one, other) => one - other)
  const at = (share: number) => times[Math.min(times.length - 1, Math.floor(times.length * share))] ?? Number.NaN
  const sum = times.reduce((total, time) => total + time, 0)
  return {
    count: times.length,
    meanMs: sum / times.length,
    p50Ms: at(0.5),
    p90Ms: at(0.9),
    p95Ms: at(0.95),
    p99Ms: at(0.99),
    p999Ms: at(0.999),
    p9999Ms: at(0.9999),
    maxMs: at(1),
  }
}

export interface Difference {
  /** The median of the pairwise differences. */
  readonly estimate: number
  /** Undefined if there are too few runs for this confidence level. */
  readonly interval?: readonly [low: number, high: number]
}

/** Estimates `after` minus `before`. Returns undefined if either is empty. */
export function difference(before: readonly number[], after: readonly number[]): Difference | undefined {
  const all = after.flatMap((one) => before.map((other) => one - other)).sort((a, b) => a - b)
  const estimate = median(all)
  if (estimate === undefined) return undefined
  const rank = rankOf(before.length, after.length)
  return rank === 0 ? { estimate } : { estimate, interval: [all[rank - 1]!, all[all.length - rank]!] }
}

/** Like `difference`, but as a factor: 2 if `after` is twice `before`. All values must be positive. */
export function ratio(before: readonly number[], after: readonly number[]): Difference | undefined {
  const logs = difference(before.map(Math.log), after.map(Math.log))
  if (logs === undefined) return undefined
  const { estimate, interval } = logs
  if (interval === undefined) return { estimate: Math.exp(estimate) }
  return { estimate: Math.exp(estimate), interval: [Math.exp(interval[0]), Math.exp(interval[1])] }
}

/** The confidence level of the intervals. */
export const confidence = 0.95
const tail = (1 - confidence) / 2
const tailDeviations = 1.96

/** Above this many pairs the normal approximation is close enough, and exact counting would be slow. */
const maxCounted = 2500

/** Returns the largest k for which the chance that U is below k is at most 2.5 %, or 0 if there is none. */
function rankOf(one: number, other: number): number {
  if (one * other > maxCounted) {
    const deviation = Math.sqrt((one * other * (one + other + 1)) / 12)
    return Math.max(0, Math.floor((one * other) / 2 - tailDeviations * deviation))
  }
  const counts = orderCounts(one, other)
  const total = counts.reduce((sum, count) => sum + count, 0)
  let below = 0
  let rank = 0
  while (rank < counts.length && (below + counts[rank]!) / total <= tail) below += counts[rank++]!
  return rank
}

/** For each U from 0 to one * other, counts the orderings of `one` and `other` values that have it. */
function orderCounts(one: number, other: number): number[] {
  // The Gaussian binomial coefficient: the product of (1 - x^(other + i)) / (1 - x^i) for i from 1 to `one`.
  const counts = new Array<number>(one * other + 1).fill(0)
  counts[0] = 1
  for (let i = 1; i <= one; i++) {
    for (let at = counts.length - 1; at >= other + i; at--) counts[at]! -= counts[at - other - i]!
    for (let at = i; at < counts.length; at++) counts[at]! += counts[at - i]!
  }
  return counts
}
