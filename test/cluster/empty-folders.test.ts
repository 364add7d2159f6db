/**
 * Brokers start before their volumes are mounted. The real folders must be able to return, with every record.
 * Runs on: the test process, with real brokers. Each test goes on from the one before.
 */
import { renameSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { expect } from 'chai'
import { type Client, connect } from '#src/client/index.js'
import { TestCluster, until } from '../support/cluster-fixture.js'
import { runCli } from '../support/run-cli.js'

describe('an empty data folder under a known id', () => {
  let cluster: TestCluster
  before(async () => {
    cluster = await TestCluster.start({ failover: true })
  })
  after(() => cluster.close())

  async function withClient(use: (client: Client) => Promise<unknown>): Promise<void> {
    const client = await connect(cluster.url(0))
    try {
      await use(client)
    } finally {
      await client.close()
    }
  }

  const fill = (topic: string, replicationFactor: number) =>
    withClient(async (client) => {
      await client.admin().createTopic({ name: topic, partitions: 3, replicationFactor })
      await Promise.all([0, 1, 2].map((partition) => client.producer().send({ topic, partition, value: 'kept' })))
    })

  const expectRecords = (topic: string) =>
    withClient(async (client) => {
      const { partitions } = await client.admin().describeTopic(topic)
      expect(partitions.map(({ highWatermark }) => highWatermark)).to.deep.equal([1, 1, 1])
    })

  async function startUnmounted(ids: readonly number[], logged: RegExp): Promise<void> {
    await Promise.all(ids.map((id) => cluster.abandon(id)))
    for (const id of ids) {
      renameSync(cluster.folder(id), `${cluster.folder(id)}-volume`)
      void cluster.start(id)
    }
    const logOf = (id: number) => cluster.logs(id).join('\n')
    await until(`they log ${logged}`, () => ids.every((id) => logged.test(logOf(id)) || /joined/.test(logOf(id))))
    for (const id of ids) expect(logOf(id)).to.match(logged)
  }

  async function mount(ids: readonly number[]): Promise<void> {
    await Promise.all(ids.map((id) => cluster.abandon(id)))
    for (const id of ids) {
      cluster.wipe(id)
      renameSync(`${cluster.folder(id)}-volume`, cluster.folder(id))
    }
    await Promise.all(ids.map((id) => cluster.start(id)))
    for (const id of [0, 1, 2]) await cluster.ready(id)
  }

  const replaceDisk = (...more: string[]) => runCli(['--server', cluster.url(0), 'cluster', 'replace-disk', ...more])

  it('leaves no request behind that bans the real folders when they restore the majority', async () => {
    await startUnmounted([1, 2], /waiting for the cluster to register/)
    // They ask again and again. A request must be under way when they end.
    await delay(300)
    await mount([1, 2])
  })

  it('joins by itself if the cluster can do without the old folder', async () => {
    await fill('safe', 3)
    await cluster.abandon(2)
    cluster.wipe(2)
    await cluster.start(2)
    await cluster.ready()
    await expectRecords('safe')
  })

  it('waits if a set has no majority without the real folder', async () => {
    await fill('pairs', 2)
    await startUnmounted([1], /pairs.*cluster replace-disk 1/)
    await mount([1])
    await expectRecords('pairs')
  })

  it('founds another cluster if all are empty, which harms none of the real folders', async () => {
    const { clusterId } = cluster.broker(0)
    await startUnmounted([0, 1, 2], /(founded|joined) cluster/)
    await mount([0, 1, 2])
    expect(cluster.broker(0).clusterId).to.equal(clusterId)
    await expectRecords('pairs')
  })

  it('waits if the real folder holds an only copy', async () => {
    await fill('single', 1)
    await startUnmounted([1], /single.*cluster replace-disk 1/)
    await mount([1])
    await expectRecords('single')
  })

  it('takes over when an operator gives up the real folder', async () => {
    expect((await replaceDisk('1', '--yes')).stderr).to.include('broker 1 is not waiting')
    await startUnmounted([1], /cluster replace-disk 1/)
    expect((await replaceDisk('1')).stderr).to.include('add --yes')
    expect((await replaceDisk('1', '--yes')).stdout).to.include('gave up the old data folder of broker 1')
    await until('it runs', () => cluster.running.length === 3)
    const { partitions } = cluster.broker(0).image().topicByName('single')!
    expect(partitions.filter(({ isLost }) => isLost)).to.have.length(1)
  })
})
