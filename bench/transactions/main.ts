/**
 * `npm run bench:transactions`: small transactions and an exactly-once copy, on StreamBus and Kafka in turns.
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
import { abortOnSignals, endAll, runTool } from '../compare/processes.js'
import { startBrokerOf } from '../compare/streambus.js'
import { type Subject, withJavaClient, withOurClient } from './subjects.js'

const usage = `Usage: npm run bench:transactions -- [options]
  --runs N      of each load on each broker (default: 7)
  --seconds N   the length of a run of small transactions (default: 2)
  --records N   that a copy takes (default: 2000000)
  --cache DIR   the folder for Kafka's jars`

const { values: given } = parseArgs({
  options: {
    runs: { type: 'string', default: '7' },
    seconds: { type: 'string', default: '2' },
    records: { type: 'string', default: '2000000' },
    cache: { type: 'string', default: join(tmpdir(), 'streambus-peers') },
    help: { type: 'boolean' },
  },
})
const [runs, seconds, records] = [given.runs, given.seconds, given.records].map(Number) as [number, number, number]
const warmUpRuns = 2
const printRow = (...cells: string[]): void => console.log(`| ${cells.join(' | ')} |`)
const middle = (values: number[], digits = 0): string =>
  median(values)!.toLocaleString('en', { maximumFractionDigits: digits })
let topicCount = 0

function printHead(title: string, ...cells: string[]): void {
  console.log(`\n${title}\n`)
  printRow('Broker and client', ...cells)
  printRow('---', ...cells.map(() => '---'))
}

async function inTopic<Result>(subject: Subject, measure: (topic: string) => Promise<Result>): Promise<Result> {
  const topic = `run-${topicCount++}`
  await subject.create(topic)
  // What the last run left in the page cache would be written during this one.
  await runTool('sync', [])
  const result = await measure(topic)
  await subject.remove(topic)
  return result
}

/** Returns the results of each subject. */
async function inTurns<Result>(
  subjects: readonly Subject[],
  run: (subject: Subject) => Promise<Result>,
): Promise<Result[][]> {
  const results = subjects.map((): Result[] => [])
  for (let round = 0; round < warmUpRuns + runs; round++) {
    for (const index of subjects.keys()) {
      const at = (index + round) % subjects.length
      results[at]!.push(await run(subjects[at]!))
    }
  }
  return results.map((all) => all.slice(warmUpRuns))
}

async function compareCommits(subjects: readonly Subject[], producers: number): Promise<void> {
  const results = await inTurns(subjects, (one) => inTopic(one, (topic) => one.commit(topic, producers, seconds)))
  printHead(`Ten records of 100 B over four partitions; producers: ${producers}`, 'Transactions a second', 'P99, ms')
  for (const [at, all] of results.entries()) {
    printRow(
      subjects[at]!.name,
      middle(all.map(({ rate }) => rate)),
      middle(
        all.map(({ p99Ms }) => p99Ms),
        1,
      ),
    )
  }
}

async function compareCopies(subjects: readonly Subject[]): Promise<void> {
  const inputOf = (subject: Subject): string => `input-${subjects.indexOf(subject)}`
  for (const subject of subjects)
    await subject.create(inputOf(subject)).then(() => subject.fill(inputOf(subject), records))
  const copy = (one: Subject, exactlyOnce: boolean) =>
    inTopic(one, (target) => one.copy(inputOf(one), target, records, exactlyOnce))
  const results = await inTurns(subjects, async (one) => ({
    plain: await copy(one, false),
    exact: await copy(one, true),
  }))
  printHead('Consume, transform, produce: records of 100 B a second', 'At least once', 'Exactly once', 'Ratio')
  for (const [at, all] of results.entries()) {
    const ratios = all.map(({ plain, exact }) => exact / plain)
    printRow(
      subjects[at]!.name,
      middle(all.map(({ plain }) => plain)),
      middle(all.map(({ exact }) => exact)),
      middle(ratios, 2),
    )
  }
}

async function compare(folder: string): Promise<void> {
  const root = fileURLToPath(new URL('../../..', import.meta.url))
  const { processor, cores, fileSystem } = machineOf(folder)
  console.log(
    `${processor}, ${cores} cores, ${fileSystem}, load ${loadavg()[0]!.toFixed(1)}; Kafka ${version}; ${runs} runs`,
  )
  const tools = new Kafka({ root, folder, cache: given.cache, address: undefined })
  await tools.startCold()
  const port = await freePort()
  const server = await startBrokerOf(root, join(folder, 'streambus'), { STREAMBUS_KAFKA_PORT: String(port) })
  const ours = await withOurClient('StreamBus, our client', server.address)
  const subjects = [
    ours,
    withJavaClient('StreamBus, Java client', tools, `127.0.0.1:${port}`, 'no'),
    withJavaClient('Kafka, not synced', tools, tools.server!.address, 'no'),
    withJavaClient('Kafka, records synced', tools, tools.server!.address, 'yes'),
  ]
  for (const producers of [1, 50]) await compareCommits(subjects, producers)
  await compareCopies(subjects)
  await ours.close()
  await tools.server!.stop('SIGKILL')
}

if (given.help === true) console.log(usage)
else {
  const folder = mkdtempSync(join(tmpdir(), 'streambus-bench-transactions-'))
  abortOnSignals(endAll)
  try {
    await compare(folder)
  } finally {
    await endAll()
    rmSync(folder, { recursive: true, force: true })
  }
}
