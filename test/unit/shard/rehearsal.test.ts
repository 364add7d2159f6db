/**
 * A shard warms up on scratch data before it takes busy partitions back.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { brokerConfigOf } from '#core/base/config/broker-config.js'
import { Rehearsal } from '#workers/shard/rehearsal/rehearsal.js'
import { rehearsalSteps, Rehearser } from '#workers/shard/rehearsal/rehearser.js'
import { newRaftInstance } from '../../support/raft-module.js'

/** Each look finds `entries` more. The set is led here from look `leadsFrom` on. */
function eventsOf({ preferredLeader = 1, entries = 100, leadsFrom = 5, step = () => {} }) {
  const events: string[] = []
  const set: any = { plan: { preferredLeader }, leadingTerm: 0, log: { appliedIndex: 1e6 } }
  const begin = () => {
    events.push('begin')
    return { step, close: () => void events.push('close'), acknowledgedCount: 0 }
  }
  const rehearser = new Rehearser({ brokerId: 1, sets: new Map([[0, set]]), begin, log: (level) => events.push(level) })
  rehearser['stepsLeft'] = Infinity
  for (let look = 0; look < 10; look++) {
    set.log.appliedIndex += entries
    set.leadingTerm = Number(look >= leadsFrom)
    rehearser['nextLookMs'] = 0
    rehearser.step()
  }
  return events.join()
}

describe('a rehearsal', () => {
  it('has its writes acknowledged to the end', () => {
    const rehearsal = new Rehearsal(brokerConfigOf(), { raft: newRaftInstance(1), clockMs: () => 0 })
    for (let step = 0; step < rehearsalSteps; step++) rehearsal.step()
    rehearsal.close()
    expect(rehearsal.acknowledgedCount).to.be.above(0.8 * rehearsalSteps)
  })

  it('runs only while the shard follows a busy set that it should lead', () => {
    expect(eventsOf({})).to.equal('begin,debug,close')
    for (const other of [{ preferredLeader: 2 }, { entries: 5 }, { leadsFrom: 0 }]) expect(eventsOf(other)).to.equal('')
  })

  it('ends with a warning if it fails, and leaves the shard running', () => {
    expect(eventsOf({ step: () => expect.fail('broken') })).to.equal('begin,warn,debug,close')
  })
})
