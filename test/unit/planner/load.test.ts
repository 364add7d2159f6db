/**
 * Balancing by load, one situation at a time, and in random clusters with noisy traffic.
 * Runs on: the test process. BALANCER_HISTORIES sets the number of random clusters.
 */
import { expect } from 'chai'
import { homeOf, leaderAt } from '#core/cluster/placement/partition-load.js'
import { placesOf } from '#core/cluster/placement/placement-change.js'
import { maxPreviewedMoves, reasonToWait, restingLooks } from '#core/cluster/planner/plan-load.js'
import { clusterOf, ModelCluster } from '../../../bench/support/model-cluster.js'
import { type Random, seedOfRun, withSeed } from '../../../bench/support/random.js'
import { GiB, intervalMs, LoadedCluster, MiB } from './loaded-cluster.js'

const ledMiB = ({ loads }: LoadedCluster) => Array.from(loads.values(), (load) => load.ledBytesPerSecond / MiB)
const storedGiB = ({ loads }: LoadedCluster) => Array.from(loads.values(), (load) => load.storedBytes / GiB)

/** Returns the ids of the partitions that the broker leads. */
function ledBy({ model: { image } }: LoadedCluster, brokerId: number): number[] {
  return placesOf(image).flatMap(({ partition }) =>
    leaderAt(image.cluster!, homeOf(partition)) === brokerId ? [partition.partitionId] : [],
  )
}

/** Only the partitions that broker 0 leads have a size and traffic. */
function skewed(racks: readonly string[], count: number, factor: number, sizeBytes: number, rate: number) {
  const model = new ModelCluster(racks, 1)
  model.create('t', racks.length * count, factor)
  const cluster = new LoadedCluster(model)
  for (const id of ledBy(cluster, 0)) [cluster.sizes[id], cluster.rates[id]] = [sizeBytes, rate]
  cluster.measure()
  return cluster
}

const three = ['', '', '']

