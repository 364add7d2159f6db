/**
 * Compaction of a partition with three copies, of which one is away or new.
 * Runs on: the test process. Touches: three brokers in it.
 */
import { expect } from 'chai'
import { type Client, connect, type Producer } from '#src/client/index.js'
import { TestCluster, until } from '../support/cluster-fixture.js'
import { consumeAll, KeyedHistory, type KeyedRecord, recordsOnDisk } from '../support/keyed-history.js'

const topic = 'table'

describe('compaction in a cluster', () => {
  const history = new KeyedHistory()
  let cluster: TestCluster
  let client: Client
  let producer: Producer

  before(async () => {
    cluster = await TestCluster.start({ config: { compactionCheckIntervalMs: 20, journalMemoryBytes: 16 << 20 } })
    client = await connect({ servers: cluster.urls })
    producer = client.producer()
    const configs = { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': 20, 'delete.retention.ms': 0 }
    await client.admin().createTopic({ name: topic, configs })
    await client.admin().createTopic({ name: 'filler' })
  })

  after(async () => {
    await client.close()
    await cluster.close()
  })

  async function write(key: string, value: string | null): Promise<void> {
    const { offset } = history.add(key, value)
    expect(await producer.send({ topic, partition: 0, key, value })).to.include({ offset })
  }

  async function untilHeld(ids: readonly number[], records: readonly KeyedRecord[]): Promise<void> {
    for (const id of ids) {
      const held = () => JSON.stringify(recordsOnDisk(`${cluster.folder(id)}/topics/${topic}-0`))
      await until(`broker ${id} holds ${JSON.stringify(records)}`, () => held() === JSON.stringify(records))
    }
  }

  it('keeps a tombstone for a broker that is away, which then catches up across the gaps', async () => {
    await write('deleted', 'old')
    await write('kept', 'old')
    await untilHeld([2], history.latest)
    await cluster.stop(2)
    await write('deleted', null)
    // More than the journals hold, so that the tombstone can only come from a compacted segment.
    for (let count = 0; count < 20; count++) await producer.send({ topic: 'filler', value: new Uint8Array(1e6) })
    for (const value of ['one', 'two', 'three']) {
      await write('busy', value)
      await untilHeld([0, 1], history.latest)
    }
    await cluster.start(2)
    await untilHeld([0, 1, 2], history.live)
  })

  it('fills a new disk from a log that ends in a gap', async () => {
    await write('busy', null)
    await untilHeld([0, 1, 2], history.live)
    await cluster.replaceDisk(1)
    await untilHeld([1], history.live)
    await write('kept', 'new')
    await untilHeld([0, 1, 2], history.live)
    expect(await consumeAll(client, { topic })).to.deep.equal(history.live)
  })

  it('gives added partitions three copies, but adds none to a compacted topic that has records', async () => {
    const admin = client.admin()
    const refusal = await admin.addPartitions(topic, { partitions: 3 }).catch((error) => error)
    expect(refusal).to.include({ name: 'INVALID_PARTITIONS' })
    await admin.createTopic({ name: 'empty', configs: { 'cleanup.policy': 'compact' } })
    await admin.addPartitions('empty', { partitions: 3 })
    const [info] = await admin.listTopics({ names: ['empty'] })
    expect(info!.partitions.map(({ replicas }) => replicas.length)).to.deep.equal([3, 3, 3])
    expect(await producer.send({ topic: 'empty', partition: 2, key: 'key', value: 'value' })).to.include({ offset: 0 })
  })
})
