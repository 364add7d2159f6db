/**
 * Tombstones stay for a paused group beyond the default delete.retention.ms.
 * Runs on: the test process, with a broker as a process of its own. Touches: a temporary folder.
 */
import { expect } from 'chai'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Client, connect } from '#src/client/index.js'
import { type LocalBroker, startBrokerProcess } from '../support/broker-processes.js'
import { recordsOnDisk } from '../support/keyed-history.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { until } from '../support/until.js'

const dayMs = 86_400_000

describe('the tombstones of a compacted topic', () => {
  let folder: string
  let broker: LocalBroker | undefined
  let client: Client | undefined

  async function stop(): Promise<void> {
    await client?.close()
    await broker?.kill()
  }

  async function startOnDay(day: number): Promise<Client> {
    await stop()
    writeFileSync(join(folder, 'clock'), String(day * dayMs))
    const often = { retentionCheckIntervalMs: 20, compactionCheckIntervalMs: 20, maxExpiryHoldMs: 0 }
    broker = await startBrokerProcess(
      { dataFolder: join(folder, 'data'), shards: 1, pinShards: false, ...often },
      { clockFile: join(folder, 'clock') },
    )
    client = await connect(broker.server)
    return client
  }

  const valuesOf = (topic: string) => recordsOnDisk(join(folder, `data/topics/${topic}-0`))?.map(({ value }) => value)
  const countOf = (topic: string) => valuesOf(topic)?.length

  before(() => {
    folder = temporaryFolder()
  })

  after(() => stop())

  it('stay until a paused group has passed them', async () => {
    const first = await startOnDay(0)
    for (const topic of ['read', 'unread']) {
      const configs = { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': 1 }
      await first.admin().createTopic({ name: topic, partitions: 1, configs })
      await first.producer().send({ topic, key: 'gone', value: '1' })
      if (topic === 'read') await first.admin().resetOffsets('paused', 'latest', { topic })
      await first.producer().sendBatch([
        { topic, key: 'gone', value: null },
        { topic, key: 'kept', value: '1' },
      ])
      await until(() => countOf(topic) === 2)
    }
    // Compaction may note its progress a moment after the pass, so the tombstones' day can begin with either start.
    for (const day of [3, 6]) {
      const later = await startOnDay(day)
      await later.producer().sendBatch(['read', 'unread'].map((topic) => ({ topic, key: 'kept', value: `day ${day}` })))
      const isReplaced = (topic: string) => valuesOf(topic)?.filter(Boolean).join() === `day ${day}`
      await until(() => isReplaced('read') && isReplaced('unread'))
    }
    await until(() => countOf('unread') === 1)
    expect(countOf('read')).to.equal(2)
    await client!.admin().resetOffsets('paused', 'latest', { topic: 'read' })
    await until(() => countOf('read') === 1)
  })
})
