/**
 * `npm run bench -- typical`: a load that looks like production, with our client and with Java's, beside Kafka.
 * Runs on: main. Touches: the brokers, their clients' processes, openssl.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ClientProcess } from '../client/client-process.js'
import type { TypicalAnswer, TypicalLoad } from '../client/typical.js'
import { startWithKafkaPort } from '../kafka/both-brokers.js'
import {
  type Aim,
  defineBenchmark,
  definePart,
  type Figures,
  type Places,
  type Row,
  type Turn,
} from '../runner/benchmark.js'
import { againstOption, checkoutOf, isOurs, originalOf } from '../runner/checkouts.js'
import { count } from '../runner/options.js'
import { createSecurity, startSecureKafka } from '../secure/stage.js'
import { titled } from '../single/figures.js'
import { Kafka, kafkaNames } from '../single/kafka.js'
import { forgetLargest } from '../support/processes.js'
import type { ServerProcess } from '../support/server-process.js'
import { compilerMeter, rowWarmUpSeconds, warmJvms, warmLimitOption } from '../support/warm-jvms.js'
import { createOrders } from './orders.js'

interface Subject {
  readonly server: ServerProcess
  drive(load: TypicalLoad): Promise<TypicalAnswer & { readonly compilingPercent?: number }>
}
type Stage = ReadonlyMap<string, Subject>

const names = { streambus: 'StreamBus', 'streambus-java': "StreamBus, Java's client", kafka: kafkaNames.kafka }
/** The linger is Java's default. Eight buffers of the default 32 MiB would hold a whole run, so they share it. */
const shape = { partitions: 24, producers: 8, members: 2, lingerMs: 5, bufferBytes: 4 << 20 }

const overKafka = (aim: Aim): Aim[] =>
  ['streambus', 'streambus-java'].map((subject) => ({ ...aim, subject, over: { subject: 'kafka' } }))

export const benchmark = defineBenchmark({
  rounds: 6,
  options: {
    seconds: { default: 2, about: 'of each run; runs that measure latency take three times as long' },
    rate: {
      ...count(0, "records/s of typical-p99; 0 is half of Kafka's rate, or else of the slowest subject's"),
      mayBeZero: true,
    },
    'warm-limit': warmLimitOption,
    against: againstOption,
  },
  plan({ seconds, rate, 'warm-limit': warmLimitSeconds }) {
    const subjects = Object.keys(names)
    const measure = (stage: Stage, { subject, round }: Turn, wantedRate: number): Promise<Figures> => {
      const runSeconds = round > 0 ? seconds * (wantedRate > 0 ? 3 : 1) : rowWarmUpSeconds(warmLimitSeconds) / 2
      return measureRun(stage.get(subject)!, wantedRate, runSeconds)
    }
    const rows: Row<Stage>[] = [
      {
        id: 'typical',
        title: 'written and read, flat out',
        subjects,
        figures: {
          ...titled(['recordsPerSecond', 'brokerSecondsPerMillion', 'compilingPercent']),
          largestResidentMiB: { title: 'peak memory, MiB' },
        },
        aims: overKafka({ figure: 'recordsPerSecond', atLeast: 1.3 }),
        // This load runs much more code than the others, so it warms up twice as long as usual.
        warmUpRounds: 4,
        measure: (stage, turn) => measure(stage, turn, 0),
      },
      {
        id: 'typical-p99',
        title: `end to end, at ${rate === 0 ? 'half the rate' : `${rate.toLocaleString('en-US')}/s`}`,
        subjects,
        figures: {
          ...titled(['p50Ms', 'p99Ms', 'brokerSecondsPerMillion']),
          wantedRate: { title: 'records/s asked for', isNeutral: true },
        },
        aims: overKafka({ figure: 'p99Ms', atMost: 1 }),
        needs: rate === 0 ? ['typical'] : [],
        warmUpRounds: 2,
        measure: (stage, turn) => measure(stage, turn, rate || halfRate(turn)),
      },
    ]
    const stop = async (stage: Stage): Promise<void> => stage.get('kafka')?.server.stop('SIGKILL')
    return {
      subjects: names,
      parts: [definePart({ rows, start: (places, ids) => startStage(places, ids, warmLimitSeconds), stop })],
    }
  },
})

