/**
 * `npm run bench:groups`: measures consumer groups, in turns with Kafka, and prints a table with the aims.
 * Runs on: main. Touches: processes that it starts, a folder of its own in the temporary folder.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { Kafka } from '../compare/kafka.js'
import { machineOf } from '../compare/machine.js'
import { endAll } from '../compare/processes.js'
import { commits } from './commits.js'
import { type Round, tableOf } from './figures.js'
import { joining } from './joining.js'
import { largeGroup } from './large-group.js'
import { reading } from './reading.js'
import { restart } from './restart.js'
import { type Part, Stage } from './stage.js'

const parts: Readonly<Record<string, Part>> = { join: joining, commits, read: reading, large: largeGroup, restart }
const root = fileURLToPath(new URL('../../..', import.meta.url))

const help = `npm run bench:groups -- [options]
  --only PARTS   some of ${Object.keys(parts).join(',')}
  --rounds N     measured rounds, after one to warm up (5)
  --no-kafka     measure StreamBus alone; Kafka needs Java 17 and Maven
  --folder DIR   where the brokers keep their data (the temporary folder)
  --cache DIR    where Kafka's jars are kept`

const { values: given } = parseArgs({
  options: {
    only: { type: 'string', default: Object.keys(parts).join(',') },
    rounds: { type: 'string', default: '5' },
    'no-kafka': { type: 'boolean', default: false },
    folder: { type: 'string', default: tmpdir() },
    cache: { type: 'string', default: join(tmpdir(), 'streambus-peers') },
    help: { type: 'boolean', default: false },
  },
})

/** Each part gets new brokers, so its figures don't depend on the parts before it. */
async function measure(name: string, folder: string): Promise<Round[]> {
  const part = parts[name]!
  const hasKafka = !given['no-kafka'] && part !== largeGroup
  const kafka = hasKafka ? new Kafka({ root, folder, cache: resolve(given.cache), address: undefined }) : undefined
  let stage: Stage | undefined
  try {
    stage = await Stage.start(root, folder, kafka)
    const measureRound = await part(stage)
    const rounds: Round[] = []
    for (let round = 0; round <= Number(given.rounds); round++) {
      rounds.push(await measureRound(round))
      console.error(`${name}, ${round === 0 ? 'warm-up' : `round ${round}`}: ${JSON.stringify(rounds.at(-1), rounded)}`)
    }
    return rounds.slice(1)
  } finally {
    await stage?.close().catch(() => undefined)
    await endAll()
  }
}

function rounded(_key: string, value: unknown): unknown {
  return typeof value === 'number' ? Number(value.toPrecision(3)) : value
}

async function main(): Promise<void> {
  if (given.help) return console.log(help)
  const names = given.only.split(',')
  if (!names.every((name) => Object.hasOwn(parts, name)) || !(Number(given.rounds) >= 1)) {
    process.exitCode = 2
    return console.error(help)
  }
  const folder = mkdtempSync(join(resolve(given.folder), 'streambus-bench-groups-'))
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => void endAll().then(() => process.exit(130)))
  const rounds: Round[] = []
  for (const name of names) rounds.push(...(await measure(name, mkdtempSync(join(folder, `${name}-`)))))
  const { processor, cores, fileSystem, node } = machineOf(folder)
  console.log(`${cores} cores (${processor}), ${fileSystem}, Node.js ${node}, ${given.rounds} rounds\n`)
  console.log(tableOf(rounds))
}

// A machine's own list of certificates costs each Node.js that starts 40 ms, and nothing that is measured needs it.
delete process.env['NODE_EXTRA_CA_CERTS']
await main()
