/**
 * Balancing by load on real brokers, while a producer writes to partitions that one broker leads.
 * Runs on: the test process.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { expect } from 'chai'
import type { BalancePreview } from '#core/cluster/status/management.js'
import { type Client, connect } from '#src/client/index.js'
import { TestCluster, until } from '../support/cluster-fixture.js'
import { runCli } from '../support/run-cli.js'

describe('balancing a cluster by load', () => {
  let cluster: TestCluster
  let client: Client

  const cli = (line: string) => runCli([...line.split(' '), '--server', cluster.url(1)])
  const leaders = () => {
    const image = cluster.broker(0).image()
    return image.topicByName('t')!.partitions.map(({ setId }) => image.cluster!.sets[setId!]!.preferredLeader)
  }

  before(async () => {
    cluster = await TestCluster.start()
    client = await connect(cluster.url(0))
  })

  after(async () => {
    await client?.close()
    await cluster?.close()
  })

  it('shows its plan, and once it is on, gives a busy partition another leader without losing a record', async () => {
    expect((await cli('broker config set --cluster balanceIntervalMs=5s')).exitCode).to.equal(0)
    await client.admin().createTopic({ name: 't', partitions: 6 })
    const busy = leaders().flatMap((leader, partition) => (leader === 0 ? [partition] : []))
    const producer = client.producer()
    const value = new Uint8Array(200_000)
    let isOver = false
    const counts = busy.map(async (partition) => {
      let count = 0
      for (; !isOver; count++) {
        const [{ offset }] = await Promise.all([producer.send({ topic: 't', partition, value }), delay(250)])
        expect(offset).to.equal(count)
      }
      return count
    })
    try {
      await until('a move is planned', async () => {
        const { exitCode, stdout } = await cli('cluster rebalance --by-load --dry-run --json')
        return exitCode === 0 && (JSON.parse(stdout) as BalancePreview).moves.length > 0
      })
      expect(busy.map((partition) => leaders()[partition])).to.deep.equal([0, 0])
      expect((await cli('cluster rebalance --by-load')).stdout).to.match(/broker 0 leads .*balancing by load is on/s)
      await until('the busy partitions have two leaders', () => leaders()[busy[0]!] !== leaders()[busy[1]!])
    } finally {
      isOver = true
    }
    const sent = await Promise.all(counts)
    await producer.close()
    const ends = await client.admin().listOffsets('t', 'latest', { partitions: busy })
    expect(ends.map(({ offset }) => offset)).to.deep.equal(sent)
  })

  it('says what it is waiting for', async () => {
    await cluster.stop(2)
    await until('it is refused', async () =>
      (await cli('cluster rebalance --by-load --dry-run')).stderr.includes('broker 2 is down'),
    )
  })
})
