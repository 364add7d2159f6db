/**
 * A plot of lines as SVG: axes, grid, lines, and marks for bounds. Colours are classes; the page's style has them for
 * light and dark.
 * Runs on: main. Touches: nothing.
 */
import { html, type Markup } from './markup.js'
import type { Axis } from './scale.js'

export type Point = readonly [x: number, y: number]

export interface Series {
  /** Shown in the tooltips of its points. */
  readonly name: string
  /** `run1` to `run8`, `late`: see the style. */
  readonly colour: string
  readonly isDashed?: boolean
  readonly isFaint?: boolean
  readonly points: readonly Point[]
  /** Points that show a tooltip, with its text. */
  readonly hints?: readonly (readonly [x: number, y: number, text: string])[]
}

/** The position of a bound. */
export interface Mark {
  readonly x: number
  readonly y: number
  readonly isHeld: boolean
  readonly text: string
}

/** A stretch of the horizontal axis, tinted behind the lines. */
export interface Band {
  readonly from: number
  readonly to: number
  readonly colour: string
  readonly text: string
  /** With a label, even an empty one, a line marks where it begins. */
  readonly label?: string | undefined
}

export interface PlotOptions {
  readonly title: string
  /** A one-sentence description for screen readers. */
  readonly description: string
  readonly x: Axis
  readonly y: Axis
  readonly series: readonly Series[]
  readonly marks?: readonly Mark[]
  readonly bands?: readonly Band[]
  /** The size of the drawing, in SVG units. */
  readonly width?: number
  readonly height?: number
  /** Omits the horizontal axis labels, because a plot below has them. */
  readonly isUpper?: boolean
}

const left = 54
const right = 14
const top = 10

export function plot(options: PlotOptions): Markup {
  const { x, y, width = 480, height = 250, isUpper = false } = options
  const bottom = height - (isUpper ? 6 : 40)
  const toX = (value: number) => left + x.place(value) * (width - left - right)
  const toY = (value: number) => bottom - y.place(value) * (bottom - top)
  const grid = [
    ...y.ticks.map(({ at, text }) => [
      html`<line class="grid" x1="${left}" x2="${width - right}" y1="${toY(at)}" y2="${toY(at)}"/>`,
      html`<text class="tick" x="${left - 7}" y="${toY(at) + 4}" text-anchor="end">${text}</text>`,
    ]),
    ...x.ticks.map(({ at, text }) => [
      html`<line class="grid" x1="${toX(at)}" x2="${toX(at)}" y1="${top}" y2="${bottom}"/>`,
      isUpper
        ? undefined
        : html`<text class="tick" x="${toX(at)}" y="${bottom + 16}" text-anchor="middle">${text}</text>`,
    ]),
  ]
  const names = isUpper
    ? undefined
    : html`<text class="axis" x="${width - right}" y="${height - 6}" text-anchor="end">${x.title}</text>`
  return html`<svg viewBox="0 0 ${width} ${height}" role="img" aria-label="${options.title}. ${options.description}">
${grid}${options.bands?.map((band) => bandOf(band, toX, bottom))}
${names}
${options.series.map((series) => lineOf(series, toX, toY))}
${(options.marks ?? []).map((mark) => markOf(mark, toX, toY))}
</svg>`
}

type To = (value: number) => number

function bandOf({ from, to, colour, text, label }: Band, toX: To, bottom: number): Markup {
  const x = toX(from)
  const flag = html`<path d="M${x} ${top}V${bottom}"/><text x="${x}" y="${top - 6}">${label}</text>`
  return html`<g class="band ${colour}"><title>${text}</title>
<rect x="${x}" y="${top}" width="${Math.max(0, toX(to) - x)}" height="${bottom - top}"/>
${label === undefined ? undefined : flag}</g>`
}

/** A series with at most this many points also gets dots, because the line between two seconds is not a measurement. */
const maxDots = 15

function lineOf({ name, colour, isDashed, isFaint, points, hints = [] }: Series, toX: To, toY: To): Markup {
  const drawn = points.filter(([px, py]) => Number.isFinite(px) && Number.isFinite(py))
  const place = ([px, py]: Point) => `${toX(px).toFixed(1)} ${toY(py).toFixed(1)}`
  const style = `${colour}${isDashed === true ? ' dashed' : ''}${isFaint === true ? ' faint' : ''}`
  const [first] = drawn
  if (first === undefined) return html``
  const line = html`<path class="line ${style}" d="M${drawn.map(place).join('L')}"/>`
  const few = drawn.length > maxDots ? [] : drawn
  const dots = few.map(([px, py]) => html`<circle class="dot ${style}" cx="${toX(px)}" cy="${toY(py)}" r="2.3"/>`)
  const spots = hints.map(
    ([hx, hy, text]) =>
      html`<circle class="hint ${colour}" cx="${toX(hx)}" cy="${toY(hy)}" r="6">
<title>${name}: ${text}</title></circle>`,
  )
  return html`${line}${dots}${spots}`
}

/** Draws a short horizontal bar with a vertical stem. */
function markOf({ x, y, isHeld, text }: Mark, toX: To, toY: To): Markup {
  const [cx, cy] = [toX(x), toY(y)]
  return html`<g class="mark ${isHeld ? 'good' : 'bad'}"><title>${text}</title>
<path d="M${cx - 11} ${cy}H${cx + 11}"/><path class="stand" d="M${cx} ${cy}v${isHeld ? 7 : -7}"/></g>`
}
