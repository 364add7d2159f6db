/**
 * `npm run bench -- cluster`: three brokers beside three nodes of Kafka and of NATS.
 * Runs on: main. Touches: the three clusters.
 */
import { machineNames, machineRows } from '../limits/machine-rows.js'
import { latencyShares, writeShares } from '../limits/shares.js'
import { titled } from '../single/figures.js'
import { Kafka, kafkaNames } from '../single/kafka.js'
import { version as natsVersion } from '../single/nats.js'
import { defineBenchmark, definePart, type Places, type Row } from '../runner/benchmark.js'
import { againstOption, checkoutOf, isOurs } from '../runner/checkouts.js'
import { count, type OptionValues } from '../runner/options.js'
import { warmLimitOption } from '../support/warm-jvms.js'
import { KafkaCluster } from './kafka.js'
import { NatsCluster } from './nats.js'
import { StreamBusCluster } from './streambus.js'
import type { ClusterSubject, Fault } from './subject.js'

interface Stage {
  readonly places: Places
  readonly ours: ReadonlyMap<string, StreamBusCluster>
  /** The JVM that runs Java's producer for all subjects. */
  readonly java: Kafka | undefined
  /** Throws the reason if the cluster did not start. */
  clusterOf(id: string): ClusterSubject
  stop(): Promise<unknown>
}

const options = {
  seconds: { default: 3, about: 'of each run' },
  'warm-up': { default: 1, about: 'seconds before each run' },
  'warm-rounds': { ...count(4, 'rounds that are not counted, in which compilers finish'), mayBeZero: true },
  'warm-limit': warmLimitOption,
  failovers: count(50, "StreamBus's runs of each failover"),
  'peer-failovers': { ...count(3, 'the same for Kafka and NATS'), mayBeZero: true },
  'catch-ups': count(1, 'how often a broker goes away'),
  away: { default: 60, about: 'for how many seconds' },
  against: againstOption,
} as const
type Options = OptionValues<typeof options>

const subjects = { streambus: 'StreamBus on ws', kafka: kafkaNames.kafka, nats: `NATS ${natsVersion}` }
const all = Object.keys(subjects)

export const benchmark = defineBenchmark({
  rounds: 5,
  options,
  plan(given) {
    const faults = ['killed', 'frozen', 'cut-off'] as const
    const failovers = [100, 5000].flatMap((partitions) => faults.map((fault) => failoverRow(fault, partitions, given)))
    const part = definePart<Stage>({
      rows: [
        ...rateRows(given),
        ...machineRows('raw-journal', 'loopback', 'raw-journal-10k', 'raw-journal-50k'),
        youngRow(given),
        catchUpRow(given),
        ...failovers,
      ],
      start: (places, ids, rowIds) => startStage(places, ids, rowIds, given),
      stop: (stage) => stage.stop(),
    })
    return { subjects: { ...subjects, ...machineNames }, parts: [part] }
  },
})

/** A peer that doesn't start fails its own runs only. */
async function startStage(
  places: Places,
  ids: readonly string[],
  rowIds: readonly string[],
  given: Options,
): Promise<Stage> {
  const abilities = { canBeCutOff: rowIds.some((id) => id.startsWith('cut-off')) }
  const ours = new Map<string, StreamBusCluster>()
  for (const id of ids.filter(isOurs))
    ours.set(id, new StreamBusCluster({ ...places, root: checkoutOf(id) }, abilities))
  const kafka = new KafkaCluster(places, given['warm-limit'])
  const clusters: Record<string, ClusterSubject> = { ...Object.fromEntries(ours), kafka, nats: new NatsCluster(places) }
  const failures = new Map<string, unknown>()
  // Kafka goes first, so that its warm-up has the cores to itself.
  for (const id of ['kafka', 'nats'].filter((peer) => ids.includes(peer))) {
    await clusters[id]!.start().catch((error: unknown) => failures.set(id, error))
  }
  const stop = (): Promise<unknown> => Promise.allSettled(Object.values(clusters).map((cluster) => cluster.stop()))
  let java = kafka.driver
  try {
    for (const cluster of ours.values()) await cluster.start()
    const [first] = ours.values()
    if (java === undefined && first !== undefined && rowIds.includes('java')) {
      java = new Kafka({ ...places, address: first.kafkaServers })
      await java.startCold()
    }
  } catch (error) {
    await stop()
    throw error
  }
  const clusterOf = (id: string): ClusterSubject => {
    if (failures.has(id)) throw failures.get(id)
    return clusters[id]!
  }
  return { places, ours, java, clusterOf, stop }
}

