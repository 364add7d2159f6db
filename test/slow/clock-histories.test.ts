/**
 * A few histories of a cluster with wrong clocks, and the proof that they notice mistakes.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { clockCanaries } from '../simulation/sets/clock-canaries.js'
import { runClockHistory } from '../simulation/sets/clock-history.js'
import { findSetCanary } from '../simulation/sets/set-canaries.js'

describe('histories with wrong clocks', () => {
  it('delete no young record, and expire the old ones in the end', () => {
    for (let seed = 1; seed <= 6; seed++) expect(runClockHistory(seed).acknowledged).to.be.above(0)
  })

  for (const canary of clockCanaries) {
    it(`find the mistake ${canary.name}`, () => {
      expect(findSetCanary(canary, 1, 60, runClockHistory)).to.be.a('string')
    })
  }
})
