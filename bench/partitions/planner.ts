/**
 * `node build/bench/partitions/planner.js [BROKERS PARTITIONS]`: the real planner and metadata of a large cluster,
 * around the model of its tests. It prints sizes, rounds and CPU time; no record is copied.
 * Runs on: a process of its own. Touches: nothing.
 */
import { PlacementIndex } from '#core/cluster/placement/placement-index.js'
import { replicaRoleOf } from '#core/cluster/placement/replica-role.js'
import { plan } from '#core/cluster/planner/plan.js'
import { shareOf } from '#core/cluster/status/shares.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { ModelCluster, replaceAfterMs } from '../../test/unit/planner/model-cluster.js'

const brokerCount = Number(process.argv[2] ?? 100)
const partitionCount = Number(process.argv[3] ?? 100_000)
const partitionsPerTopic = 1000
const slotCount = 4
/** A rebalance takes hundreds of rounds, which are all alike. */
const rebalanceRounds = 3

function cpuMsOf(work: () => unknown): number {
  const before = process.cpuUsage()
  work()
  const { user, system } = process.cpuUsage(before)
  return Math.round((user + system) / 1000)
}

function print(what: string, figure: string): void {
  console.log(`${what.padEnd(44)} ${figure}`)
}

function time(what: string, work: () => unknown): void {
  print(what, `${cpuMsOf(work)} ms`)
}

function kibibytes(value: unknown): string {
  return `${(JSON.stringify(value).length / 1024).toFixed(1)} KiB`
}

const racks = Array.from({ length: brokerCount }, (_, brokerId) => `rack-${brokerId % 3}`)
const model = new ModelCluster(racks, slotCount)
const holds = (brokerId: number): number => shareOf(model.image, brokerId, () => -1).holds

/** Runs rounds until `isDone`, and prints what they took. */
function follow(what: string, isDone: (rounds: number) => boolean): void {
  const stepsBefore = model.steps.length
  const times: number[] = []
  while (!isDone(times.length)) times.push(cpuMsOf(() => model.run(1)))
  const steps = model.steps.slice(stepsBefore)
  const count = (kind: string): number => steps.filter((step) => step.do === kind).length
  const meanMs = Math.round(times.reduce((sum, ms) => sum + ms, 0) / times.length)
  const work = `${count('join')} new copies of sets, ${count('finish')} partitions moved`
  print(what, `${times.length} rounds of ${meanMs} ms, at most ${Math.max(...times)} ms; ${work}`)
}

function measureImage(): void {
  const { image } = model
  const bytes = image.encode()
  print('image', `${(bytes.length / (1 << 20)).toFixed(1)} MiB, ${model.sets.length} sets`)
  time('encode it (a snapshot)', () => image.encode())
  time('parse and index it (each thread, at its start)', () => MetadataImage.parse(bytes).partitionById(0))
  print('the sets, which every placement change carries', kibibytes(image.cluster))
  const holder = { brokerId: 0, storageId: image.brokerById(0)!.storageId! }
  time("find a broker's partitions (a placement change)", () => {
    for (const topic of image.topics) {
      for (const partition of topic.partitions) replicaRoleOf(image, { topic, partition }, holder)
    }
  })
}

console.log(`${brokerCount} brokers in 3 racks, ${slotCount} slots, ${partitionCount} partitions with 3 copies`)
time('place all', () => {
  for (let at = 0; at < partitionCount; at += partitionsPerTopic) model.create(`t-${at}`, partitionsPerTopic, 3)
})
const held = racks.map((_, brokerId) => holds(brokerId))
print('copies on a broker', `${Math.min(...held)} to ${Math.max(...held)}`)
time('place one more topic of 10', () => model.create('one-more', 10, 3))
time('count the partitions again after that', () => PlacementIndex.of(model.image))
measureImage()
model.settle()
print("one broker's report", kibibytes(model.reports.get(0)!.report))
time('plan, with nothing to do', () => plan(model.state, new Map(), replaceAfterMs))
time('describe the cluster', () => model.document)
print('its description', kibibytes(model.document))

model.apply({ type: 'drainBroker', version: 1, brokerId: 1 })
follow('drain a broker', () => holds(1) === 0)
model.down.add(2)
follow(`replace a dead one, after ${replaceAfterMs / 1000} rounds`, () => holds(2) === 0)
model.down.clear()
model.apply({ type: 'endDrain', version: 1, brokerId: 1 })
model.join(brokerCount, 'rack-0')
model.apply({ type: 'rebalance', version: 1 })
follow('add a broker and rebalance: the sets', () => PlacementIndex.of(model.image).moving.length > 0)
follow('... then the partitions, the first rounds', (rounds) => rounds === rebalanceRounds)
