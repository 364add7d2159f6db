/**
 * An operator's commands on real brokers, while a producer writes. The tests share one cluster and build on each other.
 * Runs on: the test process. CLUSTER_LOG=1 also prints what the commands print.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { expect } from 'chai'
import type { RecoveryList } from '#core/cluster/status/management.js'
import { type Client, connect } from '#src/client/index.js'
import { TestCluster, until } from '../support/cluster-fixture.js'
import { runCli } from '../support/run-cli.js'

const partitions = [0, 1, 2, 3, 4, 5]

describe('operating a cluster', () => {
  let cluster: TestCluster
  let client: Client
  /** By topic: partition, offset and value of every acknowledged record. */
  const acknowledged: Record<string, string[]> = {}
  let serial = 0

  const document = () => cluster.broker(0).member!.control.document()
  const isCalm = () => document().moves.length === 0 && document().problems.every(({ severity }) => severity === 'note')

  async function cli(line: string, exitCode = 0): Promise<string> {
    const result = await runCli([...line.split(' '), '--server', cluster.url(0)])
    if (process.env['CLUSTER_LOG']) process.stderr.write(`$ ${line}\n${result.stderr}${result.stdout}`)
    expect(result.exitCode, result.stdout + result.stderr).to.equal(exitCode)
    return exitCode === 0 ? result.stdout : result.stdout + result.stderr
  }

  async function stored(topic: string): Promise<string[]> {
    const found: string[] = []
    for await (const record of client.consumer({ topic, untilEnd: true }).records()) {
      found.push(`${record.partition} ${record.offset} ${record.text()}`)
    }
    return found.sort()
  }

  /** Writes before, during and after the change. Then the topics must hold exactly what was acknowledged. */
  async function whileWriting(topics: readonly string[], change: () => Promise<unknown>): Promise<void> {
    const producer = client.producer()
    const send = async (topic: string, partition: number) => {
      const value = String(serial++)
      const { offset } = await producer.send({ topic, partition, value })
      acknowledged[topic] ??= []
      acknowledged[topic].push(`${partition} ${offset} ${value}`)
    }
    const everywhere = (write: typeof send) =>
      Promise.all(topics.flatMap((topic) => partitions.map((one) => write(topic, one))))
    await everywhere(send)
    let isOver = false
    const writing = everywhere(async (topic, partition) => {
      while (!isOver) await Promise.all([send(topic, partition), delay(20)])
      await send(topic, partition)
    })
    await Promise.all([change().finally(() => (isOver = true)), writing])
    await producer.close()
    for (const topic of topics) expect(await stored(topic), topic).to.deep.equal(acknowledged[topic]!.sort())
  }

  async function copiesOf(name: string): Promise<number[]> {
    const [topic] = await client.admin().listTopics({ names: [name] })
    return [...new Set(topic!.partitions.map(({ replicas }) => replicas.length))]
  }

  before(async () => {
    cluster = await TestCluster.start({ failover: true, config: { clusterSlots: 2 } })
    client = await connect(cluster.url(0))
  })

  afterEach(function () {
    if (this.currentTest?.state === 'failed') process.stderr.write(`${JSON.stringify({ ...document(), events: [] })}\n`)
  })

  after(async () => {
    await client?.close()
    await cluster?.close()
  })

  it('gives new topics three copies, and lists those that have one', async () => {
    expect(await cli('topic create orders -p 6')).to.contain('6 partitions in 3 copies')
    await client.admin().createTopic({ name: 'clicks', partitions: 6, replicationFactor: 1 })
    await until('the sets have leaders', isCalm)
    expect(document().problems.map(({ what }) => what)).to.include(
      'There is only one copy of 6 partitions of topic clicks.',
    )
    expect(await cli('cluster drain 2', 1)).to.contain('Add a broker first')
    expect(await cli('cluster replicate clicks 3', 2)).to.contain('use -r 3')
  })

  it('gives a new broker its share without losing a record', async () => {
    await whileWriting(['orders', 'clicks'], async () => {
      await cluster.add()
      expect(await cli('cluster rebalance --dry-run')).to.contain('WOULD MOVE')
      await cli('cluster add 3')
    })
    expect(document().brokers[3]!.holds).to.be.at.least(4)
  })

  it('drains and removes a broker without losing a record', async () => {
    expect(await cli('cluster remove 1', 1)).to.contain('cluster drain 1')
    await whileWriting(['orders', 'clicks'], async () => {
      await cli('cluster drain 1')
      await cluster.stop(1)
      await cli('cluster remove 1')
    })
    expect(document().brokers.map(({ brokerId }) => brokerId)).to.deep.equal([0, 2, 3])
  })

  it('changes the number of copies without losing a record or a committed offset', async () => {
    await client.admin().resetOffsets('shop', 1, { topic: 'orders' })
    await whileWriting(['orders', 'clicks'], async () => {
      await cli('cluster replicate orders __consumer_offsets -r 1')
      expect(await copiesOf('orders')).to.deep.equal([1])
      await cli('cluster replicate --all')
    })
    for (const name of ['orders', 'clicks', '__consumer_offsets']) expect(await copiesOf(name)).to.deep.equal([3])
    const { partitions: committed } = await client.admin().describeGroup('shop')
    expect(committed.map((one) => one.committedOffset)).to.deep.equal(partitions.map(() => 1))
  })

  it('removes assignments without losing a record or a copy', async () => {
    const topic = () => cluster.broker(0).image().topicByName('clicks')!
    const { control } = cluster.broker(0).member!
    const assignments = topic().partitions.map(({ partitionId }) => ({ partitionId, brokerIds: [3, 2, 0] }))
    const pinned = () => topic().partitions.filter(({ setId }) => control.state().cluster.sets[setId!]!.isPinned)
    await whileWriting(['clicks'], async () => {
      await cluster.broker(0).change({ type: 'assignPartitions', version: 1, assignments })
      await until('all are assigned', () => pinned().length === 6)
      await until('the status says so', async () =>
        (await cli('cluster status')).includes('leaves the assigned brokers of 6 partitions'),
      )
      expect(await cli('cluster unassign clicks 6', 1)).to.contain('Use 0 to 5')
      expect(await client.admin().unassignPartitions('clicks', { partitions: [] })).to.deep.equal({ partitions: [] })
      expect(await client.admin().unassignPartitions('clicks', { partitions: [4] })).to.deep.equal({ partitions: [4] })
      expect(await cli('cluster unassign clicks')).to.contain('brokers of partitions 0, 1, 2, 3 and 5 of topic clicks')
    })
    expect(pinned()).to.deep.equal([])
    expect(await copiesOf('clicks')).to.deep.equal([3])
    expect(await cli('cluster unassign clicks')).to.contain('nothing to do')

    await client.admin().createTopic({ name: 'grown', replicationFactor: 1 })
    await cli('cluster replicate grown -r 2')
    const grown = () => cluster.broker(0).image().topicByName('grown')!.partitions[0]!
    const three = [{ partitionId: grown().partitionId, brokerIds: [3, 2, 0] }]
    await cluster.broker(0).change({ type: 'assignPartitions', version: 1, assignments: three })
    await until('it is assigned', () => grown().assigned)
    expect(await cli('cluster unassign grown', 1)).to.contain('from 3 copies to 2')
    await client.admin().deleteTopic('grown')
  })

  it('refills empty disks, one after the other, without losing a record', async () => {
    await client.admin().createTopic({ name: 'pairs', partitions: 6, replicationFactor: 2 })
    await client.admin().createTopic({ name: 'single', partitions: 6, replicationFactor: 1 })
    await whileWriting(['pairs', 'single'], async () => {})
    const isRefilled = (brokerId: number) => {
      const image = cluster.broker(0).image()
      const { storageId } = cluster.broker(brokerId).member!.forFleet
      const sets = image.cluster!.sets.filter(({ members }) => members.length > 2)
      return sets.every(({ members }) => members.length === 3 && members.some((one) => one.storageId === storageId))
    }
    await whileWriting(['orders'], async () => {
      for (const brokerId of [2, 3]) {
        await cluster.replaceDisk(brokerId)
        await until(`broker ${brokerId} has its copies again`, () => isRefilled(brokerId))
      }
    })
  })

  it('gives up lost copies only when asked, and keeps every record below the offsets that it lists', async () => {
    expect(await cli('cluster status', 1)).to.contain('streambus cluster recover-set --dry-run')
    expect(await cli('cluster recover-set', 2)).to.contain('add --yes')
    const { recoveries } = JSON.parse(await cli('cluster recover-set --yes --json')) as RecoveryList
    expect([
      ...new Set(recoveries.filter(({ setId }) => setId !== null).map(({ survivor }) => survivor)),
    ]).to.have.members([0, -1])
    for (const { topic, partition, atRiskFrom } of recoveries.flatMap((one) => one.partitions)) {
      const isAtRisk = ([at, offset]: number[]) => at === partition && offset! >= atRiskFrom!
      acknowledged[topic] = acknowledged[topic]!.filter((line) => !isAtRisk(line.split(' ').map(Number)))
    }
    await whileWriting(['pairs', 'single'], () =>
      until('all copies are back', async () => isCalm() && String(await copiesOf('pairs')) === '2'),
    )
    await cluster.ready()
  })
})
