/**
 * Latency by percentile of one run: from its histogram, or from the named percentiles where there is none.
 * Runs on: main. Touches: nothing.
 */
import { decodeFromCompressedBase64 } from 'hdr-histogram-js'
import type { LatencyResult } from '../../run-result.js'
import { finite, percentiles } from '../figures.js'
import type { Point } from '../../../plot/line-plot.js'
import { ninesOf, percentOfNines } from '../../../plot/scale.js'

const stepsPerNine = 24
/** Percentiles with more nines than this are treated as the maximum. */
const maxNines = 6

/** Returns how many nines of percentile `count` values can resolve. */
export function ninesFor(count: number): number {
  return Math.min(maxNines, Math.max(1, Math.log10(Math.max(10, count))))
}

/** Percent and milliseconds, in order. */
export function latencyCurve(latency: LatencyResult): Point[] {
  return curveOfHistogram(latency) ?? namedPoints(latency)
}

function curveOfHistogram({ histogram, count }: LatencyResult): Point[] | undefined {
  if (typeof histogram !== 'string') return undefined
  try {
    const decoded = decodeFromCompressedBase64(histogram)
    const last = ninesFor(count) * stepsPerNine
    const points: Point[] = []
    for (let step = 0; step <= last; step++) {
      const percent = percentOfNines(step / stepsPerNine)
      points.push([percent, decoded.getValueAtPercentile(percent) / 1000])
    }
    return points.every(([, value]) => Number.isFinite(value)) ? points : undefined
  } catch {
    // A file may contain an invalid histogram. The named percentiles are still usable.
    return undefined
  }
}

/** The maximum is placed at the highest percentile that the number of values can resolve. */
export function namedPoints(latency: LatencyResult): Point[] {
  const nines = ninesFor(latency.count)
  const points: Point[] = []
  for (const { percent, field } of percentiles) {
    const value = finite(latency[field])
    if (value === undefined) continue
    if (percent === 100) points.push([percentOfNines(nines), value])
    else if (ninesOf(percent) <= nines) points.push([percent, value])
  }
  return points
}
