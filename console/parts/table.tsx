/**
 * Tables, gauges, and lists that draw only the visible rows.
 * Runs on: browsers. Touches: nothing.
 */
import { signal, useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks'
import { preferences } from '../preferences.js'
import { percentText } from '../words.js'

/**
 * A column's heading and style. `num` aligns right, under the heading; `grow` takes the spare width; `low` is hidden on
 * phones; `words` may wrap.
 */
export type Column = readonly [head: ComponentChildren, look?: string]

interface TableProps {
  readonly label: string
  readonly columns: readonly Column[]
  /** The cells of each row. The first cell is the row's header. */
  readonly rows: readonly (readonly ComponentChildren[])[]
  readonly look?: string
}

export function Table({ label, columns, rows, look = '' }: TableProps) {
  return (
    // biome-ignore lint: it scrolls sideways, so it must take the focus
    <div class="scroll" tabIndex={0} role="region" aria-label={label}>
      <table class={look}>
        <thead>
          <tr>
            {columns.map(([head, kind], index) => (
              <th key={index} scope="col" class={kind}>
                {head}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((cells, row) => (
            <tr key={row}>
              {cells.map((cell, index) =>
                index === 0 ? (
                  <th key={index} scope="row" class={columns[index]![1]}>
                    {cell}
                  </th>
                ) : (
                  <td key={index} class={columns[index]![1]}>
                    {cell}
                  </td>
                ),
              )}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  )
}

/** With `isLoad`, full is bad: the meter turns amber from 75 % and red from 90 %, as in `streambus top`. */
export function Meter({ share, isLoad = false }: { share: number; isLoad?: boolean }) {
  const tone = !isLoad || share <= 0.75 ? '' : share > 0.9 ? 'bad' : 'warn'
  return (
    <span class={`meter ${tone}`}>
      <i style={{ width: `${Math.min(100, Math.max(0, share || 0) * 100).toFixed(1)}%` }} />
    </span>
  )
}

export function Gauge({ share, isLoad = false }: { share: number; isLoad?: boolean }) {
  return (
    <span class="gauge">
      <Meter share={share} isLoad={isLoad} />
      <span>{percentText(share)}</span>
    </span>
  )
}

const phoneWidth = 760
export const windowWidth = signal(globalThis.innerWidth ?? 1440)
globalThis.addEventListener?.('resize', () => {
  windowWidth.value = innerWidth
})

export const isPhone = () => windowWidth.value <= phoneWidth

/** Must match `--row` in the styles. */
export function rowHeight(): number {
  if (isPhone()) return 44
  return preferences.rows.value === 'tight' ? 24 : 28
}

const rowsBeyondSight = 6

/** Props that apply to a whole row. */
export interface RowProps {
  readonly class?: string
  onClick?(): void
}

interface ListProps {
  readonly label: string
  /** The CSS class that defines the columns. */
  readonly look: string
  /** Cells with `role="columnheader"`. */
  readonly head: ComponentChildren
  /** A remark on the whole list. */
  readonly above?: ComponentChildren
  readonly count: number
  /** Returns a key that stays the same when rows are inserted above, so that the row keeps the focus. */
  keyOf(index: number): string | number
  /** Returns the row's cells, with `role="cell"`. */
  row(index: number): ComponentChildren
  rowProps?(index: number): RowProps
  /** When this changes, the list scrolls to the top. */
  readonly listKey?: string
  /** Reports the range of rows that are drawn. */
  onSight?(first: number, end: number): void
}

/** A list of any length. */
export function List({ label, look, head, above, count, keyOf, row, rowProps, listKey, onSight }: ListProps) {
  const body = useRef<HTMLDivElement>(null)
  const height = rowHeight()
  const sight = useSignal({ first: 0, end: 40 })
  const measure = () => {
    // A scroll event can arrive after the page has changed.
    if (body.current === null) return
    const { scrollTop, clientHeight } = body.current
    const first = Math.max(0, Math.floor(scrollTop / height) - rowsBeyondSight)
    const end = Math.ceil((scrollTop + clientHeight) / height) + rowsBeyondSight
    if (first !== sight.peek().first || end !== sight.peek().end) sight.value = { first, end }
  }
  useLayoutEffect(() => {
    measure()
    const resizing = new ResizeObserver(measure)
    resizing.observe(body.current!)
    return () => resizing.disconnect()
  }, [height])
  useLayoutEffect(() => {
    body.current!.scrollTop = 0
  }, [listKey])
  const first = Math.min(sight.value.first, Math.max(0, count - 1))
  const end = Math.min(sight.value.end, count)
  useEffect(() => onSight?.(first, Math.max(end, first + 1)))
  const rows: ComponentChildren[] = []
  const keys = new Set<string | number>()
  for (let index = first; index < end; index++) {
    // The same item may appear in two parts that were fetched at different times.
    const itsKey = keyOf(index)
    const key = keys.has(itsKey) ? `${itsKey} ${index}` : itsKey
    keys.add(key)
    const { class: more = '', ...props } = rowProps?.(index) ?? {}
    rows.push(
      <div
        key={key}
        role="row"
        aria-rowindex={index + 2}
        class={`row ${more}`}
        style={{ transform: `translateY(${index * height}px)` }}
        {...props}
      >
        {row(index)}
      </div>,
    )
  }
  return (
    <div class="listed">
      {above}
      <div class={`list ${look}`} role="table" aria-label={label} aria-rowcount={count + 1}>
        <div role="rowgroup">
          <div role="row" class="row head">
            {head}
          </div>
        </div>
        <div role="rowgroup" class="body" ref={body} onScroll={measure}>
          <div class="space" role="presentation" style={{ height: `${count * height}px` }}>
            {rows}
          </div>
        </div>
      </div>
    </div>
  )
}
