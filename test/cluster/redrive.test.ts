/**
 * Redrives in a cluster whose brokers are killed meanwhile.
 * Runs on: the test process, with three broker processes.
 */
import { expect } from 'chai'
import { type Client, connect } from '#src/client/index.js'
import { pendingDeadLetters, sendBack } from '#src/client/processing/dead-letter-reader.js'
import type { LocalCluster } from '#src/tools/local-cluster/local-cluster.js'
import { quiet, untilCounts } from '../support/queue-fixture.js'
import { startLocalCluster } from '../support/test-clusters.js'

describe('two redrives while each broker is killed in turn', () => {
  let cluster: LocalCluster
  let clients: Client[] = []
  before(async () => {
    cluster = await startLocalCluster({ failover: true, config: { shards: 1 } })
    clients = await Promise.all(
      cluster.servers.map((_, id) =>
        connect({ servers: [...cluster.servers.slice(id), ...cluster.servers.slice(0, id)] }),
      ),
    )
  })
  after(async () => {
    await Promise.all(clients.map((client) => client.close()))
    await cluster.close()
  })

  it('finish each job once, also those that are added to the topic again', async () => {
    const [count, deletedCount] = [2400, 1200]
    const client = clients[0]!
    const queue = client.queue<number>('jobs')
    await Promise.all(Array.from({ length: count }, (_, value) => queue.add(value)))
    const succeeded = new Set<number>()
    let isFixed = false
    const working = queue.work({ ...quiet, concurrency: 200, retry: { attempts: 5 } }, ({ value }) => {
      if (!isFixed) throw Object.assign(new Error('not yet'), { retriable: false })
      succeeded.add(value)
    })
    await untilCounts(queue, { dead: count })
    await client.admin().deleteRecords('jobs', 0, deletedCount)
    isFixed = true
    let onProgress = (): void => undefined
    const options = { toTopic: true, onDone: () => onProgress(), isEnough: () => false }
    const redrive = () => Promise.all(clients.slice(1).map((one) => sendBack(one, 'jobs.dead', options)))
    const redriving = redrive()
    for (const broker of cluster.brokers) {
      await Promise.race([new Promise<void>((resolve) => (onProgress = resolve)), redriving])
      await broker.kill()
      await broker.start()
    }
    await redriving
    await redrive()
    await untilCounts(queue, { waiting: 0, running: 0, retrying: 0, dying: 0, done: count })
    expect(succeeded.size).to.equal(count)
    expect((await queue.describe()).partitions[0]).to.include({ endOffset: count + deletedCount })
    expect(await Array.fromAsync(pendingDeadLetters(client, 'jobs.dead'))).to.deep.equal([])
    await Promise.all([queue.close(), working])
  })
})
