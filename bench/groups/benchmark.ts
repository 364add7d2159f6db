/**
 * `npm run bench -- groups`: consumer groups beside Kafka.
 * Runs on: main. Touches: both brokers.
 */
import { Kafka, kafkaNames } from '../single/kafka.js'
import { defineBenchmark, definePart, type Part, type Row } from '../runner/benchmark.js'
import { commits } from './commits.js'
import { joining } from './joining.js'
import { largeGroup } from './large-group.js'
import { reading } from './reading.js'
import { restart } from './restart.js'
import { type Prepare, Stage } from './stage.js'

const subjects = { streambus: 'StreamBus', ...kafkaNames, 'kafka-classic': 'Kafka, classic groups' }

const parts = [
  partOf(joining, {
    id: 'join',
    title: 'connect and join',
    subjects: ['streambus', 'kafka', 'kafka-classic'],
    figures: { joinMs: { title: 'first record after, ms' }, coldJoinMs: { title: 'the same in a new process, ms' } },
    aims: [
      { figure: 'joinMs', atMost: 50 },
      { figure: 'coldJoinMs', atMost: 50 },
    ],
  }),
  partOf(commits, {
    id: 'commits',
    title: 'commit offsets',
    subjects: ['streambus', 'kafka', 'kafka-synced'],
    figures: {
      commitP50Ms: { title: 'P50 at 1,000/s, ms', isDetail: true },
      commitP99Ms: { title: 'P99 at 1,000/s, ms' },
      commitsPerSecond: { title: 'pipelined, commits/s', isHigherBetter: true },
    },
    aims: [
      { figure: 'commitP99Ms', atMost: 5 },
      { figure: 'commitsPerSecond', atLeast: 50_000 },
    ],
  }),
  partOf(reading, {
    id: 'read',
    title: 'read in a group',
    subjects: ['streambus', 'kafka'],
    figures: {
      recordRate: { title: 'by record, records/s', isHigherBetter: true },
      recordShare: { title: 'by record, group / no group', isHigherBetter: true, isDetail: true },
      batchRate: { title: 'by batch, records/s', isHigherBetter: true },
      batchShare: { title: 'by batch, group / no group', isHigherBetter: true, isDetail: true },
    },
    aims: [
      { figure: 'recordShare', atLeast: 0.9 },
      { figure: 'batchShare', atLeast: 0.9 },
    ],
  }),
  partOf(largeGroup, {
    id: 'large',
    title: '1,000 members on 10,000 partitions',
    // A thousand Java consumers would compete with their broker for the cores.
    subjects: ['streambus'],
    figures: {
      allStableBeats: { title: 'all join: stable after, heartbeats' },
      targetMs: { title: 'one leaves or joins: new target after, ms' },
      stableBeats: { title: 'one leaves or joins: stable after, heartbeats' },
      moved: { title: 'one leaves: partitions that move' },
      calmProduceMs: { title: 'slowest produce before the change, ms' },
      produceDelayMs: { title: 'slowest produce during it, above the median, ms' },
    },
    aims: [
      { figure: 'allStableBeats', atMost: 2 },
      { figure: 'targetMs', atMost: 100 },
      { figure: 'stableBeats', atMost: 2 },
      { figure: 'moved', atMost: 10 },
      { figure: 'produceDelayMs', atMost: 5 },
    ],
  }),
  partOf(restart, {
    id: 'restart',
    title: 'restart with 100,000 offsets',
    subjects: ['streambus', 'kafka'],
    figures: {
      readyMs: { title: 'first answer after, ms' },
      servedMs: { title: 'all offsets fetched after, ms' },
      emptyReadyMs: { title: 'start on an empty folder, ms', isDetail: true },
    },
    aims: [{ figure: 'servedMs', atMost: 1000 }],
  }),
]

export const benchmark = defineBenchmark({ rounds: 5, options: {}, plan: () => ({ subjects, parts }) })

/** Each row gets new brokers, so its figures don't depend on the rows before it. */
function partOf(prepare: Prepare, row: Omit<Row, 'measure'>): Part {
  return definePart<{ stage: Stage; run: Awaited<ReturnType<Prepare>> }>({
    rows: [{ ...row, warmUpRounds: 1, measure: ({ run }, turn) => run(turn) }],
    async start(places, ids) {
      const kafka = ids.some((id) => id !== 'streambus') ? new Kafka({ ...places, address: undefined }) : undefined
      const stage = await Stage.start(places.root, places.folder, kafka)
      return { stage, run: await prepare(stage) }
    },
    stop: ({ stage }) => Promise.all([stage.close(), stage.kafka?.server!.stop('SIGKILL')]),
  })
}
