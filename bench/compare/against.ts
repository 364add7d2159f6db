/**
 * `npm run bench:against`: the broker of this checkout beside those of other checkouts, in interleaved rounds. This
 * checkout's client drives them all, so only the brokers differ.
 * Runs on: main. Touches: brokers that it starts, a folder of its own in the temporary folder.
 */
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import type { LoadOptions } from '#src/tools/bench/load-options.js'
import { runLoad } from '#src/tools/bench/run-load.js'
import { againstTable, type Comparison } from '../report/against-table.js'
import { abortOnSignals, endAll, pause, runTool } from './processes.js'
import { type Figures, figuresOf } from './results.js'
import type { ServerProcess } from './server-process.js'
import { idleMs } from './server-subject.js'
import { startBrokerOf } from './streambus.js'

const flatOut = { kind: 'produce', batchBytes: 262_144, lingerMs: 5, deleteTopics: true } as const
const loads: Readonly<Record<string, LoadOptions>> = {
  'produce-100': flatOut,
  'produce-100-p64': { ...flatOut, partitions: 64 },
  'produce-1k': { ...flatOut, recordBytes: 1024 },
  'one-at-a-time': { kind: 'e2e', oneAtATime: true, lingerMs: 0, deleteTopics: true },
  'consume-100': { kind: 'consume', topic: 'consumed', fill: 1_000_000 },
}
const rowIds = [...Object.keys(loads), 'start']
const warmUpSeconds = 0.3

const help = `npm run bench:against -- CHECKOUT... [options]

  CHECKOUT      a folder with another version of StreamBus, built with npm run build
  --rounds N    every row is measured once a round (7)
  --seconds S   of each load (0.8)
  --only ROWS   separated by commas: ${rowIds.join(', ')}`

const { values: given, positionals: others } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: 'string', default: '7' },
    seconds: { type: 'string', default: '0.8' },
    only: { type: 'string', default: rowIds.join() },
    help: { type: 'boolean', default: false },
  },
})
const checkouts = [fileURLToPath(new URL('../../..', import.meta.url)), ...others.map((path) => resolve(path))]
const wanted = given.only.split(',')
const rounds = Number(given.rounds)
const seconds = Number(given.seconds)

function usageProblem(): string | undefined {
  if (others.length === 0) return 'name a checkout to compare with'
  const unbuilt = checkouts.find((root) => !existsSync(join(root, 'dist/cli.js')))
  if (unbuilt !== undefined) return `${unbuilt} has no dist/cli.js; run npm run build there`
  if (!wanted.every((id) => rowIds.includes(id))) return `--only is ${given.only}; use the rows below`
  if (!(rounds >= 1)) return `--rounds is ${given.rounds}; use 1 or more`
  return seconds > 0 ? undefined : `--seconds is ${given.seconds}; use a number above 0`
}

/** Indexes of the checkouts. Another one goes first in each round. */
function orderOf(round: number): number[] {
  return checkouts.map((_, index) => (index + round) % checkouts.length)
}

async function measureLoad(broker: ServerProcess, load: LoadOptions, signal: AbortSignal): Promise<Figures> {
  // What the last run left in the page cache would be written during this one.
  await runTool('sync', [])
  const result = await runLoad({ server: broker.address }, { ...load, verify: false }, { signal })
  if (result.records.failed > 0) throw new Error(`${result.records.failed} records failed: ${result.firstError}`)
  return figuresOf(result)
}

/** By checkout. The brokers start one after another, and idle at the same time. */
async function measureStarts(round: number, folder: string): Promise<Figures[]> {
  const fresh = mkdtempSync(join(folder, 'fresh-'))
  const brokers: ServerProcess[] = []
  const idling: Promise<Figures>[] = []
  for (const index of orderOf(round)) {
    await runTool('sync', [])
    const broker = await startBrokerOf(checkouts[index]!, join(fresh, String(index)))
    brokers.push(broker)
    idling[index] = pause(idleMs).then(() => ({ readyMs: broker.readyMs, idleMiB: broker.residentMiB() }))
    // A broker that is ready may still be compiling, which would slow the next start down.
    await pause(500)
  }
  const figures = await Promise.all(idling)
  await Promise.all(brokers.map((broker) => broker.stop()))
  rmSync(fresh, { recursive: true })
  return figures
}

async function measure(folder: string, signal: AbortSignal): Promise<Comparison[]> {
  const brokers: ServerProcess[] = []
  for (const [index, root] of checkouts.entries()) {
    const broker = await startBrokerOf(root, join(folder, String(index)))
    brokers.push(broker)
    // The broker compiles its code under the first load of each kind.
    for (const id of wanted) if (id in loads) await measureLoad(broker, { ...loads[id]!, seconds: 0.5 }, signal)
  }
  const found = wanted.map((id) => ({ id, rounds: [] as Figures[][] }))
  for (let round = 0; round < rounds; round++) {
    console.error(`round ${round + 1} of ${rounds}`)
    for (const row of found) {
      signal.throwIfAborted()
      const load = loads[row.id]
      if (load === undefined) {
        row.rounds.push(await measureStarts(round, folder))
        continue
      }
      const figures: Figures[] = []
      for (const index of orderOf(round)) {
        figures[index] = await measureLoad(brokers[index]!, { ...load, seconds, warmUpSeconds }, signal)
      }
      row.rounds.push(figures)
    }
  }
  return found
}

async function main(): Promise<void> {
  if (given.help) return console.log(help)
  const problem = usageProblem()
  if (problem !== undefined) {
    process.exitCode = 2
    return console.error(`${problem}\n\n${help}`)
  }
  const folder = mkdtempSync(join(tmpdir(), 'streambus-bench-against-'))
  const signal = abortOnSignals(endAll)
  try {
    const found = await measure(folder, signal)
    signal.throwIfAborted()
    for (let index = 1; index < checkouts.length; index++) {
      console.log(`${againstTable(found, index, basename(checkouts[index]!))}\n`)
    }
  } catch (error) {
    if (!signal.aborted) throw error
    process.exitCode = 130
  } finally {
    await endAll()
    rmSync(folder, { recursive: true, force: true })
  }
}

// See main.ts: extra certificates cost each start 40 ms.
delete process.env['NODE_EXTRA_CA_CERTS']
await main()
