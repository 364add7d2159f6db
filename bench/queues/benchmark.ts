/**
 * `npm run bench -- queues`: work queues beside BullMQ on Redis, and beside Kafka's share groups.
 * Runs on: main. Touches: processes of StreamBus, Redis and Kafka.
 */
import { defineBenchmark, definePart, type Part, type Places, type Row } from '../runner/benchmark.js'
import { count } from '../runner/options.js'
import { kafkaNames } from '../single/kafka.js'
import { delayedPart, waitingPart } from './delay-rows.js'
import { addAndFinish, addToStart } from './job-loads.js'
import { bullVersion, type JobSystem, startBull, startOurs } from './job-systems.js'
import { sharePart } from './share-rows.js'

type Systems = ReadonlyMap<string, JobSystem>

const starts: Readonly<Record<string, (places: Places) => Promise<JobSystem>>> = {
  streambus: startOurs,
  'bullmq-synced': (places) => startBull(places, 'always'),
  bullmq: (places) => startBull(places, 'everysec'),
}
const rateFigures = {
  rate: { title: 'jobs/s', isHigherBetter: true },
  serverUs: { title: "the server's CPU for a job, µs", isDetail: true },
} as const

export const benchmark = defineBenchmark({
  rounds: 5,
  options: {
    seconds: { default: 2, about: 'of each run with jobs' },
    records: count(1_000_000, "in each run of Kafka's tool"),
    delayed: count(10_000_000, 'jobs that wait in the row `delayed`'),
  },
  plan: ({ seconds, records, delayed }) => ({
    subjects: {
      streambus: 'StreamBus',
      'streambus-empty': 'StreamBus without them',
      'bullmq-synced': `BullMQ ${bullVersion}, appendfsync always`,
      bullmq: 'BullMQ, everysec',
      kafka: kafkaNames.kafka,
    },
    parts: [jobPart(seconds), sharePart(records), delayedPart(delayed, seconds), waitingPart],
  }),
})

function jobPart(seconds: number): Part<Systems> {
  let runCount = 0
  const common = { subjects: Object.keys(starts), warmUpRounds: 1 }
  const flat =
    (concurrency: number, keyCount?: number): Row<Systems>['measure'] =>
    (systems, { subject }) =>
      addAndFinish(systems.get(subject)!, {
        name: `jobs-${runCount++}`,
        concurrency,
        seconds,
        ...(keyCount && { keyCount }),
      })
  return definePart<Systems>({
    async start(places, ids) {
      const systems = new Map<string, JobSystem>()
      for (const id of ids) systems.set(id, await starts[id]!(places))
      return systems
    },
    stop: (systems) => Promise.all([...systems.values()].map((system) => system.stop())),
    rows: [
      {
        ...common,
        id: 'jobs-100',
        title: 'add and finish, concurrency 100',
        figures: rateFigures,
        aims: [
          { figure: 'rate', atLeast: 3, over: { subject: 'bullmq-synced' } },
          { figure: 'rate', atLeast: 1, over: { subject: 'bullmq' } },
        ],
        measure: flat(100),
      },
      {
        ...common,
        id: 'ordered',
        title: 'the same in order by key, 10,000 keys',
        subjects: ['streambus'],
        needs: ['jobs-100'],
        figures: rateFigures,
        aims: [{ figure: 'rate', atLeast: 0.7, over: { row: 'jobs-100' } }],
        measure: flat(100, 10_000),
      },
      {
        ...common,
        id: 'jobs-1',
        title: 'add and finish, concurrency 1',
        figures: rateFigures,
        aims: [{ figure: 'rate', atLeast: 0.8, over: { subject: 'bullmq-synced' } }],
        measure: flat(1),
      },
      {
        ...common,
        id: 'latency',
        title: 'from add to start at 1,000 jobs/s',
        figures: { p50Ms: { title: 'P50, ms' }, p99Ms: { title: 'P99, ms' } },
        aims: [{ figure: 'p99Ms', atMost: 2, over: { subject: 'bullmq-synced' } }],
        measure: (systems, { subject }) => addToStart(systems.get(subject)!, `jobs-${runCount++}`, 1000, seconds),
      },
    ],
  })
}
