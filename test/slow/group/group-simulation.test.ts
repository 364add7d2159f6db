/**
 * The simulation of consumer groups, in short: some seeds hold, and it finds the mistakes that are put in. The long run
 * is `npm run simulate -- groups`.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { groupCanaries, withGroupCanary } from '../../simulation/groups/group-canaries.js'
import { runGroupHistory } from '../../simulation/groups/group-history.js'

const seedCount = 25

describe('simulation of consumer groups', () => {
  it('keeps its promises in some seeds', () => {
    let crashes = 0
    for (let seed = 1; seed <= seedCount; seed++) crashes += runGroupHistory(seed).crashes
    expect(crashes).to.be.greaterThan(seedCount / 2)
  })

  it("keeps them with Kafka's members, too", () => {
    for (let seed = 1; seed <= 10; seed++) runGroupHistory(seed, '', 'kafka')
  })

  it('holds with members that two brokers host at once', () => {
    // In the last, a member gets an event before its first tick.
    for (const seed of [1, 2, 3, 4, 5, 977]) expect(runGroupHistory(seed, '', 'grpc').steps).to.be.above(0)
  })

  it('gives the same history for the same seed', () => {
    expect(runGroupHistory(7)).to.deep.equal(runGroupHistory(7))
  })

  for (const canary of groupCanaries) {
    it(`finds that ${canary.about}`, () => {
      expect(withGroupCanary(canary, 1, canary.within)).to.be.a('number')
    })
  }
})
