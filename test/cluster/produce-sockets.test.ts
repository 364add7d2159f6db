/**
 * Produce sockets follow the leaders, and a change of leader loses and repeats nothing.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { connect } from '#src/client/index.js'
import { TestCluster, until } from '../support/cluster-fixture.js'
import { metricAt } from '../support/kafka-fixture.js'
import { BusyProducer, hasProduceSockets, socketBatches } from '../support/produce-sockets.js'

describe('produce sockets in a cluster', () => {
  if (!hasProduceSockets) return

  it('survive a leader that stops, and one that crashes', async () => {
    const cluster = await TestCluster.start({ config: { frontEnd: 'ws' } })
    const client = await connect({ servers: cluster.urls })
    const reader = async (): Promise<number> => {
      const counts = () => Promise.all(cluster.running.map(({ port }) => metricAt(port, socketBatches)))
      const before = await counts()
      const broker = await until('a shard reads the batches', async () => {
        const now = await counts()
        return cluster.running.find((_, index) => now[index] > before[index])
      })
      return cluster.urls.indexOf(broker.url)
    }
    await client.admin().createTopic({ name: 'busy', partitions: 1, replicationFactor: 3 })
    const busy = new BusyProducer(client, 'busy')
    try {
      const first = await reader()
      await cluster.stop(first)
      await cluster.start(first)
      await cluster.ready()
      await cluster.abandon(await reader())
      await reader()
      expect([await busy.verify(client), ...busy.errors]).to.deep.equal([0])
    } finally {
      await Promise.all([busy.stop(), client.close()])
      await cluster.close()
    }
  })
})
