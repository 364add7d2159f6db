/**
 * Partitions that an operator has assigned to brokers, in the model of a cluster.
 * Runs on: the test process.
 */
import { readFileSync } from 'node:fs'
import { expect } from 'chai'
import { checkAssignmentLimits } from '#core/cluster/placement/assignment-limits.js'
import { holdsAnything } from '#core/cluster/placement/placement-change.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { MetadataState } from '#core/cluster/metadata/metadata-state.js'
import { replicasOf } from '#workers/kafka/apis/replicas.js'
import { clusterOf, ModelCluster } from '../../../bench/support/model-cluster.js'

const partitionsOf = (model: ModelCluster, name = 't') => model.image.topicByName(name)!.partitions
const movesOf = (model: ModelCluster) => partitionsOf(model).map((one) => replicasOf(model.image.cluster, one))
const listsOf = (model: ModelCluster) => movesOf(model).map(({ replicas }) => replicas.join(''))
const problemsOf = (model: ModelCluster) => model.document.problems.map(({ what }) => what).join()

describe('assigned partitions', () => {
  it('move to their brokers, with any number of copies, and stay there through a rebalance', () => {
    const model = clusterOf(4)
    model.create('t', 5, 3)
    model.want('t', 3)
    model.assign('t', [3, 1, 0], [3, 0, 1], [3], [3, 2], [3])
    model.settle()
    model.create('others', 9, 3)
    model.join(4)
    model.apply({ type: 'rebalance', version: 1 })
    model.settle()
    expect(listsOf(model)).to.deep.equal(['310', '301', '3', '32', '3'])
    expect(model.document).to.deep.include({ moves: [], waitingMoves: 0, isRebalancing: false })
    expect(partitionsOf(model, 'others').some(({ setId }) => model.sets[setId!]!.isPinned)).to.equal(false)
    expect(MetadataImage.parse(model.image.encode()).topics).to.deep.equal(model.image.topics)
  })

  it('stay where they were when a reassignment is cancelled, and follow one that replaces it', () => {
    const model = clusterOf(4)
    model.createAssigned('t', [0, 1, 2], [0, 1, 2])
    model.isCopying = false
    model.assign('t', [3, 1], [3, 1])
    model.run(6)
    expect(partitionsOf(model)[0]!.move?.phase).to.equal('copying')
    expect(movesOf(model)[0]).to.deep.equal({ replicas: [3, 1, 0, 2], addingReplicas: [3], removingReplicas: [0, 2] })
    model.assign('t', [], [2, 3, 0])
    model.isCopying = true
    model.settle()
    expect(listsOf(model)).to.deep.equal(['012', '230'])
  })

  it('wait for a broker that is down, without holding up others, and give up on one that drains', () => {
    const model = clusterOf(4)
    model.createAssigned('t', [0], [0])
    model.down.add(3)
    model.assign('t', [3, 0], [1])
    model.settle()
    expect(partitionsOf(model).map(({ wanted }) => wanted)).to.deep.equal([[3, 0], undefined])
    expect(problemsOf(model)).to.include('to move 1 partition of topic t')
    model.apply({ type: 'drainBroker', version: 1, brokerId: 3 })
    model.settle()
    expect(listsOf(model)).to.deep.equal(['0', '1'])
    expect(() => model.assign('t', [3])).to.throw('broker 3 is draining')
  })

  it('return to a broker with a new disk, and leave one that drains with a note', () => {
    const model = clusterOf(5)
    model.createAssigned('t', [4, 3, 2])
    model.run(1)
    model.join(4)
    model.settle()
    expect(listsOf(model)).to.deep.equal(['432'])
    model.apply({ type: 'drainBroker', version: 1, brokerId: 3 })
    model.settle()
    expect(holdsAnything(model.image, 3)).to.equal(false)
    expect(problemsOf(model)).to.include('took 1 partition of topic t off the assigned broker 3')
  })

  it('follow a later wish for another number of copies', () => {
    const model = clusterOf(3)
    model.createAssigned('t', [2], [2])
    model.assign('t', [1, 0], [2, 1, 0])
    model.want('t', 3)
    model.settle()
    expect(partitionsOf(model).map(({ assigned }) => assigned)).to.deep.equal([undefined, [2, 1, 0]])
    expect(listsOf(model).map(({ length }) => length)).to.deep.equal([3, 3])
  })

  it('return to the balancer with their number of copies when they are unassigned', () => {
    const model = clusterOf(4)
    model.createAssigned('t', [3, 1, 0], [3, 1, 0], [3, 1, 0])
    model.createAssigned('single', [3], [3], [3], [3])
    model.unassign('t', [0, 1])
    model.unassign('single')
    model.settle()
    expect(partitionsOf(model).map(({ setId }) => model.sets[setId!]!.isPinned === true)).to.deep.equal([
      false,
      false,
      true,
    ])
    expect(listsOf(model).map(({ length }) => length)).to.deep.equal([3, 3, 3])
    model.apply({ type: 'rebalance', version: 1 })
    model.settle()
    expect(partitionsOf(model, 'single').map(({ leader }) => leader)).to.have.members([0, 1, 2, 3])
    expect(listsOf(model)[2]).to.equal('310')
  })

  it('stop a reassignment when they are unassigned', () => {
    const model = clusterOf(4)
    model.createAssigned('t', [0])
    model.isCopying = false
    model.assign('t', [3, 1])
    model.run(6)
    expect(partitionsOf(model)[0]!.move?.phase).to.equal('copying')
    model.unassign('t')
    model.isCopying = true
    model.settle()
    expect(partitionsOf(model)[0]).to.include({ leader: 0 }).and.to.not.have.any.keys('assigned', 'wanted', 'move')
  })

  it('are unassigned by a stored command', () => {
    const [image, command, after] = readFileSync('test/vectors/unassign-v1.jsonl', 'utf8').trim().split('\n')
    const state = new MetadataState(MetadataImage.parse(Buffer.from(image!)))
    expect(state.apply(Buffer.from(command!), state.image.version + 1).ok).to.equal(true)
    expect(Buffer.from(state.image.encode()).toString()).to.equal(after)
  })

  it("are refused for settings that their copies can't honour", () => {
    const model = clusterOf(3)
    model.create('t', 1, 1)
    model.assign('t', [0, 1])
    const relax = { type: 'alterTopicConfig', version: 1, name: 't', configs: { flush: 'os' } } as const
    expect(() => model.apply(relax)).to.throw('always synced')
    model.assign('t', [])
    model.apply(relax)
    expect(() => model.assign('t', [0, 1])).to.throw('always synced')
  })

  it('come out of a stored log as they did in 0.10', () => {
    const stored = readFileSync('test/vectors/assignments-v1.jsonl', 'utf8').trim().split('\n')
    const [first, ...commands] = stored.slice(0, -1).map((line) => Buffer.from(line))
    const state = new MetadataState(MetadataImage.parse(first!))
    for (const command of commands) expect(state.apply(command, state.image.version + 1).ok).to.equal(true)
    for (const image of [state.image, MetadataImage.parse(Buffer.from(stored.at(-1)!))]) {
      expect(Buffer.from(image.encode()).toString()).to.equal(stored.at(-1))
    }
  })

  it('need only so many replica sets, and so much room on a broker', () => {
    const model = new ModelCluster(['', '', ''], 1024)
    const check = (count: number, maxPartitions: number) => () => {
      const asked = Array.from({ length: count }, (_, partitionId) => ({ partitionId, brokerIds: [0, 1] }))
      checkAssignmentLimits(model.image, asked, maxPartitions)
    }
    expect(check(fixedLimits.pinnedSets, 1000)).not.to.throw()
    expect(check(fixedLimits.pinnedSets + 1, 1000)).to.throw('replica sets')
    expect(check(11, 10)).to.throw('broker 0 would hold 11 partitions')
    model.createAssigned('t', ...Array.from({ length: 30 }, () => [0, 1]))
    model.apply({ type: 'deleteTopic', version: 1, name: 't' })
    model.settle()
    expect(model.sets.filter(({ members }) => members.length > 0)).to.have.length(fixedLimits.emptyPinnedSets)
  })
})
