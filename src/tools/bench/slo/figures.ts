/**
 * The table of a run's figures that objectives, reports and comparisons refer to. Profiles, their documentation and
 * their JSON schema are derived from its rows.
 * Runs on: main. Touches: nothing.
 */
import { bytesText, countText, latencyText, threeFigures } from '#core/base/text/quantities.js'
import type { GcResult, LatencyResult, RunResult } from '../run-result.js'

export type FigureUnit =
  'ms' | 'records/s' | 'MiB/s' | 'records' | 'MiB' | 's per million' | 'percent' | 'per minute' | 'bytes'

export interface Figure {
  /** The name in profiles. A dot means nesting, as in `produce.p99`. */
  readonly id: string
  /** The display name, such as `produce P99`. */
  readonly title: string
  readonly unit: FigureUnit
  /** Which way an objective bounds it, and which way is better. */
  readonly wanted: 'at most' | 'at least'
  /**
   * Repeated runs are checked by their median. Things that must never happen are checked by the worst run, even a void
   * one.
   */
  readonly judgedBy: 'median' | 'worst'
  /** Whether a slower machine raises the figure, lowers it, or has no effect. */
  readonly onSlowMachine: 'more' | 'less' | 'same'
  readonly about: string
  /** Undefined when this kind of load does not have it, or it could not be measured. */
  read(run: RunResult): number | undefined
}

type Row = Omit<Figure, 'id'>

const common = { wanted: 'at most', judgedBy: 'median', onSlowMachine: 'same' } as const

function never(title: string, about: string, read: Row['read']): Row {
  return { ...common, title, unit: 'records', judgedBy: 'worst', about, read }
}

function timed(title: string, unit: FigureUnit, about: string, read: Row['read']): Row {
  return { ...common, title, unit, onSlowMachine: 'more', about, read }
}

/** Returns the highest value among the broker's threads. */
function worstThread(run: RunResult, of: (thread: GcResult) => number | undefined): number | undefined {
  const values = (run.broker.gc ?? []).map(of).filter((value) => value !== undefined)
  return values.length === 0 ? undefined : Math.max(...values)
}

const rows: Readonly<Record<string, Row>> = {
  recordsPerSecond: {
    ...common,
    title: 'records per second',
    unit: 'records/s',
    wanted: 'at least',
    onSlowMachine: 'less',
    about:
      'Records per second that were acknowledged (`produce`, `replay`) or delivered. A fan-out counts each subscriber.',
    read: (run) => run.recordsPerSecond,
  },
  mebibytesPerSecond: {
    ...common,
    title: 'MiB per second',
    unit: 'MiB/s',
    wanted: 'at least',
    onSlowMachine: 'less',
    about: 'The same in MiB of values.',
    read: (run) => run.mebibytesPerSecond,
  },
  lost: never(
    'records lost',
    'Acknowledged, but not there when every acknowledged offset was read back.',
    (run) => run.records.lost,
  ),
  duplicated: never('records duplicated', 'Found more than once when read back.', (run) => run.records.duplicated),
  outOfOrder: never(
    'records out of order',
    'Found after a later record of the same connection and partition.',
    (run) => run.records.outOfOrder,
  ),
  failed: never('records refused', 'Answered with an error, or not at all.', (run) => run.records.failed),
  brokerMemory: {
    ...common,
    title: 'broker memory, highest',
    unit: 'MiB',
    about: "The broker process's largest resident size during the run.",
    read: (run) => run.broker.largestResidentMiB ?? run.broker.residentMiB,
  },
  brokerCpu: timed(
    'broker CPU per million records',
    's per million',
    'Processor time of the broker process for a million records.',
    (run) => run.cpu.brokerSecondsPerMillion,
  ),
  clientCpu: timed(
    'client CPU per million records',
    's per million',
    'The same of the benchmark.',
    (run) => run.cpu.clientSecondsPerMillion,
  ),
  gcPauses: {
    ...common,
    title: 'GC pauses over 1 ms per minute',
    unit: 'per minute',
    about: "Garbage collections over 1 ms, on the broker's thread with most of them.",
    read: (run) => worstThread(run, ({ pausesOver1Ms }) => (pausesOver1Ms * 60) / run.seconds),
  },
  gcLongest: timed('GC pause, longest', 'ms', 'On the thread with the longest.', (run) =>
    worstThread(run, ({ longestPauseMs }) => longestPauseMs),
  ),
  gcPaused: timed('GC, share of time paused', 'percent', 'On the thread where it is highest.', (run) =>
    worstThread(run, ({ pausedPercent }) => pausedPercent),
  ),
  heapPerRecord: {
    ...common,
    title: 'heap bytes per record',
    unit: 'bytes',
    about: 'Heap memory that is allocated per record, on the thread that allocates most.',
    read: (run) => worstThread(run, ({ heapBytesPerRecord }) => heapBytesPerRecord),
  },
}

