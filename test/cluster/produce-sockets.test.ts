/**
 * Produce sockets and data sockets follow the leaders, and a change of leader loses and repeats nothing.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { connect } from '#src/client/index.js'
import { TestCluster, until } from '../support/cluster-fixture.js'
import { metricAt } from '../support/kafka-fixture.js'
import { BusyProducer, BusyReader, hasProduceSockets, socketBatches } from '../support/produce-sockets.js'

describe('produce sockets in a cluster', () => {
  if (!hasProduceSockets) return

  it('survive a leader that stops, and one that crashes', () => survive(1, {}))
  it('do so on network threads too', () => survive(2, { compression: 'lz4' }))

  async function survive(networkThreads: number, options: object): Promise<void> {
    const cluster = await TestCluster.start({ config: { frontEnd: 'ws', networkThreads } })
    const client = await connect({ servers: cluster.urls })
    const reader = async (): Promise<number> => {
      const counts = () => Promise.all(cluster.running.map(({ port }) => metricAt(port, socketBatches)))
      const before = await counts()
      const broker = await until('another thread reads the batches', async () => {
        const now = await counts()
        return cluster.running.find((_, index) => now[index] > before[index])
      })
      return cluster.urls.indexOf(broker.url)
    }
    await client.admin().createTopic({ name: 'busy', partitions: 1, replicationFactor: 3 })
    const busy = new BusyProducer(client, 'busy', 1, options)
    const reading = new BusyReader(client, 'busy')
    try {
      const first = await reader()
      await cluster.stop(first)
      await cluster.start(first)
      await cluster.ready()
      await cluster.abandon(await reader())
      await reader()
      await reading.verify(busy)
      expect(await busy.verify(client)).to.equal(0)
    } finally {
      await Promise.all([busy.stop(), reading.stop(), client.close()])
      await cluster.close()
    }
  }
})
