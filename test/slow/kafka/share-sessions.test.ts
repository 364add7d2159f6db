/**
 * What the comparison with Kafka can't show of share groups: limits, quotas, rights, the audit and older brokers.
 * Runs on: the test process, a broker in it.
 */
import { expect } from 'chai'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { queueLimits } from '#core/base/config/queue-limits.js'
import { errorTable } from '#core/base/errors/error-table.js'
import type * as kafka from '#core/wire/kafka/messages.generated.js'
import { apiFor } from '#workers/kafka/api-table.js'
import { kafkaOnly } from '#workers/kafka/kafka-errors.js'
import { until } from '../../support/cluster-fixture.js'
import { quotaEntry } from '../../support/kafka-access.js'
import type { KafkaClient } from '../../support/kafka-client.js'
import { batchOf, valuesOf } from '../../support/kafka-fixture.js'
import { Stage } from '../../support/rights/stage.js'

type Batch = kafka.ShareFetchRequestAcknowledgementBatch

const { SHARE_SESSION_LIMIT_REACHED: isFull } = kafkaOnly
const accepted = (firstOffset: number, lastOffset = firstOffset): Batch[] => [
  { firstOffset, lastOffset, acknowledgeTypes: [1] },
]
const openEmpty = async (client: KafkaClient, memberId: string, topics: kafka.ShareFetchRequest['topics'] = []) =>
  (await client.ask('ShareFetch', { groupId: 'idle', memberId, topics })).errorCode

