/**
 * Chooses the rows and figures that the images of docs/performance.md show.
 * Runs on: main, and tests. Touches: nothing.
 */
import { barPlot, type Kind, type Line } from '#src/tools/plot/bar-plot.js'
import { linearAxis, logAxis, maxOf } from '#src/tools/plot/scale.js'
import type { Results } from '../compare/results.js'
import { type RowId, type SubjectId, subjectIds } from '../compare/rows.js'
import { subjectNames } from './objectives.js'
import { digits, shown, spreadOfFigure } from './row-figures.js'

function kindOf(subject: SubjectId): Kind {
  if (subject === 'machine') return 'limit'
  return subject.startsWith('streambus') ? 'own' : 'peer'
}

const rangeNote = 'records/s: median of the rounds; the line is from lowest to highest'

export function throughputPlot(results: Results): string {
  const own = subjectIds.flatMap((id) => bar(results, 'produce-100', id, subjectNames[id]))
  const sink = bar(results, 'sink-uws', 'machine', 'limit: WebSocket sink on uws')
  const journal = bar(results, 'raw-journal', 'machine', 'limit: journal and segment alone')
  return ratePlot('100-byte records, one partition, flat out', rangeNote, [...own, ...sink, ...journal])
}

const ownRows: readonly (readonly [RowId, string])[] = [
  ['produce-100', '1 partition, 256 KiB batches'],
  ['replay-100', 'the same, replayed batches'],
  ['produce-100-16k', '16 KiB batches'],
  ['produce-100-64k', '64 KiB batches, no linger'],
  ['produce-100-p64', '64 partitions'],
  ['produce-100-p1000', '1,000 partitions'],
  ['produce-100-os', '1 partition, flush: os'],
  ['consume-100', 'consume, by batch'],
  ['consume-100-decoded', 'consume, every record decoded'],
]

export function shapesPlot(results: Results): string {
  const bars = ownRows.flatMap(([row, label]) => bar(results, row, 'streambus-uws', label))
  return ratePlot('StreamBus on uws, 100-byte records, by shape of load', rangeNote, bars)
}

function ratePlot(title: string, note: string, lines: readonly Line[]): string {
  const highest = maxOf([0, ...lines.flatMap(({ range }) => range ?? [])])
  return barPlot(title, note, linearAxis('records/s', highest, undefined, 6), lines)
}

function bar(results: Results, row: RowId, subject: SubjectId, label: string): Line[] {
  const spread = spreadOfFigure(results, row, subject, 'recordsPerSecond')
  if (spread === undefined) return []
  const { median, lowest, highest } = spread
  const text = shown(median, 'recordsPerSecond')
  return [{ label, kind: kindOf(subject), values: [median], range: [lowest, highest], text }]
}

const latencyRows: readonly (readonly [RowId, string, RowId])[] = [
  ['one-at-a-time', 'one at a time', 'synced-write'],
  ['rate-10k-p1', '10,000/s', 'raw-journal-10k'],
  ['rate-50k-p1', '50,000/s', 'raw-journal-50k'],
  ['rate-200k-p1', '200,000/s', 'raw-journal-200k'],
]

export function latencyPlot(results: Results): string {
  const lines = latencyRows.flatMap(([row, label, limit]) => [
    ...subjectIds.flatMap((id) => percentiles(results, row, id, `${label}: ${subjectNames[id]}`)),
    ...percentiles(results, limit, 'machine', `${label}: this disk alone`),
  ])
  const axis = logAxis(
    'ms',
    lines.flatMap(({ values }) => values),
  )
  const note = 'ms, logarithmic: P50, P99, P99.9; medians of the rounds'
  return barPlot('Latency from when a record was due', note, axis, lines)
}

function percentiles(results: Results, row: RowId, subject: SubjectId, label: string): Line[] {
  const spreads = ['p50Ms', 'p99Ms', 'p999Ms'].map((figure) => spreadOfFigure(results, row, subject, figure))
  if (spreads.some((spread) => spread === undefined)) return []
  const values = spreads.map((spread) => spread!.median)
  return [{ label, kind: kindOf(subject), values, text: values.map(digits).join(' / ') }]
}
