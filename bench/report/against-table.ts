/**
 * The table of `npm run bench -- against`: two brokers' figures, and whether they differ by more than their noise.
 * Runs on: main, and tests. Touches: nothing.
 */
import { ratio } from '#src/tools/bench/statistics.js'
import { changeOf } from '#src/tools/bench/verdicts.js'
import type { Figure, Row, Sample } from '../runner/benchmark.js'
import { runsOf, spreadText, table, valuesOf } from './tables.js'

/** Compares the subject `streambus` with `other`. */
export function againstTable(rows: readonly Row[], samples: readonly Sample[], other: string): string {
  const measured = rows.filter(({ id }) => samples.some(({ row }) => row === id))
  const lines = measured.flatMap(({ id, figures }) =>
    Object.entries(figures).map(([name, figure]) => {
      const of = (subject: string): number[] => valuesOf(runsOf(samples, id, subject), name)
      return [id, figure.title, ...cellsOf(figure, of(other), of('streambus'))]
    }),
  )
  return table(['Row', 'Figure', other, 'This checkout', 'Ratio (95 % interval)', ''], lines)
}

function cellsOf(figure: Figure, theirs: readonly number[], ours: readonly number[]): string[] {
  const spreads = [spreadText(theirs), spreadText(ours)]
  const found = ratio(theirs, ours)
  if (found === undefined) return [...spreads, '-', 'not measured']
  const interval = found.interval === undefined ? '' : ` (${found.interval.map((end) => end.toFixed(2)).join(' to ')})`
  const change = changeOf(found, 1, figure.isHigherBetter ? 'at least' : 'at most')
  return [...spreads, found.estimate.toFixed(2) + interval, change]
}
