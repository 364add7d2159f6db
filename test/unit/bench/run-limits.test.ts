/**
 * What a benchmark names as its limit.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { limitOf } from '#src/tools/bench/run-limits.js'
import { plainLoad } from '../../support/run-results.js'

describe("a benchmark's limit", () => {
  it('is the rate from 98 % of it on, and a busy broker below that', () => {
    const load = { ...plainLoad, rate: 1000 }
    const busy = { clientThreadPercent: 10, brokerThreadPercent: 95 }
    expect(limitOf(load, 980, busy)).to.equal('rate')
    expect(limitOf(load, 979, busy)).to.equal('broker')
  })
})
