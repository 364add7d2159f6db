/**
 * `npm run bench -- grpc`: what gRPC costs the broker, and how fast each SDK produces beside its Kafka client.
 * Runs on: main. Touches: brokers, the SDKs' drivers.
 */
import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { median } from '#src/tools/bench/statistics.js'
import {
  type Aim,
  defineBenchmark,
  definePart,
  type Figures,
  type Places,
  placesOnly,
  type Row,
} from '../runner/benchmark.js'
import { count } from '../runner/options.js'
import { titled } from '../single/figures.js'
import { idleMs } from '../single/server-subject.js'
import { startBrokerOf } from '../single/streambus.js'
import { pause } from '../support/processes.js'
import {
  inNewTopic,
  type Load,
  produceWithDriver,
  produceWithNode,
  readWithGo,
  readWithNode,
  recordBytes,
  type Stage,
  startStage,
} from './stage.js'

const subjects = { streambus: 'gRPC', 'streambus-own': 'our own protocol', 'kafka-client': 'Kafka client' }
const overOwn = (figure: string, atMost: number): Aim => ({ figure, atMost, over: { subject: 'streambus-own' } })

interface Sdk {
  readonly id: string
  readonly title: string
  /** Half of them are the warm-up. */
  readonly records: number
  readonly atLeast: number
  /** The SDK to compare with, instead of a Kafka client. */
  readonly peer?: string
}

const sdks: readonly Sdk[] = [
  { id: 'go', title: 'Go beside franz-go', records: 2_000_000, atLeast: 0.5 },
  { id: 'rust', title: 'Rust', records: 2_000_000, atLeast: 1, peer: 'go' },
  { id: 'java', title: "Java beside Kafka's client", records: 2_000_000, atLeast: 0.5 },
  { id: 'python', title: 'Python beside kafka-python', records: 100_000, atLeast: 1 },
]

export const benchmark = defineBenchmark({
  rounds: 3,
  options: {
    partitions: count(6, 'of each topic'),
    scale: { default: 1, about: 'multiplies the records of each run' },
  },
  plan({ partitions, scale }) {
    const scaled = (records: number): number => 2 * Math.ceil((records * scale) / 2)
    const stop = ({ client }: Stage) => client.close()
    const cpu = definePart<Stage>({
      rows: [cpuRow('produce', 2, scaled(2_000_000), produceCost), cpuRow('read', 4, scaled(1_000_000), readCost)],
      start: (places, chosen) => startStage(places, chosen.includes('streambus') ? ['go'] : [], partitions),
      stop,
    })
    const rates = definePart<Stage>({
      rows: sdks.map((sdk) => sdkRow({ ...sdk, records: scaled(sdk.records) })),
      start: (places, _, languages) => startStage(places, languages, partitions),
      stop,
    })
    return { subjects, parts: [cpu, rates, definePart({ rows: [idleRow], start: placesOnly })] }
  },
})

function cpuRow(id: string, atMost: number, records: number, costOf: typeof produceCost): Row<Stage> {
  return {
    id,
    title: `${id} keyed ${recordBytes} B, with the Go SDK and the JavaScript client`,
    subjects: ['streambus', 'streambus-own'],
    figures: titled(['brokerSecondsPerMillion']),
    aims: [overOwn('brokerSecondsPerMillion', atMost)],
    warmUpRounds: 1,
    measure: (stage, { subject }) => inNewTopic(stage, records, (load) => costOf(stage, load, subject)),
  }
}

function produceCost(stage: Stage, load: Load, subject: string): Promise<Figures> {
  return brokerCost(stage, load, () =>
    subject === 'streambus' ? produceWithDriver(stage, 'go', 'bench', load) : produceWithNode(stage, load),
  )
}

/** Both subjects read batches that our Node.js client wrote. */
async function readCost(stage: Stage, load: Load, subject: string): Promise<Figures> {
  await produceWithNode(stage, load)
  return brokerCost(stage, load, () => (subject === 'streambus' ? readWithGo : readWithNode)(stage, load))
}

async function brokerCost(stage: Stage, { records }: Load, run: () => Promise<unknown>): Promise<Figures> {
  const before = await stage.broker.cpuSecondsOnceQuiet()
  await run()
  return { brokerSecondsPerMillion: (((await stage.broker.cpuSecondsOnceQuiet()) - before) / records) * 1e6 }
}

function sdkRow({ id, title, records, atLeast, peer }: Sdk): Row<Stage> {
  return {
    id,
    title: `produce keyed ${recordBytes} B, ${title}`,
    subjects: peer ? ['streambus'] : ['streambus', 'kafka-client'],
    needs: peer ? [peer] : [],
    figures: titled(['recordsPerSecond']),
    aims: [{ figure: 'recordsPerSecond', atLeast, over: peer ? { row: peer } : { subject: 'kafka-client' } }],
    // The drivers warm themselves up, and the first row does so for the broker.
    warmUpRounds: id === sdks[0]!.id ? 1 : 0,
    async measure(stage, { subject }) {
      const command = subject === 'streambus' ? 'bench' : 'bench-kafka'
      const rate = await inNewTopic(stage, records, (load) => produceWithDriver(stage, id, command, load))
      return { recordsPerSecond: rate }
    },
  }
}

/** Single starts differ by more than the aim allows. */
const startsPerRun = 5

const idleRow: Row<Places> = {
  id: 'idle',
  title: 'no clients, with and without a gRPC port',
  subjects: ['streambus', 'streambus-own'],
  figures: titled(['readyMs', 'idleMiB']),
  aims: [overOwn('readyMs', 1.02), overOwn('idleMiB', 1.02)],
  async measure({ root, folder }, { subject }) {
    const environment = { STREAMBUS_GRPC_PORT: subject === 'streambus' ? '0' : '-1' }
    const times: number[] = []
    let idleMiB = 0
    while (times.length < startsPerRun) {
      const broker = await startBrokerOf(root, mkdtempSync(join(folder, 'data-')), environment)
      if (times.length === 0) idleMiB = await pause(idleMs).then(() => broker.residentMiB())
      times.push(broker.readyMs)
      await broker.stop()
    }
    return { readyMs: median(times)!, idleMiB }
  },
}