/** All subjects get the same rate: half of Kafka's in this round, or of the slowest one's in a run without Kafka. */
export function halfRate({ round, samples }: Turn): number {
  const runs = samples.filter((sample) => sample.row === 'typical' && sample.round === round)
  const kafka = runs.find(({ subject }) => subject === 'kafka')
  const rates = (kafka === undefined ? runs : [kafka]).flatMap(({ figures }) => figures?.['recordsPerSecond'] ?? [])
  if (rates.length === 0) throw new Error(`typical has no rate to halve in round ${round}; use --rate`)
  return Math.ceil(Math.min(...rates) / 2)
}

async function measureRun(subject: Subject, rate: number, seconds: number, clients = shape): Promise<Figures> {
  const { server } = subject
  forgetLargest(server.pid)
  const times = { seconds, warmUpSeconds: Math.min(0.5, seconds) }
  const answer = await subject.drive({
    ...clients,
    ...times,
    topic: `orders-${Date.now()}`,
    rate,
    brokerPid: server.pid,
  })
  const { counted, latency, compilingPercent = Number.NaN } = answer
  return {
    recordsPerSecond: counted / answer.seconds,
    brokerSecondsPerMillion: (answer.brokerSeconds / counted) * 1e6,
    largestResidentMiB: server.largestResidentMiB(),
    compilingPercent,
    ...(rate > 0 && { wantedRate: rate, p50Ms: latency!.p50Ms, p99Ms: latency!.p99Ms }),
  }
}

/** Each subject has its own broker. One JVM is the client of all that need Java's. */
async function startStage(places: Places, ids: readonly string[], warmLimitSeconds: number): Promise<Stage> {
  const security = await createSecurity(places)
  const { config, environment, probe } = security
  const orders = join(places.folder, 'orders.txt')
  const lines = createOrders().map((order) => order.join('\t'))
  writeFileSync(orders, lines.join('\n'))
  const withJava = (java: Kafka, server: ServerProcess, broker: string): Subject => ({
    server,
    async drive(load) {
      if (!java.isUp) await java.startCold()
      const percentSince = compilerMeter(java.pids)
      const answer = (await java.command('typical', { ...load, broker, config, orders })) as TypicalAnswer
      return { ...answer, compilingPercent: percentSince() }
    },
  })
  const stage = new Map<string, Subject>()
  let java = ids.includes('kafka') ? await startSecureKafka(places, security) : undefined
  if (java !== undefined) stage.set('kafka', withJava(java, java.server!, java.options.producer!.bootstrap))
  for (const id of ids.filter(isOurs)) {
    const { server, broker } = await startWithKafkaPort(checkoutOf(id), places.folder, environment, probe)
    if (originalOf(id) === 'streambus-java') {
      java ??= new Kafka({ ...places, address: broker, config })
      stage.set(id, withJava(java, server, broker))
    } else {
      const [client, target] = [new ClientProcess(checkoutOf(id)), security.targetOf(server)]
      stage.set(id, { server, drive: (load) => client.run('typical', { ...load, target }) })
    }
  }
  const driven = [...stage].flatMap(([id, subject]) => (originalOf(id) === 'streambus' ? [] : subject))
  if (java !== undefined) await warmJava(java, driven, warmLimitSeconds)
  return stage
}

/** The threads of the whole load starve the compilers of a small machine, so one producer and one member go first. */
async function warmJava(java: Kafka, subjects: readonly Subject[], limitSeconds: number): Promise<void> {
  if (!java.isUp) await java.startCold()
  const few = { ...shape, producers: 1, members: 1 }
  await warmJvms(java.pids, limitSeconds * subjects.length, async () => {
    let sum = 0
    for (const subject of subjects) sum += (await measureRun(subject, 0, limitSeconds / 12, few))['recordsPerSecond']!
    return sum / subjects.length
  })
}
