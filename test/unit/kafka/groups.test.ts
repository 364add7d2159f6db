/**
 * The APIs of groups on the wire: versions, rights, waiting joins, and requests that ask for too much.
 * Runs on: the test process, a broker in it.
 */
import { writeFileSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { expect } from 'chai'
import { errorNameOf } from '#core/base/errors/error-table.js'
import { encodeAssignment, encodeSubscription, readSubscription } from '#core/wire/kafka/consumer-protocol.js'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { connect } from '#src/index.js'
import { until } from '../../support/cluster-fixture.js'
import type { KafkaClient } from '../../support/kafka-client.js'
import { batchOf, KafkaFixture } from '../../support/kafka-fixture.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

const assignment = encodeAssignment([{ topic: 'orders', partitions: [0] }])
const joinOf = (groupId: string, metadata = encodeSubscription(['orders'], [])) => ({
  groupId,
  sessionTimeoutMs: 600_000,
  protocolType: 'consumer',
  protocols: [{ name: 'range', metadata }],
})

describe("Kafka's APIs of groups", () => {
  const tokens = { admin: createToken(), app: createToken() }
  const topicIds = new Map<string, string>()
  let folder: string
  let fixture: KafkaFixture
  let admin: KafkaClient
  let app: KafkaClient

  async function loggedIn(name: keyof typeof tokens): Promise<KafkaClient> {
    const client = await fixture.connect()
    await client.login(tokens[name].token)
    return client
  }

  before(async () => {
    folder = temporaryFolder()
    const entries = [
      { name: 'admin', tokenHash: `sha256:${tokens.admin.tokenHash}`, roles: ['admin'] },
      {
        name: 'app',
        tokenHash: `sha256:${tokens.app.tokenHash}`,
        roles: ['consume'],
        topics: ['orders'],
        groups: ['shop'],
      },
    ]
    writeFileSync(`${folder}/tokens`, JSON.stringify(entries), { mode: 0o600 })
    fixture = await KafkaFixture.start({ tokensFile: `${folder}/tokens` })
    admin = await loggedIn('admin')
    app = await loggedIn('app')
    for (const name of ['orders', 'secret']) topicIds.set(name, (await admin.createTopic(name)).topicId)
  })

  after(() => fixture.broker.close())

  const topicOf = (name: string, committedMetadata = '', count = 1) => ({
    name,
    topicId: topicIds.get(name) ?? 'f'.repeat(32),
    partitionIndexes: new Array<number>(count).fill(0),
    partitions: Array.from({ length: count }, () => ({
      partitionIndex: 0,
      committedOffset: 1,
      committedLeaderEpoch: -1,
      committedMetadata,
    })),
  })
  const codesOf = ({ topics }: { topics: { partitions: { errorCode: number }[] }[] }) =>
    topics.flatMap(({ partitions }) => partitions.map(({ errorCode }) => errorCode))
  const described = async (client: KafkaClient, group: string, version = 6) =>
    (await client.ask('DescribeGroups', { groups: [group] }, version)).groups[0]!

  it('lose no commit to an older one that arrives late, on a connection that the member has given up', async () => {
    const groupId = 'shop-late'
    const abandoned = await loggedIn('app')
    const { memberId, generationId } = await abandoned.ask('JoinGroup', joinOf(groupId))
    await abandoned.ask('SyncGroup', { groupId, memberId, generationId, assignments: [{ memberId, assignment }] })
    const commit = (client: KafkaClient, committedOffset: number) => {
      const topic = topicOf('orders')
      topic.partitions[0]!.committedOffset = committedOffset
      return client.ask('OffsetCommit', { groupId, memberId, generationIdOrMemberEpoch: generationId, topics: [topic] })
    }
    const committed = async () => {
      const { groups } = await admin.ask('OffsetFetch', {
        groups: [{ groupId, memberId, memberEpoch: -1, topics: null }],
      })
      return groups[0]!.topics[0]!.partitions[0]!.committedOffset
    }
    await commit(abandoned, 55)
    // The listener's thread has its own clock.
    await delay(600)
    const current = await loggedIn('app')
    await commit(current, 338)
    const [late] = await Promise.allSettled([commit(abandoned, 58)])
    expect(await committed()).to.equal(338)
    expect(late.status).to.equal('rejected')
    expect(abandoned.socket.destroyed).to.equal(true)
    await commit(current, 7)
    expect(await committed(), 'a member may still go back').to.equal(7)
    await current.ask('LeaveGroup', { groupId, memberId }, 0)
    await admin.ask('DeleteGroups', { groupsNames: [groupId] })
    current.close()
  })

  it("serve a member's life in every version", async () => {
    for (let version = 0; version <= 10; version++) {
      const within = (low: number, high: number) => Math.min(Math.max(version, low), high)
      const groupId = `shop-v${version}`
      const found = await app.ask('FindCoordinator', { key: groupId, coordinatorKeys: [groupId] }, within(0, 6))
      const { host, port } = found.coordinators[0] ?? found
      expect(`${host}:${port}`).to.equal(fixture.broker.kafkaAddress)
      const { memberId, generationId } = await app.ask('JoinGroup', joinOf(groupId), within(0, 9))
      const me = { groupId, memberId, generationId, generationIdOrMemberEpoch: generationId, groupInstanceId: null }
      const synced = await app.ask('SyncGroup', { ...me, assignments: [{ memberId, assignment }] }, within(0, 5))
      expect([...synced.assignment]).to.deep.equal([...assignment])
      expect(await app.ask('Heartbeat', me, within(0, 4))).to.include({ errorCode: 0 })
      const asked = { ...me, memberEpoch: -1, topics: [topicOf('orders', 'note')] }
      expect(codesOf(await app.ask('OffsetCommit', asked, within(2, 10)))).to.deep.equal([0])
      const fetched = await app.ask('OffsetFetch', { ...asked, groups: [asked] }, within(1, 10))
      expect((fetched.groups[0] ?? fetched).topics[0]!.partitions[0]).to.include({
        committedOffset: 1,
        metadata: 'note',
      })
      expect(await described(app, groupId, within(0, 6))).to.include({ groupState: 'Stable', protocolData: 'range' })
      expect(codesOf(await admin.ask('OffsetDelete', asked))).to.deep.equal([86])
      await app.ask('LeaveGroup', { ...me, members: [{ ...me, reason: null }] }, within(0, 5))
      expect((await app.ask('ListGroups', {}, within(0, 5))).groups[0]).to.include({
        groupId,
        protocolType: 'consumer',
      })
      await admin.ask('DeleteGroups', { groupsNames: [groupId] }, within(0, 2))
      expect(await described(app, groupId, within(0, 6))).to.include({
        groupState: 'Dead',
        errorCode: version < 6 ? 0 : 69,
      })
    }
  })

  it('refuse groups outside the rights of a token', async () => {
    const groupId = 'payroll'
    const topics = [topicOf('orders')]
    await admin.ask('OffsetCommit', { groupId, topics })
    const answers = [
      await app.ask('FindCoordinator', { key: groupId }, 3),
      await app.ask('JoinGroup', joinOf(groupId)),
      await app.ask('SyncGroup', { groupId }),
      await app.ask('Heartbeat', { groupId }),
      await app.ask('LeaveGroup', { groupId }, 2),
      await app.ask('ConsumerGroupHeartbeat', { groupId }),
      await app.ask('OffsetFetch', { groupId, topics }, 7),
      await app.ask('OffsetDelete', { groupId, topics }),
      await described(app, groupId),
      (await app.ask('OffsetFetch', { groupId, topics }, 1)).topics[0]!.partitions[0]!,
      (await app.ask('OffsetCommit', { groupId, topics })).topics[0]!.partitions[0]!,
      (await app.ask('ConsumerGroupDescribe', { groupIds: [groupId] })).groups[0]!,
      (await app.ask('DeleteGroups', { groupsNames: ['shop'] })).results[0]!,
    ]
    for (const { errorCode } of answers) expect(errorNameOf(errorCode)).to.equal('GROUP_AUTHORIZATION_FAILED')
    expect(JSON.stringify(await app.ask('ListGroups'))).not.to.include(groupId)
  })

  it('give the empty name only to tokens for all groups', async () => {
    const asked = { groupId: '', topics: [topicOf('orders')] }
    expect(codesOf(await admin.ask('OffsetCommit', asked))).to.deep.equal([0])
    expect(codesOf(await app.ask('OffsetCommit', asked)).map(errorNameOf)).to.deep.equal(['GROUP_AUTHORIZATION_FAILED'])
    expect(await app.ask('OffsetFetch', asked, 7)).to.include({ errorCode: 30 })
    expect(await described(app, '')).to.include({ errorCode: 30 })
    expect((await app.ask('ListGroups')).groups.map(({ groupId }) => groupId)).not.to.include('')
  })

  it('keep a group that has lost its last member or offset, so that tools can delete it', async () => {
    const member = { groupId: 'left', memberId: 'm', rebalanceTimeoutMs: 1000, subscribedTopicNames: ['orders'] }
    for (const memberEpoch of [0, -1]) await admin.ask('ConsumerGroupHeartbeat', { ...member, memberEpoch })
    const asked = { groupId: 'cleared', topics: [topicOf('orders')] }
    await admin.ask('OffsetCommit', asked)
    await admin.ask('OffsetDelete', asked)
    const { results } = await admin.ask('DeleteGroups', { groupsNames: ['left', 'cleared'] })
    expect(results.map(({ errorCode }) => errorCode)).to.deep.equal([0, 0])
  })

  it("answer a commit from outside the group's generation as Kafka does", async () => {
    const commit = async (generationIdOrMemberEpoch: number, version: number) => {
      const asked = { groupId: 'outside', memberId: 'm', generationIdOrMemberEpoch, topics: [topicOf('orders')] }
      return errorNameOf(codesOf(await admin.ask('OffsetCommit', asked, version))[0]!)
    }
    expect([await commit(3, 8), await commit(3, 9)]).to.deep.equal(['ILLEGAL_GENERATION', 'GROUP_ID_NOT_FOUND'])
    expect(await commit(-1, 8)).to.equal('NONE')
    const member = { groupId: 'outside', memberId: 'm', rebalanceTimeoutMs: 1000, subscribedTopicNames: ['orders'] }
    await admin.ask('ConsumerGroupHeartbeat', member)
    expect(await commit(99, 9)).to.equal('STALE_MEMBER_EPOCH')
  })

  it('hide topics outside the rights of a token', async () => {
    const groupId = 'shop-shared'
    const topics = ['orders', 'secret', 'missing'].map((name) => topicOf(name))
    expect(codesOf(await admin.ask('OffsetCommit', { groupId, topics }, 9))).to.deep.equal([0, 0, 3])
    expect(codesOf(await app.ask('OffsetCommit', { groupId, topics }, 9))).to.deep.equal([0, 29, 29])
    expect(codesOf(await app.ask('OffsetCommit', { groupId, topics }, 10))).to.deep.equal([0, 100, 100])
    expect(codesOf(await admin.ask('OffsetFetch', { groupId, topics }, 7))).to.deep.equal([0, 0, 0])
    expect(codesOf(await app.ask('OffsetFetch', { groupId, topics }, 7))).to.deep.equal([0, 29, 29])
    expect((await app.ask('OffsetFetch', { groupId, topics: null }, 7)).topics).to.have.length(1)
    await admin.ask('JoinGroup', joinOf(groupId, encodeSubscription(['orders', 'secret'], [])))
    const [member] = (await described(app, groupId)).members
    expect(readSubscription(member!.memberMetadata)!.topics).to.deep.equal(['orders'])
  })

  it('remove a newcomer whose connection ends while it waits', async () => {
    const hasMembers = (count: number) => async () => (await described(app, 'shop-door')).members.length === count
    await app.ask('JoinGroup', joinOf('shop-door'))
    const newcomer = await loggedIn('app')
    newcomer.ask('JoinGroup', joinOf('shop-door')).catch(() => undefined)
    await until('it waits', hasMembers(2))
    newcomer.close()
    await until('it is gone', hasMembers(1))
  })

  it("show a classic group's partitions and lag to our own tools, and a mixed group to Kafka's", async () => {
    const groupId = 'shop-seen'
    await admin.produce('orders', batchOf(['a', 'b']))
    const { memberId, generationId } = await app.ask('JoinGroup', joinOf(groupId))
    await app.ask('SyncGroup', { groupId, memberId, generationId, assignments: [{ memberId, assignment }] })
    const client = await connect({ server: `127.0.0.1:${fixture.broker.port}`, token: tokens.app.token })
    const group = await client.admin().describeGroup(groupId)
    await client.close()
    expect(group).to.include({ kind: 'classic consumer', state: 'Stable', lagRecords: 2 })
    expect(group.partitions[0]).to.include({ topic: 'orders', memberId })
    await app.ask('ConsumerGroupHeartbeat', { groupId, rebalanceTimeoutMs: 1000, subscribedTopicNames: ['orders'] }, 0)
    const { members } = (await app.ask('ConsumerGroupDescribe', { groupIds: [groupId] })).groups[0]!
    expect(members.map(({ memberType }) => memberType)).to.deep.equal([0, 1])
    expect(members[0]!.assignment.topicPartitions[0]).to.deep.include({ topicName: 'orders', partitions: [0] })
    expect((await described(app, groupId)).members).to.have.length(2)
  })

  it('store a commit that is larger than a batch, and return each offset once', async () => {
    const asked = { groupId: 'shop-large', topics: [topicOf('orders', 'x'.repeat(4000), 600)] }
    expect(new Set(codesOf(await app.ask('OffsetCommit', asked)))).to.deep.equal(new Set([0]))
    expect(codesOf(await app.ask('OffsetFetch', asked, 7))).to.deep.equal([0])
  })

  it('refuse a commit that names a partition again and again', async () => {
    const codes = codesOf(
      await app.ask('OffsetCommit', { groupId: 'shop-again', topics: [topicOf('orders', '', 1002)] }),
    )
    expect(codes.slice(-2).map(errorNameOf)).to.deep.equal(['NONE', 'INVALID_REQUEST'])
  })

  it('limit the answer about many groups', async () => {
    const groups = Array.from({ length: 10 }, (_, number) => `wide-${number}`)
    for (const group of groups) await admin.ask('JoinGroup', joinOf(group, new Uint8Array(500_000)))
    const codes = (await admin.ask('DescribeGroups', { groups })).groups.map(({ errorCode }) => errorNameOf(errorCode))
    expect(codes.slice(-2)).to.deep.equal(['NONE', 'COORDINATOR_NOT_AVAILABLE'])
    for (const sizeBytes of [1_500_000, 3_000_000]) {
      const { errorCode } = await admin.ask('JoinGroup', joinOf('wider', new Uint8Array(sizeBytes)))
      expect(errorNameOf(errorCode)).to.equal('GROUP_MAX_SIZE_REACHED')
    }
  })
})
