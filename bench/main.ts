/**
 * `npm run bench -- NAME [options]`: the one entry point of the benchmarks. Without a name it lists them.
 * Runs on: main. Touches: whatever the named command touches.
 */
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { runGate } from './micro/gate.js'
import { runMicro } from './micro/run-micro.js'
import { writePages } from './report/pages.js'
import { catalog } from './runner/catalog.js'
import { UsageError } from './runner/options.js'
import { root } from './runner/results.js'
import { runAll } from './runner/run-all.js'
import { runBenchmark } from './runner/run-benchmark.js'

type Command = readonly [about: string, run: (args: readonly string[]) => number | Promise<number>]

const shortRows = 'produce-100,consume-100-decoded,rate-10k-p1,one-at-a-time,sink-ws,raw-journal-10k'
const shortTimes = '--rounds 1 --seconds 0.4 --warm-up 0.2 --warm-limit 1'
const shortArgs = `--only ${shortRows} --subjects streambus,streambus-ws,machine ${shortTimes}`

const commands = new Map<string, Command>([
  ...Object.entries(catalog).map(([name, [about]]): [string, Command] => [
    name,
    [about, (args) => runBenchmark(name, args)],
  ]),
  ['micro', ['single functions, timed by benny', runMicro]],
  ['gate', ['single functions beside those of earlier releases; fails if one is slower', runGate]],
  ['slo', ['a new broker against the objectives in bench/profiles/short.yaml', runSlo]],
  [
    'short',
    ['a few rows of single, without peers', (args) => runBenchmark('single', [...shortArgs.split(' '), ...args])],
  ],
  ['all', ['measures every figure of the manual, and writes the pages', runAll]],
  ['pages', ['writes the tables of the manual and the README from bench/results', runPages]],
])

/** The options are those of `streambus bench slo`. */
function runSlo(args: readonly string[]): number {
  const has = (option: string): boolean => args.some((word) => word.split('=')[0] === option)
  const profile = has('--profile') ? [] : ['--profile', join(root, 'bench/profiles/short.yaml')]
  const broker = has('--server') ? [] : ['--own-broker']
  const words = [join(root, 'bin/streambus.js'), 'bench', 'slo', ...profile, ...broker, ...args]
  return spawnSync(process.execPath, words, { stdio: 'inherit' }).status ?? 1
}

async function runPages(args: readonly string[]): Promise<number> {
  if (args.length > 0) throw new UsageError(`pages got ${args[0]}; use it without options`)
  await writePages()
  return 0
}

async function main([name, ...args]: readonly string[]): Promise<number> {
  if (name === undefined || name === '--help') {
    const lines = [...commands].map(([one, [about]]) => `  ${one.padEnd(14)}${about}`)
    console.log(`npm run bench -- NAME [options]\n\n${lines.join('\n')}\n\nNAME --help lists the options and rows.`)
    return 0
  }
  try {
    const [, run] = commands.get(name) ?? []
    if (run === undefined) throw new UsageError(`there is no benchmark ${name}; use ${[...commands.keys()].join(', ')}`)
    return await run(args)
  } catch (error) {
    if (!(error instanceof UsageError)) throw error
    console.error(`error: ${error.message}`)
    return 2
  }
}

// A machine's own list of certificates costs each Node.js that starts 40 ms, and nothing that is measured needs it.
delete process.env['NODE_EXTRA_CA_CERTS']
process.exitCode = await main(process.argv.slice(2))
// After a failed run, a client may still be trying to reconnect.
setTimeout(() => process.exit(), 1000).unref()
