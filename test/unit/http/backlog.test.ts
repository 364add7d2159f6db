/**
 * The limit on what all slow HTTP clients hold together.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { Backlog } from '#core/frontend/http/backlog.js'

describe('the backlog of answers', () => {
  it('cuts off those that have waited longest, and no more than it must', () => {
    const backlog = new Backlog()
    const cut: number[] = []
    const holders = [0, 1, 2, 3].map((id) => ({ cutOff: () => void cut.push(id) }))
    for (const holder of holders) backlog.add(holder, fixedLimits.httpBacklogBytes / 4)
    backlog.delete(holders[0]!)
    expect(cut).to.deep.equal([])
    backlog.add(holders[0]!, fixedLimits.httpBacklogBytes / 2 + 1)
    expect(cut).to.deep.equal([1, 2])
  })
})
