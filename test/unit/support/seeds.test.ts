/**
 * Which seeds a simulation plays.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { failedOnce, Seeds } from '../../simulation/seeds.js'

describe('the seeds of a simulation', () => {
  it('are as many as were asked for', () => {
    expect([...new Seeds('broker', 7, 3, 0)]).to.deep.equal([7, 8, 9])
  })

  it('are those that once failed and at least one new one, however small the budget', () => {
    const seeds = [...new Seeds('broker', 7, 0, 1e-9)]
    expect(seeds.slice(0, failedOnce['broker'].length + 1)).to.deep.equal([...failedOnce['broker'], 7])
  })
})
