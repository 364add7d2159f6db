/**
 * The README's table: medians of several rounds, on the front end that production uses.
 * Runs on: main, and tests. Touches: nothing.
 */
import { median } from '#src/tools/bench/statistics.js'
import type { Sample } from '../runner/benchmark.js'
import type { Results } from '../runner/results.js'
import { valuesFor } from './aims.js'
import { coldMark, isCold, numberText, rateIfNotKept, runsOf, spreadText, table, valuesOf } from './tables.js'

export type ResultsOf = (name: string) => Results | undefined

const minRounds = 3
const rate = 'recordsPerSecond'
/** Each row has a title, a benchmark, its row, a figure, and the Kafka subject that got the same load as ours. */
const rows = [
  ['Produce in large batches, ours 1 MiB and theirs 1 MB, records/s', 'single', 'produce-100', rate, 'kafka-large'],
  ["Produce with Kafka's Java client at its defaults on both, records/s", 'kafka', '100-default', rate, 'kafka'],
  ['Consume, records/s', 'single', 'consume-100-decoded', rate, 'kafka'],
  ['A typical load: TLS, 300 bytes, 24 partitions and a group, records/s', 'typical', 'typical', rate, 'kafka'],
  ['P99 latency at 10,000 records/s, ms (lower is better)', 'single', 'rate-10k-p1', 'p99Ms', 'kafka'],
  ['Peak memory, MiB (Kafka has a heap of 1 GB)', 'single', 'memory', 'largestResidentMiB', 'kafka'],
] as const

/** Only `single` measures both front ends. `typical` uses `ws`, and Kafka's protocol neither. */
const ownSubjectIn = (name: string): string => (name === 'single' ? 'streambus-ws' : 'streambus')

export function headlines(resultsOf: ResultsOf): string {
  const single = resultsOf('single')
  if (single === undefined) return 'This release was not measured. Run `npm run bench -- all`.'
  const lines = rows.flatMap(([title, name, row, figure, peer]) => {
    const samples = resultsOf(name)?.samples ?? []
    const cells = [ownSubjectIn(name), peer].map((id) => cellOf(runsOf(samples, row, id), figure))
    const ratio = ratioOf(runsOf(samples, row, ownSubjectIn(name)), figure, peer, samples)
    return cells.every((cell) => cell === '-') ? [] : [[title, ...cells, ratio]]
  })
  const head = ['', 'StreamBus', single.subjects['kafka']!, 'StreamBus ÷ Kafka']
  const source = `StreamBus ${single.release} on ${single.machine}`
  const notes = [
    `Medians of ${minRounds} rounds or more from \`npm run bench\`: ${source}.`,
    'The last column is the median ratio within a round, with the lowest and the highest.',
    'If that range includes 1, there is no clear winner.',
    lines.flat().some((cell) => cell.endsWith(coldMark))
      ? `${coldMark} Kafka's JVMs were still compiling, which flatters StreamBus.`
      : '',
  ]
  return `\n${table(head, lines)}\n\n${notes.filter(Boolean).join('\n')}\n`
}

/** A latency at a rate that was not kept measures the backlog, so it isn't shown. */
function cellOf(runs: readonly Sample[], figure: string): string {
  const values = valuesOf(runs, figure)
  if (values.length < minRounds) return '-'
  const reached = rateIfNotKept(runs)
  if (reached !== undefined) return `reached only ${numberText(reached)}/s`
  return numberText(median(values)!) + (isCold(runs) ? ` ${coldMark}` : '')
}

/** Two medians can come from different rounds, and then show a lead that most rounds didn't have. */
function ratioOf(own: readonly Sample[], figure: string, peer: string, samples: readonly Sample[]): string {
  const ratios = valuesFor({ figure, over: { subject: peer } }, own, samples)
  return ratios.length < minRounds ? '-' : spreadText(ratios.map((ratio) => Number(ratio.toPrecision(2))))
}
