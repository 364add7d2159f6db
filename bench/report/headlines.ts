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
const peers = ['kafka', 'kafka-synced', 'nats', 'nats-synced']
const ratioTitle = 'StreamBus ÷ Kafka'
const rate = 'recordsPerSecond'
const rows = [
  ['One broker: produce in large batches, records/s', 'single', 'produce-100', rate],
  ["... with Kafka's producer at its defaults", 'kafka', '100-default', rate],
  ['Records of 1 KB in large batches, records/s', 'single', 'produce-1k', rate],
  ["... with Kafka's producer at its defaults", 'kafka', '1k-default', rate],
  ['Consume, records/s', 'single', 'consume-100-decoded', rate],
  ["... with Kafka's consumer", 'kafka', 'consume', rate],
  [
    '[A typical load](docs/operating/bench.md#a-typical-load): 300 B, 24 partitions, records/s',
    'typical',
    'typical',
    rate,
  ],
  ['P99 at 10,000 records/s, ms', 'single', 'rate-10k-p1', 'p99Ms'],
  ['Peak memory, MiB', 'single', 'memory', 'largestResidentMiB'],
  ['Three copies: produce, records/s', 'cluster', 'flat-out', rate],
  ['... P99 at 10,000 records/s, ms', 'cluster', 'rate-10000', 'p99Ms'],
] as const

/** Only `single` measures both front ends. `cluster` and `typical` use `ws`, and Kafka's protocol neither. */
const ownSubjectIn = (name: string): string => (name === 'single' ? 'streambus-ws' : 'streambus')

export function headlines(resultsOf: ResultsOf): string {
  const single = resultsOf('single')
  if (single === undefined) return 'This release was not measured. Run `npm run bench -- all`.'
  const lines = rows.flatMap(([title, name, row, figure]) => {
    const samples = resultsOf(name)?.samples ?? []
    const cells = [ownSubjectIn(name), ...peers].map((id) => cellOf(runsOf(samples, row, id), figure))
    const ratio = ratioOf(runsOf(samples, row, ownSubjectIn(name)), figure, samples)
    return cells.every((cell) => cell === '-') ? [] : [[title, ...cells, ratio]]
  })
  const head = ['100-byte records, one partition', 'StreamBus', ...peers.map((id) => single.subjects[id]!), ratioTitle]
  const source = `StreamBus ${single.release} on ${single.machine}`
  const notes = [
    `Medians of ${minRounds} rounds or more from \`npm run bench -- all\`: ${source}.`,
    'The last column divides within each round, and adds the lowest and the highest result.',
    'A range that includes 1 is no clear win or loss.',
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
function ratioOf(own: readonly Sample[], figure: string, samples: readonly Sample[]): string {
  const ratios = valuesFor({ figure, over: { subject: 'kafka' } }, own, samples)
  return ratios.length < minRounds ? '-' : spreadText(ratios.map((ratio) => Number(ratio.toPrecision(2))))
}
