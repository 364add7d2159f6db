/**
 * When a broker returns freed memory to the system.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { quietTrimmer } from '#src/broker/process/quiet-trim.js'

describe('quietTrimmer', () => {
  it('trims after each minute in which the process used less than half a core', () => {
    let cpuMs = 500_000
    let trims = 0
    const look = quietTrimmer(
      () => void trims++,
      () => cpuMs,
    )
    const seen = [1000, 120_000, 30_000, 29_999, 0].map((usedMs) => {
      cpuMs += usedMs
      look()
      return trims
    })
    expect(seen).to.deep.equal([1, 1, 1, 2, 3])
  })
})
