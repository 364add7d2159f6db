/**
 * The figures for the console in a cluster: every broker has the totals, and knows who is missing from them.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { Poller } from '#src/cli/top/poller.js'
import { type Client, connect } from '#src/index.js'
import { TestCluster, until } from '../support/cluster-fixture.js'
import { askBroker } from '../support/console-client.js'

const recordCount = 60
const everyTopic = { query: '', sort: 'name', skip: 0, limit: 10, internal: false, points: 0 }

describe('the totals of a cluster', () => {
  let cluster: TestCluster
  const clients: Client[] = []
  const clientOf = async (id: number) => (clients[id] ??= await connect({ server: cluster.url(id), discover: false }))

  const recordsOn = async (id: number) =>
    (await askBroker(await clientOf(id), 'ListTopics', everyTopic)).items.map(({ records }) => records)
  const historyOn = async (id: number) => askBroker(await clientOf(id), 'GetHistory', { sinceMs: 0 })
  const brokersOn = async (id: number) => askBroker(await clientOf(id), 'GetBrokerFigures', {})
  const hasEvent = async (id: number, pattern: RegExp) =>
    (await historyOn(id)).events.some(({ text }) => pattern.test(text))

  before(async () => {
    cluster = await TestCluster.start({ config: { testHooks: { historyIntervalMs: 500 } } })
    const admin = (await clientOf(0)).admin()
    await admin.createTopic({ name: 'copied', partitions: 3 })
    await admin.createTopic({ name: 'single', partitions: 3, replicationFactor: 1 })
    const producer = (await clientOf(0)).producer()
    const records = ['copied', 'single'].flatMap((topic) =>
      Array.from({ length: recordCount }, (_, index) => ({ topic, partition: index % 3, value: 'x' })),
    )
    await Promise.all(records.map((record) => producer.send(record)))
  })
  after(async () => {
    await Promise.all(clients.map((client) => client.close()))
    await cluster.close()
  })

  it('count each record once, whichever broker is asked', async () => {
    for (const id of [0, 1, 2]) {
      await until(`broker ${id} counts all`, async () => (await recordsOn(id)).join() === '60,60')
    }
    await until('it has all connections', async () => (await historyOn(2)).now.connections === 3)
  })

  it('have what was read through another broker, and what was changed there', async () => {
    const consumer = (await clientOf(1)).consumer({ topic: 'copied', from: 'earliest', untilEnd: true })
    for await (const record of consumer) expect(record.topic).to.equal('copied')
    const history = async () => askBroker(await clientOf(2), 'GetTopicHistory', { name: 'copied', sinceMs: 0 })
    await until('broker 2 has the reads', async () => (await history()).readPerS.some((rate) => rate > 0))
    expect(await hasEvent(2, /^Topic copied was created/)).to.equal(true)
  })

  it('reach top', async () => {
    expect((await new Poller(await clientOf(0)).poll()).cluster!.totals!.brokers).to.have.length(3)
  })

  it('name a broker that is down, and keep its outage on every broker after its return', async () => {
    await clients.pop()!.close()
    await cluster.abandon(2)
    await until('it is missing', async () => (await brokersOn(0)).brokers[2]!.missing === 'down')
    await until('a sample lacks it', async () => (await brokersOn(0)).partialSamplesMs.length > 0)
    await until('its only copies are left out', async () => (await recordsOn(0)).join() === '60,40')
    expect((await brokersOn(0)).outages.at(-1)).to.include({ text: 'Broker 2 down', toMs: -1 })
    await cluster.start(2)
    for (const id of [0, 2]) {
      await until(`broker ${id} has the return`, () => hasEvent(id, /^Broker 2 is back after \d+ s/))
      expect(await hasEvent(id, /^Broker 2 went down/)).to.equal(true)
      const { outages } = await brokersOn(id)
      expect(outages.some(({ text, fromMs, toMs }) => text === 'Broker 2 down' && toMs > fromMs)).to.equal(true)
    }
  })
})

describe('the size of what a broker stores', () => {
  it('is known before the first sample of the history', async () => {
    const cluster = await TestCluster.start({ config: { testHooks: { historyIntervalMs: 3_600_000 } } })
    const client = await connect({ server: cluster.url(0), discover: false })
    try {
      await client.admin().createTopic({ name: 'sized', partitions: 1 })
      await client.producer().send({ topic: 'sized', value: 'x' })
      const brokers = async () => (await askBroker(client, 'GetBrokerFigures', {})).brokers
      await until('all have a size', async () => (await brokers()).every(({ storedBytes }) => storedBytes > 0), 15_000)
    } finally {
      await client.close()
      await cluster.close()
    }
  })
})
