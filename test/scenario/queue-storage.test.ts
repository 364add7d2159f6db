/**
 * A real broker opens test/vectors/queues-v1, the folder that a killed broker of the first release with queues left.
 * Runs on: the test process.
 */
import { join } from 'node:path'
import { expect } from 'chai'
import { root } from '../tidy/source-tree.js'
import { QueueFixture, untilCounts } from '../support/queue-fixture.js'
import { unpack } from '../support/stored-folder.js'

describe('a stored data folder with a queue', () => {
  it('has its locks, lines, delayed job and dead letter, and repeats no finished job', async () => {
    const fixture = new QueueFixture()
    unpack(join(root, 'test/vectors/queues-v1'), join(fixture.folder, 'data'))
    await fixture.start({ diskReserveBytes: 0 })
    try {
      const queue = fixture.client.queue('mail')
      await untilCounts(queue, { done: 1, dead: 1, running: 1 })
      const reasons = await Promise.all([0, 1, 2, 3].map(async (offset) => (await queue.why(`0:${offset}`)).reason))
      expect(reasons).to.deep.equal(['finished', 'finished', 'running', 'behindKey'])
      // The delayed job becomes due one day.
      expect((await queue.why('0:5')).reason).to.be.oneOf(['delayed', 'noWorker', 'queued'])
      const letter = { key: 'b', value: '"invalid"', reason: 'no such address', attempts: 1 }
      expect(await fixture.letters(queue)).to.deep.equal([letter])
      const receipt = {
        partition: 0,
        offset: 2,
        count: 1,
        lock: 1_799_067_377_288_012,
        outcome: 0,
        delayMs: -1,
        reason: '',
      }
      expect(await fixture.settle(queue, [receipt])).to.deep.equal([])
      const jobs = await fixture.take(queue, { maxJobs: 2 })
      expect(jobs.map(({ text }) => text)).to.deep.equal(['"behind"', '"ready"'])
    } finally {
      await fixture.stop()
    }
  })
})
