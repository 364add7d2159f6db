/**
 * The results as a Markdown table: medians, with the lowest, the highest and the number of runs.
 * Runs on: main. Touches: nothing.
 */
import { median } from '#src/tools/bench/statistics.js'
import type { Figures } from './subject.js'

export interface Run {
  readonly row: string
  readonly subject: string
  readonly figures?: Figures
  readonly error?: string
}

const distinct = (texts: readonly string[]): string[] => [...new Set(texts)]
const shown = (value: number): string => value.toLocaleString('en-US', { maximumSignificantDigits: 3 })

export function tableOf(runs: readonly Run[]): string {
  const subjects = distinct(runs.map(({ subject }) => subject))
  const head = ['', '', ...subjects]
  const lines = [head, head.map(() => '---')]
  for (const row of distinct(runs.map((run) => run.row))) {
    const ofRow = runs.filter((run) => run.row === row)
    const columns = subjects.map((subject) => ofRow.filter((run) => run.subject === subject))
    const figures = distinct(ofRow.flatMap((run) => Object.keys(run.figures ?? {})))
    for (const [index, figure] of (figures.length === 0 ? [''] : figures).entries()) {
      lines.push([index === 0 ? row : '', figure, ...columns.map((column) => cellOf(column, figure))])
    }
  }
  return lines.map((cells) => `| ${cells.join(' | ')} |\n`).join('')
}

function cellOf(runs: readonly Run[], figure: string): string {
  if (runs.length === 0) return 'not measured'
  const values = runs.flatMap(({ figures }) => figures?.[figure] ?? [])
  const failures = `${runs.length - values.length} failed`
  if (values.length === 0) return failures
  const spread = `${shown(Math.min(...values))} to ${shown(Math.max(...values))}, n = ${values.length}`
  return `${shown(median(values)!)} (${spread})${values.length < runs.length ? `; ${failures}` : ''}`
}
