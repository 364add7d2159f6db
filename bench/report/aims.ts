/**
 * Judges the aims of the rows. An aim that was not measured is neither met nor missed.
 * Runs on: main, and tests. Touches: nothing.
 */
import type { Bound } from '#src/tools/bench/bound.js'
import { checkValues } from '#src/tools/bench/verdicts.js'
import type { Aim, Row, Sample } from '../runner/benchmark.js'
import type { Results } from '../runner/results.js'
import { numberText, rateIfNotKept, runsOf, spreadText, table, valuesOf } from './tables.js'

export interface Judgement {
  readonly row: Row
  /** The aim in words. */
  readonly wanted: string
  /** One value for each round, or one for all if the aim pools them. */
  readonly values: readonly number[]
  /** It is `met`, or begins with `missed`. */
  readonly verdict: string
}

export function judge(rows: readonly Row[], results: Results): Judgement[] {
  return rows.flatMap((row) =>
    (row.aims ?? []).flatMap((aim) => {
      const runs = runsOf(results.samples, row.id, aim.subject ?? 'streambus')
      const values = valuesFor(aim, runs, results.samples)
      const verdict = verdictOf(aim, values, runs)
      return verdict === undefined ? [] : [{ row, wanted: wantedText(row, aim, results.subjects), values, verdict }]
    }),
  )
}

export function aimsTable(rows: readonly Row[], results: Results): string {
  const lines = judge(rows, results).map((one) => [one.row.id, one.wanted, spreadText(one.values), one.verdict])
  return lines.length === 0 ? '' : table(['Row', 'Aim', 'Measured', ''], lines)
}

/** A ratio is taken within each round, because the machine's speed changes from one round to the next. */
export function valuesFor({ figure, over, pool }: Aim, runs: readonly Sample[], samples: readonly Sample[]): number[] {
  const counted = runs.filter(({ figures }) => figures?.[figure] !== undefined)
  const sum = (name: string): number => valuesOf(counted, name).reduce((total, value) => total + value, 0)
  if (pool === 'per-minute') return counted.length === 0 ? [] : [(sum(figure) / sum('seconds')) * 60]
  if (pool === 'largest') return counted.length === 0 ? [] : [Math.max(...valuesOf(counted, figure))]
  if (over === undefined) return valuesOf(counted, figure)
  return counted.flatMap(({ round, row, subject, figures }) => {
    const other = runsOf(samples, over.row ?? row, over.subject ?? subject).find((run) => run.round === round)
    const divisor = other?.figures?.[over.figure ?? figure]
    return divisor ? [figures![figure]! / divisor] : []
  })
}

function boundOf({ atLeast, atMost }: Aim): Bound {
  return atLeast === undefined ? { wanted: 'at most', bound: atMost! } : { wanted: 'at least', bound: atLeast }
}

function verdictOf(aim: Aim, values: readonly number[], runs: readonly Sample[]): string | undefined {
  const { bound, wanted } = boundOf(aim)
  const result = checkValues(values, { bound, wanted }, 'median')
  if (result === undefined) return undefined
  const reached = rateIfNotKept(runs)
  if (reached !== undefined) return `missed: only ${numberText(reached)} records/s`
  if (result.verdict === 'held') return 'met'
  if (result.marginPercent === undefined) return 'missed'
  const percent = -result.marginPercent
  if (percent > 100) return `missed by a factor of ${numberText(result.measured / bound)}`
  return `missed by ${numberText(percent)} %`
}

function wantedText(row: Row, aim: Aim, subjects: Results['subjects']): string {
  const titleOf = (figure: string): string => row.figures[figure]?.title ?? figure
  const { wanted, bound } = boundOf(aim)
  const who = aim.subject === undefined ? '' : `${subjects[aim.subject]}: `
  const { subject, row: otherRow, figure } = aim.over ?? {}
  const others = [subject && subjects[subject], otherRow, figure && titleOf(figure)].filter(Boolean).join(', ')
  const pooled = { largest: ' in every round', 'per-minute': ' a minute', median: '' }[aim.pool ?? 'median']
  return `${who}${titleOf(aim.figure)}: ${wanted} ${numberText(bound)}${others && ` x ${others}`}${pooled}`
}
