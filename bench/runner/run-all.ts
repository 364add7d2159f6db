/**
 * `npm run bench -- all`: measures what the performance page shows, most important first, and writes the pages.
 * Runs on: main. Touches: a process for each benchmark, bench/results, the pages.
 */
import { once } from 'node:events'
import { rmSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { abortOnSignals, endAll, start } from '../support/processes.js'
import { writePages } from '../report/pages.js'
import { namesIn, parseOptions, usageOf } from './options.js'
import { savedPath } from './results.js'
import { interruptedExitCode } from './run-benchmark.js'

/** Each benchmark has its options, and the minutes that it takes on two cores. */
export const releaseRuns: Readonly<Record<string, readonly [args: string, minutes: number]>> = {
  single: ['--only produce-100,produce-1k,consume-100,rate-10k-p1,start,memory --seconds 1', 6],
  cluster: ['--only flat-out,rate-10000,killed-100 --seconds 2 --warm-rounds 1 --failovers 3', 5],
  kafka: ['--only 100-default,1k-default,consume', 1.5],
  groups: ['--only join,commits', 2],
  transactions: ['--only commit-1,commit-50 --seconds 1', 1.5],
  streams: ['--only append-1,append-64 --seconds 1.5', 1],
  keys: ['', 1],
  compaction: ['--keys 1000000 --seconds 2', 1],
  partitions: ['--counts 3000', 2],
  search: ['--only scan --records 2000000', 0.5],
}

const table = {
  only: { default: '', about: `some of ${Object.keys(releaseRuns).join(',')}` },
  rounds: { default: 3, about: 'how often each row is measured', isWhole: true },
  minutes: { default: 0, about: "leave out the benchmarks that wouldn't end by then; 0 is no limit", mayBeZero: true },
} as const

export async function runAll(args: readonly string[]): Promise<number> {
  if (args.includes('--help')) {
    console.log(usageOf('all', table))
    return 0
  }
  const { options } = parseOptions(table, args)
  const names = namesIn('only', options.only, Object.keys(releaseRuns))
  // A benchmark that is left out or fails must not keep the results of other code.
  for (const name of names) rmSync(savedPath(name), { force: true })
  await writePages()
  const signal = abortOnSignals(endAll)
  const outcomes: string[] = []
  let exitCode = 0
  for (const name of names) {
    if (signal.aborted) break
    const [words, minutes] = releaseRuns[name]!
    const startMinutes = process.uptime() / 60
    if (options.minutes > 0 && startMinutes + (minutes * options.rounds) / table.rounds.default > options.minutes) {
      outcomes.push(`${name}: left out for lack of time`)
      continue
    }
    const isGood = await runInProcess(`${name} ${words} --rounds ${options.rounds} --save`.split(/ +/))
    if (!isGood) exitCode = 1
    outcomes.push(
      `${name}: ${isGood ? 'saved' : 'FAILED'} after ${(process.uptime() / 60 - startMinutes).toFixed(1)} min`,
    )
  }
  console.log(`\n${outcomes.join('\n')}`)
  return signal.aborted ? interruptedExitCode : exitCode
}

/** Each benchmark gets its own process, so that its clients inherit no heap and no compiled code. */
async function runInProcess(command: readonly string[]): Promise<boolean> {
  const program = fileURLToPath(new URL('../main.js', import.meta.url))
  // In a group of its own, the child gets Ctrl-C once, from this process.
  const child = start(process.execPath, [program, ...command], { stdio: 'inherit', detached: true })
  const [code] = await once(child, 'exit')
  return code === 0
}
