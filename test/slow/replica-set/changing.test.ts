/**
 * Sets whose members change, and partitions that move: rare orders of events one by one.
 * Runs on: the test process, everything inline.
 */
import { expect } from 'chai'
import { memberOf } from '#core/cluster/placement/replica-role.js'
import { errorTable } from '#core/base/errors/error-table.js'
import type { SetBroker } from '../../simulation/sets/set-broker.js'
import { batchOf, forEver, holds } from '../../unit/replica-set/three.js'

const notLeader = errorTable.NOT_LEADER_OR_FOLLOWER.code

describe('the members of a set', () => {
  holds("don't count an empty disk as the copy that was on the old one", ['raft-id-is-used-again'], (three) => {
    const { leader } = three
    const [lagging, wiped] = three.followers as [SetBroker, SetBroker]
    lagging.crash('kill', forEver)
    three.produce(leader, batchOf(0))
    leader.crash('kill', forEver)
    three.operator.replaceDisk(wiped)
    lagging.heal()
    three.wait(3000)
    expect(three.leadersOf(0).length).to.equal(0)
    three.becomeWell()
    expect(three.fetch(wiped, 0).highWatermark).to.equal(1)
  })

  holds('are at most one change out of date after a power cut', ['agreed-changes-are-forgotten'], (three) => {
    const { leader } = three
    const [other, wiped] = three.followers as [SetBroker, SetBroker]
    // It gets all changes of members in one message, and loses power before it has noted that any was applied.
    const extra = three.newMember(wiped, 'joining')
    const { plan } = three
    three.cutOff(other, forEver)
    three.place([{ ...plan, members: [...plan.members, extra] }], [])
    three.wait(200)
    three.place([{ ...plan, members: [...plan.members, { ...extra, state: 'leaving' }] }], [])
    three.wait(200)
    three.network.heal()
    const { lastIndex } = leader.sets.get(0)!.log
    three.until(() => (other.sets.get(0)!.log.lastIndex < lastIndex ? 'it is behind' : undefined))
    for (const broker of three.brokers) broker.crash('power cut', broker === other ? 0 : forEver)
    three.wait(100)
    expect(other.sets.get(0)!.log.members.version).to.be.above(0)
  })

  holds('begin anew from one survivor, with all that it had written', [], (three) => {
    const { leader: survivor, followers } = three
    three.operator.replaceDisk(followers[0]!)
    three.becomeWell()
    three.elect(survivor)
    for (const broker of followers) broker.crash('kill', forEver)
    three.produce(survivor, batchOf(0))
    const member = memberOf(three.plan, survivor.holder)!
    const recovered = { members: [member], founders: [member.raftId], recoveredVersion: three.image.version + 1 }
    three.place([{ ...three.plan, ...recovered }], [])
    three.wait(200)
    expect(three.produce(survivor, batchOf(1))).to.deep.equal({ code: 0, offset: 1 })
    survivor.crash('power cut', 0)
    three.becomeWell()
    three.place([{ ...three.plan, members: [member, ...followers.map((one) => three.newMember(one, 'joining'))] }], [])
    three.becomeWell()
    for (const broker of followers) expect(three.fetch(broker, 0).highWatermark).to.equal(2)
  })

  holds("catch up from another copy when the leader's segment is damaged", [], (three) => {
    const { leader } = three
    const away = three.followers[0]!
    away.crash('kill', forEver)
    three.fill(leader, 0)
    leader.disk.flipBit('/data/topics/orders-0/00000000000000000000.log', 50_000, 1)
    three.becomeWell()
    expect(three.fetch(away, 0).highWatermark).to.equal(26)
  })

  holds("don't take a lagging copy's ends for all there is", ['ends-of-a-lagging-member'], (three) => {
    const { leader, network } = three
    const [away, lagging] = three.followers as [SetBroker, SetBroker]
    away.crash('kill', forEver)
    three.fill(leader, 0)
    // The copy that it can pull from has nothing.
    three.operator.replaceDisk(lagging)
    const { raftId } = leader.sets.get(0)!.log
    const send = network.send.bind(network)
    network.send = (message, nowMs) =>
      (message.from === raftId && message.content.kind === 'pulled') || send(message, nowMs)
    away.heal()
    three.wait(5000)
    network.send = send
    three.becomeWell()
    expect(three.fetch(away, 0).highWatermark).to.equal(26)
  })
})

describe('a partition that moves', () => {
  holds('gets three copies, and still recognises a repeated batch', [], (three) => {
    const first = three.brokers[0]!
    three.produce(first, batchOf(0), 4)
    three.fill(first, 4)
    three.move(4, { setId: 0 })
    first.crash('power cut', forEver)
    three.wait(2000)
    expect(three.produce(three.leader, batchOf(0), 4)).to.deep.equal({ code: 0, offset: 0 })
    expect(three.produce(three.leader, batchOf(1), 4)).to.deep.equal({ code: 0, offset: 27 })
  })

  holds('can return to a broker that has deleted it', ['deleted-copy-keeps-its-point'], (three) => {
    const first = three.brokers[0]!
    three.fill(first, 4)
    first.crash('kill', 0)
    three.becomeWell()
    three.move(4, { brokerId: 2 })
    three.operator.move(4, { brokerId: 1 })
    three.wait(30)
    first.crash('power cut', 0)
    three.becomeWell()
    expect(first.partitions.get(4)!.highWatermark).to.equal(26)
  })

  holds("doesn't tell a reader from its new home that the offset is out of range", [], (three) => {
    const [first, second] = three.brokers as [SetBroker, SetBroker]
    three.operator.move(4, { brokerId: 2 })
    three.until(() => (first.partitions.get(4)!.servingEpoch < 0 ? undefined : 'it is open'))
    first.oldImageUntilMs = forEver
    three.until(() => three.operator.complaint)
    expect(three.produce(second, batchOf(0), 4).code).to.equal(0)
    expect(three.ask((done) => first.run!.fetch(4, 1, done))).to.include({ code: 0 })
  })

  holds('takes no write from a new leader with older metadata', ['placement-is-not-awaited'], (three) => {
    const { leader, followers } = three
    for (const broker of followers) broker.oldImageUntilMs = forEver
    three.operator.move(0, { brokerId: leader.id })
    three.wait(2500)
    three.cutOff(leader, forEver)
    three.wait(2000)
    for (const broker of followers) expect(three.produce(broker, batchOf(0)).code).to.equal(notLeader)
  })
})
