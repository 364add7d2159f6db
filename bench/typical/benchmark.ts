/**
 * `npm run bench -- typical`: a load that looks like production, with our client and with Java's, beside Kafka.
 * Runs on: main. Touches: the brokers, their clients' processes, openssl.
 */
import {
  type Aim,
  defineBenchmark,
  definePart,
  type Figures,
  type Part,
  type Row,
  type Turn,
} from '../runner/benchmark.js'
import { againstOption, originalOf } from '../runner/checkouts.js'
import { count } from '../runner/options.js'
import { titled } from '../single/figures.js'
import { kafkaNames } from '../single/kafka.js'
import { rowWarmUpSeconds, warmLimitOption } from '../support/warm-jvms.js'
import { measureRun, type Stage, startStage, typicalShape } from './stage.js'

const names = {
  streambus: 'StreamBus',
  'streambus-plain': 'StreamBus, uncompressed',
  'streambus-java': "StreamBus, Java's client",
  kafka: kafkaNames.kafka,
}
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
    threads: { ...count(0, 'our shards, and as many network threads; 0 is the default'), mayBeZero: true },
    'warm-limit': warmLimitOption,
    against: againstOption,
  },
  plan({ seconds, rate, threads, 'warm-limit': warmLimitSeconds }) {
    const subjects = Object.keys(names)
    const settings = threads === 0 ? {} : { STREAMBUS_SHARDS: `${threads}`, STREAMBUS_NETWORK_THREADS: `${threads}` }
    const measure = (stage: Stage, { subject, round }: Turn, wantedRate: number): Promise<Figures> => {
      const runSeconds = round > 0 ? seconds * (wantedRate > 0 ? 3 : 1) : rowWarmUpSeconds(warmLimitSeconds) / 2
      const codec = originalOf(subject) === 'streambus-plain' ? 'none' : typicalShape.codec
      const run = { ...typicalShape, codec, orders: stage.orders, rate: wantedRate, seconds: runSeconds }
      return measureRun(stage.subjects.get(subject)!, run)
    }
    const rows: Row<Stage>[] = [
      {
        id: 'typical',
        title: 'written and read, flat out',
        subjects,
        figures: {
          ...titled(['recordsPerSecond', 'brokerSecondsPerMillion', 'busiestThreadPercent', 'compilingPercent']),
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
    const withCopies: Row<Stage> = {
      ...rows[0]!,
      id: 'typical-3',
      title: 'three copies, flat out',
      aims: overKafka({ figure: 'recordsPerSecond', atLeast: 1.5 }),
    }
    const partOf = (copies: 1 | 3, ownRows: readonly Row<Stage>[]): Part<Stage> =>
      definePart({
        rows: ownRows,
        start: (places, ids) => startStage(places, ids, copies, warmLimitSeconds, settings),
        stop: (stage) =>
          Promise.all(stage.subjects.get('kafka')?.servers.map((server) => server.stop('SIGKILL')) ?? []),
      })
    return { subjects: names, parts: [partOf(1, rows), partOf(3, [withCopies])] }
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
