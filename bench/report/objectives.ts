/**
 * The objectives of the rows: which values the judge gets, and its verdicts in words.
 * Runs on: main, and tests. Touches: nothing.
 */
import type { Bound } from '#src/tools/bench/bound.js'
import { isRateKept, checkValues, type BoundResult } from '#src/tools/bench/verdicts.js'
import { median, type Spread, spreadOf } from '#src/tools/bench/statistics.js'
import type { Figures, Results } from '../compare/results.js'
import { type Objective, type Row, rows, type SubjectId } from '../compare/rows.js'
import { digits, roundsOf, unitOf, withUnit } from './row-figures.js'

export interface Judgement {
  readonly row: Row
  readonly objective: Objective
  readonly subject: SubjectId
  /** The objective in words. */
  readonly wanted: string
  /** What is compared with the bound; undefined: not measured. */
  readonly measured: number | undefined
  readonly spread: Spread | undefined
  readonly isRatio: boolean
  readonly verdict: string
  readonly isHeld: boolean | undefined
}

/** Larger misses are shown as a factor. */
const largestPercent = 100
const onWs = { throughput: 0.7, latency: 1.5 }

export function judge(results: Results): Judgement[] {
  return rows.flatMap((row) => row.objectives.map((objective) => judgeOne(results, row, objective)))
}

/** The same rows on `ws`, against those on uws of the same rounds; of the rows that the run had. */
export function judgeWs(results: Results): Judgement[] {
  const over = { subject: 'streambus-uws' } as const
  const known = new Set(results.samples.map(({ row }) => row))
  return rows
    .filter(({ id, subjects }) => known.has(id) && subjects.includes('streambus-ws'))
    .flatMap((row) => {
      const isThroughput = row.figures[0] === 'recordsPerSecond'
      const objectives: Objective[] = isThroughput
        ? [{ figure: 'recordsPerSecond', atLeast: onWs.throughput, over, subject: 'streambus-ws' }]
        : ['p50Ms', 'p99Ms']
            .filter((figure) => row.figures.includes(figure))
            .map((figure) => ({ figure, atMost: onWs.latency, over, subject: 'streambus-ws' as const }))
      return objectives.map((objective) => judgeOne(results, row, objective))
    })
}

function judgeOne(results: Results, row: Row, objective: Objective): Judgement {
  const subject = objective.subject ?? 'streambus-uws'
  const rounds = roundsOf(results, row.id, subject)
  const values = valuesFor(results, row, objective, subject, rounds)
  const spread = spreadOf(values)
  const bound = boundOf(objective)
  const judged = objective.pool === 'per-minute' ? perMinute(objective, rounds) : values
  const boundResult = checkValues(judged, bound, objective.pool === 'largest' ? 'worst' : 'median')
  const measured = boundResult?.measured
  const isRatio = objective.over !== undefined
  const base = { row, objective, subject, wanted: wantedText(row, objective), measured, spread, isRatio }
  if (boundResult === undefined) return { ...base, verdict: 'not measured', isHeld: undefined }
  const unheld = unheldRate(row, rounds)
  if (unheld !== undefined) return { ...base, verdict: `missed: only ${unheld} records/s`, isHeld: false }
  const isHeld = boundResult.verdict === 'held'
  return { ...base, verdict: isHeld ? 'held' : `missed by ${missText(boundResult, bound)}`, isHeld }
}

/** The ratio is taken in each round: the machine's speed moves from one to the next. */
function valuesFor(
  results: Results,
  row: Row,
  { figure, over }: Objective,
  subject: SubjectId,
  rounds: ReadonlyMap<number, Figures>,
): number[] {
  const own = [...rounds].flatMap(([round, figures]) =>
    figures[figure] === undefined ? [] : [[round, figures[figure]]],
  )
  if (over === undefined) return own.map(([, value]) => value!)
  const others = roundsOf(results, over.row ?? row.id, over.subject ?? subject)
  return own.flatMap(([round, value]) => {
    const other = others.get(round!)?.[over.figure ?? figure]
    return other === undefined || other === 0 ? [] : [value! / other]
  })
}

