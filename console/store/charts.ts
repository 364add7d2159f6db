/**
 * Builds SVG paths for charts. All are 1000 wide and 100 high, and stretch to fill their element.
 * Runs on: browsers. Touches: nothing.
 */
import type { Series } from './figures.js'

export interface TimeRange {
  readonly fromMs: number
  readonly toMs: number
}

export interface Scale {
  readonly low: number
  readonly high: number
}

/**
 * Yields the times at which to sample a series: the middle of each step, so that drawing, reading and the scale agree.
 */
function* moments({ fromMs, toMs }: TimeRange, stepMs: number): Generator<number> {
  for (let time = Math.floor(fromMs / stepMs) * stepMs + stepMs / 2; time < toMs; time += stepMs) {
    if (time >= fromMs) yield time
  }
  yield toMs
}

/** Returns 0 if the series has no positive value in the range. */
export function highestOf(series: Series, range: TimeRange, stepMs: number): number {
  let highest = 0
  for (const time of moments(range, stepMs)) highest = Math.max(highest, series(time) || 0)
  return highest
}

/** A line with gaps where nothing is known; with `isArea`, the closed areas below it. */
export function linePath(series: Series, range: TimeRange, stepMs: number, scale: Scale, isArea = false): string {
  const height = scale.high - scale.low || 1
  const { fromMs, toMs } = range
  let path = ''
  let runX: string | undefined
  let lastX = ''
  const endRun = () => {
    // Widen a single point, which would be invisible.
    if (runX !== undefined) path += isArea ? `V100H${runX}Z` : runX === lastX ? 'h2' : ''
    runX = undefined
  }
  for (const time of moments(range, stepMs)) {
    const value = series(time)
    if (Number.isNaN(value)) {
      endRun()
      continue
    }
    lastX = (((time - fromMs) / (toMs - fromMs)) * 1000).toFixed(1)
    const y = (100 - ((value - scale.low) / height) * 100).toFixed(1)
    path += `${runX === undefined ? 'M' : 'L'}${lastX} ${y}`
    runX ??= lastX
  }
  endRun()
  return path
}

/** A burst up to this multiple of the usual rate still sets the scale. */
const maxTimesUsual = 2
/** The usual rate is the one that rates stay below for this share of the time. */
const usualShare = 0.95

/**
 * Returns the highest value to show for each of several series that share a scale. The bars of an extreme burst, such
 * as a full re-read, are cut off, because they would make the rest of the hour invisible.
 */
export function barScale(series: readonly Series[], range: TimeRange, stepMs: number): number[] {
  const sorted = series.map((one) =>
    [...moments(range, stepMs)]
      .map(one)
      .filter((value) => value >= 0)
      .sort((a, b) => a - b),
  )
  const usual = Math.max(...sorted.map((values) => values[Math.floor(values.length * usualShare)] ?? 0))
  const most = usual > 0 ? usual * maxTimesUsual : Infinity
  return sorted.map((values) => Math.min(values.at(-1) ?? 0, most))
}

export interface Bars {
  readonly stepMs: number
  readonly high: number
  /** The baseline of the bars. `height` is negative for bars that hang down. */
  readonly base: number
  readonly height: number
}

/** The minimum bar height, which keeps small values visible. */
const minBar = 1.5
/** Where the lower part of a cut-off bar ends, and where its tip begins. */
const cut = [0.8, 0.88] as const

/** A bar that is higher than the scale has a gap below its tip. */
export function barsPath(series: Series, { fromMs, toMs }: TimeRange, { stepMs, high, base, height }: Bars): string {
  const lengthMs = toMs - fromMs
  const width = ((stepMs * 1000) / lengthMs) * 0.62
  let path = ''
  for (let start = Math.floor(fromMs / stepMs) * stepMs; start < toMs; start += stepMs) {
    const value = series(Math.min(start + stepMs / 2, toMs))
    const x = ((start - fromMs) / lengthMs) * 1000
    const [left, right] = [Math.max(0, x), Math.min(1000, x + width)]
    if (!(value > 0) || right <= left) continue
    const box = (from: number, to: number) => {
      const [bottom, top] = [base - from * height, base - to * height].map((y) => y.toFixed(1))
      path += `M${left.toFixed(1)} ${bottom}V${top}H${right.toFixed(1)}V${bottom}Z`
    }
    if (value > high) {
      box(0, cut[0])
      box(cut[1], 1)
    } else box(0, Math.max(value / high, minBar / Math.abs(height)))
  }
  return path
}

/** Turns points that divide the range into equal parts into a series. */
export function seriesOf(points: readonly number[], { fromMs, toMs }: TimeRange): Series {
  const partMs = (toMs - fromMs) / points.length
  return (timeMs) => points[Math.min(points.length - 1, Math.floor((timeMs - fromMs) / partMs))] ?? Number.NaN
}

/** Returns the top of an axis: the next round value whose half is also round. */
export function roundScale(high: number): number {
  if (!(high > 0)) return 1
  const power = 10 ** Math.floor(Math.log10(high))
  return [1, 2, 4, 6, 8, 10].find((digit) => digit * power >= high)! * power
}
