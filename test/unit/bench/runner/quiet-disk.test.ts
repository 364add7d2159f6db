/**
 * The wait for a quiet disk before a run that measures latency.
 * Runs on: the test process, with a clock of its own.
 */
import { expect } from 'chai'
import { becomesQuiet } from '../../../../bench/support/quiet-disk.js'

/** The disk stalls for 200 ms every two seconds, until `lastStallMs`. */
async function waitWithStallsUntil(lastStallMs: number): Promise<{ isQuiet: boolean; nowMs: number }> {
  let nowMs = 0
  const probe = async (): Promise<void> => {
    nowMs += nowMs % 2000 === 0 && nowMs <= lastStallMs ? 200 : 10
  }
  return { isQuiet: await becomesQuiet(probe, () => nowMs), nowMs }
}

describe('the wait for a quiet disk', () => {
  it('outlasts a series of stalls that are two seconds apart', async () => {
    expect(await waitWithStallsUntil(6000)).to.deep.equal({ isQuiet: true, nowMs: 8700 })
  })

  it('gives up on a disk that keeps stalling', async () => {
    expect(await waitWithStallsUntil(Number.POSITIVE_INFINITY)).to.deep.equal({ isQuiet: false, nowMs: 20_000 })
  })
})