describe('balancing by load', () => {
  it("evens out the leaders' traffic as its preview says, and copies nothing if all brokers have a copy", () => {
    const cluster = skewed(three, 6, 3, GiB, 2 * MiB)
    const { moves, brokers } = cluster.preview
    expect(moves[0]).to.include({ copiedBytes: 0, reason: 'broker 0 leads 12.0 MiB/s, broker 1 0 B/s' })
    expect(brokers.map(({ after }) => after.traffic / MiB)).to.deep.equal([4, 4, 4])
    cluster.settle(5)
    expect(ledMiB(cluster)).to.deep.equal([4, 4, 4])
    expect(cluster.moves.map(({ what }) => what)).to.deep.equal(moves.map(({ what }) => what))
  })

  it('evens out the bytes on disk, in proportion to the size of each disk', () => {
    const cluster = skewed(three, 8, 1, 50 * GiB, 0)
    cluster.spaces[2] = 2000 * GiB
    cluster.settle(5)
    expect(storedGiB(cluster)).to.deep.equal([100, 100, 200])
  })

  it('makes one move at a time, at least an interval apart, and previews only so many', () => {
    const cluster = skewed(three, 40, 1, 10 * GiB, 0)
    expect(cluster.preview)
      .to.include({ hasMoreMoves: true })
      .and.to.have.property('moves')
      .with.length(maxPreviewedMoves)
    cluster.model.isCopying = false
    cluster.run(10)
    expect(cluster.moves).to.have.length(1)
    cluster.model.isCopying = true
    cluster.run(12)
    const gapsMs = cluster.moves.slice(1).map(({ atMs }, index) => atMs - cluster.moves[index]!.atMs)
    expect(gapsMs).to.have.length.above(2)
    expect(Math.min(...gapsMs)).to.be.at.least(intervalMs)
  })

  it('starts a fifth from the fair share, and then goes on to a tenth', () => {
    const cluster = skewed(three, 40, 3, 0, 0)
    const setRates = (ofFirst: number) => {
      for (const brokerId of [0, 1, 2])
        for (const id of ledBy(cluster, brokerId)) cluster.rates[id] = MiB * (brokerId === 0 ? ofFirst : 1)
    }
    setRates(1.3)
    cluster.settle(5)
    expect(cluster.moves).to.deep.equal([])
    setRates(1.4)
    cluster.settle(5)
    expect(Math.max(...ledMiB(cluster))).to.be.at.most((1.1 * 136) / 3)
  })

  it('ignores a burst, a nearly idle cluster, and one partition that is busier than all others', () => {
    const burst = skewed(three, 6, 3, 0, 0)
    for (let count = 0; count < 4; count++) {
      for (const rate of [0, 0, 10 * MiB]) {
        for (const id of ledBy(burst, 0)) burst.rates[id] = rate
        burst.run(1)
      }
    }
    const idle = skewed(three, 6, 1, GiB, 20_000)
    const single = skewed(three, 1, 3, GiB, 50 * MiB)
    for (const cluster of [idle, single]) cluster.settle(5)
    expect([burst, idle, single].flatMap(({ moves }) => moves)).to.deep.equal([])
    expect(single.preview).to.deep.include({ uneven: ['traffic'], obstacles: [] })
  })

  it('lets a partition rest after its move, though the load has turned', () => {
    const cluster = skewed(['', ''], 2, 2, 0, 4 * MiB)
    const [ofFirst, ofSecond] = [ledBy(cluster, 0), ledBy(cluster, 1)]
    cluster.model.assign('t', ...[0, 1, 2, 3].map((id) => (ofSecond.includes(id) ? [1, 0] : [])))
    cluster.run(6)
    expect(cluster.moves).to.have.length(1)
    for (const id of ofSecond) cluster.rates[id] = 20 * MiB
    cluster.settle(restingLooks + 3)
    expect(ledBy(cluster, 0)).to.deep.equal(ofFirst)
    expect(cluster.moves[1]!.atMs - cluster.moves[0]!.atMs).to.be.above(restingLooks * intervalMs)
  })

  it('stops following a load that keeps turning', () => {
    const model = clusterOf(2)
    model.create('free', 1, 1)
    model.createAssigned('fixed', [0], [1])
    const cluster = new LoadedCluster(model)
    const movesByTurn = [0, 1, 0, 1, 0, 1].map((busier) => {
      cluster.rates.splice(0, 3, 2 * MiB, (busier === 0 ? 10 : 6) * MiB, (busier === 1 ? 10 : 6) * MiB)
      const before = cluster.moves.length
      cluster.run(restingLooks + 6)
      return cluster.moves.length - before
    })
    expect(movesByTurn).to.deep.equal([1, 1, 0, 0, 0, 0])
  })

  it('leaves assigned partitions where they are, until they are unassigned', () => {
    const model = clusterOf(3)
    model.createAssigned('t', [0], [0], [0])
    const cluster = new LoadedCluster(model)
    cluster.rates.push(MiB, MiB, MiB)
    cluster.settle(5)
    expect(ledMiB(cluster)).to.deep.equal([3, 0, 0])
    model.unassign('t')
    cluster.settle(5)
    expect(ledMiB(cluster)).to.deep.equal([1, 1, 1])
  })

  it('waits for a broker that is down or draining, and gives a drained one nothing', () => {
    const cluster = skewed(three, 4, 1, 0, MiB)
    const { model } = cluster
    model.down.add(1)
    cluster.run(3)
    expect(reasonToWait(model.state)).to.equal('broker 1 is down')
    model.down.clear()
    model.isCopying = false
    model.apply({ type: 'drainBroker', version: 1, brokerId: 2 })
    cluster.run(4)
    expect(reasonToWait(model.state)).to.equal('broker 2 is draining')
    expect(cluster.moves).to.deep.equal([])
    model.isCopying = true
    cluster.settle(6)
    expect(ledMiB(cluster)).to.deep.equal([2, 2])
  })

  it('puts no more copies into one rack', () => {
    const model = new ModelCluster(['a', 'b', 'a'], 1)
    // The first topic's sets have both copies in rack a, and only the set of the second has one in rack b.
    model.down.add(1)
    model.create('crowded', 2, 2)
    model.down.clear()
    model.create('spread', 9, 2)
    const cluster = new LoadedCluster(model)
    for (const id of ledBy(cluster, 1)) cluster.sizes[id] = 100 * GiB
    cluster.settle(5)
    expect(cluster.moves).to.deep.equal([])
    expect(cluster.preview).to.deep.include({ uneven: ['disk'], obstacles: ['racks'] })
  })

  it('gives no copy to a broker that lacks the space, the capacity or the speed for it', () => {
    const full = skewed(['', ''], 2, 1, GiB, 20 * MiB)
    full.spaces[1] = 80 * GiB
    const crowded = skewed(['', ''], 2, 1, GiB, 20 * MiB)
    crowded.sparePartitions = 0
    const slow = skewed(['', ''], 2, 1, GiB, 100 * MiB)
    for (const cluster of [full, crowded, slow]) cluster.settle(5)
    expect([full, crowded, slow].flatMap(({ moves }) => moves)).to.deep.equal([])
    expect([full, crowded, slow].flatMap(({ preview }) => preview.obstacles)).to.deep.equal([
      'space',
      'partitions',
      'speed',
    ])
  })

  it('cancels its move if other writes fill the disk that receives it', () => {
    const cluster = skewed(['', ''], 2, 1, 100 * GiB, 0)
    const { model, planner } = cluster
    model.isCopying = false
    cluster.run(4)
    expect(planner.receivers(model.image)).to.deep.equal([1])
    expect(planner.cancellation(model.image, cluster.loads)).to.equal(undefined)
    cluster.sizes[ledBy(cluster, 1)[0]!] = 901 * GiB
    model.change(planner.cancellation(model.image, cluster.loads)!)
    expect(model.document.moves).to.deep.equal([])
  })
})

