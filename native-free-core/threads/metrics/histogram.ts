/**
 * Reads a histogram that a broker returned: the counts between two responses, and percentiles.
 * Runs on: main. Touches: nothing.
 */

/** In seconds. */
export interface Histogram {
  /** The upper bound of each bucket but the last, which has none. */
  readonly bounds: readonly number[]
  /** The count in each bucket. It has one more element than `bounds`. */
  readonly counts: readonly number[]
  readonly sum: number
}

export const noHistogram: Histogram = { bounds: [], counts: [], sum: 0 }

/** Returns what was counted between the two histograms. */
export function countsBetween(before: Histogram, after: Histogram): Histogram {
  if (before.counts.length !== after.counts.length) return after
  const counts = after.counts.map((count, index) => Math.max(0, count - before.counts[index]!))
  return { bounds: after.bounds, counts, sum: Math.max(0, after.sum - before.sum) }
}

export function totalCount({ counts }: Histogram): number {
  return counts.reduce((sum, count) => sum + count, 0)
}

/**
 * Returns milliseconds, assuming that values are spread evenly within a bucket. Values above the last bound count as
 * that bound. Returns NaN if nothing was counted.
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
