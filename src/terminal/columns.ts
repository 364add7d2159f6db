/**
 * Text tables whose columns fit their contents, by terminal width (CJK and emoji are two columns wide).
 * Runs on: main. Touches: nothing.
 */
import { visibleInLine } from '#core/base/text/safe-text.js'
import { fit, widthOf } from './text-width.js'

export type Cell = string | number

export interface TableOptions {
  /** The terminal's width. If undefined, nothing is truncated. */
  readonly widthColumns?: number | undefined
  readonly styleHead?: ((text: string) => string) | undefined
  /** Every column holds quantities. */
  readonly isAllNumbers?: boolean
}

const gap = '  '
/** A column is never narrowed below this width. */
const minColumns = 8

/**
 * Returns the lines of a table, with numbers right-aligned. Each cell is shown on one line, without control characters.
 */
export function tableLines(
  heads: readonly string[],
  rows: readonly (readonly Cell[])[],
  { widthColumns, styleHead = (text) => text, isAllNumbers = false }: TableOptions = {},
): string[] {
  const texts = rows.map((row) => row.map((cell) => visibleInLine(String(cell))))
  const natural = heads.map((head, column) =>
    Math.max(widthOf(head), ...texts.map((row) => widthOf(row[column] ?? ''))),
  )
  const widths = widthColumns === undefined ? natural : narrowed(natural, widthColumns)
  const isNumber = heads.map(
    (_, column) => isAllNumbers || (rows.length > 0 && rows.every((row) => typeof row[column] === 'number')),
  )
  const line = (cells: readonly string[]) =>
    cells
      .map((text, column) => fit(text, widths[column]!, isNumber[column] ? 'right' : 'left'))
      .join(gap)
      .trimEnd()
  return [styleHead(line(heads)), ...texts.map(line)]
}

/** Narrows the widest column until all fit, or none can shrink further. */
function narrowed(natural: readonly number[], widthColumns: number): number[] {
  const widths = [...natural]
  const sum = () => widths.reduce((total, width) => total + width, gap.length * (widths.length - 1))
  for (let over = sum() - widthColumns; over > 0; over = sum() - widthColumns) {
    const widest = widths.indexOf(Math.max(...widths))
    if (widths[widest]! <= minColumns) break
    const next = Math.max(minColumns, ...widths.filter((_, column) => column !== widest))
    widths[widest] = Math.max(widths[widest]! - over, Math.min(next, widths[widest]! - 1))
  }
  return widths
}
