/**
 * When a broker scrubs.
 * Runs on: the test process, with timers of its own.
 */
import { expect } from 'chai'
import { Scrubber } from '#src/broker/jobs/scrubber.js'
import { patch } from '../../simulation/canaries.js'
import { withStoppedClock } from '../../support/stopped-clock.js'

const weekMs = 7 * 86_400_000

describe('the time of the next scrub', () => {
  function dueMsOf(brokerId: number): number {
    let dueMs = 0
    const restore = patch(globalThis, 'setTimeout', () => (_call, waitMs: number) => {
      dueMs = Date.now() + waitMs
      return { unref: () => undefined }
    })
    new Scrubber({ brokerId, scrubIntervalMs: weekMs }, '/data', undefined, undefined, () => undefined).stop()
    restore()
    return dueMs
  }

  it('is not put off by a restart, and differs between brokers', () =>
    withStoppedClock(async (passMs) => {
      const dueMs = dueMsOf(1)
      expect(dueMs - Date.now()).to.be.within(1, weekMs)
      passMs(dueMs - Date.now() - 1)
      expect(dueMsOf(1)).to.equal(dueMs)
      expect(Math.abs(dueMsOf(2) - dueMs)).to.be.above(weekMs / 4)
    }))
})
