/**
 * Placement, the planner, and recovery, one situation at a time.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { PlacementIndex } from '#core/cluster/placement/placement-index.js'
import { brokersAt, holdsAnything } from '#core/cluster/placement/placement-change.js'
import { MemberPlan } from '#core/cluster/planner/plan-members.js'
import { planRecoveries } from '#core/cluster/planner/plan-recovery.js'
import { previewRebalance } from '#core/cluster/planner/preview-rebalance.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { PartitionLimit } from '#src/broker/partition-limit.js'
import { clusterOf, ModelCluster, replaceAfterMs } from '../../../bench/support/model-cluster.js'

const sharesOf = (model: ModelCluster) => model.document.brokers.map(({ leads, holds }) => ({ leads, holds }))
const done = (model: ModelCluster) => model.steps.map((step) => step.do)
const firstOf = (model: ModelCluster) => model.image.topicByName('t')!.partitions[0]!

function withTopic(size: number, partitions: number, factor: number): ModelCluster {
  const model = clusterOf(size)
  model.create('t', partitions, factor)
  model.run(1)
  return model
}

describe('new topics in a cluster', () => {
  it('give every broker as many copies and leaders', () => {
    for (const size of [3, 4, 5, 7]) {
      for (const factor of [1, 3]) {
        expect(sharesOf(withTopic(size, 4 * size, factor))).to.deep.equal(
          Array(size).fill({ leads: 4, holds: 4 * factor }),
        )
      }
    }
  })

  it('put the copies of a partition into different racks', () => {
    const racks = ['a', 'a', 'a', 'b', 'b', 'c']
    const model = new ModelCluster(racks)
    model.create('t', 12, 3)
    for (const set of model.sets)
      expect(brokersAt(model.image.cluster!, set).map((id) => racks[id])).to.have.members(['a', 'b', 'c'])
  })

  it('avoid brokers that are draining or down', () => {
    const model = clusterOf(5)
    model.apply({ type: 'drainBroker', version: 1, brokerId: 0 })
    model.down.add(1)
    model.create('one', 6, 1)
    model.create('three', 6, 3)
    expect(sharesOf(model).map(({ holds }) => holds)).to.deep.equal([0, 0, 8, 8, 8])
  })

  it('refuse settings that their copies would not honour, now or later', () => {
    const model = withTopic(3, 1, 1)
    expect(() => model.create('a', 1, 3, { flush: 'os' })).to.throw('use flush=commit')
    expect(() => model.create('a', 1, 3, { 'min.insync.replicas': '3' })).to.throw('use at most 2')
    model.create('a', 1, 3, { 'min.insync.replicas': '2' })
    expect(() => model.want('a', 1)).to.throw('use at most 1')
    model.want('t', 3)
    expect(() => model.apply({ type: 'alterTopicConfig', version: 1, name: 't', configs: { flush: 'os' } })).to.throw(
      'use flush=commit',
    )
  })

  it('count against the limit of partitions by what each broker holds', async () => {
    const model = withTopic(3, 18, 1)
    const limit = new PartitionLimit(10 * fixedLimits.heapBytesPerPartition, 1, () => model.image)
    const outcome = (count: number, factor: number) =>
      limit.admit('u', count, async () => 'created', factor).catch(({ name }) => name)
    expect([await outcome(12, 1), await outcome(4, 3), await outcome(5, 3)]).to.deep.equal([
      'created',
      'created',
      'TOO_MANY_PARTITIONS',
    ])
    expect(() => limit.checkMoreCopies(model.image.topics, 3)).to.throw('would hold 18 partitions')
  })
})

describe('the planner', () => {
  it('replaces a broker that stays down, but not before replaceAfterMs', () => {
    const model = withTopic(4, 8, 3)
    model.down.add(3)
    model.run(replaceAfterMs / 1000 - 1)
    expect(done(model)).to.deep.equal([])
    model.settle()
    expect(sharesOf(model).map(({ holds }) => holds)).to.deep.equal([8, 8, 8, 0])
  })

  it('leaves a set without a majority alone', () => {
    const model = withTopic(5, 1, 3)
    const before = model.sets[0]
    model.down.add(0).add(1)
    model.run(60)
    expect(model.sets[0]).to.deep.equal(before)
  })

  it('adds no copy on the word of a leader that has just lost its majority', () => {
    const model = withTopic(3, 1, 2)
    model.join(1)
    expect(model.state.leadOf(model.sets[0]!)).not.to.equal(undefined)
    expect(new MemberPlan(model.state, model.sets[0]!, replaceAfterMs).steps()).to.deep.equal([])
  })

  it('lets only a few copies catch up at once', () => {
    const model = withTopic(3, 6, 3)
    model.isCopying = false
    model.join(2)
    model.settle()
    expect(done(model)).to.deep.equal(Array(fixedLimits.joiningCopies).fill('join'))
  })

  it('calls a broker with a new disk in sync only when its lost copies vote no more', () => {
    const model = withTopic(3, 1, 3)
    model.join(2)
    for (let round = 0; round < 50 && !model.state.isInSync(2); round++) model.run(1)
    expect(done(model).filter((step) => step === 'leave')).to.have.length(3)
  })

  it('keeps the old copy if its successor dies while it catches up', () => {
    const model = withTopic(3, 6, 3)
    model.join(3)
    model.isCopying = false
    model.apply({ type: 'drainBroker', version: 1, brokerId: 0 })
    model.settle()
    model.down.add(3)
    model.run(40)
    expect(sharesOf(model).map(({ holds }) => holds)).to.deep.equal([6, 6, 6, 0])
  })

  it('moves only so many partitions at once', () => {
    const model = withTopic(3, 150, 1)
    model.isCopying = false
    model.want('t', 3)
    model.run(6)
    expect(PlacementIndex.of(model.image).moving).to.have.length(fixedLimits.movingPartitions)
    model.isCopying = true
    model.settle()
    expect(sharesOf(model)).to.deep.equal(Array(3).fill({ leads: 50, holds: 150 }))
  })

  it('opens a partition again whose move does not finish, and cancels the move when a target stays down', () => {
    const model = withTopic(3, 1, 1)
    model.want('t', 3)
    model.run(3)
    model.down.add(2)
    model.run(14)
    expect(done(model)).to.deep.equal(['addSets', 'move', 'close', 'reopen', 'cancel'])
  })

  it('can not change the members of a set while a partition moves there', () => {
    const model = withTopic(4, 1, 1)
    model.create('u', 2, 3)
    const { setId } = model.sets.find(({ slot, preferredLeader }) => slot === 0 && preferredLeader === 0)!
    const move = { do: 'move', partitionId: 0, to: { setId } } as const
    const join = { do: 'join', setId, brokerId: 3 } as const
    expect(() => model.change(move, join)).to.throw('about to move')
    expect(() => model.change(join, move)).to.throw('are changing')
    model.change(move)
    expect(() => model.change(join)).to.throw('are moving')
  })

  it('gives new brokers their share, as the preview said', () => {
    for (const size of [4, 5, 6]) {
      const model = withTopic(3, 60, 3)
      model.create('single', 60, 1)
      for (let brokerId = 3; brokerId < size; brokerId++) model.join(brokerId)
      const preview = previewRebalance(model.image)
      model.apply({ type: 'rebalance', version: 1 })
      model.settle()
      for (const shares of [sharesOf(model), preview.brokers.map(({ after }) => after)]) {
        expect(shares.map(({ leads }) => leads)).to.deep.equal(Array(size).fill(120 / size))
        for (const { holds } of shares) expect(holds).to.be.closeTo(240 / size, 2)
      }
      expect(previewRebalance(model.image).moveCount).to.equal(0)
    }
  })

  it('retires empty sets that would keep a draining broker in the cluster', () => {
    const model = withTopic(3, 6, 3)
    model.apply({ type: 'deleteTopic', version: 1, name: 't' })
    model.apply({ type: 'drainBroker', version: 1, brokerId: 2 })
    model.settle()
    expect(holdsAnything(model.image, 2)).to.equal(false)
  })
})

describe('the recovery of a set', () => {
  it('is offered only without a majority, and keeps the longest log', () => {
    const model = withTopic(5, 1, 5)
    model.down.add(0).add(4)
    model.run(5)
    model.down.add(3)
    model.run(1)
    expect(planRecoveries(model.state)).to.deep.equal([])
    model.run(3)
    model.change(...planRecoveries(model.state)[0]!.steps)
    expect(brokersAt(model.image.cluster!, { setId: 0 })).to.deep.equal([2])
    expect(firstOf(model).leaderEpoch).to.be.above(1000)
  })

  it("prefers a newer log to an old leader's longer one", () => {
    const model = withTopic(5, 1, 5)
    model.lastTerms.set(1, 2)
    model.down.add(0).add(3).add(4)
    model.run(5)
    expect(planRecoveries(model.state)[0]!.survivor).to.equal(1)
  })

  it('gives up the only copy on a broker that is down only after it was drained', () => {
    const model = withTopic(3, 1, 1)
    model.down.add(0)
    model.run(30)
    expect(planRecoveries(model.state)).to.deep.equal([])
    model.apply({ type: 'drainBroker', version: 1, brokerId: 0 })
    model.settle()
    model.change(...planRecoveries(model.state)[0]!.steps)
    expect(firstOf(model).leader).to.equal(1)
  })
})
