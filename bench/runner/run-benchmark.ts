/**
 * Runs one benchmark: chooses its rows, starts and ends its stages, prints progress and the table, saves the results.
 * Runs on: main. Touches: processes, a temporary folder, files of results, the pages.
 */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { releaseVersion } from '#core/version.js'
import { abortOnSignals, endAll, runTool } from '../support/processes.js'
import { aimsTable } from '../report/aims.js'
import { writePages } from '../report/pages.js'
import { ratiosTable } from '../report/ratios-table.js'
import { captionOf, figuresTable, numberText } from '../report/tables.js'
import { followedBy } from '../support/followed-by.js'
import { type Part, type Places, type Plan, type Row, rowsOf, type Sample } from './benchmark.js'
import { loadBenchmark, optionsOf, placeOptions, planOf } from './catalog.js'
import { chosenSubjects } from './checkouts.js'
import { namesIn, UsageError, usageOf } from './options.js'
import { describeMachine, type Results, root, savedPath, savedResults, writeResults } from './results.js'
import { measureRounds, type Rounds } from './rounds.js'

export const interruptedExitCode = 130

/** Resolves with the exit code, which is 1 if a run failed. A missed aim is not a failure. */
export async function runBenchmark(name: string, args: readonly string[]): Promise<number> {
  if (args.includes('--help')) return printHelp(name)
  const { options, plan } = await planOf([name, ...args])
  if (options.saved) return printSaved(name, args)
  if (options.save && 'against' in options && options.against !== '') {
    throw new UsageError('the pages show this checkout alone; with --against, use --json FILE instead of --save')
  }
  const subjects = chosenSubjects(plan, options.subjects)
  const rows = chosenRows(plan, options.only, subjects)
  mkdirSync(options.folder, { recursive: true })
  const folder = mkdtempSync(join(resolve(options.folder), `streambus-bench-${name}-`))
  process.once('exit', () => rmSync(folder, { recursive: true, force: true, maxRetries: 3 }))

  const samples: Sample[] = []
  const results: Results = {
    command: [name, ...withoutPlaces(args)],
    release: releaseVersion,
    startedAt: new Date().toISOString(),
    machine: describeMachine(folder),
    subjects: plan.subjects,
    samples,
  }
  const signal = abortOnSignals(endAll)
  const afterRun: Rounds['afterRun'] = (sample, row, seconds) => {
    printProgress(sample, row, seconds)
    if (options.json !== '') writeResults(options.json, { ...results, isUnfinished: true })
  }
  const { rounds, 'side-rounds': sideRounds } = options
  const run = { rounds, sideRounds, subjects, samples, signal, beforeRun: syncDisks, afterRun }
  for (const part of plan.parts) {
    const places = { root, folder: mkdtempSync(join(folder, 'part-')), cache: resolve(options.cache) }
    await measurePart({ ...part, rows: part.rows.filter((row) => rows.includes(row)) }, places, run)
  }

  console.log(reportOf(plan, results))
  if (signal.aborted) return interruptedExitCode
  if (options.json !== '') writeResults(options.json, results)
  if (options.save && samples.some(({ figures }) => figures !== undefined)) {
    writeResults(savedPath(name), results)
    await writePages()
  }
  return samples.some(({ failed, isVoid }) => failed !== undefined && !isVoid) ? 1 : 0
}

export function chosenRows(plan: Plan, only: string, subjects: readonly string[]): Row[] {
  const all = rowsOf(plan)
  const ids = namesIn(
    'only',
    only,
    all.map(({ id }) => id),
  )
  const needed = all.flatMap(({ id, needs = [] }) => (ids.includes(id) ? [id, ...needs] : []))
  const rows = all.filter((row) => needed.includes(row.id) && row.subjects.some((id) => subjects.includes(id)))
  if (rows.length === 0) throw new UsageError(`no row of ${ids.join()} measures ${subjects.join()}; change --subjects`)
  return rows
}

