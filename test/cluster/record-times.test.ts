/**
 * The times of records in a cluster: look-ups that another broker has to answer, and what the copies hold.
 * Runs on: the test process. Touches: three brokers in it.
 */
import { expect } from 'chai'
import { type Client, connect } from '#src/client/index.js'
import { TestCluster, until } from '../support/cluster-fixture.js'

describe('the times of records in a cluster', () => {
  let cluster: TestCluster
  let client: Client

  before(async () => {
    cluster = await TestCluster.start({ config: { retentionCheckIntervalMs: 100, journalMemoryBytes: 16 << 20 } })
    client = await connect({ servers: cluster.urls })
  })

  after(async () => {
    await client.close()
    await cluster.close()
  })

  const recordsUrl = (url: string, topic: string) => `http://${new URL(url).host}/v1/topics/${topic}/records`

  /** What each broker reads over HTTP, once it knows the topic. */
  function readEverywhere(topic: string, from: string): Promise<{ offset: number; timestamp: number }[][]> {
    const read = async (url: string) => {
      await until(`${url} serves ${topic}`, async () => (await fetch(recordsUrl(url, topic))).ok)
      return ((await (await fetch(`${recordsUrl(url, topic)}?from=${from}`)).json()) as { items: [] }).items
    }
    return Promise.all(cluster.urls.map(read))
  }

  it('are found inside a compressed batch through any broker', async () => {
    const topic = 'packed'
    await client.admin().createTopic({ name: topic, replicationFactor: 1 })
    const producer = client.producer({ compression: 'gzip' })
    const send = (timestampMs: number) => producer.send({ topic, value: 'a'.repeat(500), timestampMs })
    const start = Date.now() - 1000
    for (const times of [
      [10, 90, 20],
      [30, 40, 60],
    ])
      await Promise.all(times.map((time) => send(start + time)))
    const firsts = async () =>
      (await readEverywhere(topic, new Date(start + 50).toISOString())).map(([one]) => one?.offset)
    expect(await firsts()).to.deep.equal([1, 1, 1])
    await client.admin().deleteRecords(topic, 0, 2)
    expect(await firsts()).to.deep.equal([5, 5, 5])
  })

  it("are the leader's on every copy with LogAppendTime, whichever broker took them", async () => {
    const topic = 'appended'
    await client.admin().createTopic({ name: topic, configs: { 'message.timestamp.type': 'LogAppendTime' } })
    await readEverywhere(topic, 'earliest')
    const startMs = Date.now()
    const request = {
      method: 'POST',
      headers: { 'content-type': 'application/x-ndjson' },
      body: '{"value":"a","timestamp":5}',
    }
    for (const url of cluster.urls) expect((await fetch(recordsUrl(url, topic), request)).ok).to.equal(true)
    const [first, ...others] = await readEverywhere(topic, 'earliest')
    expect(first!.filter(({ timestamp }) => timestamp >= startMs)).to.have.length(3)
    expect(others).to.deep.equal([first, first])
  })

  it('let records without one expire', async () => {
    const topic = 'untimed'
    await client.admin().createTopic({ name: topic, configs: { 'retention.ms': 1 } })
    await client.producer().send({ topic, value: 'a', timestampMs: -1 })
    await until('it has expired', async () => (await client.admin().listOffsets(topic, 'earliest'))[0]!.offset === 1)
  })
})
