/**
 * `kafkaInitialRebalanceDelayMs`: how an empty classic group waits for its members.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { classicJoinOf, GroupFixture } from '../../support/group-fixture.js'

describe('the initial delay of a classic group', () => {
  let fixture: GroupFixture
  const join = (memberId: string, more = {}) => fixture.askKafka('classicJoin', classicJoinOf({ memberId, ...more }))
  const generationOf = (memberId: string, more = {}) =>
    join(memberId, { isNew: false, isRepeat: true, ...more })?.generation

  beforeEach(() => {
    fixture = new GroupFixture({ kafkaInitialRebalanceDelayMs: 3000 })
    fixture.topics.set('orders', 4)
  })
  afterEach(() => fixture.checkReplay())

  it('is off by default', () => {
    fixture = new GroupFixture()
    expect(join('a')?.generation).to.equal(1)
  })

  it('restarts with each member, so that all share the first generation', () => {
    expect(join('a')).to.equal(null)
    fixture.pass(2000)
    expect(join('b')).to.equal(null)
    fixture.pass(2900)
    expect(generationOf('a')).to.equal(undefined)
    fixture.pass(200)
    expect([generationOf('a'), generationOf('b')]).to.eql([1, 1])
  })

  it('does not delay a group that has members', () => {
    join('a')
    fixture.pass(3100)
    join('b')
    expect(join('a', { isNew: false })?.generation).to.equal(2)
  })

  it('ends with the rebalance timeout', () => {
    const short = { rebalanceTimeoutMs: 1000 }
    join('a', short)
    fixture.pass(1100)
    expect(generationOf('a', short)).to.equal(1)
  })
})
