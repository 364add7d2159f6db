/**
 * `npm run bench:kafka`: Kafka's own performance tools against StreamBus and against Kafka, synced and not. The three
 * take turns, and one JVM drives them all.
 * Runs on: main. Touches: processes, loopback, a temporary folder.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { loadavg, tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { freePort } from '#src/tools/bench/free-port.js'
import { median } from '#src/tools/bench/statistics.js'
import { Kafka, version } from '../compare/kafka.js'
import { machineOf } from '../compare/machine.js'
import { abortOnSignals, endAll } from '../compare/processes.js'
import { startBrokerOf } from '../compare/streambus.js'
import { type Load, loads, type Subject, Trial } from './loads.js'

const usage = `Usage: npm run bench:kafka -- [options]
  --runs N      of each load on each broker (default: 3)
  --seconds N   roughly the length of a run (default: 1.5)
  --only IDS    some of ${loads.map(({ id }) => id).join(',')}
  --cache DIR   the folder for Kafka's jars`

const { values: given } = parseArgs({
  options: {
    runs: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '1.5' },
    only: { type: 'string' },
    cache: { type: 'string', default: join(tmpdir(), 'streambus-peers') },
    help: { type: 'boolean' },
  },
})
const chosen = loads.filter(({ id }) => given.only?.split(',').includes(id) ?? true)
const printRow = (cells: readonly string[]): void => console.log(`| ${cells.join(' | ')} |`)

async function measure(tools: Kafka, load: Load, subjects: readonly Subject[], runs: number): Promise<Trial[]> {
  // Syncing makes no difference to a reader.
  const measured = subjects.filter(({ synced }) => !load.isConsuming || synced === 'no')
  const trials = measured.map((subject) => new Trial(tools, load, subject, Number(given.seconds)))
  for (const trial of trials) await trial.prepare()
  for (let run = 0; run < runs; run++) {
    for (const index of trials.keys()) await trials[(index + run) % trials.length]!.run()
  }
  for (const trial of trials) await trial.close()
  return trials
}

function rateText(trial: Trial | undefined): string {
  if (trial === undefined) return '-'
  const { rates } = trial
  const thousands = (rate: number): string => Math.round(rate / 1000).toLocaleString('en')
  return `${thousands(median(rates)!)} (${thousands(Math.min(...rates))} to ${thousands(Math.max(...rates))})`
}

function ratioText(own: Trial, other: Trial | undefined, goal: number): string {
  if (other === undefined) return '-'
  const ratio = median(own.rates)! / median(other.rates)!
  return `${ratio.toFixed(2)}${ratio < goal ? `, below ${goal}` : ''}`
}

async function compare(folder: string): Promise<void> {
  const root = fileURLToPath(new URL('../../..', import.meta.url))
  const { processor, cores, fileSystem } = machineOf(folder)
  console.log(`${processor}, ${cores} cores, ${fileSystem}, load ${loadavg()[0]!.toFixed(1)}; Kafka ${version}`)
  const tools = new Kafka({ root, folder, cache: given.cache, address: undefined })
  await tools.startCold()
  const port = await freePort()
  const server = await startBrokerOf(root, join(folder, 'streambus'), { STREAMBUS_KAFKA_PORT: String(port) })
  const kafka = { broker: tools.server!.address, server: tools.server! }
  const subjects: Subject[] = [
    { name: 'StreamBus', broker: `127.0.0.1:${port}`, server, synced: 'no' },
    { name: 'Kafka, not synced', ...kafka, synced: 'no' },
    { name: 'Kafka, synced', ...kafka, synced: 'yes' },
  ]
  await measure(tools, { ...loads[2]!, id: 'warm-up' }, subjects.slice(0, 2), 2)
  console.log('Thousands of records a second: median (lowest to highest). StreamBus always syncs.\n')
  const head = ['Load', ...subjects.map(({ name }) => name), 'To not synced', 'To synced', 'Broker CPU, ms per MB']
  printRow(head)
  printRow(head.map(() => '---'))
  for (const load of chosen) {
    const trials = await measure(tools, load, subjects, Number(given.runs))
    const [own, unsynced, synced] = trials
    const ratios = [ratioText(own!, unsynced, 0.8), ratioText(own!, synced, 1)]
    const costs = trials.map((trial) => median(trial.costs)!.toFixed(1)).join(' / ')
    printRow([load.title, ...[own, unsynced, synced].map(rateText), ...ratios, costs])
  }
  await tools.server!.stop('SIGKILL')
}

if (given.help === true || chosen.length === 0) console.log(usage)
else {
  const folder = mkdtempSync(join(tmpdir(), 'streambus-bench-kafka-'))
  abortOnSignals(endAll)
  try {
    await compare(folder)
  } finally {
    await endAll()
    rmSync(folder, { recursive: true, force: true })
  }
}
