/**
 * Transactional producers on three broker processes, while the one that they talk to stalls.
 * Runs on: the test process, three broker processes.
 */
import { expect } from 'chai'
import { type Client, connect } from '#src/index.js'
import { startLocalCluster } from '../support/test-clusters.js'

/** Enough ids to reach the coordinators of every broker. */
function producersOf(client: Client, name: string) {
  return Array.from({ length: 16 }, (_, index) => client.producer({ transactionalId: `${name}-${index}` }))
}

describe('transactions in a cluster', () => {
  it("doesn't fence a producer with the request that it left on a frozen broker", async () => {
    const cluster = await startLocalCluster({ failover: true })
    const client = await connect({ servers: cluster.servers })
    const witness = await connect({ server: client.server, discover: false })
    const frozen = cluster.brokers[cluster.servers.indexOf(client.server)]!
    const start = async (producers: ReturnType<typeof producersOf>) => {
      await Promise.all(producers.map((producer) => producer.transaction(() => undefined)))
      return producers
    }
    try {
      await client.admin().createTopic({ name: 'paid', partitions: 1 })
      await start(producersOf(client, 'till'))
      frozen.freeze()
      const producers = await start(producersOf(client, 'till')).finally(() => frozen.thaw())
      // These requests follow the abandoned ones to the same coordinators.
      await start(producersOf(witness, 'other'))
      const outcomes = producers.map((producer) =>
        producer
          .transaction((tx) => tx.send({ topic: 'paid', value: '1' }))
          .then(
            () => 'committed',
            (error: Error) => error.name,
          ),
      )
      expect(await Promise.all(outcomes)).to.deep.equal(producers.map(() => 'committed'))
    } finally {
      await Promise.allSettled([client.close(), witness.close()])
      await cluster.close()
    }
  })
})
