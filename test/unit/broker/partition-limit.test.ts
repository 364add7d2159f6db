/**
 * The limit on the partitions of all topics.
 * Runs on: the test process.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'chai'
import { brokerConfigOf } from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { type DeletedTopic, MetadataImage, type TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { PartitionLimit, openFileLimit } from '#src/broker/partition-limit.js'
import { startBroker } from '#src/broker/start-broker.js'
import { connect } from '#src/client/index.js'

const KiB = 1024

function topicWith(partitionCount: number): TopicImage {
  const partition = { partition: 0, partitionId: 0, leader: 0, leaderEpoch: 0, replicas: [0], isr: [0] }
  const partitions = Array.from({ length: partitionCount }, () => partition)
  return { topicId: '1'.repeat(32), name: 'one', configs: {}, partitions }
}

function imageOf(topics: readonly TopicImage[], deletedTopics: readonly DeletedTopic[] = []): MetadataImage {
  const ids = { version: 1, clusterId: 'c'.repeat(32), nextPartitionId: 1, nextProducerId: 1 }
  return new MetadataImage({ ...ids, brokers: [], topics, deletedTopics })
}

function imageWith(partitionCount: number): MetadataImage {
  return imageOf([topicWith(partitionCount)])
}

describe('the partition limit', () => {
  it('refuses a topic whose partitions have no room, also beside topics that are being created', async () => {
    const limit = new PartitionLimit(160 * KiB, 2, () => imageWith(10))
    expect(limit.maxPartitions).to.equal(20)
    const done = async () => 'created'
    let finish: (text: string) => void = () => undefined
    const first = limit.admit('a', 6, () => new Promise<string>((resolve) => (finish = resolve)))
    const refused = await limit.admit('b', 5, done).catch((error: unknown) => error)
    expect(refused).to.include({
      name: 'TOO_MANY_PARTITIONS',
      message: "topic b: the broker has 16 partitions and room for 20; 5 more don't fit",
    })
    expect(await limit.admit('b', 4, done)).to.equal('created')
    finish('created')
    await first
    expect(await limit.admit('b', 10, done)).to.equal('created')
    expect((await limit.admit('b', 11, done).catch((error: unknown) => error)) as object).to.have.property('name')
  })

  it('refuses a topic when there are very many, also while they are being created', async () => {
    const image = imageOf(
      Array.from({ length: fixedLimits.topics - 1 }, (_, id) => ({ ...topicWith(1), topicId: `${id}` })),
    )
    const limit = new PartitionLimit(512 << 20, 8, () => image)
    let finish: () => void = () => undefined
    const last = limit.admit('last', 1, () => new Promise<void>((resolve) => (finish = resolve)))
    const refused = await limit.admit('more', 1, async () => undefined).catch((error: unknown) => error)
    expect(refused).to.include({ name: 'TOO_MANY_PARTITIONS' })
    finish()
    await last
  })

  it('waits for the removal of very many deleted topics', async () => {
    const deleted = { topicId: '2'.repeat(32), version: 1 }
    const image = imageOf(
      [],
      Array.from({ length: fixedLimits.topics }, () => deleted),
    )
    const limit = new PartitionLimit(512 << 20, 8, () => image)
    const refused = await limit.admit('more', 1, async () => undefined).catch((error: unknown) => error)
    expect(refused).to.include({ name: 'THROTTLING_QUOTA_EXCEEDED' })
  })

  it('lets the first group begin on a broker that is full', async () => {
    const dataFolder = mkdtempSync(join(tmpdir(), 'streambus-full-'))
    const broker = await startBroker({ dataFolder, port: 0, shards: 1, journalMemoryBytes: 4 << 20 })
    const client = await connect(`127.0.0.1:${broker.port}`)
    try {
      const admin = client.admin()
      await admin.createTopic({ name: 'orders', partitions: 1 })
      // The lowest limit that can be configured takes seconds to reach.
      Object.assign(broker.parts.changes!, { partitionLimit: new PartitionLimit(16 * KiB, 1, () => imageWith(1)) })
      const refused = await admin.createTopic({ name: 'more', partitions: 1 }).catch((error: unknown) => error)
      expect(refused).to.include({ name: 'TOO_MANY_PARTITIONS' })
      expect(await admin.resetOffsets('shop', 'earliest', { topic: 'orders' })).to.have.lengthOf(1)
    } finally {
      await client.close()
      await broker.close()
      rmSync(dataFolder, { recursive: true, force: true })
    }
  })

  it('has room for 30,000 with one shard of the default size', () => {
    expect(new PartitionLimit(brokerConfigOf({}).shardHeapBytes, 1, () => imageWith(0)).maxPartitions).to.be.at.least(
      30_000,
    )
  })

  it('advises a larger heap only where that helps', async () => {
    const remedyWith = (shardCount: number) =>
      new PartitionLimit(512 << 20, shardCount, () => imageWith(0))
        .admit('a', 50_001, async () => '')
        .catch((error: unknown) => StreamBusError.from(error).remedy)
    expect(await remedyWith(1)).to.include('raise shardHeapBytes')
    expect(await remedyWith(2)).to.include('No setting raises this limit')
  })

  it('finds the limit of open files', () => {
    expect(openFileLimit()).to.be.above(0)
  })
})
