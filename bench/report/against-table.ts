/**
 * The table of `npm run bench:against`: the figures of two brokers, and whether they differ by more than their noise.
 * Runs on: main, and tests. Touches: nothing.
 */
import { changeOf } from '#src/tools/bench/verdicts.js'
import { ratio, spreadOf } from '#src/tools/bench/statistics.js'
import type { Figures } from '../compare/results.js'
import { figureName } from './objectives.js'
import { spreadText, unitOf } from './row-figures.js'
import { table } from './tables.js'

export interface Comparison {
  readonly id: string
  /** Each round has the figures of every checkout, ours first. */
  readonly rounds: readonly (readonly Figures[])[]
}

const throughput = ['recordsPerSecond', 'brokerSecondsPerMillion']
const figuresByRow: Readonly<Record<string, readonly string[]>> = {
  'one-at-a-time': ['p50Ms', 'p99Ms', 'brokerSecondsPerMillion'],
  start: ['readyMs', 'idleMiB'],
}

export function againstTable(rows: readonly Comparison[], otherIndex: number, otherName: string): string {
  const lines = rows.flatMap(({ id, rounds }) =>
    (figuresByRow[id] ?? throughput).map((figure) => {
      const valuesOf = (index: number) => rounds.flatMap((round) => round[index]![figure] ?? [])
      const title = [...new Set([figureName(figure), unitOf(figure)])].join(', ')
      return [id, title, ...cellsOf(figure, valuesOf(otherIndex), valuesOf(0))]
    }),
  )
  return table(['row', 'figure', otherName, 'this checkout', 'ratio (95 % interval)', ''], lines)
}

function cellsOf(figure: string, theirs: readonly number[], ours: readonly number[]): string[] {
  const spreads = [theirs, ours].map((values) => spreadText(spreadOf(values), figure))
  const found = ratio(theirs, ours)
  if (found === undefined) return [...spreads, '-', 'not measured']
  const interval = found.interval === undefined ? '' : ` (${found.interval.map((end) => end.toFixed(2)).join(' to ')})`
  const change = changeOf(found, 1, figure === 'recordsPerSecond' ? 'at least' : 'at most')
  return [...spreads, found.estimate.toFixed(2) + interval, change]
}
