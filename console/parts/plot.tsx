/**
 * Charts of the history: all cover the same time, and a line in each marks the moment under the pointer.
 * Runs on: browsers. Touches: nothing.
 */
import type { ComponentChildren } from 'preact'
import { highestOf, linePath, roundScale, seriesOf } from '../store/charts.js'
import { type Series, slotMs } from '../store/figures.js'
import { cursorMs, nowMs, spanMs, spanName } from '../frame/clock.js'
import { none, roughSpanText, timeText } from '../words.js'

export const shownRange = () => ({ fromMs: nowMs.value - spanMs.value, toMs: nowMs.value })

/** Returns the position of a time, as a percentage of the width. */
export function placeOf(timeMs: number): string {
  return `${((1 - (nowMs.value - timeMs) / spanMs.value) * 100).toFixed(2)}%`
}

/** An SVG that stretches to fill its element. Lines keep their width. */
export function Canvas({ children }: { children: ComponentChildren }) {
  return (
    <svg viewBox="0 0 1000 100" preserveAspectRatio="none" aria-hidden="true">
      {children}
    </svg>
  )
}

const cursorStepMs = 2000

function seek(event: PointerEvent & { readonly currentTarget: Element }): void {
  const { left, width } = event.currentTarget.getBoundingClientRect()
  const share = Math.min(1, Math.max(0, (event.clientX - left) / width))
  cursorMs.value = Math.round((nowMs.peek() - spanMs.peek() * (1 - share)) / cursorStepMs) * cursorStepMs
}

function leave(): void {
  cursorMs.value = 0
}

function Cursor() {
  return cursorMs.value > 0 ? <i class="cursor" style={{ left: placeOf(cursorMs.value) }} /> : null
}

const keySteps: Readonly<Record<string, number>> = {
  ArrowLeft: -slotMs,
  ArrowRight: slotMs,
  PageDown: -15 * slotMs,
  PageUp: 15 * slotMs,
}

/** Moves the cursor as a pointer would. Stepping past the end makes the page live again. */
function stepWithKeys(event: KeyboardEvent): void {
  const stepMs = keySteps[event.key]
  if (event.key === 'Escape') leave()
  if (stepMs === undefined) return
  event.preventDefault()
  const timeMs = (cursorMs.value || nowMs.value) + stepMs
  cursorMs.value = timeMs >= nowMs.value ? 0 : Math.max(timeMs, nowMs.value - spanMs.value)
}

/** The props that make a plot focusable. The other plots follow its cursor. */
const sliderProps = () =>
  ({
    role: 'slider',
    tabIndex: 0,
    'aria-valuemin': -Math.ceil(spanMs.value / 1000),
    'aria-valuemax': 0,
    'aria-valuenow': cursorMs.value > 0 ? Math.round((cursorMs.value - nowMs.value) / 1000) : 0,
    'aria-valuetext': cursorMs.value > 0 ? timeText(cursorMs.value) : 'now',
    onKeyDown: stepWithKeys,
    onBlur: leave,
  }) as const

interface HourPlotProps {
  readonly label: string
  /** Arrow keys move the moment that the page shows. */
  readonly isSlider?: boolean
  readonly children: ComponentChildren
}

export function HourPlot({ label, isSlider = false, children }: HourPlotProps) {
  return (
    <div
      class="plot"
      aria-label={label}
      {...(isSlider ? sliderProps() : { role: 'img' })}
      onPointerMove={seek}
      onPointerDown={seek}
      onPointerLeave={leave}
      onPointerCancel={leave}
    >
      {children}
      <Cursor />
    </div>
  )
}

export interface PanelProps {
  readonly label: string
  /** Its name on /metrics. */
  readonly metric: string
  readonly value: number
  readonly series: Series
  readonly words: (value: number) => string
  /** Formats the round value at the top of the axis. */
  readonly top: (value: number) => string
  /** Text beside the value, such as the median. */
  readonly note?: string
  /** Drawn as an area below the line. Defaults to the series itself. */
  readonly area?: Series
  readonly tone?: 'written' | 'read'
  /** The scale reaches at least this value, because anything smaller is insignificant. */
  readonly minHigh?: number
}

/** A small chart, with its label and current value right above the line. */
export function Panel({ label, metric, value, series, words, top, note, area, tone, minHigh = 0 }: PanelProps) {
  const range = shownRange()
  const scale = { low: 0, high: roundScale(Math.max(minHigh, highestOf(series, range, slotMs))) }
  return (
    <div class="panel">
      <h2 title={metric} class={tone}>
        {label}
      </h2>
      <output class="value" aria-live="off">
        {Number.isNaN(value) ? none : words(value)}
        <span class="faint">{note}</span>
      </output>
      <HourPlot label={`${label}, ${spanName.value.toLowerCase()}`}>
        <span class="top-value">{top(scale.high)}</span>
        <Canvas>
          <g class={tone}>
            <path class="area" d={linePath(area ?? series, range, slotMs, scale, true)} />
            <path class="line" d={linePath(series, range, slotMs, scale)} />
          </g>
        </Canvas>
      </HourPlot>
      <p class="ends" aria-hidden="true">
        <span>{roughSpanText(spanMs.value)} ago</span>
        <span>now</span>
      </p>
    </div>
  )
}

/** A small line over time, in a row of a table. */
export function Spark({ points, kind = 'written' }: { points: readonly number[]; kind?: string }) {
  if (points.length === 0) return <span class="spark" />
  // The sparkline has its own time range, because it is only as fresh as the response that brought it.
  const range = { fromMs: 0, toMs: points.length }
  const series = seriesOf(points.map(knownOnly), range)
  const high = Math.max(...points) * 1.04 || 1
  const scale = { low: 0, high }
  return (
    <span class={`spark ${kind}`}>
      <Canvas>
        <path class="line" d={linePath(series, range, 1, scale)} />
        <path class="area" d={linePath(series, range, 1, scale, true)} />
      </Canvas>
    </span>
  )
}

const knownOnly = (value: number) => (value < 0 ? Number.NaN : value)
