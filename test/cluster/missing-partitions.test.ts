/**
 * What each protocol, the client and the command line say about a topic and a group while a partition is out of reach.
 * Runs on: the test process, with three brokers in it.
 */
import { expect } from 'chai'
import { type Client, connect } from '#src/index.js'
import { TestCluster, until } from '../support/cluster-fixture.js'
import { failureOf, GrpcClient } from '../support/grpc-client.js'
import { HttpClient } from '../support/http-client.js'
import { JsonSocket } from '../support/json-socket.js'
import { runCli } from '../support/run-cli.js'

describe('descriptions while a partition is out of reach', () => {
  let cluster: TestCluster
  let client: Client
  let lost = 0
  let leaderless: number[] = []
  const partial = { partial: true }
  const places = () => [{ topic: 'single', partition: lost }]
  /** Each partition has two records. */
  const figures = () => [0, 1, 2].map((partition) => (partition === lost ? -1 : 2))
  const cli = (...args: string[]) => runCli([...args, '--server', cluster.url(0)])
  const nameOf = (outcome: Promise<unknown>) => outcome.catch((error: Error) => error.name)

  before(async () => {
    cluster = await TestCluster.start({ failover: true, config: { grpcPort: 0 } })
    client = await connect({ server: cluster.url(0), requestTimeoutMs: 3000 })
    await client.admin().createTopic({ name: 'single', partitions: 3, replicationFactor: 1 })
    const producer = client.producer()
    for (const partition of [0, 0, 1, 1, 2, 2]) await producer.send({ topic: 'single', partition, value: 'x' })
    await until('the group exists', () =>
      client
        .admin()
        .resetOffsets('shop', 'earliest', { topic: 'single' })
        .catch(() => undefined),
    )
    await client.admin().createTopic({ name: 'pair', partitions: 3, replicationFactor: 2 })
    await client.admin().resetOffsets('pairs', 'earliest', { topic: 'pair' })
    const { partitions } = (await client.admin().listTopics({ names: ['pair'] }))[0]!
    leaderless = partitions.filter(({ replicas }) => replicas.includes(2)).map(({ partition }) => partition)
    lost = (await client.admin().describeTopic('single')).partitions.findIndex(({ leader }) => leader === 2)
    await cluster.abandon(2)
    await until('the coordinator answers without the partition', async () => {
      const group = await client
        .admin()
        .describeGroup('shop', partial)
        .catch(() => undefined)
      return group?.missingPartitions.length === 1
    })
  })
  after(async () => {
    await client?.close()
    await cluster?.close()
  })

  it('fail for those who have not asked for a part', async () => {
    const http = new HttpClient(cluster.broker(0).port)
    const grpc = new GrpcClient(cluster.broker(0).grpcAddress!)
    const paths = ['/v1/topics/single/partitions', '/v1/groups/shop', '/v1/groups/shop/offsets']
    const outcomes = await Promise.all([
      nameOf(client.admin().describeTopic('single')),
      nameOf(client.admin().describeGroup('shop')),
      failureOf(grpc.ask('DescribeTopic', { name: 'single' })).then(({ name }) => name),
      ...paths.map(async (path) => (await (await http.send(`GET ${path}`)).json()).name),
    ]).finally(() => grpc.close())
    expect(new Set(outcomes)).to.deep.equal(new Set(['NOT_LEADER_OR_FOLLOWER']))
  })

  it('give the client the rest, and no total', async () => {
    const topic = await client.admin().describeTopic('single', partial)
    expect([topic.missingPartitions, topic.partitions.map((one) => one.highWatermark)]).to.eql([[lost], figures()])
    const group = await client.admin().describeGroup('shop', partial)
    expect(group).to.deep.include({ lagRecords: -1, lagMs: -1, missingPartitions: places() })
    expect(group.partitions.map(({ lagRecords }) => lagRecords)).to.eql(figures())
    const { value } = await client.admin().watchLag('shop', partial).next()
    expect(value).to.include({ lagRecords: -1, text: `lag unknown: single partition ${lost} can't be reached` })
    expect(await nameOf(client.admin().describeTopic('none', partial))).to.equal('UNKNOWN_TOPIC_OR_PARTITION')
  })

  it("don't pass off a copy's figures as those of a partition without a leader", async () => {
    expect(leaderless.length).to.be.above(0)
    const missing = async () => (await client.admin().describeTopic('pair', partial)).missingPartitions
    await until('the leaders have stepped down', async () => (await missing()).join() === leaderless.join())
    const group = await until('the coordinator answers', () =>
      client
        .admin()
        .describeGroup('pairs', partial)
        .catch(() => undefined),
    )
    expect([group.lagRecords, group.missingPartitions.map(({ partition }) => partition)]).to.eql([-1, leaderless])
    expect(await nameOf(client.admin().describeGroup('pairs'))).to.equal('NOT_LEADER_OR_FOLLOWER')
  })

  it('name the partition over HTTP, JSON and gRPC', async () => {
    const http = new HttpClient(cluster.broker(0).port)
    const get = async (path: string) => (await http.send(`GET /v1/${path}?partial=true`)).json()
    expect((await get('topics/single/partitions')).missingPartitions).to.eql([lost])
    expect(await get('groups/shop')).to.deep.include({ lagRecords: -1, lagMs: -1, missingPartitions: places() })
    expect((await get('groups/shop/offsets')).missingPartitions).to.eql(places())
    const json = await JsonSocket.open(`127.0.0.1:${cluster.broker(0).port}`)
    const grpc = new GrpcClient(cluster.broker(0).grpcAddress!)
    try {
      expect((await json.ask({ op: 'partialDescribeTopic', topic: 'single' }))['missingPartitions']).to.eql([lost])
      expect((await json.ask({ op: 'partialGroupLag', group: 'shop' }))['missingPartitions']).to.eql(places())
      const topic = await grpc.ask('DescribeTopic', { name: 'single', ...partial })
      expect(topic.partitions[lost]).to.include({ missing: true, endOffset: -1 })
      const group = await grpc.ask('DescribeGroup', { name: 'shop', ...partial })
      expect(group.partitions[lost]).to.include({ missing: true, lagRecords: -1 })
    } finally {
      json.close()
      grpc.close()
    }
  })

  it('are printed by the commands, which then fail', async () => {
    const results = [
      await cli('topic', 'describe', 'single'),
      await cli('group', 'describe', 'shop'),
      await cli('group', 'list'),
    ]
    for (const { exitCode, stderr } of results) {
      expect([exitCode, stderr.includes(`single partition ${lost} can't be reached`)], stderr).to.eql([1, true])
    }
    expect(results[0]!.stdout)
      .to.match(/records +4 in 2 of 3 partitions/)
      .and.match(/none +\? +\? +\? +\?/)
    expect(results[1]!.stdout)
      .to.match(/^shop: lag unknown/)
      .and.match(/\? +\? +single/)
    expect(results[2]!.stdout).to.match(/shop +0 +\? +\?/)
    const { stdout } = await cli('group', 'describe', 'shop', '--json')
    expect(JSON.parse(stdout)).to.deep.include({ lagRecords: -1, direction: null, missingPartitions: places() })
  })
})
