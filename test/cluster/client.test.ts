/**
 * The client on three broker processes that are killed, frozen and stopped under it.
 * Runs on: the test process. Touches: child processes, a temporary folder.
 */
import { expect } from 'chai'
import { groupPartitionOf } from '#core/coordinators/common/group-partition.js'
import type { PartitionInfo } from '#core/wire/protocol/codecs.generated.js'
import { runLoad } from '#src/tools/bench/run-load.js'
import { type Client, connect } from '#src/client/index.js'
import { fetchOffsets } from '#src/client/processing/group-calls.js'
import { metadataCall } from '#src/client/topics.js'
import type { LocalBroker } from '#src/tools/local-cluster/local-broker.js'
import type { LocalCluster } from '#src/tools/local-cluster/local-cluster.js'
import { LossyRelay } from '../support/lossy-relay.js'
import { runCli } from '../support/run-cli.js'
import { until } from '../support/until.js'
import { startLocalCluster } from '../support/test-clusters.js'

const partitions = 6

/** Well below the client's request timeout, which would cure a frozen broker, too. */
const soon = (isTrue: () => boolean | Promise<boolean>) => until(isTrue, 20_000)

/** Writes ascending numbers, and reads them in a group of the topic's name. */
class Traffic {
  sentCount = 0
  readCount = 0
  readonly problems: string[] = []
  private readonly timer: NodeJS.Timeout

  constructor(client: Client, topic: string) {
    const note = (problem: unknown): void => void this.problems.push(String(problem))
    const producer = client.producer()
    this.timer = setInterval(() => {
      const number = this.sentCount++
      producer.send({ topic, partition: number % partitions, value: `${number}` }).catch(note)
    }, 2)
    const next = Array.from({ length: partitions }, (_, partition) => partition)
    const consumer = client.consumer({ topic, group: topic, from: 'earliest', onLost: () => note('partitions lost') })
    const read = async (): Promise<void> => {
      for await (const record of consumer.records()) {
        if (record.text() !== `${next[record.partition]}`) note(`${record.text()} came for ${next[record.partition]}`)
        next[record.partition] = Number(record.text()) + partitions
        this.readCount++
      }
    }
    read().catch(note)
  }

  stopWriting(): void {
    clearInterval(this.timer)
  }
}