/** If the stage fails, every row that is still without a run gets a failed one, and the next part goes on. */
async function measurePart(part: Part, places: Places, run: Rounds): Promise<void> {
  const { rows } = part
  if (rows.length === 0 || run.signal.aborted) return
  const subjects = run.subjects.filter((id) => rows.some((row) => row.subjects.includes(id)))
  log(`starting ${subjects.join(', ')}`)
  try {
    const stage = await part.start(
      places,
      subjects,
      rows.map(({ id }) => id),
    )
    await followedBy(measureRounds(rows, stage, run), () => part.stop?.(stage))
  } catch (error) {
    if (run.signal.aborted) return
    const failed = error instanceof Error ? error.message : String(error)
    log(`FAILED: ${failed}`)
    for (const row of rows.filter(({ id }) => !run.samples.some((sample) => sample.row === id))) {
      const due = row.subjects.filter((id) => subjects.includes(id))
      run.samples.push(...due.map((subject) => ({ round: 1, row: row.id, subject, failed })))
    }
  } finally {
    await endAll()
    rmSync(places.folder, { recursive: true, force: true, maxRetries: 3 })
  }
}

/** What earlier runs left in the page cache would otherwise be written during the next one. */
function syncDisks(): Promise<unknown> {
  // A system without the program is measured all the same.
  return runTool('sync', [], { timeoutMs: 600_000 }).catch(() => undefined)
}

function withoutPlaces(args: readonly string[]): string[] {
  const isPlace = (word = ''): boolean => Object.keys(placeOptions).some((name) => word.split('=')[0] === `--${name}`)
  const takesValue = (word = ''): boolean => isPlace(word) && word !== '--save' && !word.includes('=')
  return args.filter((word, index) => !isPlace(word) && !takesValue(args[index - 1]))
}

function log(line: string): void {
  console.error(`${new Date().toTimeString().slice(0, 8)} ${line}`)
}

function printProgress({ round, subject, figures = {}, failed, isVoid }: Sample, row: Row, seconds: number): void {
  const names = Object.keys(row.figures).filter((name) => name in figures)
  const found = names.slice(0, 4).map((name) => `${name} ${numberText(figures[name]!)}`)
  const text = failed === undefined ? found.join(', ') : `${isVoid ? 'VOID' : 'FAILED'}: ${failed}`
  log(`${round > 0 ? `round ${round}` : 'warm-up'}, ${row.id}, ${subject}: ${text} (${seconds.toFixed(1)} s)`)
}

function reportOf(plan: Plan, results: Results): string {
  const rows = rowsOf(plan)
  const tables = plan.report?.(results.samples) ?? `${figuresTable(rows, results)}\n\n${aimsTable(rows, results)}`
  const hasRatios = plan.checkouts !== undefined && (plan.report === undefined || plan.checkouts.length > 0)
  const ratios = !hasRatios ? '' : ratiosTable(plan, results)
  return `\n${captionOf(results)}\n\n${tables.trimEnd()}\n\n${ratios}`.trimEnd()
}

async function printSaved(name: string, args: readonly string[]): Promise<number> {
  const other = args.find((word) => word !== '--saved')
  if (other !== undefined) throw new UsageError(`--saved prints the whole saved run; use it without ${other}`)
  const results = savedResults(name)
  if (results === undefined) throw new UsageError(`${savedPath(name)} doesn't exist; measure with --save first`)
  console.log(reportOf((await planOf(results.command)).plan, results))
  return 0
}

async function printHelp(name: string): Promise<number> {
  const benchmark = await loadBenchmark(name)
  const { plan } = await planOf(benchmark.operands === undefined ? [name] : [name, root])
  console.log(usageOf(`${name} ${benchmark.operands ?? ''}`.trim(), optionsOf(benchmark)))
  console.log(
    `\nRows:\n${rowsOf(plan)
      .map(({ id, title }) => `  ${id.padEnd(22)}${title}`)
      .join('\n')}`,
  )
  console.log(`\nSubjects: ${Object.keys(plan.subjects).join(', ')}`)
  return 0
}
