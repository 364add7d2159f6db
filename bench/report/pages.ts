/**
 * Writes the saved results into the pages, between markers. Everything else in a page is written by hand.
 * Runs on: main, and tests. Touches: docs/performance.md, README.md.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { median } from '#src/tools/bench/statistics.js'
import { rowsOf } from '../runner/benchmark.js'
import { catalog, planOf } from '../runner/catalog.js'
import { type Results, root, savedResults } from '../runner/results.js'
import { aimsTable, judge } from './aims.js'
import { captionOf, figuresTable, numberText, runsOf, table, valuesOf } from './tables.js'

export const pagePaths = ['docs/performance.md', 'README.md']

type ResultsOf = (name: string) => Results | undefined

const markedPart = /(<!-- measured: (\w+) -->\n)[^]*?(<!-- end of measured -->)/g

/** Returns the page with its marked parts rewritten. A marker names a benchmark, or `readme`. */
export async function rendered(page: string, resultsOf: ResultsOf = savedResults): Promise<string> {
  const parts = new Map<string, string>()
  for (const [, , name = ''] of page.matchAll(markedPart)) {
    if (name === 'readme') parts.set(name, headlines(resultsOf))
    else if (Object.hasOwn(catalog, name)) parts.set(name, await sectionOf(name, resultsOf(name)))
    else throw new Error(`a marker names ${name}; use readme, ${Object.keys(catalog).join(', ')}`)
  }
  return page.replace(markedPart, (_, start: string, name: string, end: string) => `${start}${parts.get(name)}\n${end}`)
}

export async function writePages(): Promise<void> {
  for (const path of pagePaths) writeFileSync(join(root, path), await rendered(readFileSync(join(root, path), 'utf8')))
  console.error(`wrote ${pagePaths.join(' and ')} from bench/results`)
}

async function sectionOf(name: string, results: Results | undefined): Promise<string> {
  if (results === undefined) return `This release was not measured. Run \`npm run bench -- ${name}\`.`
  const rows = rowsOf((await planOf(results.command)).plan)
  const verdicts = judge(rows, results).map(({ verdict }) => verdict)
  const met = verdicts.filter((verdict) => verdict === 'met').length
  const aims = verdicts.length === 0 ? '' : ` Aims met: ${met} of ${verdicts.length}.`
  // The machine's limits appear as shares below the other rows.
  const shown = rows.filter(({ subjects }) => !subjects.includes('machine'))
  const tables = [figuresTable(shown, results, ({ isDetail }) => !isDetail), aimsTable(rows, results, 'title')]
  const early = results.isUnfinished ? ' **The run ended early.**' : ''
  return `${captionOf(results)}${aims}${early}\n\n${tables.join('\n\n').trimEnd()}`
}

const headlineSubjects = ['streambus', 'kafka', 'kafka-synced', 'nats', 'nats-synced']
const headlineRows = [
  ['One broker: records/s', 'single', 'produce-100', 'recordsPerSecond'],
  ['... with records of 1 KB', 'single', 'produce-1k', 'recordsPerSecond'],
  ['... P99 at 10,000 records/s, ms', 'single', 'rate-10k-p1', 'p99Ms'],
  ['... peak memory, MiB', 'single', 'memory', 'largestResidentMiB'],
  ['Three copies: records/s', 'cluster', 'flat-out', 'recordsPerSecond'],
  ['... P99 at 10,000 records/s, ms', 'cluster', 'rate-10000', 'p99Ms'],
] as const

/** The README's table has medians only. */
function headlines(resultsOf: ResultsOf): string {
  const all = ['single', 'cluster'].flatMap((name) => resultsOf(name) ?? [])
  if (all.length === 0) return 'This release was not measured. Run `npm run bench -- all`.'
  const ids = headlineSubjects.filter((id) => all[0]!.samples.some(({ subject }) => subject === id))
  const lines = headlineRows.flatMap(([title, name, row, figure]) => {
    const medians = ids.map((id) => median(valuesOf(runsOf(resultsOf(name)?.samples ?? [], row, id), figure)))
    const cells = medians.map((value) => (value === undefined ? '-' : numberText(value)))
    return cells.every((cell) => cell === '-') ? [] : [[title, ...cells]]
  })
  const sources = new Set(all.map(({ release, machine }) => `StreamBus ${release} on ${machine}`))
  const head = ['100-byte records, one partition', ...ids.map((id) => all[0]!.subjects[id]!)]
  return `\n${table(head, lines)}\n\nMedians from \`npm run bench -- all\`: ${[...sources].join('; ')}.\n`
}