function play(random: Random): void {
  const zones = random.pick([[''], ['a', 'b', 'c']])
  const racks = Array.from({ length: random.between(3, 7) }, () => random.pick(zones))
  const model = new ModelCluster(racks, random.between(1, 2), random)
  for (const name of ['a', 'b', 'c']) model.create(name, random.between(2, 12), random.pick([1, 3, 3]))
  model.createAssigned('assigned', [0, 1, 2])
  const cluster = new LoadedCluster(model)
  const skew = () => (random.between(1, 100) / 100) ** 4
  for (const { partition } of placesOf(model.image)) {
    cluster.sizes[partition.partitionId] = Math.round(150 * GiB * skew())
    cluster.rates[partition.partitionId] = Math.round(10 * MiB * skew())
  }
  storedGiB(cluster).forEach((stored, id) => (cluster.spaces[id] = (stored + random.pick([50, 500, 1000])) * GiB))
  const racksOf = (brokerIds: readonly number[]) => new Set(brokerIds.map((id) => racks[id] || id)).size
  const before = storedGiB(cluster)

  cluster.measure()
  cluster.settle(restingLooks + 4)
  expect(cluster.preview.moves).to.deep.equal([])
  const settledCount = cluster.moves.length
  cluster.noise = () => random.between(80, 120) / 100
  cluster.run(60)

  const names = cluster.moves.map(({ what }) => what)
  const noisy = cluster.moves.slice(settledCount)
  expect(noisy.length, 'moves in 60 noisy intervals').to.be.at.most(10)
  for (const [index, { what, to }] of noisy.entries()) {
    const earlier = noisy.slice(0, index).filter((move) => move.what === what)
    expect(
      earlier.map(({ from }) => String(from)),
      `noise has moved ${what} back`,
    ).to.not.include(String(to))
  }
  expect(names).to.not.include('assigned-0')
  for (const { from, to } of cluster.moves) expect(racksOf(to)).to.be.at.least(racksOf(from))
  storedGiB(cluster).forEach((stored, id) =>
    expect(stored).to.be.at.most(Math.max(before[id]!, (0.8 * cluster.spaces[id]!) / GiB)),
  )
}

describe('balancing by load, in random clusters', () => {
  it('comes to rest within its rules, and noise moves no partition back and forth', function () {
    const [first, count] = [seedOfRun(), Number(process.env['BALANCER_HISTORIES'] ?? 5)]
    this.timeout(120_000 + count * 2000)
    for (let seed = first; seed < first + count; seed++)
      withSeed(seed, 'npm test -- test/unit/planner/load.test.ts', play)
  })
})
