/**
 * What each kind of client gets from a broker that has no majority, and from the others while one is away.
 * Runs on: the test process. Touches: three brokers in it, a temporary folder.
 */
import { expect } from 'chai'
import { WebSocket } from 'ws'
import { leadersPushOf } from '#core/frontend/requests/partition-leaders.js'
import { TestCluster, until } from '../support/cluster-fixture.js'
import { HttpClient, valuesOf } from '../support/http-client.js'
import { KafkaClient } from '../support/kafka-client.js'

describe('a broker without a majority', () => {
  let cluster: TestCluster
  /** The broker with the only copy of the topic `single`, and one that has only copies of `copied`. */
  let [holder, other] = [0, 0]
  const ids = [0, 1, 2]
  const addressOf = (id: number): string => cluster.url(id).slice('ws://'.length)
  const http = (id: number): HttpClient => new HttpClient(Number(new URL(cluster.url(id)).port))
  const statusOf = async (id: number, path: string): Promise<number> => (await http(id).send(`GET ${path}`)).status
  const kafka = (id: number): Promise<KafkaClient> => KafkaClient.connect(cluster.broker(id).kafkaAddress)
  const succeed = (id: number, ...request: Parameters<HttpClient['send']>): Promise<void> =>
    until(request[0], async () => [200, 201, 204, 409].includes((await http(id).send(...request)).status))

  async function cutOff(id: number): Promise<void> {
    cluster.broker(id).member!.peers.disturb([{ brokers: ids, direction: 'both', untilMs: Date.now() + 120_000 }])
    await until('it is not ready', async () => (await statusOf(id, '/health/ready')) === 503)
  }

  async function heal(id: number): Promise<void> {
    cluster.broker(id).member!.peers.disturb([])
    await cluster.ready()
    await succeed(id, 'POST /v1/topics/copied/records', 'healed')
  }

  async function listedBy(id: number, allowAutoTopicCreation = false): Promise<number[]> {
    const client = await kafka(id)
    const { brokers } = await client.ask('Metadata', { topics: [], allowAutoTopicCreation })
    client.close()
    return brokers.map(({ nodeId }) => nodeId)
  }

  before(async () => {
    cluster = await TestCluster.start({ failover: true, kafka: true })
    await succeed(0, 'POST /v1/topics', { name: 'single', replicationFactor: 1 })
    await succeed(0, 'POST /v1/topics', { name: 'copied', replicationFactor: 3 })
    await succeed(0, 'POST /v1/topics/copied/records', 'first')
    holder = cluster.broker(0).image().topicByName('single')!.partitions[0]!.leader
    other = (holder + 1) % 3
  })
  after(() => cluster.close())

  it('ends live reads, sends all clients away, and still answers operators', async () => {
    await succeed(other, 'PUT /v1/stream/chat', undefined, { 'content-type': 'text/plain' })
    const reads = ['/v1/topics/copied/records?live=sse', '/v1/stream/chat?live=sse&offset=-1']
    const live = await Promise.all(reads.map((path) => http(other).send(`GET ${path}`)))
    const poll = http(other).send('GET /v1/topics/copied/records?from=latest&live=long-poll')
    const connected = await kafka(other)
    const socket = new WebSocket(cluster.url(other), 'streambus.json.v1')
    const received: string[] = []
    socket.on('message', (data) => received.push(String(data)))
    socket.on('open', () =>
      socket.send(JSON.stringify({ id: 1, op: 'subscribe', topic: 'copied', partition: 0, from: 'earliest' })),
    )
    await until(`the subscription runs`, () => received.join().includes('first'))
    await cutOff(other)

    for (const answer of live) expect(await answer.text()).to.match(/event: problem\ndata:.*no majority/)
    const elsewhere = ids.filter((id) => id !== other).map(addressOf)
    for (const answer of [await poll, await http(other).send('POST /v1/topics/copied/records', 'lost')]) {
      expect([answer.status, answer.headers.get('retry-after')]).to.deep.equal([503, '1'])
      expect(await answer.json()).to.deep.include({ retriable: true, brokers: elsewhere })
    }
    const again = await http(other).send(`GET ${reads[1]}`, undefined, {
      accept: 'text/event-stream',
      'last-event-id': '-1',
    })
    expect([again.status, (await again.text()).includes('event: problem')]).to.deep.equal([200, true])

    await until('the subscriber is disconnected', () => socket.readyState === WebSocket.CLOSED)
    expect(received.at(-1)).to.include('no majority')
    const broker = cluster.broker(other)
    expect(leadersPushOf(broker.image(), broker.leaders!, other)).to.deep.include({
      unreachable: [other],
      isInSync: false,
    })

    const fails = (asking: Promise<unknown>): Promise<boolean> =>
      asking.then(
        () => false,
        () => true,
      )
    await until('Kafka clients are disconnected', () => fails(connected.ask('ApiVersions')))
    expect(await fails(listedBy(other))).to.equal(true)

    expect(await statusOf(other, '/health/live')).to.equal(200)
    expect(await statusOf(holder, '/health/ready')).to.equal(200)
    expect(await http(other).ok('GET /v1/cluster')).to.nested.include({
      'cluster.isCutOff': true,
      'problem.name': 'NO_MAJORITY',
    })
    expect(await (await http(other).send('GET /metrics')).text()).to.include('streambus_cluster_cut_off 1')
    await heal(other)
    expect(cluster.logs(other).filter((line) => line.includes('this broker has'))).to.deep.equal([
      'cluster: this broker has no majority: it reaches 0 of the 2 other brokers, and sends its clients to the others',
      'cluster: this broker has a majority again',
    ])
    await until('Kafka clients are served', async () => !(await fails(listedBy(other))))
  })

  it('serves its partitions with one copy, and keeps no Kafka client that asks for others', async () => {
    const events = http(holder).events('GET /v1/topics/single/records?live=sse')
    await events.next()
    const connected = await kafka(holder)
    await cutOff(holder)
    await http(holder).ok('POST /v1/topics/single/records', 'alone')
    expect(valuesOf((await events.next()).value!.data)).to.deep.equal(['alone'])
    expect((await connected.describe('single')).partitions[0]).to.include({ leaderId: holder })
    expect(await listedBy(holder)).to.deep.equal(ids)
    await until('a new connection gets an answer that kafkajs accepts', async () => {
      const client = await kafka(holder)
      const topic = await client.describe('copied').catch(() => undefined)
      client.close()
      return topic?.partitions[0]!.leaderId === -1 && topic.partitions[0]!.errorCode === 0
    })
    await until('it is disconnected', () =>
      connected.describe('copied').then(
        () => false,
        () => true,
      ),
    )
    await heal(holder)
  })

  it("is ready at its disk's reserve, and reports it", async () => {
    const setReserve = (diskReserveBytes: string): Promise<unknown> =>
      http(other).ok(`PATCH /v1/brokers/${other}/config`, { configs: { diskReserveBytes } })
    await setReserve('1TiB')
    await until(
      'it reports',
      async () => (await http(other).ok('GET /v1/cluster')).problem?.name === 'DISK_RESERVE_REACHED',
    )
    expect(await statusOf(other, '/health/ready')).to.equal(200)
    await setReserve('0')
  })

  it("stays in Kafka's Metadata while away, also at a broker that restarts, but not for Java's tools", async () => {
    await cluster.abandon(2)
    await until("Java's tools don't see it", async () => (await listedBy(0, true)).join() === '0,1')
    expect(await listedBy(0)).to.deep.equal(ids)
    await cluster.abandon(1)
    await cluster.start(1)
    await until('the restarted broker lists it', async () => (await listedBy(1)).join() === '0,1,2', 20_000)
  })
})
