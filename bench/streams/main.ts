/**
 * `npm run bench:streams`: measures streams beside the protocol's reference server, and prints a table with the aims.
 * Runs on: main. Touches: processes that it starts, a folder of its own in the temporary folder.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { freePort } from '#src/tools/bench/free-port.js'
import { openFileLimit } from '#src/broker/partition-limit.js'
import { installedProject } from '../../test/support/installed-project.js'
import { checkOptions, chosenOption, hasFlag, numberOption } from '../../test/support/options.js'
import { machineOf } from '../compare/machine.js'
import { endAll } from '../compare/processes.js'
import { ServerProcess } from '../compare/server-process.js'
import { isReady } from '../compare/streambus.js'
import { aimsTable, atLeast, atMost, type Row } from '../report/aims-table.js'
import { appends, cold, type Figures, readers } from './parts.js'

checkOptions(`npm run bench:streams -- [options]
  --only PART      one of appends, readers, cold
  --rounds N       of appends (3)
  --seconds N      of each round; readers are measured three times as long (3)
  --readers N      live readers, each on a stream of its own (10000, or as many as ulimit -n allows)
  --streams N      among which cold ones are read (1000000)
  --no-reference   measure StreamBus alone`)
const seconds = numberOption('--seconds', 3)
/** The broker gives half of its open files to sockets, and keeps some of those in reserve. */
const readerCount = numberOption('--readers', Math.min(10_000, Math.floor(openFileLimit() / 2) - 800))
const streamCount = numberOption('--streams', 1_000_000)
const writerCounts = [1, 64, 1000]
const countText = (count: number): string => count.toLocaleString('en-US')

const rows: Record<string, Row> = {
  ...Object.fromEntries(writerCounts.flatMap(appendRows)),
  readerKB: { title: `${countText(readerCount)} live readers: resident memory of each, KB`, aim: atMost(10) },
  liveP50Ms: { title: 'Append to delivery at 2,000/s, P50, ms' },
  liveP99Ms: { title: 'Append to delivery at 2,000/s, P99, ms', aim: atMost(25) },
  undelivered: { title: 'Appends that were due and never delivered', aim: atMost(0) },
  createRate: { title: `${countText(streamCount)} streams: created a second` },
  coldP50Ms: { title: 'Read a cold stream after a restart, P50, ms' },
  coldP99Ms: { title: 'Read a cold stream after a restart, P99, ms', aim: atMost(10) },
  coldMaxMs: { title: 'The slowest of these reads, ms' },
  coldMiB: { title: 'Resident memory after them, MiB' },
}

function appendRows(writers: number): [string, Row][] {
  const who = writers === 1 ? '1 writer' : `${countText(writers)} writers`
  return [
    [`rate${writers}`, { title: `${who}: appends a second` }],
    [`ratio${writers}`, { title: `${who}: times the reference's rate`, ...(writers > 1 && { aim: atLeast(2) }) }],
    [`p99Ms${writers}`, { title: `${who}: P99, ms` }],
    [`failed${writers}`, { title: `${who}: failed appends` }],
  ]
}

const folder = mkdtempSync(join(tmpdir(), 'streambus-bench-streams-'))
const rounds: Record<string, Figures>[] = []

async function startStreamBus(frontEnd: string): Promise<ServerProcess> {
  const port = await freePort()
  const env = {
    ...process.env,
    STREAMBUS_DATA_FOLDER: mkdtempSync(join(folder, 'data-')),
    STREAMBUS_PORT: String(port),
    STREAMBUS_FRONT_END: frontEnd,
    STREAMBUS_MAX_CONNECTIONS: String(2 * readerCount + 10_000),
    STREAMBUS_LOG_LEVEL: 'warn',
  }
  return ServerProcess.start(process.execPath, ['bin/streambus.js', 'broker'], port, isReady, { env })
}

async function startReference(): Promise<ServerProcess> {
  const program = join(installedProject('bench/streams/reference'), 'server.mjs')
  const port = await freePort()
  const args = [program, String(port), mkdtempSync(join(folder, 'data-'))]
  return ServerProcess.start(process.execPath, args, port, { ...isReady, isReady: (answer) => answer.length > 0 })
}

const subjects = Object.entries({
  StreamBus: () => startStreamBus('uws'),
  'StreamBus on ws': () => startStreamBus('ws'),
  ...(!hasFlag('--no-reference') && { Reference: startReference }),
})

function record(subject: string, figures: Figures): Figures {
  console.error(`${subject}: ${Object.entries(figures).map(([name, value]) => ` ${name} ${value.toFixed(1)}`)}`)
  rounds.push({ [subject]: figures })
  return figures
}

const parts = {
  async appends() {
    const servers = new Map<string, ServerProcess>()
    for (const [subject, start] of subjects) servers.set(subject, await start())
    for (let round = numberOption('--rounds', 3); round > 0; round--) {
      for (const writers of writerCounts) await compareAppends(servers, writers)
    }
  },
  async readers() {
    for (const [subject, start] of subjects) {
      record(subject, await readers(await start(), readerCount, 3 * seconds))
      await endAll()
    }
  },
  /** The reference server would need a file for each stream. */
  async cold() {
    record('StreamBus', await cold(await startStreamBus('uws'), streamCount))
  },
}

async function compareAppends(servers: ReadonlyMap<string, ServerProcess>, writers: number): Promise<void> {
  const rates = new Map<string, number>()
  for (const [subject, server] of servers) {
    rates.set(subject, record(subject, await appends(server, writers, seconds))[`rate${writers}`]!)
  }
  const reference = rates.get('Reference')
  if (reference === undefined) return
  rates.delete('Reference')
  for (const [subject, rate] of rates) rounds.push({ [subject]: { [`ratio${writers}`]: rate / reference } })
}

process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => void endAll().then(() => process.exit(130)))
for (const name of chosenOption('--only', ['appends', 'readers', 'cold'])) {
  try {
    await parts[name]()
  } finally {
    await endAll()
  }
}
const { processor, cores, fileSystem, node } = machineOf(folder)
console.log(`${cores} cores (${processor}), ${fileSystem}, Node.js ${node}\n\n${aimsTable(rows, rounds)}`)
