/**
 * Reads a histogram that a broker answered: what was counted between two answers, and percentiles.
 * Runs on: main. Touches: nothing.
 */

/** In seconds. */
export interface Histogram {
  /** The upper bound of each bucket but the last, which has none. */
  readonly bounds: readonly number[]
  /** What fell into each bucket, one more than bounds. */
  readonly counts: readonly number[]
  readonly sum: number
}

export const noHistogram: Histogram = { bounds: [], counts: [], sum: 0 }

/** The counts that came between the two. */
export function countsBetween(before: Histogram, after: Histogram): Histogram {
  if (before.counts.length !== after.counts.length) return after
  const counts = after.counts.map((count, index) => Math.max(0, count - before.counts[index]!))
  return { bounds: after.bounds, counts, sum: Math.max(0, after.sum - before.sum) }
}

export function totalCount({ counts }: Histogram): number {
  return counts.reduce((sum, count) => sum + count, 0)
}

/**
 * In milliseconds, as if the values of a bucket were spread evenly over it; above the last bound that bound.
 * NaN when nothing was counted.
 */
export function percentileMs(histogram: Histogram, percentile: number): number {
  const { bounds, counts } = histogram
  let left = (totalCount(histogram) * percentile) / 100
  if (left <= 0) return Number.NaN
  for (const [index, count] of counts.entries()) {
    if (left > count) {
      left -= count
      continue
    }
    const lower = bounds[index - 1] ?? 0
    const upper = bounds[index] ?? lower
    return (lower + ((upper - lower) * left) / count) * 1000
  }
  return bounds[bounds.length - 1]! * 1000
}
