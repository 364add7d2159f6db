/**
 * Metadata nodes with real raft on a network that the test owns.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { brokerOfCopy, copyIdOf } from '#core/cluster/placement/cluster-image.js'
import type { MetadataCommand } from '#core/cluster/metadata/metadata-command.js'
import { MetadataNode, type RestoredRaft } from '#core/cluster/metadata/metadata-node.js'
import { survivorSnapshot } from '#core/cluster/quorum/first-snapshot.js'
import { Quorum } from '#core/cluster/quorum/quorum.js'
import { newRaftInstance } from '../../support/raft-module.js'
import { empty, founded, newTopic, noSnapshot } from './brokers.js'

const blank = { snapshot: noSnapshot, hardState: undefined, entries: [] }

class Network {
  readonly brokers: { node: MetadataNode; quorum: Quorum; syncedCommit: number }[] = []
  readonly down = new Set<number>()
  packets: { from: number; to: number; bytes: Uint8Array }[] = []
  private readonly instance = newRaftInstance(1)

  /** `racks` has one letter for each broker. */
  constructor(size: number, ticks = 40, racks = '') {
    this.start(0, copyIdOf(1, 0), {
      snapshot: founded(size, racks),
      hardState: { term: 1, vote: 0, commit: 1 },
      entries: [],
    })
    for (let id = 1; id < size; id++) this.start(id, copyIdOf(1, id), blank)
    this.tick(ticks)
  }

  start(from: number, raftId: number, restored: RestoredRaft): void {
    const node = new MetadataNode({ instance: this.instance, brokerId: from, raftId, runId: '1'.repeat(16), restored })
    const quorum = new Quorum(node, (to, bytes) => this.packets.push({ from, to, bytes }))
    this.brokers[from] = { node, quorum, syncedCommit: restored.snapshot.index }
  }

  node(id: number): MetadataNode {
    return this.brokers[id]!.node
  }

  voters(id: number): number[] {
    const { voters } = this.node(id)
    return voters.map(brokerOfCopy).sort((a, b) => a - b)
  }

  propose(id: number, command: MetadataCommand): void {
    this.node(id).propose(1, command)
    this.run(id)
  }

  tick(count: number): void {
    for (let tick = 0; tick < count; tick++) {
      for (const [id, { node, quorum }] of this.brokers.entries()) {
        if (this.down.has(id) || quorum.isQuiet) continue
        quorum.tick()
        node.tick()
        this.run(id)
      }
      for (const { from, to, bytes } of this.packets) {
        if (this.down.has(to) || this.brokers[to] === undefined) continue
        this.brokers[to].quorum.receive(from, bytes)
        this.run(to)
      }
      this.packets = []
    }
  }

  /** The others' peer workers miss its pings. */
  silence(id: number): void {
    this.down.add(id)
    for (const { quorum } of this.brokers) quorum.brokerSilent(id, 0)
  }

  private run(id: number): void {
    const broker = this.brokers[id]!
    const { node, quorum } = broker
    for (let work = node.takeWork(); work !== undefined; work = node.takeWork()) {
      if (work.mustSync) broker.syncedCommit = work.hardState?.commit ?? broker.syncedCommit
      quorum.send([...work.messages, ...node.finish()])
      if (node.hasNewMembers) node.makeSnapshot()
      expect(node.image.version, 'a power cut would take the image back').to.be.at.most(broker.syncedCommit)
    }
  }
}

