/**
 * `npm run bench -- all`: measures what the manual shows, most important first, and writes the pages.
 * Runs on: main. Touches: a process for each benchmark, bench/results, the pages.
 */
import { once } from 'node:events'
import { rmSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { abortOnSignals, endAll, start } from '../support/processes.js'
import { writePages } from '../report/pages.js'
import { count, namesIn, parseOptions, usageOf } from './options.js'
import { root, savedPath } from './results.js'
import { interruptedExitCode } from './run-benchmark.js'

const singleRows = [
  'produce-100,produce-1k,threads,consume-100,consume-100-decoded,rate-10k-p1,pauses',
  'loopback,raw-segment,raw-journal-10k,start,memory',
].join()
const kafkaRows = '100-default,1k-default,consume,kcat,kcat-consume,wide,consume-wide,raw-segment,loopback'
const clusterRows = 'flat-out,java,rate-10000,raw-journal,loopback,raw-journal-10k,killed-100'

const archiveRows = 'produce,first-backup,transactions,tiered-folder,tiered-s3,restore,standby,hold,memory'

/** Each benchmark has its options, its rounds, and the minutes that they take on two cores. */
export const releaseRuns: Readonly<Record<string, readonly [args: string, rounds: number, minutes: number]>> = {
  single: [`--only ${singleRows} --seconds 1 --side-rounds 3`, 7, 29],
  cluster: [`--only ${clusterRows} --seconds 2 --failovers 3 --peer-failovers 1 --side-rounds 3`, 7, 30],
  kafka: [`--only ${kafkaRows} --seconds 1 --side-rounds 3`, 7, 8],
  secure: ['--seconds 1', 5, 4],
  typical: ['', 6, 35],
  scaling: ['', 3, 0.7],
  groups: ['--only join,commits', 3, 2.6],
  queues: ['', 5, 10],
  transactions: ['--only commit-1,commit-50 --seconds 1', 3, 1.5],
  streams: ['--only append-1,append-64 --seconds 1.5', 3, 1],
  keys: ['', 3, 1.5],
  compaction: ['--keys 1000000 --seconds 2', 3, 1],
  partitions: ['--skip-empty', 3, 12],
  search: ['--only scan --records 2000000', 3, 0.5],
  schemas: ['', 5, 2],
  flow: ['--only count', 3, 3],
  connect: ['--transactions 1000', 3, 3],
  archive: [`--only ${archiveRows}`, 3, 7],
  grpc: ['--only produce,read,go,rust,java,python', 3, 7],
  tracing: ['', 3, 1.3],
  fairness: ['--seconds 2', 3, 9],
  access: ['', 3, 2],
  quotas: ['--seconds 3', 3, 2],
  kubernetes: ['', 3, 8],
}

const table = {
  only: { default: '', about: `some of ${Object.keys(releaseRuns).join(',')}` },
  rounds: { ...count(0, "how often each row is measured; 0 is each benchmark's own"), mayBeZero: true },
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
    const [words, ownRounds, minutes] = releaseRuns[name]!
    const rounds = options.rounds || ownRounds
    const startMinutes = process.uptime() / 60
    if (options.minutes > 0 && startMinutes + (minutes * rounds) / ownRounds > options.minutes) {
      outcomes.push(`${name}: left out for lack of time`)
      continue
    }
    // With --json each run is saved as it ends, so a crash keeps the runs before it.
    const isGood = await runInProcess([...`${name} ${words} --rounds ${rounds}`.split(/ +/), '--json', savedPath(name)])
    await writePages()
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
  const [file, ...args] =
    command[0] === 'kubernetes'
      ? ['npm', 'run', 'bench:kubernetes', '--', ...command.slice(1)]
      : [process.execPath, program, ...command]
  // In a group of its own, the child gets Ctrl-C once, from this process.
  const child = start(file!, args, { cwd: root, stdio: 'inherit', detached: true })
  const [code] = await once(child, 'exit')
  try {
    // Servers that a crash left behind would disturb the next benchmark.
    process.kill(-child.pid!, 'SIGKILL')
  } catch {
    // The group is empty.
  }
  return code === 0
}
