/**
 * Which address of a name is dialled next, and how failures are explained.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { DialPlan } from '#core/cluster/links/dial-plan.js'

function planFor(...addresses: string[]): DialPlan {
  const plan = new DialPlan()
  plan.expected = [1]
  plan.resolved(addresses)
  return plan
}

describe('the plan for dialling a name', () => {
  it('tries every address at once, and reports the attempt that got furthest', () => {
    const plan = planFor('a', 'b', 'c')
    expect([plan.failed('a', 'ETIMEDOUT'), plan.target, plan.fault]).to.deep.equal([0, 'b', 'unreachable'])
    expect([plan.failed('b', 'SECRET'), plan.target, plan.fault]).to.deep.equal([0, 'c', 'wrong secret'])
    plan.failed('c', 'ECONNREFUSED')
    expect([plan.target, plan.fault]).to.deep.equal(['a', 'wrong secret'])
    plan.admitted()
    expect(plan.fault).to.equal(undefined)
  })

  it('returns to the address of a dying process', () => {
    const plan = planFor('a', 'b')
    expect([plan.failed('a', 'ECONNRESET'), plan.target, plan.fault]).to.deep.equal([0, 'a', undefined])
  })

  it('keeps the last address while the name does not resolve, and follows it afterwards', () => {
    const plan = planFor('a')
    plan.unresolved()
    expect([plan.target, plan.fault]).to.deep.equal(['a', undefined])
    plan.failed('a', 'EHOSTUNREACH')
    expect([plan.target, plan.fault]).to.deep.equal(['a', 'unknown name'])
    plan.resolved(['b'])
    expect([plan.target, plan.fault]).to.deep.equal(['b', undefined])
  })

  it('leaves an address at which another broker answers, when the name has a better one', () => {
    const plan = planFor('a', 'b')
    expect(plan.leaves('a', 1)).to.equal(false)
    expect([plan.leaves('a', 2), plan.target]).to.deep.equal([true, 'b'])
    expect(plan.leaves('b', 3)).to.equal(false)
    plan.resolved(['c'])
    expect([plan.leaves('b', 3), plan.target]).to.deep.equal([true, 'c'])
  })
})
