/**
 * Which seeds a simulation plays.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { failedOnce, Seeds } from '../../simulation/seeds.js'

describe('the seeds of a simulation', () => {
  it('are as many as were asked for', () => {
    expect([...new Seeds('broker', 7, 3, false)]).to.deep.equal([7, 8, 9])
  })

  it('begin with those that once failed, on request', () => {
    expect([...new Seeds('broker', 7, 1, true)]).to.deep.equal([...failedOnce['broker'], 7])
  })
})
