/**
 * The broker's own topics: created on first need, readable, and changed by nobody else.
 * Runs on: the test process, with a broker in it.
 */
import { expect } from 'chai'
import { InternalTopics } from '#core/frontend/requests/internal-topics.js'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import { type Client, connect } from '#src/client/index.js'

const name = '__consumer_offsets'

describe("the broker's own topics", () => {
  let broker: Broker
  let client: Client

  before(async () => {
    const memory = { journalMemoryBytes: 4 << 20, volatileMemoryBytes: 2 << 20, pinShards: false }
    broker = await startBroker({ temporary: true, port: 0, shards: 1, ...memory })
    client = await connect({ server: `127.0.0.1:${broker.port}` })
  })

  after(async () => {
    await client.close()
    await broker.close()
  })

  async function nameOfError(act: () => Promise<unknown>): Promise<string> {
    try {
      await act()
      return 'none'
    } catch (error) {
      return (error as Error).name
    }
  }

  it('are created once, however many need them, and listed only by name', async () => {
    const [first, second] = [new InternalTopics(broker), new InternalTopics(broker)]
    expect(first.find(name)).to.equal(undefined)
    const topics = await Promise.all([first.ensure(name), first.ensure(name), second.ensure(name)])
    expect(new Set(topics.map(({ topicId }) => topicId)).size).to.equal(1)
    expect(topics[0]!.partitions).to.have.lengthOf(16)
    expect(await client.admin().listTopics()).to.deep.equal([])
    expect((await client.admin().listTopics({ names: [name, 'other'] })).map((topic) => topic.name)).to.eql([name])
    expect(broker.status()).to.include({ topics: 0, partitions: 0 })
  })

  it('can be read by clients, but not written, changed or deleted', async () => {
    const admin = client.admin()
    const offsets = await admin.listOffsets(name, 'latest', { partitions: [3] })
    expect(offsets).to.deep.equal([{ partition: 3, offset: 0, timestampMs: -1 }])
    const producer = client.producer()
    expect(await nameOfError(() => producer.send({ topic: name, value: 'x' }))).to.equal('TOPIC_AUTHORIZATION_FAILED')
    await producer.close()
    expect(await nameOfError(() => admin.deleteRecords(name, 0, 'latest'))).to.equal('TOPIC_AUTHORIZATION_FAILED')
    expect(await nameOfError(() => admin.deleteTopic(name))).to.equal('INVALID_TOPIC_EXCEPTION')
    expect(await nameOfError(() => admin.alterTopicConfig(name, { 'retention.ms': '1' }))).to.equal(
      'INVALID_TOPIC_EXCEPTION',
    )
    expect(await nameOfError(() => admin.createTopic({ name: '__transaction_state' }))).to.equal(
      'INVALID_TOPIC_EXCEPTION',
    )
  })
})
