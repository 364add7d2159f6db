/**
 * A compaction keeps to compactionBytesPerSecond, however fast its thread is.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { BackgroundBudget } from '#core/threads/mailbox/background-budget.js'
import { CompactionPace } from '#workers/jobs/compaction/compaction-pace.js'

describe("a compaction's pace", () => {
  const MiB = 1 << 20
  for (const speed of [20, 70, 120, 200]) {
    it(`is the lower of its setting and of ${speed} MiB/s that its thread manages`, () => {
      let nowMs = 0
      const pace = new CompactionPace(new BackgroundBudget(() => nowMs))
      for (let slice = 0; slice < 1000; slice++) {
        nowMs += 1
        nowMs += pace.pauseMsAfter((speed * MiB) / 1000, 1, 64 * MiB)
      }
      expect((1000 * speed) / nowMs).to.be.closeTo(Math.min(speed, 64), 0.1)
    })
  }
})
