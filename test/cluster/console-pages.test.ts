/**
 * What the console's pages ask a cluster: copies, connections of all protocols and the lag of groups, also while a
 * broker is down.
 * Runs on: the test process, with three brokers in it.
 */
import { expect } from 'chai'
import { type Client, connect } from '#src/index.js'
import { TestCluster, until } from '../support/cluster-fixture.js'
import { askBroker, findConnections } from '../support/console-client.js'
import { byName, fetchRequest, KafkaClient, produceRequest } from '../support/kafka-client.js'
import { batchOf } from '../support/kafka-fixture.js'

describe('the pages of the console in a cluster', () => {
  let cluster: TestCluster
  let client: Client
  const everything = { query: '', onlySlow: false, skip: 0, limit: 100 }
  const copies = async () => (await askBroker(client, 'DescribeCopies', { names: ['safe', 'single', 'none'] })).topics
  const partitions = async (name: string) =>
    (await askBroker(client, 'ListPartitions', { name, skip: 0, limit: 100 })).items
  const history = (group: string) => askBroker(client, 'GetGroupHistory', { group })
  // Between them they have coordinators on every broker.
  const groups = Array.from({ length: 12 }, (_, index) => `group-${index}`)

  before(async () => {
    cluster = await TestCluster.start({ kafka: true, config: { testHooks: { historyIntervalMs: 500 } } })
    client = await connect({ server: cluster.url(0) })
    await client.admin().createTopic({ name: 'safe', partitions: 3 })
    await client.admin().createTopic({ name: 'single', partitions: 3, replicationFactor: 1 })
    const producer = client.producer()
    for (const partition of [0, 1, 2, 2]) await producer.send({ topic: 'single', partition, value: 'x' })
    const { topicId } = await client.admin().describeTopic('single')
    const offsets = [0, 1, 2].map((partition) => ({ topicId, partition, offset: 0, leaderEpoch: -1, metadata: '' }))
    for (const group of groups)
      await askBroker(client, 'CommitOffsets', { group, memberId: '', memberEpoch: -1, offsets })
  })
  after(async () => {
    await client?.close()
    await cluster?.close()
  })

  it('count the copies of topics', async () => {
    await until('all copies are in sync', async () => (await copies())[0]!.inSync === 3)
    expect(await copies()).to.deep.equal([
      { name: 'safe', copies: 3, inSync: 3, short: 0, leaderless: 0 },
      { name: 'single', copies: 1, inSync: 1, short: 0, leaderless: 0 },
    ])
    const { total, items } = await askBroker(client, 'ListPartitions', { name: 'single', skip: 2, limit: 5 })
    expect([total, items.length, items[0]!.partition, items[0]!.highWatermark]).to.deep.equal([3, 1, 2, 2])
  })

  it('list the Kafka and HTTP connections of other brokers, with their traffic', async () => {
    await client.admin().createTopic({ name: 'traffic', partitions: 3, replicationFactor: 1 })
    const own = (await partitions('traffic')).find(({ leader }) => leader === 1)!.partition
    const kafka = await KafkaClient.connect(cluster.broker(1).kafkaAddress)
    const leaving = new AbortController()
    const url = `http://127.0.0.1:${cluster.broker(2).port}/v1/topics/traffic/records?live=body`
    const reading = fetch(url, { signal: leaving.signal, headers: { 'user-agent': 'tail/1' } })
    const find = async (query: string) => (await askBroker(client, 'FindConnections', { ...everything, query })).items
    try {
      await until('both connections have traffic', async () => {
        await kafka.ask('Produce', produceRequest('traffic', batchOf(['a', 'b']), own), byName)
        await kafka.ask('Fetch', fetchRequest('traffic', [0, 0, 0]), byName)
        const [[ofKafka], [ofHttp]] = [await find('kafka'), await find('http')]
        const rates = [ofKafka?.connection.writtenPerS, ofKafka?.connection.sentPerS, ofHttp?.connection.sentBytesPerS]
        return rates.every((rate) => rate !== undefined && rate > 0)
      })
      // A list leaves out a broker that is slow to answer.
      const others = await until('both brokers answer', async () => {
        const found = (await find('')).filter(({ protocol }) => protocol !== 'WebSocket')
        return found.length >= 2 && found
      })
      expect(others.map(({ brokerId, protocol, request }) => `${brokerId} ${protocol} ${request}`)).to.deep.equal([
        '1 Kafka Fetch',
        '2 HTTP GET /v1/topics/traffic/records',
      ])
      expect(others[1]!.connection).to.include({ clientName: 'tail/1', principal: 'anonymous', address: '127.0.0.1' })
      await reading
    } finally {
      leaving.abort()
      kafka.socket.destroy()
    }
  })

  it('have the history of every group, whichever broker coordinates it', async () => {
    for (const group of groups) {
      await until(`${group} has a history`, async () => (await history(group)).lagRecords.at(-1) === 4)
    }
  })

  describe('while a broker is down', () => {
    before(async () => {
      await cluster.abandon(2)
      await until('it is missed', async () => {
        const [safe, single] = await copies()
        const hasLeaders = (await partitions('safe')).every(({ leader }) => leader === 0 || leader === 1)
        return safe!.inSync === 2 && single!.leaderless === 1 && hasLeaders
      })
    })

    it('say which copies are missing, and give no figures for a partition without a leader', async () => {
      expect((await copies()).map(({ short }) => short)).to.deep.equal([3, 1])
      const states = (await partitions('safe'))[0]!.copies.map(({ brokerId, state }) => `${brokerId} ${state}`)
      expect(states.at(-1)).to.equal('2 down')
      const unknown = (await partitions('single')).filter(({ highWatermark }) => highWatermark < 0)
      expect(unknown.map(({ leader, sizeBytes }) => [leader, sizeBytes])).to.deep.equal([[-1, -1]])
    })

    it('name the broker whose connections are missing', async () => {
      expect(await findConnections(client, '', [2])).not.to.have.length(0)
    })

    it("keep every group's history, and return the lag of the partitions that can be reached", async () => {
      for (const group of groups) expect(new Set((await history(group)).lagRecords), group).to.deep.equal(new Set([4]))
      await until('the coordinator answers', async () => {
        // A coordinator that has just taken over may still be loading.
        const lag = await askBroker(client, 'PartialGroupLag', { group: groups[0]! }).catch(() => undefined)
        const signs = lag?.partitions.map(({ lagRecords }) => Math.sign(lagRecords))
        return signs?.sort((one, other) => one - other).join() === '-1,1,1'
      })
    })
  })
})
