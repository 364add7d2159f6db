/**
 * Adding partitions to a topic of a running broker.
 * Runs on: the test process. Touches: a broker with a temporary folder.
 */
import { expect } from 'chai'
import { checkFeatureLevel, inKnownSpelling } from '#core/cluster/metadata/feature-level.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import { type Client, connect } from '#src/client/index.js'

describe('adding partitions', () => {
  let broker: Broker
  let client: Client

  before(async () => {
    broker = await startBroker({ temporary: true, port: 0, shards: 2, pinShards: false })
    client = await connect(broker.url)
    await client.admin().createTopic({ name: 'orders' })
    await client.admin().createTopic({ name: 'between' })
  })

  after(async () => {
    await client.close()
    await broker.close()
  })

  it('keeps the records, and a running group reads the new partitions', async () => {
    const producer = client.producer()
    await producer.send({ topic: 'orders', value: 'old' })
    const partitions: number[] = []
    for await (const { partition } of client.consumer({ topic: 'orders', group: 'billing', from: 'earliest' })) {
      if (partitions.push(partition) === 2) break
      await client.admin().addPartitions('orders', { partitions: 3 })
      await producer.send({ topic: 'orders', partition: 2, value: 'new' })
    }
    expect(partitions).to.deep.equal([0, 2])
    const described = await client.admin().describeTopic('orders')
    expect(described.partitions.map(({ highWatermark }) => highWatermark)).to.deep.equal([1, 0, 1])
  })

  it('refuses too few, too many, an unknown topic and one with a key index', async () => {
    const refusal = (name: string, partitions: number) =>
      client
        .admin()
        .addPartitions(name, { partitions })
        .catch((error) => error.name)
    expect(await refusal('between', 1)).to.equal('INVALID_PARTITIONS')
    expect(await refusal('between', 10_001)).to.equal('INVALID_PARTITIONS')
    expect(await refusal('between', 100_000)).to.equal('INVALID_PARTITIONS')
    expect(await refusal('none', 20_000)).to.equal('INVALID_PARTITIONS')
    expect(await refusal('none', 2)).to.equal('UNKNOWN_TOPIC_OR_PARTITION')
    await client.admin().alterTopicConfig('between', { 'key.index': 'latest' })
    expect(await refusal('between', 2)).to.equal('INVALID_PARTITIONS')
  })

  it('waits, like new settings, until every broker of a cluster is upgraded', () => {
    const image = MetadataImage.empty(broker.clusterId)
    const cluster = { slotCount: 1, featureLevel: 1, placementVersion: 0, nextCopyNumber: 1, sets: [] }
    image.apply({
      previousVersion: 0,
      version: 1,
      cluster,
      broker: { brokerId: 7, host: 'h', port: 1, incarnation: '' },
    })
    const topic = { version: 1, name: 'orders' } as const
    const alter = (configs: Record<string, string>) => () =>
      checkFeatureLevel(image, { type: 'alterTopicConfig', ...topic, configs })
    expect(() => checkFeatureLevel(image, { type: 'addPartitions', ...topic, partitions: 2 })).to.throw('broker 7')
    expect(alter({ 'cleanup.policy': 'compact' })).to.throw('broker 7')
    expect(alter({ migrating: 'true' })).to.throw('a migration needs release 0.9')
    expect(alter({ 'message.timestamp.type': 'LogAppendTime' })).to.throw('needs release 0.10')
    const both = { type: 'alterTopicConfig', ...topic, configs: { 'cleanup.policy': 'delete,compact' } } as const
    expect(inKnownSpelling(image, both)).to.deep.include({ configs: { 'cleanup.policy': 'compact,delete' } })
    expect(alter({ 'delete.retention.ms': '-1' })).to.throw('needs release 0.10')
    expect(alter({ 'flush.ms': '0' })).to.throw('broker 7')
    expect(alter({ 'flush.ms': '1', 'cleanup.policy': 'delete' })).not.to.throw()
  })
})
