/**
 * The history of groups' lag on one broker: how many groups are sampled.
 * Runs on: the test process, with a broker in it.
 */
import { expect } from 'chai'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { type Broker, type Client, connect, startBroker } from '#src/index.js'
import { until } from '../support/cluster-fixture.js'
import { askBroker } from '../support/console-client.js'

describe('the lag of the last hour', () => {
  let broker: Broker
  let client: Client

  before(async () => {
    const small = { port: 0, shards: 1, journalMemoryBytes: 4 << 20, temporary: true } as const
    broker = await startBroker({ ...small, testHooks: { historyIntervalMs: 500 } })
    client = await connect({ server: `127.0.0.1:${broker.port}` })
  })
  after(async () => {
    await client?.close()
    await broker?.close()
  })

  it('is sampled for a limited number of groups, and those with members come first', async () => {
    await client.admin().createTopic({ name: 't' })
    const { topicId } = await client.admin().describeTopic('t')
    const offsets = [{ topicId, partition: 0, offset: 0, leaderEpoch: -1, metadata: '' }]
    const groups = Array.from({ length: fixedLimits.sampledGroups + 20 }, (_, index) => `idle-${index}`)
    const commit = (group: string) =>
      askBroker(client, 'CommitOffsets', { group, memberId: '', memberEpoch: -1, offsets })
    await Promise.all(groups.map(commit))
    const consumer = client.consumer({ topic: 't', group: 'read' })
    const running = consumer.run({ eachRecord: () => undefined })
    const lagsOf = async (group: string) => (await askBroker(client, 'GetGroupHistory', { group })).lagRecords
    await until('the group with a member is sampled', async () => (await lagsOf('read')).length > 0)
    // From here on all groups exist, so a sample with this record comes from a round that chose among all of them.
    await client.producer().send({ topic: 't', value: 'x' })
    const sampledCount = async () => (await Promise.all(groups.map(lagsOf))).filter((lags) => lags.includes(1)).length
    await until('the others are sampled', async () => (await sampledCount()) >= fixedLimits.sampledGroups - 1)
    expect(await sampledCount()).to.equal(fixedLimits.sampledGroups - 1)
    await consumer.close()
    await running
  })

  it('spends none of these places on queues', async () => {
    await client.admin().createTopic({ name: 'jobs' })
    const { topicId } = await client.admin().describeTopic('jobs')
    for (const { group } of await client.admin().listGroups()) await client.admin().deleteGroup(group)
    const settings = [{ name: 'errors.deadletterqueue.topic.name', value: '' }]
    const open = (_: unknown, index: number) =>
      askBroker(client, 'OpenQueue', { group: `a-${index}`, topic: 'jobs', partitions: 1, isWorker: true, settings })
    await Promise.all(Array.from({ length: 2 * fixedLimits.sampledGroups }, open))
    const groups = Array.from({ length: 20 }, (_, index) => `late-${index}`)
    const offsets = [{ topicId, partition: 0, offset: 0, leaderEpoch: -1, metadata: '' }]
    for (const group of groups)
      await askBroker(client, 'CommitOffsets', { group, memberId: '', memberEpoch: -1, offsets })
    const isSampled = async (group: string) =>
      (await askBroker(client, 'GetGroupHistory', { group })).lagRecords.length > 0
    await until('all groups are sampled', async () => !(await Promise.all(groups.map(isSampled))).includes(false))
  })
})
