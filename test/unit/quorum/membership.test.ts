/**
 * Who founds a cluster, who is admitted, and what the brokers' commands change.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { copyIdOf } from '#core/cluster/placement/cluster-image.js'
import { encodeCommand, type MetadataCommand } from '#core/cluster/metadata/metadata-command.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { MetadataState } from '#core/cluster/metadata/metadata-state.js'
import { type Identity, isBanned, readIdentity, refusalOf } from '#core/cluster/quorum/join-policy.js'
import { survivorSnapshot } from '#core/cluster/quorum/first-snapshot.js'
import { foundingStep } from '#core/cluster/quorum/founding.js'
import { empty, founded, member, newTopic } from './brokers.js'

describe('founding a cluster', () => {
  function step(own: Identity, ...linked: Identity[]) {
    const at = (address: string) => [own, ...linked].find(({ peerAddress }) => peerAddress === address)
    return foundingStep(own, new Map(own.founders.split(',').map((one) => [one, at(one)])), linked)
  }
  const alone = (id: number) => empty(id, { state: 'alone' })

  it('waits for every founder, not for a majority', () => {
    expect(step(empty(0), empty(1)))
      .to.have.property('what')
      .that.includes('b2:2')
  })

  it('is left to the broker with data, or else to the lowest id', () => {
    const kinds = (...all: Identity[]) => all.map((own) => step(own, ...all.filter((one) => one !== own)).kind)
    expect(kinds(empty(0), empty(1), empty(2))).to.deep.equal(['found', 'wait', 'wait'])
    expect(kinds(empty(0), empty(1), alone(2))).to.deep.equal(['wait', 'wait', 'found'])
  })

  it('gives way to a cluster that exists, even beyond clusterPeers', () => {
    expect(step(empty(0), empty(1), empty(2), member(3)).kind).to.equal('join')
    expect(step(empty(0), empty(1), member(2, { state: 'joining' })).kind).to.equal('wait')
  })

  it('refuses two brokers with data, and lists that differ', () => {
    expect(() => step(alone(0), alone(1))).to.throw('brokers 0 and 1 both have data')
    expect(step(empty(0), empty(1), empty(2, { founders: 'x:1' })))
      .to.have.property('what')
      .that.includes('x:1')
  })
})

describe('the brokers of a cluster', () => {
  let state: MetadataState
  beforeEach(() => {
    state = new MetadataState(MetadataImage.parse(founded().data))
  })
  const apply = (command: MetadataCommand) => state.apply(encodeCommand(command), state.image.version + 1)
  const join = (who: Identity) => apply({ type: 'joinBroker', version: 1, ...who })
  const renew = (who: Identity, clearedVersion = 0) =>
    apply({ type: 'renewBroker', version: 1, ...who, clearedVersion })
  const judge = (peer: Identity, voters: number[] = []) =>
    refusalOf({ ...peer, incarnation: 'later' }, { own: member(0), image: state.image, voters })

  it('admit members, newcomers, and members that are newer than their image', () => {
    const newer = member(1, { raftId: copyIdOf(2, 1), storageId: 'new' })
    for (const peer of [member(1), empty(1), empty(3), newer]) expect(judge(peer)).to.equal(undefined)
    for (const odd of [null, 1, {}, { ...member(1), raftId: '1' }]) expect(readIdentity(odd)).to.equal(undefined)
  })

  it('refuse a broker of another cluster', () => {
    const reason = judge(member(1, { clusterId: 'd'.repeat(32) }))!
    expect(reason).to.include('d'.repeat(32)).and.include('c'.repeat(32))
  })

  it('make only a banned broker stop', () => {
    renew(member(1, { generation: 5 }))
    const context = { own: member(0), image: state.image, voters: [] }
    const peers = [member(1, { generation: 4 }), member(1, { generation: 4, clusterId: 'd'.repeat(32) }), empty(3)]
    const stops = peers.map((peer) => isBanned({ ...peer, incarnation: 'later' }, context))
    expect(stops).to.deep.equal([true, false, false])
  })

  it('ban an old copy of a folder, also one from before it joined', () => {
    renew(member(1, { generation: 5 }))
    expect(judge(member(1, { generation: 5 }))).to.equal(undefined)
    for (const copy of [member(1, { generation: 4 }), empty(1)]) expect(judge(copy)).to.include('old copy')
    expect(judge(empty(1, { state: 'alone' }))).to.include("can't take part")
    expect(renew(member(1, { generation: 4 })).ok).to.equal(false)
  })

  it("don't ban a running broker for what it stated earlier", () => {
    renew(member(0, { generation: 5 }))
    const knowledge = { own: member(1), image: state.image, voters: [] }
    for (const peer of [member(0), empty(0, { state: 'alone' })]) expect(refusalOf(peer, knowledge)).to.equal(undefined)
  })

  it('give a new disk a new raft id, once, and mark its only copies as lost', () => {
    apply(newTopic('t'))
    for (let attempt = 0; attempt < 2; attempt++) join(empty(1, { storageId: 'new' }))
    expect(state.image.brokerById(1)!.raftId).to.equal(copyIdOf(2, 1))
    const lost = state.image.topicByName('t')!.partitions.filter(({ isLost }) => isLost)
    expect(lost.map(({ leader }) => leader)).to.deep.equal([1])
    expect(judge(member(1), [copyIdOf(1, 1)])).to.include('was replaced')
  })

  it('refuse an empty broker with a known id at another address', () => {
    const stranger = empty(1, { storageId: 'new', peerAddress: 'elsewhere:2' })
    expect(judge(stranger)).to.include('brokerId 1 belongs to the broker at b1:2')
    expect(join(stranger).ok).to.equal(false)
  })

  it('remove only a broker that holds nothing, and ban it once it has lost its vote', () => {
    expect(apply({ type: 'removeBroker', version: 1, brokerId: 2 }).ok).to.equal(true)
    expect(judge(member(2), [copyIdOf(1, 2)])).to.equal(undefined)
    expect(judge(member(2))).to.include('was removed')
    apply(newTopic('t'))
    expect(apply({ type: 'removeBroker', version: 1, brokerId: 1 }).ok).to.equal(false)
  })

  it('raise the feature level when all know it, and then refuse older releases', () => {
    const levels = [0, 1, 2].map((id) => renew(member(id, { featureLevel: 10 })) && state.image.cluster!.featureLevel)
    expect(levels).to.deep.equal([9, 9, 10])
    expect(judge(member(1))).to.include('release 1.0.0 knows feature level 9, and the cluster uses 10')
    expect(join(empty(3)).ok).to.equal(false)
  })

  it('refuse a release before 0.26 without stopping it, whatever level the cluster has stored', () => {
    const old = member(1, { release: '0.25.0', featureLevel: 8 })
    const ofLevel8 = new MetadataImage(state.image)
    const { version, cluster } = ofLevel8
    ofLevel8.apply({ previousVersion: version, version: version + 1, cluster: { ...cluster!, featureLevel: 8 } })
    for (const image of [undefined, ofLevel8, state.image]) {
      const context = { own: member(0), image, voters: [] }
      expect(refusalOf(old, context)).to.match(/broker 1 runs release 0\.25\.0.*Upgrade all brokers to 0\.26 first/)
      expect(isBanned(old, context)).to.equal(false)
      expect(refusalOf(member(1), context)).to.equal(undefined)
    }
  })

  it('forget a deleted topic when all have cleared it', () => {
    apply(newTopic('t'))
    apply({ type: 'deleteTopic', version: 1, name: 't' })
    const { version } = state.image
    expect([0, 1, 2].map((id) => renew(member(id), version) && state.image.deletedTopics.length)).to.eql([1, 1, 0])
  })

  it('go on without a lost majority, past all numbers that it may have used', () => {
    const restored = { snapshot: founded(), hardState: undefined, entries: [] }
    const recover = (...lost: number[]) => survivorSnapshot(restored, copyIdOf(1, 0), lost)
    expect(() => recover(1)).to.throw('still has a majority')
    expect(() => recover(0, 1)).to.throw('broker 0 is not another broker')
    state = new MetadataState(MetadataImage.parse(recover(1, 2).data))
    expect(Math.min(state.image.nextPartitionId, state.image.nextProducerId)).to.be.at.least(1_000_000)
    for (const peer of [member(1), member(7, { raftId: copyIdOf(9, 7) })]) expect(judge(peer)).to.include("can't take")
    expect(join(empty(1, { storageId: 'new', peerAddress: 'elsewhere:2' })).ok).to.equal(true)
  })
})
