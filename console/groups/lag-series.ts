/**
 * Turns readings of a group's lag into chart series, and picks round scales for them.
 * Runs on: browsers. Touches: nothing.
 */
import type { LagReading } from '#core/client/lag-track.js'
import type { Series } from '../store/figures.js'

/** The broker samples a quiet group once a minute, and takes longer the more partitions a group has. */
const usualGapMs = 150_000
const gapPerPartitionMs = 40
/** A broker reading this close to one of the page's own only adds noise. */
const nearMs = 10_000

/** Merges the broker's readings with the page's, in time order. */
export function joinReadings(kept: readonly LagReading[], seen: readonly LagReading[]): LagReading[] {
  const far = kept.filter(({ timeMs }) => !seen.some((one) => Math.abs(one.timeMs - timeMs) < nearMs))
  return [...far, ...seen].sort((one, other) => one.timeMs - other.timeMs)
}

/** NaN before the first reading, after the last, and where readings are missing. */
export function seriesThrough(
  readings: readonly LagReading[],
  field: 'behindMs' | 'behindRecords',
  partitionCount = 0,
): Series {
  const maxGapMs = usualGapMs + partitionCount * gapPerPartitionMs
  return (timeMs) => {
    const index = readings.findIndex((reading) => reading.timeMs >= timeMs)
    const [before, next] = [readings[index - 1], readings[index]]
    if (next?.timeMs === timeMs) return next[field]
    if (before === undefined || next === undefined || next.timeMs - before.timeMs > maxGapMs) return Number.NaN
    const share = (timeMs - before.timeMs) / (next.timeMs - before.timeMs)
    return before[field] + (next[field] - before[field]) * share
  }
}

/** Rounds up to a number whose half is also round. */
export function roundCount(highest: number): number {
  const power = 10 ** Math.floor(Math.log10(Math.max(10, highest)))
  return [1, 2, 4, 6, 10].map((factor) => factor * power).find((count) => count >= highest)!
}

const dayMs = 86_400_000
const roundSpansMs = [2, 4, 10, 20, 40, 60, 120, 240, 600, 1200, 2400, 3600, 7200, 14_400, 43_200, 86_400].map(
  (seconds) => seconds * 1000,
)

export function roundSpan(highestMs: number): number {
  return roundSpansMs.find((ms) => ms >= highestMs) ?? 2 * Math.ceil(highestMs / dayMs / 2) * dayMs
}
