/**
 * Records of 16 MiB in a cluster whose brokers have the smallest journals.
 * Runs on: the test process, with three brokers in it.
 */
import { expect } from 'chai'
import { connect } from '#src/client/index.js'
import { TestCluster, until } from '../support/cluster-fixture.js'
import { largestLimit, largestValue, summariesIn, summaryOf } from '../support/large-records.js'

describe('large records in a cluster', () => {
  let cluster: TestCluster

  before(async () => {
    cluster = await TestCluster.start({ config: { shards: 1, journalMemoryBytes: 16 << 20 } })
  })
  after(() => cluster.close())

  it('are forwarded, replicated, and fetched by a copy that has missed them', async () => {
    const writer = await connect(cluster.url(0))
    await writer.admin().createTopic({ name: 'large', replicationFactor: 3, configs: largestLimit })
    const values = ['a', 'b', 'c'].map(largestValue)
    await writer.producer().send({ topic: 'large', value: values[0]! })
    await writer.close()
    const apiOf = (id: number): string => `${cluster.url(id).replace('ws', 'http')}/v1`
    const [producerId] = Object.values<string>(
      (await (await fetch(`${apiOf(0)}/producers`, { method: 'POST' })).json()) as never,
    )
    await cluster.abandon(2)
    // HTTP clients don't look for the leader, so one of the two brokers has to forward. A repeat is stored once.
    for (const id of [0, 1]) {
      const url = `${apiOf(id)}/topics/large/records`
      const headers = { 'producer-id': producerId!, 'producer-seq': String(id) }
      const request = { method: 'POST', headers, body: values[id + 1]! }
      await until(`broker ${id} takes the record`, async () => (await fetch(url, request)).ok, 60_000)
    }
    await cluster.start(2)
    await cluster.ready(2)
    // Now the third copy is needed for a majority.
    await cluster.abandon(0)
    const reader = await connect(cluster.url(2))
    await reader.producer().send({ topic: 'large', value: 'z' })
    expect(await summariesIn(reader, 'large')).to.deep.equal([...values, 'z'].map(summaryOf))
    await reader.close()
  })
})
