/**
 * The choice of the metadata's voters, from random racks and random earlier choices.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { ConfChangeType } from '#core/cluster/metadata/raft/raft-types.js'
import { nextVoterChange, type QuorumMember } from '#core/cluster/quorum/voters.js'
import { describeCluster } from '#core/cluster/status/describe-cluster.js'
import { ModelCluster, replaceAfterMs } from '../../../bench/support/model-cluster.js'
import { type Random, seedOfRun, withSeed } from '../../../bench/support/random.js'

const membersOf = (racks: readonly string[], voterCount: number): QuorumMember[] =>
  racks.map((rack, index) => ({ id: index + 1, rack, isVoter: index < voterCount, health: 'active' }))

function play(random: Random): void {
  const racks = Array.from({ length: random.between(3, 12) }, () => random.pick(['a', 'a', 'b', 'c', 'd']))
  const members = membersOf(racks, racks.length >= 5 ? 5 : 3)
  const registered = racks.map((rack, index) => ({ raftId: index + 1, rack }))
  const leader = random.between(1, 3)
  for (let step = 0; ; step++) {
    expect(step, `the voters of ${racks} never settle`).to.be.below(12)
    const change = nextVoterChange(members, registered, leader)
    if (change === undefined) break
    members[change.id - 1] = { ...members[change.id - 1]!, isVoter: change.type === ConfChangeType.addNode }
    expect(members[leader - 1]!.isVoter).to.equal(true)
    expect(members.filter(({ isVoter }) => isVoter).length).to.be.within(3, 6)
  }
  const voters = members.filter(({ isVoter }) => isVoter)
  expect(voters.length).to.be.oneOf([3, 5])
  if (new Set(racks).size < 3) return
  for (const lost of racks) {
    expect(2 * voters.filter(({ rack }) => rack !== lost).length, `${racks} without ${lost}`).to.be.above(voters.length)
  }
}

describe("the metadata's voters", () => {
  it('settle so that any one of three or more racks can fail', () => {
    const first = seedOfRun()
    for (let seed = first; seed < first + 300; seed++)
      withSeed(seed, 'npm test -- test/unit/quorum/voters.test.ts', play)
  })

  it('stay as they are while a voter or the better broker is behind', () => {
    const racks = 'aabc'.split('')
    const registered = racks.map((rack, index) => ({ raftId: index + 1, rack }))
    const withLate = (late: number) =>
      membersOf(racks, 3).map((one): QuorumMember => (one.id === late ? { ...one, health: 'behind' } : one))
    expect(nextVoterChange(withLate(-1), registered, 1)).to.deep.equal({ type: ConfChangeType.addNode, id: 4 })
    for (const late of [2, 3, 4]) expect(nextVoterChange(withLate(late), registered, 1)).to.equal(undefined)
  })

  it('get a note in the status if one of several racks has their majority', () => {
    const notesOf = (racks: readonly string[]) => {
      const model = new ModelCluster(racks)
      model.run(1)
      const around = { metadataLeader: 0, metadataVoters: [0, 1, 2], events: [], links: [], replaceAfterMs }
      return describeCluster(model.state, around).problems.map(({ what, remedy }) => `${what} ${remedy}`)
    }
    expect(notesOf('aab'.split('')).join()).to.match(/Rack a has 2 of the metadata's 3 voters.*third rack/)
    expect(notesOf('aabc'.split('')).join()).to.match(/Rack a has 2 .*by itself/)
    for (const racks of ['abc'.split(''), 'aaa'.split(''), ['', '', '']]) expect(notesOf(racks)).to.deep.equal([])
  })
})
