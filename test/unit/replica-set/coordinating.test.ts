/**
 * Coordinators whose partition is in a set, or moves.
 * Runs on: the test process, everything inline.
 */
import { expect } from 'chai'
import { errorTable } from '#core/base/errors/error-table.js'
import type { Coordinated } from '../../../bench/support/inline-shard.js'
import type { SetBroker } from '../../simulation/sets/set-broker.js'
import type { KeyValueRequest } from '../../support/key-value-machine.js'
import { forEver, holds, type Three } from './three.js'

/** The first of the next topic; it is in set 0. */
const partitionId = 8

/** The answer, or the code of the refusal. */
function ask(three: Three, broker: SetBroker, request: KeyValueRequest): string | number {
  const body = Buffer.from(JSON.stringify(request))
  const { code, answer } = three.ask<Coordinated>((done) => broker.run!.coordinate(partitionId, 0, body, done))
  return code === 0 ? Buffer.from(answer).toString() : code
}

describe('a coordinator in a set', () => {
  holds('keeps its state through moves to one broker, to another set, and back', [], (three) => {
    three.createTopic('__consumer_offsets', 1)
    ask(three, three.leader, { put: { offset: '0' } })
    for (const [count, to] of [{ brokerId: 2 }, { setId: 2 }, { setId: 0 }].entries()) {
      three.move(partitionId, to)
      const broker = to.setId === undefined ? three.brokers[1]! : three.leadersOf(to.setId)[0]!
      expect(ask(three, broker, { get: 'offset' })).to.equal(String(count))
      ask(three, broker, { put: { offset: String(count + 1) } })
    }
  })

  holds("has no successor that doesn't know the topics of its offsets", [], (three) => {
    const { leader, followers } = three
    three.createTopic('__consumer_offsets', 1)
    three.step()
    for (const broker of followers) broker.oldImageUntilMs = forEver
    three.createTopic('newer', 1)
    expect(ask(three, leader, { put: { newer: '7' } })).to.equal('')
    leader.crash('kill', forEver)
    three.wait(3000)
    for (const broker of followers) expect(ask(three, broker, {})).to.equal(errorTable.NOT_COORDINATOR.code)
    three.becomeWell()
    expect(ask(three, three.leader, { get: 'newer' })).to.equal('7')
  })

  holds('lets its shard sleep while a checkpoint waits for the majority', [], (three) => {
    const { leader, followers } = three
    three.createTopic('__consumer_offsets', 1)
    ask(three, leader, { put: { offset: '7' } })
    const { coordinators } = leader.run!.shards[0]!.shard
    for (const broker of followers) broker.frozenUntilMs = forEver
    coordinators.hostOf(partitionId)!['checkpoint']!.grew(2 << 20)
    coordinators['wakeAll']()
    three.judge.ledgerOf(partitionId).mayStartAt = 1
    three.wait(100)
    expect(coordinators.hasWork).to.equal(false)
    three.becomeWell()
    expect(leader.partitions.get(partitionId)!.logStartOffset).to.equal(1)
  })
})
