/**
 * The key index through any broker, across the loss of a leader and of a disk, and across kill -9.
 * Runs on: the test process, with three brokers in it; a broker process. Touches: temporary folders, loopback.
 */
import { expect } from 'chai'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { connect } from '#src/client/index.js'
import { type LocalBroker, startBrokerProcess } from '../support/broker-processes.js'
import { TestCluster, until } from '../support/cluster-fixture.js'
import { HttpClient, valuesOf } from '../support/http-client.js'
import { temporaryFolder } from '../support/temporary-folder.js'

const upTo = (count: number): number[] => Array.from({ length: count }, (_, index) => index)

/** Elections may happen at any time on a busy machine. */
async function patiently(http: HttpClient, line: string, body?: unknown): Promise<any> {
  let answer: any
  await until(line, async () => (answer = JSON.parse(await (await http.send(line, body)).text())).retriable !== true)
  return answer
}

describe('keys in a cluster', () => {
  let cluster: TestCluster
  const httpOf = (id: number) => new HttpClient(cluster.broker(id % 3).port)

  before(async () => {
    cluster = await TestCluster.start()
  })
  after(() => cluster.close())

  async function create(name: string, replicationFactor: number): Promise<() => number> {
    await patiently(httpOf(0), 'POST /v1/topics', { name, replicationFactor, configs: { 'key.index': 'all' } })
    await until('all know the topic', () => cluster.running.every((broker) => broker.image().topicByName(name)))
    const { leader, setId } = cluster.broker(0).image().topicByName(name)!.partitions[0]!
    return () => (setId === undefined ? leader : cluster.running[0]!.leaders!.of(setId).brokerId)
  }

  it('works through brokers without a copy, and after the partition has got more copies', async () => {
    const holder = (await create('far', 1))()
    const key = '/v1/topics/far/keys/a'
    const polled = patiently(httpOf(holder + 2), `GET ${key}?live=long-poll`)
    await patiently(httpOf(holder + 1), `PUT ${key}`, 7)
    expect(await polled).to.equal(7)
    const values = httpOf(holder + 1).events(`GET ${key}?live=sse`)
    await values.next()
    await cluster.broker(0).management!.run({ action: 'replicate', brokerId: -1, copies: 3, names: ['far'] })
    await until('the move', () =>
      cluster.running.every((broker) => broker.image().topicByName('far')!.partitions[0]!.setId !== undefined),
    )
    await patiently(httpOf(holder + 2), `PUT ${key}`, 8)
    expect((await values.next()).value!.data.value).to.equal(8)
    await values.return()
  })

  it('counts with If-Match while the leader loses its disk, and a live reader misses nothing', async () => {
    const leaderNow = await create('counter', 3)
    const key = '/v1/topics/counter/keys/count'
    await until(
      'the first value',
      async () => (await httpOf(0).send(`PUT ${key}`, 0, { 'if-none-match': '*' })).status < 500,
    )
    let lost = -1
    await until('a leader', () => (lost = leaderNow()) >= 0)
    const history = httpOf(lost + 1).events(`GET ${key}?history=oldest&live=sse`)
    await history.next()
    const won = new Set([0])
    let goal = Number.POSITIVE_INFINITY
    const count = async (http: HttpClient): Promise<void> => {
      while (won.size < goal) {
        const acknowledged = Math.max(...won)
        const { offset, value } = await patiently(http, `GET ${key}?format=record`)
        expect(value).to.be.at.least(acknowledged)
        if ((await http.send(`PUT ${key}`, value + 1, { 'if-match': `"${offset}"` })).ok) won.add(value + 1)
      }
    }
    const disturb = async (): Promise<void> => {
      await until('some writes', () => won.size > 10)
      await cluster.replaceDisk(lost)
      await until('the new copy leads', () => leaderNow() === lost, 60_000)
      goal = won.size + 10
    }
    await Promise.all([...[1, 1, 2].map((step) => count(httpOf(lost + step))), disturb()])
    for (let value = 1; value <= Math.max(...won); value++)
      expect((await history.next()).value!.data.value).to.equal(value)
    await history.return()
    expect(valuesOf((await patiently(httpOf(lost), `GET ${key}?history=oldest&limit=20`)).items)).to.deep.equal(
      upTo(20),
    )
  })
})

describe('keys after kill -9', () => {
  const dataFolder = temporaryFolder()
  const folder = `${dataFolder}/topics/t-0`
  const runs = () =>
    readdirSync(folder)
      .filter((name) => name.endsWith('.keys'))
      .sort()
  let broker: LocalBroker

  after(() => broker.kill())

  it('are all there, although a run is damaged too', async () => {
    broker = await startBrokerProcess({ dataFolder, shards: 1, journalMemoryBytes: 4 << 20 })
    const client = await connect(broker.server)
    await client.admin().createTopic({ name: 't', configs: { 'key.index': 'latest' } })
    await client
      .producer()
      .sendBatch(upTo(30_000).map((id) => ({ topic: 't', key: `k${id % 25_000}`, value: `${id}` })))
    await client.close()
    await until('a run', () => runs().length > 0)
    await broker.kill()
    const path = `${folder}/${runs()[0]}`
    writeFileSync(path, readFileSync(path).fill(0, 100, 20_000))
    await broker.start()
    const http = new HttpClient(broker.port)
    const values = await Promise.all([7, 10_001, 24_999].map((id) => patiently(http, `GET /v1/topics/t/keys/k${id}`)))
    expect(values).to.deep.equal([25_007, 10_001, 24_999])
    await until('the metric', async () =>
      /_index_repairs_total 1\n/.test(await (await http.send('GET /metrics')).text()),
    )
  })
})
