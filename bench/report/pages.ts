/**
 * Writes the saved results into the pages, between markers. Everything else in a page is written by hand.
 * Runs on: main, and tests. Touches: README.md and docs/performance.md.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { rowsOf } from '../runner/benchmark.js'
import { catalog, planOf } from '../runner/catalog.js'
import { type Results, root, savedResults } from '../runner/results.js'
import { headlines, type ResultsOf } from './headlines.js'
import { figuresTable } from './tables.js'

export const pagePaths = ['README.md', 'docs/performance.md']

const markedPart = /(<!-- measured: (\w+) -->\n)[^]*?(<!-- end of measured -->)/g

/**
 * Returns the page with its marked parts rewritten. A marker names a benchmark, `readme`, or `machine`. A page without
 * the last names the machine below each table.
 */
export async function rendered(page: string, resultsOf: ResultsOf = savedResults): Promise<string> {
  const names = [...page.matchAll(markedPart)].map(([, , name]) => name!)
  const parts = new Map<string, string>()
  for (const name of names) {
    if (name === 'readme') parts.set(name, headlines(resultsOf))
    else if (name === 'machine') parts.set(name, sourcesOf(names.flatMap((one) => resultsOf(one) ?? [])))
    else if (Object.hasOwn(catalog, name)) parts.set(name, await sectionOf(name, resultsOf(name), names))
    else throw new Error(`a marker names ${name}; use readme, machine, ${Object.keys(catalog).join(', ')}`)
  }
  return page.replace(markedPart, (_, start: string, name: string, end: string) => `${start}${parts.get(name)}\n${end}`)
}

export async function writePages(): Promise<void> {
  for (const path of pagePaths) writeFileSync(join(root, path), await rendered(readFileSync(join(root, path), 'utf8')))
  console.error(`wrote the figures of ${pagePaths.length} pages from bench/results`)
}

function sourcesOf(all: readonly Results[]): string {
  return [...new Set(all.map(({ release, machine }) => `StreamBus ${release} on ${machine}.`))].join(' ')
}

async function sectionOf(name: string, results: Results | undefined, markers: readonly string[]): Promise<string> {
  if (results === undefined) return `This release was not measured. Run \`npm run bench -- ${name}\`.`
  const { plan } = await planOf(results.command)
  // Of the machine's limits, a row shows the first as a share.
  const rows = rowsOf(plan)
    .filter(({ subjects }) => !subjects.includes('machine'))
    .map((row) => ({ ...row, shares: row.shares?.slice(0, 1) ?? [] }))
  const figures = plan.summary?.(results.samples) ?? figuresTable(rows, results, ({ isDetail }) => !isDetail)
  const source = markers.includes('machine') ? '' : `, as median (lowest to highest). ${sourcesOf([results])}`
  const early = results.isUnfinished ? ' **The run ended early.**' : ''
  return `${figures}\n\nFrom \`${commandOf(results.command)}\`${source || '.'}${early}`
}

/** `kubernetes` has a script of its own, which starts a cluster around it. */
function commandOf([name, ...args]: readonly string[]): string {
  return [name === 'kubernetes' ? 'npm run bench:kubernetes --' : `npm run bench -- ${name}`, ...args].join(' ')
}
