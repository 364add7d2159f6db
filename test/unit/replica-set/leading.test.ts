/**
 * Who leads a set: after a broker's death, before its stop, with a full disk, and when the preferred leader returns.
 * Runs on: the test process, everything inline.
 */
import { expect } from 'chai'
import { errorTable } from '#core/base/errors/error-table.js'
import type { Answer } from '../../../bench/support/inline-shard.js'
import { batchOf, forEver, holds } from './three.js'

describe('the lead of a set', () => {
  holds("passes on within 200 ms when the leader's connections are refused", [], (three) => {
    const { leader, followers } = three
    leader.crash('kill', forEver)
    three.wait(20)
    for (const follower of followers) follower.brokerDown(leader.id)
    three.wait(180)
    expect(three.produce(three.leader, batchOf(0)).code).to.equal(0)
  })

  holds('stays when one follower alone takes the leader for dead', [], (three) => {
    const { leader, followers } = three
    const elections = three.judge.leaders.size
    followers[0]!.brokerDown(leader.id)
    three.wait(1000)
    expect(three.judge.leaders.size).to.equal(elections)
  })

  holds('is handed over with every accepted batch acknowledged', [], (three) => {
    const { leader } = three
    const answer = three.ask<Answer>((done) => {
      leader.run!.produce(0, batchOf(0), done)
      three.step()
      leader.run!.shards[0]!.shard.sets!.handOver()
    })
    expect(answer.code).to.equal(0)
    three.wait(200)
    expect(leader.reports[0]!.copies.filter(({ lead }) => lead !== undefined)).to.deep.equal([])
    expect(three.produce(three.leader, batchOf(1))).to.deep.equal({ code: 0, offset: 1 })
  })

  holds('gets a turn for its heartbeats between costly requests', [], (three) => {
    let answered = 0
    three.requestMs = 100
    for (let count = 0; count < 10; count++) three.leader.run!.listOffsets(0, -2, () => answered++)
    three.step()
    expect(answered).to.equal(1)
    three.wait(100)
    expect(answered).to.equal(10)
  })

  holds('goes to the preferred broker', [], (three) => {
    const { id } = three.followers[0]!
    three.place([{ ...three.plan, preferredLeader: id }], [])
    three.wait(6000)
    expect(three.leader.id).to.equal(id)
  })

  holds('leaves a broker whose disk is full, which catches up once there is room', [], (three) => {
    const full = three.leader
    full.disk.free = 0
    three.wait(1500)
    expect(three.produce(three.leader, batchOf(0)).code).to.equal(0)
    three.wait(1500)
    expect(three.fetch(full, 0).highWatermark).to.equal(0)
    const behind = three.leader.reports[0]!.copies[0]!.lead!.members.filter(({ isInSync }) => !isInSync)
    expect(behind.map(({ behindRecords }) => behindRecords)).to.deep.equal([1])
    full.disk.free = 2 ** 40
    three.becomeWell()
  })

  holds('is taken after a restart though all disks are full, so that records can be read', [], (three) => {
    expect(three.produce(three.leader, batchOf(0)).code).to.equal(0)
    three.wait(100)
    for (const broker of three.brokers) {
      broker.crash('kill', 0)
      broker.disk.free = 1 << 20
    }
    three.wait(3000)
    for (const { reports } of three.brokers) {
      expect(reports[0]!.trouble).to.equal('disk full')
      expect(reports[0]!.copies[0]).to.include({ isInSync: true, records: 1 })
    }
  })

  holds("doesn't let a replaced leader name the latest offset", ['replaced-leader-answers-alone'], (three) => {
    const { leader } = three
    leader.frozenUntilMs = forEver
    three.wait(2000)
    const next = three.leadersOf(0).find((broker) => broker !== leader)!
    three.produce(next, batchOf(0))
    leader.frozenUntilMs = 0
    expect(three.ask((done) => leader.run!.listOffsets(0, -1, done))).to.include({
      code: errorTable.NOT_LEADER_OR_FOLLOWER.code,
    })
    expect(three.ask((done) => next.run!.listOffsets(0, -1, done))).to.deep.equal({ code: 0, offset: 1 })
  })
})