describe('a client that knows one broker of a cluster', () => {
  let cluster: LocalCluster
  let observer: Client

  before(async () => {
    cluster = await startLocalCluster({ failover: true })
    observer = await connect({ servers: cluster.servers })
    // The first group creates the topic of the coordinators.
    await observer.admin().createTopic({ name: 'first', replicationFactor: 3 })
    for await (const _ of observer.consumer({ topic: 'first', group: 'first', untilEnd: true })) break
  })

  after(async () => {
    await observer?.close()
    await cluster?.close()
  })

  async function inSync(topic: string): Promise<readonly PartitionInfo[]> {
    let found: readonly PartitionInfo[] = []
    await soon(async () => {
      const { topics } = await observer.connection.request(metadataCall({ all: false, names: [topic] }))
      found = topics[0]?.partitions ?? []
      return found.length > 0 && found.every(({ isr }) => isr.length === 3)
    })
    return found
  }

  async function coordinatorOf(group: string): Promise<LocalBroker> {
    const all = await inSync('__consumer_offsets')
    return cluster.brokers[all[groupPartitionOf(group, all.length)]!.leader]!
  }

  async function committedBy(client: Client, group: string): Promise<number> {
    const { offsets } = await client.connection.request(fetchOffsets({ group, topicIds: [] }))
    return offsets.reduce((sum, { offset }) => sum + offset, 0)
  }

  for (const fault of ['kill', 'freeze', 'stop'] as const) {
    it(`writes, reads and commits exactly across a ${fault} of that broker, its coordinator`, async () => {
      await observer.admin().createTopic({ name: fault, partitions, replicationFactor: 3 })
      await inSync(fault)
      const broker = await coordinatorOf(fault)
      const client = await connect(broker.server)
      const traffic = new Traffic(client, fault)
      try {
        await soon(async () => (await committedBy(client, fault)) > 100)
        await broker[fault]()
        const { sentCount } = traffic
        await soon(async () => (await committedBy(client, fault)) > sentCount + 50)
        traffic.stopWriting()
        await soon(async () => (await committedBy(client, fault)) === traffic.sentCount)
        // It finds old batches and an old commit in its sockets.
        broker.thaw()
        await broker.start()
        await inSync(fault)
        expect(await committedBy(client, fault)).to.equal(traffic.sentCount)
        expect(traffic.problems).to.deep.equal([])
        expect(traffic.readCount).to.equal(traffic.sentCount)
      } finally {
        traffic.stopWriting()
        broker.thaw()
        await client.close()
      }
    })
  }

  it('stores nothing twice when a broker forwards old attempts after a delivery timeout', async () => {
    const topic = 'late'
    await observer.admin().createTopic({ name: topic, replicationFactor: 3 })
    const leader = cluster.brokers[(await inSync(topic))[0]!.leader]!
    const forwarder = cluster.brokers.find((broker) => broker !== leader)!
    const relay = await LossyRelay.start(Number(forwarder.server.split(':').at(-1)))
    // The client would send to the leader as soon as it could connect to it.
    const toLeader = await LossyRelay.start(Number(leader.server.split(':').at(-1)))
    toLeader.isLosing = true
    const client = await connect({ servers: [relay.address, toLeader.address], discover: false })
    const producer = client.producer({ lingerMs: 0 })
    const send = (value: string) => producer.send({ topic, value }).catch((error) => error)
    try {
      await send('first')
      expect(client.server).to.contain(relay.address)
      // A frozen broker would delay them too, but after a long freeze it refuses them for lack of a leader.
      relay.delayed = []
      const [slot] = producer.sender.slots
      const timedOut = send('timed out')
      producer.sender.sealAll()
      const behind = send('behind')
      await soon(() => slot!.producer.unfinished[1]?.state === 'in flight')
      await soon(() => relay.delayedBytes > slot!.producer.unfinished.reduce((sum, one) => sum + one.bytes!.length, 0))
      slot!.producer.unfinished[0]!.deadlineMs = 0
      slot!.producer.expire(Date.now())
      relay.isLosing = true
      relay.cut()
      toLeader.isLosing = false
      expect(await timedOut).to.include({ name: 'REQUEST_TIMED_OUT', mayBeStored: true })
      expect(await behind).to.include({ offset: 1 })
      relay.deliver()
      await soon(() => relay.lost.includes('next sequence'))
      await send('last')
      const values: unknown[] = []
      for await (const record of client.consumer({ topic, untilEnd: true }).records()) values.push(record.text())
      expect(values).to.deep.equal(['first', 'behind', 'last'])
    } finally {
      await client.close()
      relay.stop()
      toLeader.stop()
    }
  })

  it('benchmarks a compacted topic with keys, and names the refusal without them', async () => {
    await observer.admin().createTopic({ name: 'table', partitions, configs: { 'cleanup.policy': 'compact' } })
    const load = { kind: 'produce', topic: 'table', rate: 500, seconds: 0.2, maxLatenessMs: 1e6 } as const
    const result = await runLoad({ servers: cluster.servers }, { ...load, keys: 2 })
    expect(result.records).to.include({ acknowledged: 100, failed: 0, lost: 0 })
    const error = await runLoad({ servers: cluster.servers }, load).catch((thrown) => thrown)
    expect(error.name).to.equal('INVALID_RECORD')
    expect(error.remedy).to.contain('--keys')
  })

  it('says which broker has taken a setting', async () => {
    const { server } = cluster.brokers[1]!
    const { stderr } = await runCli(['broker', 'config', 'set', 'catchUpBytesPerSecond=256MiB', '--server', server])
    expect(stderr).to.contain(`only the broker at ${server} has changed; --cluster changes all`)
  })

  it('finishes a benchmark whose broker is killed, reports the gap, and sees the new leader', async () => {
    const [before] = await inSync('first')
    const broker = cluster.brokers[before!.leader]!
    const load = { kind: 'produce', topic: 'first', rate: 2000, seconds: 1.5, warmUpSeconds: 0 } as const
    const onProgress = ({ records }: { records: number }) => void (records > 500 && broker.kill())
    const result = await runLoad({ server: broker.server }, load, { onProgress })
    expect(result.records).to.include({ acknowledged: 3000, failed: 0, lost: 0, duplicated: 0, outOfOrder: 0 })
    expect(result.longestGapMs).to.be.within(1, 1.1 * result.latency.produce!.maxMs)
    await soon(async () => {
      const topics = await observer.admin().listTopics()
      const { leader, leaderEpoch, replicas, isr } = topics.find(({ name }) => name === 'first')!.partitions[0]!
      expect(replicas).to.have.members([0, 1, 2])
      return isr.includes(leader) && !isr.includes(broker.id) && leaderEpoch > before!.leaderEpoch
    })
  })
})