/** One value for all rounds together. */
function perMinute({ figure }: Objective, rounds: ReadonlyMap<number, Figures>): number[] {
  const counted = [...rounds.values()].filter((figures) => figures[figure] !== undefined)
  const sum = (name: string) => counted.reduce((total, figures) => total + (figures[name] ?? 0), 0)
  return counted.length === 0 ? [] : [(sum(figure) / sum('seconds')) * 60]
}

function unheldRate({ load }: Row, rounds: ReadonlyMap<number, Figures>): string | undefined {
  if (load.kind !== 'produce' || load.rate === undefined) return undefined
  const figures = [...rounds.values()]
  const medianOf = (of: (one: Figures) => number) => median(figures.map(of).filter(Number.isFinite)) ?? 0
  const wantedOf = ({ wantedRate }: Figures) => wantedRate ?? Number(load.rate)
  const reachedOf = ({ recordsPerSecond }: Figures) => recordsPerSecond ?? 0
  const reached = medianOf(reachedOf)
  // Half of a maximum is another rate in each round: the median round must hold its own, and the median be reached.
  const share = medianOf((one) => reachedOf(one) / wantedOf(one))
  return isRateKept(Math.min(share, reached / medianOf(wantedOf))) ? undefined : digits(reached)
}

function boundOf({ atLeast, atMost }: Objective): Bound {
  return atLeast === undefined ? { wanted: 'at most', bound: atMost! } : { wanted: 'at least', bound: atLeast }
}

function missText({ measured, marginPercent }: BoundResult, { bound }: Bound): string {
  const percent = -marginPercent!
  return percent > largestPercent ? `a factor of ${digits(measured / bound)}` : `${digits(percent)} %`
}

const figureNames: Readonly<Record<string, string>> = {
  p50Ms: 'P50',
  p99Ms: 'P99',
  p999Ms: 'P99.9',
  brokerSecondsPerMillion: 'broker CPU',
  readyMs: 'ready',
  idleMiB: 'idle memory',
  largestResidentMiB: 'memory',
  shardGcPausesOver1Ms: 'GC pauses over 1 ms a minute, shard',
  shardGcLongestMs: 'longest GC pause, shard',
  shardHeapBytesPerRecord: 'heap bytes per record, shard',
  mainHeapBytesPerRecord: 'heap bytes per record, main',
}

export const subjectNames: Readonly<Record<SubjectId, string>> = {
  'streambus-uws': 'StreamBus, uws',
  'streambus-ws': 'StreamBus, ws',
  kafka: 'Kafka, not synced',
  'kafka-synced': 'Kafka, synced',
  nats: 'NATS, not synced',
  'nats-synced': 'NATS, synced',
  machine: 'this machine',
}

export function figureName(figure: string): string {
  return figureNames[figure] ?? unitOf(figure)
}

function wantedText(row: Row, objective: Objective): string {
  const { figure, atLeast, atMost, over } = objective
  const bound = atLeast ?? atMost!
  const side = atLeast === undefined ? 'at most' : 'at least'
  const name = figureName(figure)
  if (over === undefined) {
    return figure === 'recordsPerSecond'
      ? `${side} ${withUnit(bound, figure)}`
      : `${name} ${side} ${withUnit(bound, figure)}`
  }
  const other = rows.find(({ id }) => id === (over.row ?? row.id))!
  const whom = over.subject === undefined ? '' : subjectNames[over.subject]
  const where = other.id === row.id ? '' : `${whom === '' ? '' : ': '}${other.name}`
  const what =
    over.figure === undefined || over.figure === figure ? '' : over.figure === 'boundMiB' ? 'the formula' : ''
  return `${name} ${side} ${bound} x ${whom}${where}${what}`
}
