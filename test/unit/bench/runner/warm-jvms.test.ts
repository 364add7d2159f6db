/**
 * When Kafka's JVMs count as warm.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { isWarm } from '../../../../bench/support/warm-jvms.js'

const after = (...runs: [rate: number, compilingPercent: number][]): boolean =>
  isWarm(runs.map(([rate, compilingPercent]) => ({ rate, compilingPercent })))

describe('the warm-up of JVMs', () => {
  it('ends when the rate is steady and the compilers are nearly idle', () => {
    expect(after([200, 90], [400, 30], [410, 4])).to.equal(true)
  })

  it('goes on while they compile, although the rate is steady', () => {
    expect(after([200, 90], [200, 80], [200, 70])).to.equal(false)
  })

  it('goes on while the rate rises, and after a single run', () => {
    expect([after([200, 4], [300, 4]), after([200, 0])]).to.deep.equal([false, false])
  })
})
