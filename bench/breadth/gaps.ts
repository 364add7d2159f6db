/**
 * Orders the rows of `breadth` by their gap to Kafka, the worst first.
 * Runs on: main, and tests. Touches: nothing.
 */
import { median } from '#src/tools/bench/statistics.js'
import { valuesFor } from '../report/aims.js'
import { coldMark, isCold, numberText, runsOf, spreadText, table, valuesOf } from '../report/tables.js'
import type { Row, Sample } from '../runner/benchmark.js'

const [time, rate] = ['brokerSecondsPerMillion', 'recordsPerSecond']
const head = ['Row', 'Load', 'Gap', 'Server CPU, µs a record', '÷ Kafka', 'Records/s', '÷ Kafka']

/** The gap is our time over Kafka's, or Kafka's rate over ours if that is more. A row that failed comes first. */
export function gapsTable(rows: readonly Row[], samples: readonly Sample[]): string {
  const lines = rows.flatMap(({ id, title, subjects }) =>
    subjects.flatMap((subject) => {
      const runs = runsOf(samples, id, subject)
      if (subject === 'kafka' || runs.length === 0) return []
      const peer = runsOf(samples, id, 'kafka')
      const [times, rates] = [time, rate].map((figure) =>
        valuesFor({ figure, over: { subject: 'kafka' } }, runs, samples),
      )
      const failed = [...runs, ...peer].filter((run) => run.failed !== undefined).length
      const gap = Math.max(median(times!) ?? 0, 1 / (median(rates!) ?? Infinity))
      const cells = [
        id,
        subject === 'streambus-java' ? `${title}, Java's client` : title,
        failed > 0 ? `${failed} runs failed` : gap === 0 ? '-' : numberText(gap) + (isCold(peer) ? ` ${coldMark}` : ''),
        ...[valuesOf(runs, time), times!, valuesOf(runs, rate), rates!].map((values) => spreadText(values)),
      ]
      return [{ gap: failed > 0 ? Number.MAX_VALUE : gap, cells }]
    }),
  )
  return table(
    head,
    lines.sort((one, other) => other.gap - one.gap).map(({ cells }) => cells),
  )
}
