/**
 * `npm run bench -- planner`: the real planner and metadata of a large cluster, around a model of its brokers. It
 * measures sizes, rounds and CPU time, garbage collection included. No record is copied.
 * Runs on: main. Touches: nothing.
 */
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { PlacementIndex } from '#core/cluster/placement/placement-index.js'
import { replicaRoleOf } from '#core/cluster/placement/replica-role.js'
import { plan } from '#core/cluster/planner/plan.js'
import { shareOf } from '#core/cluster/status/partition-counts.js'
import { ModelCluster, replaceAfterMs } from '../support/model-cluster.js'
import { defineBenchmark, type Figures, placesOnly } from '../runner/benchmark.js'
import { count, UsageError } from '../runner/options.js'

const partitionsPerTopic = 1000
const slotCount = 4
const minBrokers = 9
/** A rebalance takes hundreds of rounds, which are all alike. */
const rebalanceRounds = 3

const titles = {
  placeAllMs: 'place all, in topics of 1,000, ms',
  fewestCopies: 'copies on the emptiest broker',
  mostCopies: 'copies on the fullest broker',
  placeOneMs: 'place one more topic of 10, ms',
  countMs: 'count the partitions again after that, ms',
  imageMiB: 'the metadata image, MiB',
  encodeMs: 'encode a snapshot, ms',
  parseMs: 'parse it, in each thread at its start, ms',
  setsKiB: 'the replica sets, which every placement change carries, KiB',
  findMs: "find a broker's partitions after a placement change, ms",
  reportKiB: "one broker's report, KiB",
  planMs: 'plan, with nothing to do, ms',
  describeMs: 'describe the cluster, ms',
  descriptionKiB: 'its description, KiB',
  drainRounds: 'drain a broker, rounds',
  drainMs: 'the slowest of them, ms',
  replaceRounds: `replace a dead broker, rounds, including a wait of ${replaceAfterMs / 1000}`,
  rebalanceMs: 'add a broker and rebalance, the slowest of the first rounds, ms',
}

export const benchmark = defineBenchmark({
  rounds: 3,
  options: { brokers: count(100, 'in three racks'), partitions: count(100_000, 'with three copies each') },
  plan({ brokers, partitions }) {
    if (brokers < minBrokers) throw new UsageError(`--brokers is ${brokers}; use at least ${minBrokers}`)
    const row = {
      id: 'model',
      title: `${brokers} brokers, ${partitions.toLocaleString('en-US')} partitions`,
      subjects: ['streambus'],
      figures: Object.fromEntries(Object.entries(titles).map(([name, title]) => [name, { title }])),
      measure: () => Promise.resolve(measure(brokers, partitions)),
    }
    return { subjects: { streambus: 'StreamBus' }, parts: [{ start: placesOnly, rows: [row] }] }
  },
})

function cpuMsOf(work: () => unknown): number {
  const before = process.cpuUsage()
  work()
  const { user, system } = process.cpuUsage(before)
  return (user + system) / 1000
}

const kibibytes = (value: unknown): number => JSON.stringify(value).length / 1024
const holds = (model: ModelCluster, brokerId: number): number => shareOf(model.image, brokerId, () => -1).holds

function measure(brokerCount: number, partitionCount: number): Figures {
  const racks = Array.from({ length: brokerCount }, (_, brokerId) => `rack-${brokerId % 3}`)
  const model = new ModelCluster(racks, slotCount)
  const placeAllMs = cpuMsOf(() => {
    for (let at = 0; at < partitionCount; at += partitionsPerTopic) model.create(`t-${at}`, partitionsPerTopic, 3)
  })
  const held = racks.map((_, brokerId) => holds(model, brokerId))
  return {
    placeAllMs,
    fewestCopies: Math.min(...held),
    mostCopies: Math.max(...held),
    placeOneMs: cpuMsOf(() => model.create('one-more', 10, 3)),
    countMs: cpuMsOf(() => PlacementIndex.of(model.image)),
    ...measureImage(model.image),
    ...measureRest(model),
    ...measureChanges(model, brokerCount),
  }
}

function measureImage(image: MetadataImage): Figures {
  const bytes = image.encode()
  const holder = { brokerId: 0, storageId: image.brokerById(0)!.storageId! }
  return {
    imageMiB: bytes.length / 2 ** 20,
    encodeMs: cpuMsOf(() => image.encode()),
    parseMs: cpuMsOf(() => MetadataImage.parse(bytes).partitionById(0)),
    setsKiB: kibibytes(image.cluster),
    findMs: cpuMsOf(() => {
      for (const topic of image.topics) {
        for (const partition of topic.partitions) replicaRoleOf(image, { topic, partition }, holder)
      }
    }),
  }
}

function measureRest(model: ModelCluster): Figures {
  model.settle()
  return {
    reportKiB: kibibytes(model.reports.get(0)!.report),
    planMs: cpuMsOf(() => plan(model.state, new Map(), replaceAfterMs)),
    describeMs: cpuMsOf(() => model.document),
    descriptionKiB: kibibytes(model.document),
  }
}

function measureChanges(model: ModelCluster, brokerCount: number): Figures {
  /** Runs rounds until `isDone`, and returns the CPU time of each. */
  const follow = (isDone: (rounds: number) => boolean): number[] => {
    const times: number[] = []
    while (!isDone(times.length)) times.push(cpuMsOf(() => model.run(1)))
    return times
  }
  model.apply({ type: 'drainBroker', version: 1, brokerId: 1 })
  const drain = follow(() => holds(model, 1) === 0)
  model.down.add(2)
  const replace = follow(() => holds(model, 2) === 0)
  model.down.clear()
  model.apply({ type: 'endDrain', version: 1, brokerId: 1 })
  model.join(brokerCount, 'rack-0')
  model.apply({ type: 'rebalance', version: 1 })
  const sets = follow(() => PlacementIndex.of(model.image).moving.length > 0)
  const partitions = follow((rounds) => rounds === rebalanceRounds)
  return {
    drainRounds: drain.length,
    drainMs: Math.max(...drain),
    replaceRounds: replace.length,
    rebalanceMs: Math.max(...sets, ...partitions),
  }
}
