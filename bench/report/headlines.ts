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
const rate = 'recordsPerSecond'
const rows = [
  ['One broker: produce, records/s', 'single', 'produce-100', rate],
  ['... with records of 1 KB', 'single', 'produce-1k', rate],
  ["... with Kafka's producer at its defaults", 'kafka', '100-default', rate],
  ['Consume, records/s', 'single', 'consume-100-decoded', rate],
  ["... with Kafka's consumer", 'kafka', 'consume', rate],
  ['P99 at 10,000 records/s, ms', 'single', 'rate-10k-p1', 'p99Ms'],
  ['Peak memory, MiB', 'single', 'memory', 'largestResidentMiB'],
  ['Three copies: produce, records/s', 'cluster', 'flat-out', rate],
  ['... P99 at 10,000 records/s, ms', 'cluster', 'rate-10000', 'p99Ms'],
] as const

/** Only `single` measures both front ends. `cluster` runs on `ws`, and Kafka's protocol passes neither. */
const ownSubjectIn = (name: string): string => (name === 'single' ? 'streambus-ws' : 'streambus')

export function headlines(resultsOf: ResultsOf): string {
  const single = resultsOf('single')
  if (single === undefined) return 'This release was not measured. Run `npm run bench -- all`.'
  const lines = rows.flatMap(([title, name, row, figure]) => {
    const samples = resultsOf(name)?.samples ?? []
    const cells = [ownSubjectIn(name), ...peers].map((id) => cellOf(runsOf(samples, row, id), figure))
    return cells.every((cell) => cell === '-') ? [] : [[title, ...cells]]
  })
  const head = ['100-byte records, one partition', 'StreamBus', ...peers.map((id) => single.subjects[id]!)]
  const source = `StreamBus ${single.release} on ${single.machine}`
  const notes = [
    `Medians of ${minRounds} rounds or more from \`npm run bench -- all\`: ${source}.`,
    leadOf(single.samples),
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

/** Medians hide how much the rounds differ, so the first row also gets its ratio within each round. */
function leadOf(samples: readonly Sample[]): string {
  const [, name, row, figure] = rows[0]
  const ratios = valuesFor({ figure, over: { subject: 'kafka' } }, runsOf(samples, row, ownSubjectIn(name)), samples)
  if (ratios.length < minRounds) return ''
  return `The rounds vary: in the first row, StreamBus has ${spreadText(ratios)} times Kafka's rate within a round.`
}
