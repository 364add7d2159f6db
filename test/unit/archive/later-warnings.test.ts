/**
 * A restore prints every warning that its last line counts.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { laterWarnings } from '#core/archive/plan-texts.js'

describe('the warnings of a started restore', () => {
  it('are those that the shown plan lacked', () => {
    const shown: any = { notes: ['known', 'a remark'], warningCount: 1 }
    const started: any = { notes: ['known', 'point 11 has newer records', 'another remark'], warningCount: 2 }
    expect(laterWarnings(shown, started)).to.deep.equal(['warning: point 11 has newer records'])
    expect(laterWarnings(shown, shown)).to.deep.equal([])
  })
})
