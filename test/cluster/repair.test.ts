/**
 * A cluster replaces a broker that stays away, as soon and as fast as its settings say. Both change while it runs.
 * Runs on: the test process with four brokers in it.
 */
import { expect } from 'chai'
import { connect } from '#src/client/index.js'
import { TestCluster, until } from '../support/cluster-fixture.js'

describe('a broker that stays away', () => {
  it('is replaced after replaceAfterMs, at catchUpBytesPerSecond', async () => {
    const cluster = await TestCluster.start()
    const client = await connect(cluster.url(0))
    try {
      await client.admin().createTopic({ name: 'orders', partitions: 1 })
      const producer = client.producer()
      for (let count = 0; count < 10; count++) await producer.send({ topic: 'orders', value: new Uint8Array(500_000) })
      await cluster.add()
      await cluster.abandon(2)
      const alter = (id: number, name: string, value: string) =>
        cluster.broker(id).alterConfig({ configs: [{ name, value }], reset: [] }, 'a test')
      alter(3, 'catchUpBytesPerSecond', '1MiB')
      const startMs = performance.now()
      for (const id of [0, 1, 3]) alter(id, 'replaceAfterMs', '1s')
      await until('broker 3 has taken over', async () => {
        const [topic] = await client.admin().listTopics({ names: ['orders'] })
        const { replicas, isr } = topic!.partitions[0]!
        return isr.includes(3) && !replicas.includes(2)
      })
      // The last of five pulls needs no pause after it.
      expect(performance.now() - startMs).to.be.above(3500)
    } finally {
      await client.close()
      await cluster.close()
    }
  })
})