export type LatencyKind = keyof RunResult['latency']

/** The kinds of latency, with their names in profiles and their display names. */
export const latencyKinds: readonly { readonly id: LatencyKind; readonly title: string; readonly about: string }[] = [
  { id: 'produce', title: 'produce', about: 'From when a record was due until it was acknowledged.' },
  { id: 'endToEnd', title: 'end to end', about: 'From when a record was due until a subscriber received it.' },
  { id: 'fanOut', title: 'fan-out', about: 'From when a record was due until the last subscriber received it.' },
]

export const percentiles: readonly {
  readonly id: string
  readonly title: string
  readonly percent: number
  readonly field: Exclude<keyof LatencyResult, 'histogram' | 'count'>
}[] = [
  { id: 'p50', title: 'P50', percent: 50, field: 'p50Ms' },
  { id: 'p90', title: 'P90', percent: 90, field: 'p90Ms' },
  { id: 'p95', title: 'P95', percent: 95, field: 'p95Ms' },
  { id: 'p99', title: 'P99', percent: 99, field: 'p99Ms' },
  { id: 'p99.9', title: 'P99.9', percent: 99.9, field: 'p999Ms' },
  { id: 'p99.99', title: 'P99.99', percent: 99.99, field: 'p9999Ms' },
  { id: 'max', title: 'highest', percent: 100, field: 'maxMs' },
]

const latencyFigures: readonly Figure[] = latencyKinds.flatMap((kind) =>
  percentiles.map(({ id, title, field }) => ({
    ...timed(`${kind.title} ${title}`, 'ms', kind.about, (run) => run.latency[kind.id]?.[field]),
    id: `${kind.id}.${id}`,
  })),
)

export const figures: readonly Figure[] = [
  ...Object.entries(rows).map(([id, row]) => ({ ...row, id })),
  ...latencyFigures,
].map((figure) => ({ ...figure, read: (run) => finite(figure.read(run)) }))

/** A results file may come from any program, so anything but a finite number counts as absent. */
export function finite(value: unknown): number | undefined {
  return typeof value === 'number' && Number.isFinite(value) ? value : undefined
}

const byId = new Map(figures.map((figure) => [figure.id, figure]))

export function figureOf(id: string): Figure | undefined {
  return byId.get(id)
}

/** Objectives that apply to every load that measures them, whether or not its profile states them. */
export const implied: readonly string[] = ['lost', 'duplicated', 'outOfOrder', 'failed']

/** `4.25 ms`, `612,000 records/s`, `0`. */
export function figureText(value: number, unit: FigureUnit): string {
  switch (unit) {
    case 'ms':
      return latencyText(value)
    case 'records':
      return countText(value)
    case 'records/s':
      return `${countText(value)}/s`
    case 'MiB':
      return bytesText(value * 1024 * 1024)
    case 'MiB/s':
      return `${plain(value)} MiB/s`
    case 's per million':
      return `${plain(value)} s`
    case 'percent':
      return `${plain(value)} %`
    case 'per minute':
      return plain(value)
    case 'bytes':
      return `${plain(value)} B`
  }
}

function plain(value: number): string {
  return value === 0 || value >= 99.95 ? countText(value) : threeFigures(value)
}