function rateRows(given: Options): Row<Stage>[] {
  const times = { seconds: given.seconds, warmUpSeconds: given['warm-up'] }
  const warmUpRounds = given['warm-rounds']
  const figures = titled(['p50Ms', 'p99Ms', 'maxMs', 'recordsPerSecond'])
  return [
    {
      id: 'flat-out',
      title: 'produce 100 B, flat out',
      subjects: all,
      warmUpRounds,
      figures: titled(['recordsPerSecond']),
      aims: [{ figure: 'recordsPerSecond', atLeast: 3, over: { subject: 'kafka' } }],
      shares: writeShares(100, 3),
      sideSubjects: ['nats'],
      measure: (stage, { subject }) => stage.clusterOf(subject).flatOut(times),
    },
    {
      id: 'java',
      title: "Java's producer at its defaults, 100 B",
      subjects: ['streambus', 'kafka'],
      warmUpRounds,
      figures: titled(['recordsPerSecond', 'compilingPercent']),
      aims: [{ figure: 'recordsPerSecond', atLeast: 1.5, over: { subject: 'kafka' } }],
      measure: (stage, { subject }) => stage.clusterOf(subject).withJava!(stage.java!, times),
    },
    ...[10_000, 50_000].map(
      (rate): Row<Stage> => ({
        id: `rate-${rate}`,
        title: `${rate.toLocaleString('en-US')}/s of 100 B`,
        subjects: all,
        warmUpRounds,
        figures: {
          ...figures,
          ...titled(['cores']),
          recordsPerSecond: { title: 'records/s', isHigherBetter: true, isDetail: true },
        },
        aims: [
          { figure: 'p50Ms', atMost: 2 },
          { figure: 'p50Ms', atMost: 2, over: { subject: 'nats' } },
          ...(rate === 10_000 ? [{ figure: 'cores', atMost: 0.7 }] : []),
          { figure: 'p99Ms', atMost: 0.5, over: { subject: 'kafka' } },
          { figure: 'p99Ms', atMost: 1, over: { subject: 'nats' } },
        ],
        shares: latencyShares(`raw-journal-${rate / 1000}k`),
        measure: async (stage, { subject }) => ({
          ...(await stage.clusterOf(subject).atRate(rate, times)),
          wantedRate: rate,
        }),
      }),
    ),
    {
      id: 'follower-frozen',
      title: '10,000/s, a follower freezes',
      subjects: ['streambus'],
      warmUpRounds,
      figures,
      measure: ({ ours }, { subject }) => ours.get(subject)!.withFrozenFollower(10_000, times),
    },
  ]
}

function youngRow({ seconds }: Options): Row<Stage> {
  return {
    id: 'young',
    title: '10,000/s, just after a restart of all',
    subjects: ['streambus'],
    isAlone: true,
    // This round warms the client.
    warmUpRounds: 1,
    figures: titled(['readyMs', 'p50Ms', 'p99Ms', 'cores']),
    measure: ({ ours }, { subject }) => ours.get(subject)!.young(10_000, seconds),
  }
}

/** Faults are measured alone, because a node that was killed is cold again. */
function catchUpRow(given: Options): Row<Stage> {
  return {
    id: 'catch-up',
    title: `a broker returns after ${given.away} s at 20 MB/s`,
    subjects: ['streambus'],
    isAlone: true,
    figures: {
      inSyncSeconds: { title: 'in sync after, s' },
      p99BeforeMs: { title: 'P99 before, ms' },
      p99MeanwhileMs: { title: 'P99 meanwhile, ms' },
    },
    aims: [
      { figure: 'inSyncSeconds', atMost: 15 },
      { figure: 'p99MeanwhileMs', atMost: 1.5, over: { figure: 'p99BeforeMs' } },
    ],
    roundsOf: () => given['catch-ups'],
    measure: ({ ours }, { subject }) => ours.get(subject)!.catchUp(given.away),
  }
}

function failoverRow(fault: Fault, partitions: number, given: Options): Row<Stage> {
  return {
    id: `${fault}-${partitions}`,
    title: `leader ${fault.replace('-', ' ')}, ${partitions.toLocaleString('en-US')} partitions`,
    // Cutting off a peer would take a firewall.
    subjects: fault !== 'cut-off' && partitions === 100 ? all : ['streambus'],
    isAlone: true,
    figures: { gapMs: { title: 'no acknowledgement, ms' } },
    aims: [
      { figure: 'gapMs', atMost: 800 },
      { figure: 'gapMs', atMost: 1500, pool: 'largest' },
    ],
    roundsOf: (subject) => (isOurs(subject) ? given.failovers : given['peer-failovers']),
    measure: async (stage, { subject }) => ({ gapMs: await stage.clusterOf(subject).failover(fault, partitions) }),
  }
}
