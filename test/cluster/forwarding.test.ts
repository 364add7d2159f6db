/**
 * A client that reaches one broker only can do everything, wherever the partitions are.
 * Runs on: the test process, with three brokers in it. Touches: a temporary folder, loopback.
 */
import { expect } from 'chai'
import { type Client, connect } from '#src/client/index.js'
import { TestCluster, until } from '../support/cluster-fixture.js'
import { JsonSocket } from '../support/json-socket.js'

type Json = Record<string, unknown>

const ids = [0, 1, 2]
const upTo = (count: number): number[] => Array.from({ length: count }, (_, index) => index)
const valuesIn = ({ records = [] }: Json): unknown[] => (records as Json[]).map(({ value }) => value)

describe('any broker of a cluster', () => {
  let cluster: TestCluster
  const opened: (JsonSocket | Client)[] = []

  before(async () => {
    cluster = await TestCluster.start({ failover: true })
  })

  afterEach(() => Promise.all(opened.splice(0).map(async (one) => one.close())))
  after(() => cluster.close())

  async function socketTo(id: number): Promise<JsonSocket> {
    const socket = await JsonSocket.open(`127.0.0.1:${cluster.broker(id).port}`)
    opened.push(socket)
    return socket
  }

  async function clientOf(id: number): Promise<Client> {
    const client = await connect({ server: cluster.url(id), discover: false })
    opened.push(client)
    return client
  }

  /** Elections may happen at any time on a busy machine. */
  async function ask(socket: JsonSocket, request: Json): Promise<Json> {
    let answer: Json = {}
    await until(JSON.stringify(request), async () => {
      answer = await socket.ask(request)
      return (answer['error'] as Json | undefined)?.['retriable'] !== true
    })
    expect(answer['error'], JSON.stringify(answer)).to.equal(undefined)
    return answer
  }

  /** Returns the broker that leads its first partition, and another one. */
  async function create(topic: string, replicationFactor: number, partitions = 1): Promise<[number, number]> {
    await ask(await socketTo(0), { op: 'createTopic', topic, partitions, replicationFactor })
    await until('all know the topic', () => cluster.running.every((broker) => broker.image().topicByName(topic)))
    const { leader, setId } = cluster.broker(0).image().topicByName(topic)!.partitions[0]!
    const leaderNow = () => (setId === undefined ? leader : cluster.broker(0).leaders!.of(setId).brokerId)
    await until('a leader', () => leaderNow() >= 0)
    return [leaderNow(), (leaderNow() + 1) % 3]
  }

  function cutOff(id: number, forMs: number): void {
    cluster.broker(id).member!.peers.disturb([{ brokers: ids, direction: 'both', untilMs: Date.now() + forMs }])
  }

  it('serves a partition that only another broker holds, in the order of the requests', async () => {
    const [, other] = await create('far', 1)
    const socket = await socketTo(other)
    const far = { topic: 'far', partition: 0 }
    await ask(socket, { op: 'subscribe', ...far })
    await Promise.all(upTo(200).map((value) => socket.ask({ op: 'produce', ...far, value })))
    expect(valuesIn(await ask(socket, { op: 'fetch', ...far, offset: 0 }))).to.deep.equal(upTo(200))
    await until('deliveries', () => socket.pushes.flatMap(valuesIn).length >= 200)
    expect(socket.pushes.flatMap(valuesIn)).to.deep.equal(upTo(200))
    expect(await ask(socket, { op: 'listOffsets', ...far, timestamp: 'latest' })).to.include({ offset: 200 })
    expect(await ask(socket, { op: 'deleteRecords', ...far, beforeOffset: 50 })).to.include({ logStartOffset: 50 })
    const { error } = await socket.ask({ op: 'fetch', ...far, offset: 0 })
    expect((error as Json)['message']).to.contain('there is 50 to 200')
    await ask(socket, { op: 'deleteTopic', topic: 'far' })
    await until('the end', () => socket.pushes.at(-1)?.['op'] === 'subscriptionEnd')
  })

  it('shows a write that it has acknowledged to the next read', async () => {
    const [, follower] = await create('seen', 3)
    const socket = await socketTo(follower)
    const seen = { topic: 'seen', partition: 0 }
    for (const value of upTo(10)) {
      const { offset } = await ask(socket, { op: 'produce', ...seen, value })
      const described = await ask(socket, { op: 'describeTopic', topic: 'seen' })
      expect(described).to.have.nested.property('partitions[0].highWatermark', (offset as number) + 1)
      expect(valuesIn(await ask(socket, { op: 'fetch', ...seen, offset }))).to.deep.equal([value])
    }
  })

  it('carries more than its windows hold, both ways and through filters', async () => {
    await create('bulky', 1, 12)
    const client = await clientOf(0)
    const producer = client.producer()
    const padding = 'x'.repeat(200_000)
    const send = (id: number) =>
      producer.send({ topic: 'bulky', partition: id % 12, value: JSON.stringify({ id, padding }) })
    await Promise.all(upTo(150).map(send))
    for (const [count, options] of [[150, {}] as const, [24, { filter: 'value.id < 24' }] as const]) {
      const found: number[] = []
      const consumer = client.consumer({ topic: 'bulky', from: 'earliest', untilEnd: true, ...options })
      for await (const record of consumer.records()) found.push((record.json() as { id: number }).id)
      expect(found).to.have.members(upTo(count))
    }
  })

  it('reaches the coordinator of every group, with long answers and lag', async () => {
    await create('read', 1, 3)
    const metadata = 'm'.repeat(4000)
    for (const id of ids) {
      const socket = await socketTo(id)
      const read = { topic: 'read', partition: (id + 1) % 3 }
      for (const value of upTo(3)) await ask(socket, { op: 'produce', ...read, value })
      await ask(socket, { op: 'commitOffsets', group: 'g', ...read, offset: 1, metadata })
      expect(JSON.stringify(await ask(socket, { op: 'fetchOffsets', group: 'g', topic: 'read' }))).to.contain(metadata)
      const lag = JSON.stringify(await ask(socket, { op: 'groupLag', group: 'g' }))
      expect(lag.match(/"endOffset":3,"lagRecords":2/g), lag).to.have.length(id + 1)
    }
  })

  it('fails a write to a leader that falls silent, and keeps subscriptions going', async () => {
    const [leader, follower] = await create('silent', 3)
    const sockets = [await socketTo(follower), await socketTo(leader)] as const
    const silent = { topic: 'silent', partition: 0 }
    for (const socket of sockets) await ask(socket, { op: 'subscribe', ...silent })
    cutOff(leader, 60_000)
    await ask(sockets[0], { op: 'produce', ...silent, value: 'after' })
    cutOff(leader, 0)
    for (const { pushes } of sockets) await until('the delivery', () => pushes.flatMap(valuesIn).includes('after'))
  })

  it('names the broker that is missing, resumes when it is back, and reports a lost disk', async () => {
    const [holder, other] = await create('alone', 1)
    const socket = await socketTo(other)
    const alone = { topic: 'alone', partition: 0 }
    await ask(socket, { op: 'subscribe', ...alone })
    await ask(socket, { op: 'subscribeFiltered', ...alone, filter: 'back' })
    await cluster.abandon(holder)
    const error = (await socket.ask({ op: 'produce', ...alone, value: 'refused' }))['error'] as Json
    expect(error['retriable']).to.equal(true)
    expect(error['message']).to.contain(`broker ${holder} has its only copy`)
    await cluster.start(holder)
    await ask(socket, { op: 'produce', ...alone, value: 'back' })
    await until('both deliveries', () => socket.pushes.flatMap(valuesIn).join() === 'back,back')
    await cluster.replaceDisk(holder)
    await until('both end', () => JSON.stringify(socket.pushes).match(/PARTITION_LOST/g)?.length === 2)
  })
})
