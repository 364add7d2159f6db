/**
 * A queue on a thinned topic, whose due index still has the entries of the removed jobs.
 * Runs on: the test process with a broker in it. Touches: a temporary folder.
 */
import { expect } from 'chai'
import { consumeAll } from '../support/keyed-history.js'
import { QueueFixture, untilCounts } from '../support/queue-fixture.js'
import { until } from '../support/until.js'

const dayMs = 86_400_000

describe('a new queue on a thinned topic', () => {
  const fixture = new QueueFixture()
  before(() => fixture.start({ retentionCheckIntervalMs: 20, compactionCheckIntervalMs: 20 }))
  after(() => fixture.stop())

  /** The topic has lost jobs that were due at `earlyMs`. It has one for `lastMs`, and one that is due now. */
  async function thinnedQueue(earlyMs: number, lastMs: number) {
    const queue = fixture.newQueue()
    const { name: topic } = queue
    const [admin, producer] = [fixture.client.admin(), fixture.client.producer()]
    await admin.createTopic({ name: topic, configs: { 'delay.max.ms': '2d' } })
    for (const timestampMs of [lastMs, earlyMs, earlyMs, earlyMs]) {
      await producer.send({ topic, value: '0', timestampMs, headers: { 'streambus-delay': '' } })
    }
    await admin.alterTopicConfig(topic, { 'segment.ms': 50, 'retention.ms': 100 })
    // The segments alone can't show it, because they also have one record while the others are in the journal.
    await until('thinning', async () => (await consumeAll(fixture.client, { topic })).length === 1)
    await admin.alterTopicConfig(topic, { 'retention.ms': '1d' })
    await queue.add('now', { delay: 1 })
    return queue
  }

  it('counts the jobs that are left, and none of the removed ones', async () => {
    const queue = await thinnedQueue(Date.now() - 2 * dayMs, Date.now() + dayMs)
    await untilCounts(queue, { waiting: 1, delayed: 1, expired: 0 })
  })

  it('delivers the jobs that are left, even if it meets those entries', async () => {
    const queue = await thinnedQueue(Date.now(), Date.now() + 3000)
    const offsets = new Set<number>()
    await until('both jobs', async () => {
      for (const { offset } of await fixture.take(queue, { waitMs: 500, lockMs: 600_000 })) offsets.add(offset)
      return offsets.size === 2
    })
    expect([...offsets]).to.have.members([0, 4])
  })
})
