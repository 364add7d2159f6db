/**
 * The judge that all benchmarks share.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { checkValues } from '#src/tools/bench/verdicts.js'

describe('the judge of benchmarks', () => {
  it('takes the worst run from the side that the bound limits', () => {
    for (const [wanted, measured] of [
      ['at most', 15],
      ['at least', 5],
    ] as const) {
      const boundResult = checkValues([5, 15, 10], { wanted, bound: 10 }, 'worst')
      expect(boundResult).to.deep.equal({ verdict: 'missed', measured, marginPercent: -50 })
    }
  })

  it('has no verdict without runs', () => {
    expect(checkValues([], { wanted: 'at most', bound: 10 }, 'median')).to.equal(undefined)
  })
})