describe('the metadata quorum', () => {
  it('elects the founder of a new cluster without waiting for an election timeout', () => {
    const network = new Network(3, 1)
    expect(network.brokers.map(({ quorum }) => quorum.status.leader)).to.deep.equal([0, 0, 0])
  })

  it('elects a leader within three ticks when the old one is known to be down, and proposes again', () => {
    const network = new Network(3)
    network.down.add(0)
    network.propose(2, newTopic('t'))
    for (const id of [1, 2]) network.brokers[id]!.quorum.brokerDown(0)
    network.tick(3)
    expect(
      network
        .node(2)
        .takeResults()
        .map(({ result }) => result.ok),
    ).to.deep.equal([true])
  })

  it('goes quiet, and wakes for a proposal at a follower', () => {
    const network = new Network(3)
    const quiet = () => network.brokers.map(({ quorum }) => quorum.isQuiet)
    expect(quiet()).to.deep.equal([true, true, true])
    network.propose(2, newTopic('t'))
    network.tick(1)
    expect(quiet()).to.deep.equal([false, false, false])
    network.tick(20)
    expect(network.node(1).image.topicByName('t')).to.not.equal(undefined)
    expect(quiet()).to.deep.equal([true, true, true])
  })

  it('replaces a quiet leader within two election timeouts of its last sign of life', () => {
    const network = new Network(3)
    network.down.add(0)
    for (const id of [1, 2]) network.brokers[id]!.quorum.brokerSilent(0, 10)
    network.tick(10)
    expect([1, 2]).to.include(network.brokers[1]!.quorum.status.leader)
  })

  it('keeps a quiet leader that was only late', () => {
    const network = new Network(3)
    network.brokers[1]!.quorum.brokerSilent(0, 8)
    for (let tick = 0; tick < 20; tick++) {
      network.tick(1)
      expect(network.brokers.map(({ quorum }) => quorum.status.leader)).to.deep.equal([0, 0, 0])
    }
  })

  it('applies a proposal once when its first attempt arrives after a change of leader', () => {
    const network = new Network(3)
    network.propose(2, { type: 'allocateProducerIds', version: 1, brokerId: 2, count: 10 })
    const before = network.node(2).image.nextProducerId
    const delayed = network.packets.splice(0)
    network.brokers[0]!.quorum.handOver()
    network.tick(2)
    const index = network.node(2).appliedIndex
    network.packets.push(...delayed)
    network.tick(2)
    expect(network.node(2).appliedIndex).to.equal(index + 1)
    expect(network.node(2).image.nextProducerId).to.equal(before + 10)
  })

  it('refuses a proposal for good when no leader appears', () => {
    const network = new Network(3)
    for (const id of [0, 1]) network.silence(id)
    network.tick(20)
    network.propose(2, newTopic('t'))
    network.tick(50)
    expect(network.node(2).takeResults()[0]!.result).to.include({ error: 'NOT_CONTROLLER' })
    network.down.clear()
    network.tick(40)
    expect(network.node(2).image.topics).to.deep.equal([])
  })

  it('has three voters among four brokers, replaces one that is long gone, and has five among five', () => {
    const network = new Network(4)
    network.silence(1)
    network.tick(200)
    expect(network.voters(3)).to.deep.equal([0, 1, 2])
    network.tick(60)
    expect(network.voters(3)).to.deep.equal([0, 2, 3])
    network.down.clear()
    network.propose(3, { type: 'joinBroker', version: 1, ...empty(4) })
    network.start(4, copyIdOf(2, 4), blank)
    network.tick(20)
    expect(network.voters(4)).to.deep.equal([0, 1, 2, 3, 4])
  })

  it('is founded with its voters in different racks', () => {
    const votersOf = (racks: string) => founded(racks.length, racks).confState.voters.map(brokerOfCopy)
    expect(votersOf('aabc')).to.have.members([0, 2, 3])
    expect(votersOf('aaabbbccc')).to.have.members([0, 1, 3, 4, 6])
    expect(votersOf('aaabc')).to.have.members([0, 3, 4])
    expect(votersOf('aaabb')).to.have.length(5)
  })

  it('spreads its voters once the brokers have racks, and then survives the loss of the largest rack', () => {
    const network = new Network(7)
    for (const [id, rack] of 'aaaabbc'.split('').entries()) {
      network.propose(0, { type: 'renewBroker', version: 1, ...empty(id, { rack }), clearedVersion: 0 })
    }
    for (let tick = 0; tick < 40; tick++) {
      network.tick(1)
      expect(network.voters(0).length).to.be.oneOf([5, 6])
    }
    expect(network.voters(6)).to.deep.equal([0, 1, 4, 5, 6])
    for (const id of [0, 1, 2, 3]) network.down.add(id)
    for (const id of [4, 5, 6]) network.brokers[id]!.quorum.brokerDown(0)
    network.propose(6, newTopic('t'))
    network.tick(30)
    expect(network.node(4).image.topicByName('t')).to.not.equal(undefined)
  })

  it('gives a rack its vote back after an outage', () => {
    const network = new Network(4, 40, 'aabc')
    network.silence(3)
    network.tick(280)
    expect(network.voters(0)).to.deep.equal([0, 1, 2])
    network.down.clear()
    network.tick(40)
    expect(network.voters(0)).to.deep.equal([0, 2, 3])
    expect(network.brokers[0]!.quorum.isQuiet).to.equal(true)
  })

  it("gives a new disk none of the old one's messages, and then its vote", () => {
    const network = new Network(3)
    network.start(1, copyIdOf(2, 1), blank)
    network.tick(10)
    expect(network.node(1).leaderId).to.equal(0)
    network.propose(2, { type: 'joinBroker', version: 1, ...empty(1, { storageId: 'new' }) })
    network.tick(20)
    expect(network.node(1).voters).to.have.members([copyIdOf(1, 0), copyIdOf(2, 1), copyIdOf(1, 2)])
  })

  it('takes a second survivor of five along after a recovery', () => {
    const network = new Network(5)
    network.down.add(0).add(1).add(2)
    const snapshot = survivorSnapshot({ ...blank, snapshot: founded(5) }, copyIdOf(1, 3), [0, 1, 2])
    const hardState = { term: snapshot.term, vote: 0, commit: snapshot.index }
    network.start(3, copyIdOf(1, 3), { snapshot, hardState, entries: [] })
    network.tick(20)
    expect(network.voters(4)).to.deep.equal([3, 4])
  })

  it('drops a removed leader, but not while the others need its vote', () => {
    const network = new Network(3)
    network.down.add(2)
    network.tick(15)
    network.propose(0, { type: 'removeBroker', version: 1, brokerId: 0 })
    network.tick(20)
    expect(network.voters(1)).to.deep.equal([0, 1, 2])
    network.down.clear()
    network.tick(20)
    expect(network.voters(1)).to.deep.equal([1, 2])
  })
})
