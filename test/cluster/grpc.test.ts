/**
 * A gRPC client that moves between the brokers of a cluster. test/sdk does the same with the SDKs and kill -9.
 * Runs on: the test process, with three brokers in it.
 */
import { expect } from 'chai'
import { TestCluster, until } from '../support/cluster-fixture.js'
import { failureOf, GrpcClient } from '../support/grpc-client.js'
import { live } from '../support/grpc-program.js'

describe('gRPC in a cluster', () => {
  const topic = 'orders'
  const records = [0, 1, 2].map((partition) => ({ partition, value: `${partition}` }))
  let cluster: TestCluster
  let clients: GrpcClient[]

  before(async () => {
    cluster = await TestCluster.start({ config: { grpcPort: 0 } })
    clients = [0, 1, 2].map((id) => new GrpcClient(cluster.broker(id).grpcAddress))
    await clients[0]!.ask('CreateTopic', { name: topic, partitions: 3 })
    for (const client of clients) await until(async () => (await failureOf(client.read(topic))).status === 0)
  })
  after(async () => {
    for (const client of clients) client.close()
    await cluster.close()
  })

  const retried = <Result>(call: () => Promise<Result>) =>
    until(() => call().catch((error) => (error.status === 14 ? undefined : Promise.reject(error))))

  it('stores appends once that reach all three brokers at the same time', async () => {
    const { opened } = await retried(() => clients[0]!.ask('Produce', { open: { topic } }))
    const appends = [0, 1, 2, 3, 4].map((number) => ({ append: { number, partitionCount: 3, records } }))
    const answers = await Promise.all(
      clients.map((client) => retried(() => client.all('Produce', { open: { topic, ...opened } }, ...appends))),
    )
    for (const answer of answers) expect(answer[5].appended.places.offsets).to.deep.equal([4, 4, 4])
    expect(await retried(() => clients[1]!.read(topic))).to.have.length(15)
  })

  it('refuses stale marks at every broker, also at those that forward the batch', async () => {
    const { producer } = await retried(() => clients[0]!.ask('InitTransactions', { transactionalId: 'stale' }))
    await clients[0]!.ask('CreateTopic', { name: 'stale', partitions: 1, replicationFactor: 1 })
    const send = (client: GrpcClient, value: string) =>
      retried(() =>
        client.all(
          'Produce',
          { open: { topic: 'stale', producer } },
          { append: { partitionCount: 1, records: [{ value }] } },
        ),
      )
    for (const client of clients) {
      await until(async () => (await failureOf(client.read('stale'))).status === 0)
      await send(client, 'first')
      expect((await failureOf(send(client, 'other'))).message).to.contain('has stored other records')
    }
  })

  it('gives the gRPC addresses of all brokers at each of them', async () => {
    const all = [0, 1, 2].map((id) => cluster.broker(id).grpcAddress)
    for (const client of clients) {
      await until(async () => (await client.ask('DescribeCluster')).grpcAddresses.length === 3)
      expect((await client.ask('DescribeCluster')).grpcAddresses).to.have.members(all)
    }
  })

  it('counts the crashes of a program that comes back at another broker each time', async () => {
    for (const name of ['jobs', 'jobs.dead']) await clients[0]!.ask('CreateTopic', { name })
    for (const client of clients) await until(async () => (await failureOf(client.read('jobs.dead'))).status === 0)
    await retried(() => clients[0]!.fill('jobs', ['a', 'crash', 'b']).then(() => true))
    const join = { group: 'jobs', topics: ['jobs'], retry: { attempts: 3, deadLetterTopic: 'jobs.dead' } }
    const letters = () => retried(() => clients[0]!.values('jobs.dead'))
    const isDone = async () => (await letters()).length > 0
    let crashes = 0
    while ((await live(clients[crashes % 3]!, join, isDone)).crashedIn !== undefined) expect(++crashes).to.be.below(20)
    expect(crashes).to.be.at.least(6)
    expect(await letters()).to.deep.equal(['crash'])
  })

  it('names the bad records at every broker, also at those that forward the batch', async () => {
    await clients[0]!.ask('CreateTopic', { name: 'table', partitions: 1, configs: { 'cleanup.policy': 'compact' } })
    const append = { number: 0, partitionCount: 1, records: [{}, { key: 'a' }, {}] }
    for (const client of clients) {
      await until(async () => (await failureOf(client.read('table'))).status === 0)
      const [, { resend }] = await retried(() =>
        client.all('Produce', { open: { topic: 'table', canResend: true } }, { append }),
      )
      expect(resend.refusals.map(({ index }) => index)).to.deep.equal([0, 2])
    }
  })

  it('asks for a retry if the client knows of more partitions than the broker', async () => {
    const [client] = clients
    const { topicId } = await retried(() => client.ask('DescribeTopic', { name: topic }))
    const append = { number: 3, partitionCount: 4, records: [{}] }
    expect(await failureOf(client.all('Produce', { open: { topic } }, { append }))).to.include({ status: 14 })
    expect(await failureOf(client.read(topic, { start: { offsets: { topicId, next: { 3: 0 } } } }))).to.include({
      status: 14,
    })
  })

  it('lets a member continue at each broker while its earlier calls are open', async () => {
    const memberIds: string[] = []
    for (const client of clients) {
      const call = client.open('Consume', {
        join: { group: 'g', topics: [topic], memberId: memberIds[0] ?? '', sessionTimeoutMs: 100_000 },
      })
      memberIds.push((await call.take('joined')).memberId)
      call.send({ heartbeat: {} })
      for (const { partition } of records) await call.take('lease', (lease) => lease.partition === partition)
    }
    expect(new Set(memberIds).size).to.equal(1)
  })
})
