/**
 * A plot with one labelled line for each subject, as a bar or as dots. A whole SVG file, for light and dark pages.
 * Runs on: main. Touches: nothing.
 */
import { html, Markup } from './markup.js'
import type { Axis } from './scale.js'

const width = 860
const labelWidth = 300
const rightWidth = 150
const top = 62
const lineHeight = 26

const style = new Markup(`<style>
  text { font: 13px system-ui, sans-serif; fill: #1f2328 }
  .title { font-weight: 600; font-size: 15px }
  .faint { fill: #59636e; font-size: 12px }
  .grid { stroke: #d1d9e0 }
  .range { stroke: #59636e; stroke-width: 1.5 }
  .own { fill: #0969da } .peer { fill: #8c959f } .limit { fill: #bf8700 }
  .own-line { stroke: #0969da } .peer-line { stroke: #8c959f } .limit-line { stroke: #bf8700 }
  @media (prefers-color-scheme: dark) {
    text { fill: #f0f6fc } .faint { fill: #9198a1 } .grid { stroke: #3d444d } .range { stroke: #9198a1 }
    .own { fill: #4493f8 } .peer { fill: #6e7681 } .limit { fill: #d29922 }
    .own-line { stroke: #4493f8 } .peer-line { stroke: #6e7681 } .limit-line { stroke: #d29922 }
  }
</style>`)

export type Kind = 'own' | 'peer' | 'limit'

export interface Line {
  readonly label: string
  readonly kind: Kind
  /** Dots, one larger than the other; a single one ends a bar. */
  readonly values: readonly number[]
  /** Lowest and highest. */
  readonly range?: readonly [number, number]
  readonly text: string
}

export function barPlot(title: string, note: string, axis: Axis, lines: readonly Line[]): string {
  const toX = (value: number) => labelWidth + axis.place(value) * (width - labelWidth - rightWidth)
  const bottom = top + lines.length * lineHeight
  const grid = axis.ticks.map(
    ({ at, text }) => html`<path class="grid" d="M${toX(at)} ${top}V${bottom}"/>
<text class="faint" x="${toX(at)}" y="${top - 4}" text-anchor="middle">${text}</text>
`,
  )
  const body = lines.map((line, index) => drawn(line, toX, top + index * lineHeight + lineHeight / 2))
  const drawing = html`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${bottom + 8}" role="img">
<title>${title}</title>
${style}
<text class="title" x="0" y="18">${title}</text>
<text class="faint" x="0" y="38">${note}</text>
${grid}${body}</svg>
`
  return drawing.text
}

function drawn({ label, kind, values, range, text }: Line, toX: (value: number) => number, y: number): Markup {
  const [first, last] = [toX(values[0]!), toX(values.at(-1)!)]
  const shape =
    values.length === 1
      ? html`<rect class="${kind}" x="${labelWidth}" y="${y - 9}" width="${last - labelWidth}" height="18" rx="2"/>`
      : html`<path class="${kind}-line" d="M${first} ${y}H${last}"/>
${values.map((value, at) => html`<circle class="${kind}" cx="${toX(value)}" cy="${y}" r="${3 + at * 1.5}"/>`)}`
  const [low, high] = (range ?? []).map(toX)
  const whisker =
    low === undefined || high === undefined
      ? undefined
      : html`<path class="range" d="M${low} ${y}H${high}M${low} ${y - 4}v8M${high} ${y - 4}v8"/>`
  return html`<text x="${labelWidth - 12}" y="${y + 4}" text-anchor="end">${label.replaceAll('`', '')}</text>
${shape}${whisker}
<text x="${(high ?? last) + 10}" y="${y + 4}">${text}</text>
`
}
