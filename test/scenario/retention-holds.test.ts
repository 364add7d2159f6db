/**
 * What retention and compaction keep for those who still need it, and delete afterwards.
 * Runs on: the test process, with a broker in it. Touches: a temporary data folder.
 */
import { expect } from 'chai'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import { type Client, connect } from '#src/client/index.js'
import { recordsOnDisk } from '../support/keyed-history.js'
import { quiet, untilCounts } from '../support/queue-fixture.js'
import { until } from '../support/until.js'

const brief = { 'retention.ms': 100 }

describe('retention', () => {
  let broker: Broker
  let client: Client

  before(async () => {
    const often = { retentionCheckIntervalMs: 20, compactionCheckIntervalMs: 20 }
    broker = await startBroker({ temporary: true, port: 0, shards: 1, pinShards: false, ...often })
    client = await connect(broker.url)
    await create('witness', brief)
  })

  after(async () => {
    await client.close()
    await broker.close()
  })

  const create = (name: string, configs: Record<string, string | number>) =>
    client.admin().createTopic({ name, partitions: 1, configs })
  const startOf = async (name: string) => (await client.admin().describeTopic(name)).partitions[0]!.logStartOffset

  /** Returns when records that are newer than all others have expired, twice over. */
  async function passRetention(): Promise<void> {
    for (let round = 0; round < 2; round++) {
      const { offset } = await client.producer().send({ topic: 'witness', value: 'x' })
      await until(async () => (await startOf('witness')) > offset)
    }
  }

  it('keeps imported records, whose timestamps are older than it', async () => {
    await create('imported', {})
    await client.producer().send({ topic: 'imported', value: 'x', timestampMs: Date.now() - 30 * 86_400_000 })
    await passRetention()
    expect(await startOf('imported')).to.equal(0)
  })

  it('keeps jobs until a worker has done them', async () => {
    const queue = client.queue('mails')
    for (const job of [1, 2, 3]) await queue.add(job)
    const first = queue.work(quiet, () => {})
    await untilCounts(queue, { done: 3 })
    await Promise.all([queue.close(), first])
    const later = client.queue('mails')
    for (const job of [4, 5]) await later.add(job)
    await client.admin().alterTopicConfig('mails', brief)
    await passRetention()
    const done: number[] = []
    const second = later.work(quiet, ({ value }) => void done.push(value))
    await untilCounts(later, { done: 5, expired: 0 })
    expect(done).to.deep.equal([4, 5])
    await until(async () => (await startOf('mails')) === 5)
    await Promise.all([later.close(), second])
  })

  it('keeps the records of an open transaction', async () => {
    await create('ledger', brief)
    await client.producer({ transactionalId: 'slow' }).transaction(async (tx) => {
      await tx.send({ topic: 'ledger', value: 'first half' })
      await passRetention()
      expect(await startOf('ledger')).to.equal(0)
    })
    await until(async () => (await startOf('ledger')) > 0)
  })

  it('keeps no tombstone for a group once delete.retention.ms is set', async () => {
    await create('table', { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': 1, 'delete.retention.ms': 0 })
    await client.producer().send({ topic: 'table', key: 'gone', value: '1' })
    await client.admin().resetOffsets('paused', 'latest', { topic: 'table' })
    await client.producer().sendBatch([
      { topic: 'table', key: 'gone', value: null },
      { topic: 'table', key: 'kept', value: '1' },
    ])
    await until(() => recordsOnDisk(`${broker.dataFolder}/topics/table-0`)?.length === 1)
  })
})
