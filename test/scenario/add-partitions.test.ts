/**
 * Adding partitions to a topic of a running broker.
 * Runs on: the test process. Touches: a broker with a temporary folder.
 */
import { expect } from 'chai'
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
})
