/**
 * Busy shards get links of their own, and nothing is lost when those come and go.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { connect } from '#src/client/index.js'
import { TestCluster, until } from '../support/cluster-fixture.js'

describe('shard links in a cluster', () => {
  if (process.platform !== 'linux') return

  it('join brokers with other numbers of shards, and none that has them off', async () => {
    const cluster = await TestCluster.start()
    const client = await connect({ servers: cluster.urls })
    const linksOf = async (id: number) => {
      const text = await (await fetch(`http://127.0.0.1:${cluster.broker(id).port}/metrics`)).text()
      return [...text.matchAll(/^streambus_shard_links\S* (\d+)/gm)].reduce((sum, [, count]) => sum + Number(count), 0)
    }
    await client.admin().createTopic({ name: 'busy', partitions: 6, replicationFactor: 3 })
    const producer = client.producer({ lingerMs: 0 })
    const stop = new AbortController()
    const writing = Promise.all(
      [0, 1, 2, 3, 4, 5].map(async (partition) => {
        for (let count = 0; !stop.signal.aborted; count++) {
          expect((await producer.send({ topic: 'busy', partition, value: 'x' })).offset).to.equal(count)
        }
      }),
    )
    try {
      await until('broker 2 has a link', async () => (await linksOf(2)) > 0)
      await cluster.abandon(2)
      await cluster.start(2, { shardLinks: false })
      await cluster.ready()
      await cluster.stop(1)
      await cluster.start(1, { shards: 2 })
      await until('broker 1 has a link again', async () => (await linksOf(1)) > 0)
      expect(await linksOf(2)).to.equal(0)
    } finally {
      stop.abort()
      await Promise.allSettled([writing])
      await client.close()
      await cluster.close()
    }
    await writing
  })
})
