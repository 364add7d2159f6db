/**
 * The planner under random failures and wishes. The model checks every step; afterwards all must come to rest.
 * Runs on: the test process. PLANNER_HISTORIES sets the number of histories.
 */
import { expect } from 'chai'
import { factorOf, homeOf } from '#core/cluster/placement/partition-load.js'
import { holdsAnything, placesOf } from '#core/cluster/placement/placement-change.js'
import { planRecoveries } from '#core/cluster/planner/plan-recovery.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { type Random, seedOfRun, withSeed } from '../../../bench/support/random.js'
import { ModelCluster } from '../../../bench/support/model-cluster.js'

function disturb(model: ModelCluster, random: Random): void {
  const { brokers, topics } = model.image
  const { brokerId, rack } = random.pick(brokers)
  const factor = random.pick([1, 2, 3, 3])
  const canDrain = brokers.filter(({ isDraining }) => !isDraining).length > 3
  const free = brokers.filter(({ isDraining }) => !isDraining).map((broker) => broker.brokerId)
  const chosen = Array.from({ length: factor }, () => free.splice(random.below(free.length), 1)[0]!)
  const topic = random.pick(topics)
  random.pick<() => unknown>([
    () => topic.partitions[0]!.isLost || model.assign(topic.name, chosen),
    () => model.assign(topic.name, []),
    () => model.createAssigned(random.hex(8), chosen, [...chosen].reverse()),
    () => model.down.add(brokerId),
    () => model.down.clear(),
    () => model.join(brokerId),
    () => brokers.length < 6 && model.join(brokers.length, rack),
    () => model.create(random.hex(8), random.between(1, 8), factor),
    () => topics.length > 1 && model.apply({ type: 'deleteTopic', version: 1, name: random.pick(topics).name }),
    () => model.want(random.pick(topics).name, factor),
    () => model.apply({ type: canDrain ? 'drainBroker' : 'endDrain', version: 1, brokerId }),
    () => model.apply({ type: 'rebalance', version: 1 }),
  ])()
}

function play(random: Random): void {
  const racks = random.pick([[''], ['a', 'b', 'c']])
  const model = new ModelCluster(
    Array.from({ length: random.between(3, 5) }, () => random.pick(racks)),
    random.between(1, 2),
    random,
  )
  model.create('first', 12, 3)
  model.speed = 0.7
  for (let count = 0; count < 20; count++) {
    disturb(model, random)
    model.run(random.pick([0, 1, 2, 4, 12]))
  }
  model.down.clear()
  model.unassign(model.image.topics.at(-1)!.name)
  model.settle()
  model.change(...planRecoveries(model.state).flatMap(({ steps }) => steps))
  model.settle()

  const { image, document } = model
  expect(
    document.problems
      .filter(({ severity }) => severity !== 'note')
      .map(({ what }) => what)
      .join(),
  ).to.equal('')
  expect(document).to.deep.include({ moves: [], waitingMoves: 0, isRebalancing: false })
  for (const { members, replicationFactor } of model.sets) expect(members.length).to.be.oneOf([0, replicationFactor])
  for (const { brokerId, isDraining } of image.brokers)
    if (isDraining) expect(holdsAnything(image, brokerId)).to.equal(false)
  for (const { topic, partition } of placesOf(image)) {
    expect(partition.wanted).to.equal(undefined)
    if (model.sets[partition.setId ?? -1]?.isPinned) expect(partition.assigned).to.not.equal(undefined)
    expect(partition.assigned?.length ?? topic.wantedFactor).to.be.oneOf([
      undefined,
      factorOf(image.cluster, homeOf(partition)),
    ])
  }
  expect(MetadataImage.parse(image.encode()).topics).to.deep.equal(image.topics)
}

describe('the planner, in random histories', () => {
  it('keeps what shards rely on, and ends with every wish fulfilled', function () {
    const [first, count] = [seedOfRun(), Number(process.env['PLANNER_HISTORIES'] ?? 12)]
    this.timeout(count * 2000)
    for (let seed = first; seed < first + count; seed++) withSeed(seed, 'npm test -- test/unit/planner', play)
  })

  it('recovers a set that lost its majority between the departures of two copies', () =>
    withSeed(685_021_855, 'npm test -- test/unit/planner', play))
})
