/**
 * Sets that have nothing to do stop their heartbeats, and lose no time by it.
 * Runs on: the test process, everything inline.
 */
import { expect } from 'chai'
import type { SetBroker } from '../../simulation/sets/set-broker.js'
import { batchOf, forEver, holds, type Three } from './three.js'

const isQuiet = (broker: SetBroker) => broker.sets.get(0)!.isQuiet

function goQuiet(three: Three): void {
  three.until(() => (three.brokers.every(isQuiet) ? undefined : 'set 0 is awake'))
}

function msUntilAnotherLeads(three: Three, old: SetBroker): number {
  const startMs = three.nowMs
  three.until(() => (three.leadersOf(0).some((one) => one !== old) ? undefined : 'no new leader'))
  return three.nowMs - startMs
}

describe('a set that has nothing to do', () => {
  holds('sends a few messages every two seconds, stays in sync, and keeps its leader', [], (three) => {
    goQuiet(three)
    const { messageCount, judge } = three
    const elections = judge.leaders.size
    for (let waitedMs = 0; waitedMs < 10_000; waitedMs += 250) {
      three.wait(250)
      const copies = three.brokers.flatMap(({ reports }) => reports[0]!.copies)
      const seen = copies.flatMap((copy) => [copy, ...(copy.lead?.members ?? [])])
      expect(seen.filter(({ isInSync }) => !isInSync)).to.deep.equal([])
    }
    // Three sets with two followers each: a heartbeat, an offer, and their answers.
    expect(three.messageCount - messageCount).to.be.at.most(6 * 3 * 2 * 4)
    expect(judge.leaders.size).to.equal(elections)
  })

  holds('takes a write as fast as a busy one, and goes quiet again', [], (three) => {
    goQuiet(three)
    const tookMs = [0, 1].map((sequence) => {
      const startMs = three.nowMs
      expect(three.produce(three.leader, batchOf(sequence)).code).to.equal(0)
      return three.nowMs - startMs
    })
    expect(tookMs[0]).to.be.at.most(tookMs[1]!)
    expect(three.brokers.some(isQuiet)).to.equal(false)
    goQuiet(three)
  })

  holds('replaces a frozen leader within two election timeouts, whenever it freezes', [], (three) => {
    for (const afterMs of [0, 90, 530, 1170, 1950]) {
      three.becomeWell()
      goQuiet(three)
      three.wait(afterMs)
      const { leader } = three
      leader.frozenUntilMs = forEver
      expect(msUntilAnotherLeads(three, leader)).to.be.at.most(800)
    }
  })

  holds('replaces a leader whose disk has failed at its broker, which still answers pings', [], (three) => {
    goQuiet(three)
    const { leader } = three
    leader.run!.shards[0]!.shard.sets!.close(-1)
    expect(msUntilAnotherLeads(three, leader)).to.be.at.most(800)
  })

  holds('keeps its leader when a ping was only late', [], (three) => {
    goQuiet(three)
    const { leader, followers, judge } = three
    const elections = judge.leaders.size
    for (const follower of followers) follower.sets.get(0)!.brokerSilent(leader.id, 300)
    three.wait(1000)
    expect(judge.leaders.size).to.equal(elections)
  })

  holds('reports a silent follower as behind after a second, and stays awake', [], (three) => {
    goQuiet(three)
    const { leader, followers } = three
    followers[0]!.frozenUntilMs = forEver
    three.wait(1300)
    const { members } = leader.reports[0]!.copies.find(({ setId }) => setId === 0)!.lead!
    expect(members.filter(({ isInSync }) => !isInSync)).to.have.length(1)
    expect(isQuiet(leader)).to.equal(false)
  })
})