describe('share sessions', () => {
  let stage: Stage
  let admin: KafkaClient

  before(async () => {
    stage = await Stage.start()
    admin = (await stage.linesOf(stage.adminToken)).kafka
  })

  after(() => stage?.stop())

  async function clientOf(user: string, ...rules: string[]): Promise<KafkaClient> {
    return (await stage.linesOf(await stage.user(user, rules))).kafka
  }

  /** A topic, a group, a user and a member, all with one name. The member has an open session, and no records. */
  async function memberOf(name: string, settings: Record<string, string> = {}) {
    const { topicId } = await admin.createTopic(name)
    const configs = Object.entries(settings).map(([key, value]) => ({ name: key, value, configOperation: 0 }))
    await admin.ask('IncrementalAlterConfigs', { resources: [{ resourceType: 32, resourceName: name, configs }] })
    const client = await clientOf(name, `allow read topic ${name}`, `allow read group ${name}`)
    const member = { groupId: name, memberId: name }
    await until('the member has its partition', async () => {
      const { assignment } = await client.ask('ShareGroupHeartbeat', { ...member, subscribedTopicNames: [name] })
      return assignment?.topicPartitions.length === 1
    })
    let epoch = 0
    const fetch = async (maxWaitMs: number, acknowledgementBatches: Batch[] = [], maxRecords = 5000, via = client) => {
      const topics = [{ topicId, partitions: [{ partitionIndex: 0, partitionMaxBytes: 0, acknowledgementBatches }] }]
      const request = { ...member, shareSessionEpoch: epoch++, topics, maxWaitMs, maxRecords, maxBytes: 1 << 20 }
      const { errorCode, throttleTimeMs, responses } = await via.ask('ShareFetch', { ...request, minBytes: 1 })
      return { errorCode, throttleTimeMs, partition: responses[0]?.partitions[0] }
    }
    await fetch(0)
    return { client, fetch, member, topicId }
  }

  async function lagOf(groupId: string): Promise<number> {
    const { groups } = await admin.ask('DescribeShareGroupOffsets', { groups: [{ groupId, topics: null }] })
    return groups[0]!.topics[0]!.partitions[0]!.lag
  }

  it('give one principal half of the sessions, and get them back when its connection ends', async () => {
    const clients: KafkaClient[] = []
    for (const user of ['one', 'two', 'three']) clients.push(await clientOf(user, 'allow read group idle'))
    const half = fixedLimits.kafkaShareSessions / 2
    for (const [index, client] of clients.slice(0, 2).entries()) {
      const codes = await Promise.all(Array.from({ length: half + 1 }, (_, at) => openEmpty(client, `${index}-${at}`)))
      expect(codes).to.deep.equal([...Array.from({ length: half }, () => 0), isFull])
      expect(await openEmpty(client, `${index}-0`), 'a replacement').to.equal(0)
    }
    expect(await openEmpty(clients[2]!, 'late')).to.equal(isFull)
    for (const client of clients.slice(0, 2)) client.close()
    await until('there is a free session', async () => (await openEmpty(clients[2]!, 'late')) === 0)
  })

  it('have no more partitions than a queue, and half of all partitions for one principal', async () => {
    const client = await clientOf('wide', 'allow read group idle')
    const topicsOf = (length: number) => {
      const partitions = Array.from({ length }, (_, partitionIndex) => {
        return { partitionIndex, partitionMaxBytes: 0, acknowledgementBatches: [] }
      })
      return [{ topicId: 'ab'.repeat(16), partitions }]
    }
    expect(await openEmpty(client, 'wide', topicsOf(queueLimits.partitions + 1))).to.equal(isFull)
    const topics = topicsOf(queueLimits.partitions)
    let count = 0
    while ((await openEmpty(client, `wide-${count}`, topics)) === 0) count++
    expect(count * queueLimits.partitions).to.equal(fixedLimits.kafkaSharePartitions / 2)
    client.close()
  })

  it('take the most ranges in one acknowledgement, and refuse more', async () => {
    const most = fixedLimits.kafkaShareRanges
    const { fetch } = await memberOf('ranges', { 'share.partition.max.record.locks': String(most) })
    await admin.produce('ranges', batchOf(Array.from({ length: most }, () => 'job')))
    expect(valuesOf((await fetch(30_000)).partition)).to.have.length(most)
    const alternate = async (length: number) => {
      const acknowledgeTypes = Array.from({ length }, (_, at) => 1 + (at % 2))
      return (await fetch(0, [{ firstOffset: 0, lastOffset: length - 1, acknowledgeTypes }], 0)).partition
    }
    expect(await alternate(most + 1)).to.include({ acknowledgeErrorCode: errorTable.INVALID_REQUEST.code })
    expect(await alternate(most)).to.include({ acknowledgeErrorCode: 0 })
    expect(await lagOf('ranges')).to.equal(most / 2)
  })

  it('accept all of a partition or nothing, and ignore what is below the start offset', async () => {
    const { fetch } = await memberOf('twice')
    await admin.produce('twice', batchOf(['a', 'b', 'c']))
    await fetch(30_000)
    const codeOf = async (batches: Batch[]) => (await fetch(0, batches, 0)).partition!.acknowledgeErrorCode
    expect(await codeOf(accepted(1))).to.equal(0)
    expect(await codeOf(accepted(0, 1))).to.equal(errorTable.INVALID_RECORD_STATE.code)
    expect(await lagOf('twice')).to.equal(2)
    expect([await codeOf(accepted(0)), await codeOf(accepted(0, 2)), await lagOf('twice')]).to.deep.equal([0, 0, 0])
  })

  it('leave a member its locks when their connection ends, and take its acknowledgements on the next', async () => {
    const settings = { 'share.heartbeat.interval.ms': '60000', 'share.session.timeout.ms': '3600000' }
    const { client, fetch, member, topicId } = await memberOf('long', settings)
    await admin.produce('long', batchOf(['a', 'b']))
    await fetch(30_000)
    client.close()
    const isGone = async () => (await fetch(0, [], 0, admin)).errorCode === kafkaOnly.SHARE_SESSION_NOT_FOUND
    await until('the session has ended', isGone)
    expect(await stage.admin.queue('long').describe()).to.include({ running: 2 })
    expect((await fetch(0, accepted(0), 10, admin)).partition).to.include({ acknowledgeErrorCode: 0 })
    const topics = [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches: accepted(1) }] }]
    const { responses } = await admin.ask('ShareAcknowledge', { ...member, shareSessionEpoch: 9, topics })
    expect([responses[0]!.partitions[0]!.errorCode, await lagOf('long'), await isGone()]).to.deep.equal([0, 0, true])
  })

  it("share their jobs with StreamBus's own workers", async () => {
    const { fetch } = await memberOf('mixed')
    const queue = stage.admin.queue('mixed')
    await queue.add('mail')
    expect(valuesOf((await fetch(30_000)).partition).join()).to.include('mail')
    await fetch(0, [{ firstOffset: 0, lastOffset: 0, acknowledgeTypes: [2] }], 0)
    const attempts: number[] = []
    const stop = new AbortController()
    const working = queue.work({ signal: stop.signal }, (_job, { attempt }) => void attempts.push(attempt))
    await until('the job is done', async () => (await lagOf('mixed')) === 0)
    stop.abort()
    await working
    expect(attempts).to.deep.equal([2])
  })

  it('get no records above their quota, but still acknowledge', async () => {
    const { fetch } = await memberOf('slow')
    const limit = (rate: number | null) =>
      admin.ask('AlterClientQuotas', { entries: [quotaEntry({ user: 'slow' }, { consumer_byte_rate: rate })] })
    await limit(1)
    await admin.produce('slow', batchOf(['x'.repeat(100_000)]))
    await admin.produce('slow', batchOf(['next']))
    const first = await fetch(30_000, [], 1)
    expect([valuesOf(first.partition).length, first.throttleTimeMs > 0]).to.deep.equal([1, true])
    const held = await fetch(1, accepted(0))
    expect([valuesOf(held.partition), held.throttleTimeMs > 0, await lagOf('slow')]).to.deep.equal([[], true, 1])
    const waiting = fetch(30_000)
    await limit(null)
    expect(valuesOf((await waiting).partition)).to.deep.equal(['next'])
  })

  it('get no record of a topic whose right was withdrawn during the wait', async () => {
    const { fetch } = await memberOf('leaver')
    const waiting = fetch(30_000)
    await stage.change('delete', 'leaver', 'allow read topic leaver')
    await admin.produce('leaver', batchOf(['secret']))
    const { partition } = await waiting
    expect([partition?.errorCode, valuesOf(partition)]).to.deep.equal([errorTable.TOPIC_AUTHORIZATION_FAILED.code, []])
  })

  it("leave their group's settings, resets and deletions in the audit log", async () => {
    const groupId = 'audited'
    await admin.createTopic(groupId)
    const configs = [{ name: 'share.delivery.count.limit', value: '3', configOperation: 0 }]
    await admin.ask('IncrementalAlterConfigs', { resources: [{ resourceType: 32, resourceName: groupId, configs }] })
    const topics = [{ topicName: groupId, partitions: [{ partitionIndex: 0, startOffset: 0 }] }]
    await admin.ask('AlterShareGroupOffsets', { groupId, topics })
    await admin.ask('DeleteShareGroupOffsets', { groupId, topics })
    await admin.ask('DeleteGroups', { groupsNames: [groupId] })
    const operations = () =>
      stage.fixture.logs.flatMap((line) =>
        line.includes(groupId) ? (/"operation":"(\w+)"/.exec(line)?.[1] ?? []) : [],
      )
    await until('the deletion is logged', () => operations().includes('DeleteGroup'))
    expect(operations()).to.deep.equal(['CreateTopic', 'ConfigureQueue', 'ResetQueue', 'DeleteOffsets', 'DeleteGroup'])
  })
})

describe('share groups in ApiVersions', () => {
  it('are offered with their feature', () => {
    const answer = apiFor(18, 3).handle({}, {} as never) as kafka.ApiVersionsResponse
    const keys = answer.apiKeys.map(({ apiKey }) => apiKey).filter((key) => key >= 76)
    expect(keys).to.deep.equal([76, 77, 78, 79, 90, 91, 92])
    expect(answer.finalizedFeatures.map(({ name }) => name)).to.deep.equal(['transaction.version', 'share.version'])
  })
})
