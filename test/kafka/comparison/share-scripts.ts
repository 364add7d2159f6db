/**
 * Scripts for share groups: members, sessions, deliveries, settings and offsets.
 * Runs on: the test process. Touches: the player's broker.
 */
import { until } from '../../support/cluster-fixture.js'
import type { Player } from './player.js'
import { accept, type Acknowledged, configure, gap, reject, release, renew, ShareMember } from './share-member.js'
import { Topic } from './topic.js'

/** A group that starts at the earliest offset of a topic with these batches, and a member of it. */
async function queueOf(player: Player, counts: number[], settings: Record<string, string> = {}, name = 'jobs') {
  const topic = await Topic.create(player, name)
  const groupId = `${player.prefix}${name}`
  await configure(player, name, groupId, { 'share.auto.offset.reset': 'earliest', ...settings })
  for (const [index, count] of counts.entries()) await topic.produce(`${name} ${index}`, { count })
  const member = (memberId: string) => new ShareMember(topic, groupId, memberId)
  return { topic, groupId, member, first: await member('first').join() }
}

function describeOffsets(player: Player, title: string, groupId: string, topic?: Topic) {
  const topics = topic === undefined ? null : [{ topicName: topic.name, partitions: [0] }]
  return player.ask('DescribeShareGroupOffsets', title, { groups: [{ groupId, topics }] })
}

async function untilLag({ player, name }: Topic, groupId: string, lag: number): Promise<void> {
  const groups = [{ groupId, topics: [{ topicName: name, partitions: [0] }] }]
  await until(`the lag of ${groupId} is ${lag}`, async () => {
    const answer = await player.send('DescribeShareGroupOffsets', { groups })
    return answer!.groups[0]!.topics[0]?.partitions[0]?.lag === lag
  })
}

export async function shareMembers(player: Player): Promise<void> {
  const topic = await Topic.create(player, 'jobs', 2)
  const groupId = `${player.prefix}share`
  const first = new ShareMember(topic, groupId, 'first')
  const joining = { memberEpoch: 0, subscribedTopicNames: [topic.name] }
  const describe = (title: string, group = groupId) =>
    player.ask('ShareGroupDescribe', title, { groupIds: [group], includeAuthorizedOperations: true })
  await describe('unknown group')
  await first.beat('unknown group', { memberEpoch: 3 })
  await first.beat('leave an unknown group', { memberEpoch: -1 })
  await first.beat('empty name', { ...joining, groupId: '' })
  await first.beat('empty member id', { ...joining, memberId: '' })
  await first.beat('long member id', { ...joining, memberId: 'x'.repeat(37) })
  await first.beat('no subscription')
  await first.beat('empty subscription', { subscribedTopicNames: [] })
  await first.beat('epoch -2', { memberEpoch: -2 })
  await first.beat('unknown topic', {
    ...joining,
    groupId: `${groupId}-2`,
    subscribedTopicNames: [`${topic.name}-not`],
  })
  await first.join(2)
  await first.beat('unchanged')
  await first.beat('same subscription', { subscribedTopicNames: [topic.name] })
  await first.beat('future epoch', { memberEpoch: 99 })
  await first.beat('unknown member', { memberId: 'nobody' })
  await first.beat('unknown member leaves', { memberId: 'nobody', memberEpoch: -1 })
  await first.beat('rejoin', joining)
  await describe('stable')
  await player.ask('ListGroups', 'share groups', { typesFilter: ['share'], statesFilter: ['stable'] }, [5])
  await player.ask('ListGroups', 'all', {})
  await player.ask('DeleteGroups', 'with members', { groupsNames: [groupId] })
  await first.beat('leave', { memberEpoch: -1 })
  await describe('empty')
  await player.ask('DeleteGroups', 'empty', { groupsNames: [groupId] })
  await describe('deleted')
}

export async function shareNames(player: Player): Promise<void> {
  const { topic, groupId, first } = await queueOf(player, [])
  const protocols = [{ name: 'range', metadata: new Uint8Array() }]
  const timeouts = { sessionTimeoutMs: 60_000, rebalanceTimeoutMs: 60_000 }
  const member = { groupId, memberId: 'first' }
  const asConsumer = async (state: string): Promise<void> => {
    await player.ask('JoinGroup', state, { groupId, ...timeouts, protocolType: 'other', protocols })
    await player.ask('Heartbeat', state, member)
    await player.ask('SyncGroup', state, member)
    await player.ask('LeaveGroup', state, { ...member, members: [{ ...member, groupInstanceId: null, reason: null }] })
    const joining = { ...member, ...timeouts, subscribedTopicNames: [topic.name], topicPartitions: [] }
    await player.ask('ConsumerGroupHeartbeat', state, joining)
    await player.ask('OffsetCommit', state, { groupId, topics: topic.offsets(0) })
    await topic.fetchOffsets(state, groupId)
    await player.ask('OffsetDelete', state, { groupId, topics: topic.offsets(0) })
    await player.ask('DescribeGroups', state, { groups: [groupId] })
    await player.ask('ConsumerGroupDescribe', state, { groupIds: [groupId] })
  }
  await asConsumer('share group')
  await first.beat('leave', { memberEpoch: -1 })
  await asConsumer('empty share group')

  const other = `${player.prefix}consumers`
  const title = 'consumer group'
  await player.send('OffsetCommit', { groupId: other, topics: topic.offsets(0) })
  await first.beat(title, { groupId: other, memberEpoch: 0, subscribedTopicNames: [topic.name] })
  await player.ask('ShareGroupDescribe', title, { groupIds: [other] })
  await describeOffsets(player, title, other)
  const topics = [{ topicName: topic.name, partitions: [{ partitionIndex: 0, startOffset: 0 }] }]
  await player.ask('AlterShareGroupOffsets', title, { groupId: other, topics })
  await player.ask('DeleteShareGroupOffsets', title, { groupId: other, topics })
}

export async function shareSessions(player: Player): Promise<void> {
  const { topic, first } = await queueOf(player, [3])
  await first.fetch('no session', { shareSessionEpoch: 1 })
  await first.fetch('close no session', { shareSessionEpoch: -1 })
  await first.acknowledge('epoch 0', [])
  await first.acknowledge('no session', [], { shareSessionEpoch: 1 })
  await first.acknowledge('close no session', [], { shareSessionEpoch: -1 })
  await first.fetch('opens with acknowledgements', { acks: [[0, 0, accept]] })
  await first.fetch('no group', { groupId: null })
  await first.fetch('empty member id', { memberId: '' })
  await first.take('opens')
  await first.fetch('wrong epoch', { shareSessionEpoch: 7 })
  await first.acknowledge('wrong epoch', [], { shareSessionEpoch: 7 })
  await first.fetch('opens again', { shareSessionEpoch: 0 })
  await first.acknowledge('of the earlier session', [[0, 2, accept]])
  await topic.produce('more', { count: 2 })
  await first.take('names no partition', { topics: [] })
  await topic.produce('still more', { count: 2 })
  const forgottenTopicsData = [{ topicId: topic.topicId, partitions: [0] }]
  await first.fetch('forgets and acknowledges', { forgottenTopicsData, acks: [[3, 4, accept]] })
  await first.fetch('has no partition', { topics: [] })
  await first.fetch('no records wanted', { maxRecords: 0, maxBytes: 0, maxWaitMs: 0 })
  await first.take('adds it again')
  await first.fetch('closes', { shareSessionEpoch: -1, acks: [[5, 6, accept]] })
  await first.fetch('closed', { shareSessionEpoch: 1 })
  await first.fetch('unknown partition', { partitionIndex: 1 })
  await first.acknowledge('unknown partition', [[0, 0, accept]], { partitionIndex: 1 })
  await first.acknowledge('unknown topic', [[0, 0, accept]], { topicId: 'ab'.repeat(16) })
}

export async function shareAcknowledgements(player: Player): Promise<void> {
  const { topic, groupId, first, member } = await queueOf(player, [8])
  await first.take('all')
  const second = member('second')
  await second.fetch('all are locked')
  await second.acknowledge("another's record", [[0, 0, accept]])
  const cases: Record<string, Acknowledged[]> = {
    nothing: [],
    backwards: [[2, 1, accept]],
    'out of order': [
      [3, 3, accept],
      [1, 1, accept],
    ],
    'no type': [[1, 1]],
    'too few types': [[1, 3, accept, accept]],
    'unknown type': [[1, 1, 5]],
    'renewal without its flag': [[1, 1, renew]],
    'never delivered': [[20, 20, accept]],
    'partly delivered': [[7, 8, accept]],
    'each type': [[1, 4, accept, release, reject, gap]],
    'accepted twice': [[1, 1, accept]],
    'released before': [[2, 2, accept]],
    'one good, one bad': [
      [0, 0, accept],
      [2, 2, accept],
    ],
    'the good one': [[0, 0, accept]],
    'below the start': [[0, 1, release]],
  }
  for (const [title, acks] of Object.entries(cases)) await first.acknowledge(title, acks)
  await untilLag(topic, groupId, 4)
  await describeOffsets(player, 'some are done', groupId)
  const renewal = { isRenewAck: true, versions: [2] } as const
  await first.acknowledge('renewal', [[5, 6, renew, accept]], renewal)
  await first.acknowledge('renewal of a released record', [[2, 2, renew]], renewal)
  await first.fetch('renewal that wants records', { ...renewal, acks: [[5, 5, renew]] })
  const nothing = { maxWaitMs: 0, minBytes: 0, maxBytes: 0, maxRecords: 0 }
  await first.fetch('renewal', { ...renewal, ...nothing, acks: [[5, 5, renew]] })
  await configure(player, 'no renewals', groupId, { 'share.renew.acknowledge.enable': 'false' })
  await first.acknowledge('renewal that is switched off', [[5, 5, renew]], renewal)
  await second.take('the released record', { acks: [[5, 5, accept]] })
}

export async function shareDeliveries(player: Player): Promise<void> {
  const { topic, groupId, first, member } = await queueOf(player, [1], { 'share.delivery.count.limit': '6' })
  await first.take('first')
  await first.acknowledge('release', [[0, 0, release]])
  await first.take('after a release')
  await first.acknowledge('close', [], { shareSessionEpoch: -1 })
  await first.take('after a closed session')
  // When a group's last session drops, Kafka reloads its state, and may do so before it has stored this delivery.
  const second = await member('second').join()
  await second.fetch('another holds it')
  first.disconnect()
  await second.take('after a dropped connection')
  await second.beat('leave', { memberEpoch: -1 })
  await first.fetch('after its owner has left')
  await second.acknowledge('after leaving', [[0, 0, release]])
  await first.take('fifth')
  await first.acknowledge('fifth', [[0, 0, release]])
  await first.take('last')
  await first.acknowledge('last', [[0, 0, release]])
  await first.fetch('beyond the limit')
  await untilLag(topic, groupId, 0)
  await describeOffsets(player, 'beyond the limit', groupId)
}

export async function shareLocks(player: Player): Promise<void> {
  const settings = { 'share.record.lock.duration.ms': '1000', 'share.delivery.count.limit': '2' }
  const { topic, groupId, first, member } = await queueOf(player, [1], settings)
  await first.take('first')
  await configure(player, 'long locks', groupId, { 'share.record.lock.duration.ms': '60000' })
  const second = member('second')
  await second.take('after the lock has expired')
  await first.acknowledge('too late', [[0, 0, accept]])
  second.disconnect()
  await untilLag(topic, groupId, 0)
  await first.fetch('beyond the limit')
}

export async function shareSizes(player: Player): Promise<void> {
  const { first } = await queueOf(player, [4, 4, 4, 4])
  await first.take('finishes the batch', { maxRecords: 2 })
  await first.take('obeys the limit', { maxRecords: 3, shareAcquireMode: 1, versions: [2] })
  await first.take('the rest of the batch', { maxRecords: 1, shareAcquireMode: 1, versions: [2] })
  await first.take('one byte', { maxBytes: 1 })
  await first.take('the rest')
  const few = await queueOf(player, [50, 50, 50], { 'share.partition.max.record.locks': '100' }, 'few')
  await few.first.take('as many as there are locks')
  await few.first.fetch('no lock is free')
  await few.first.acknowledge('frees locks', [[0, 99, accept]])
  await few.first.take('locks are free')
}

export async function shareSettings(player: Player): Promise<void> {
  const resourceName = `${player.prefix}set`
  const cases = {
    'share.auto.offset.reset': ['earliest', 'by_duration:PT1H', 'by_duration:1h', 'none'],
    'share.isolation.level': ['read_committed', 'committed'],
    'share.record.lock.duration.ms': ['60000', '60001', '999', 'long'],
    'share.delivery.count.limit': ['10', '11', '0'],
    'share.partition.max.record.locks': ['4000', '4001', '0'],
    'share.renew.acknowledge.enable': ['false', 'no'],
    'share.session.timeout.ms': ['60000', '0'],
    'share.heartbeat.interval.ms': ['15000', '0'],
  }
  const describe = (title: string) =>
    player.ask('DescribeConfigs', title, {
      resources: [{ resourceType: 32, resourceName, configurationKeys: Object.keys(cases) }],
    })
  await describe('defaults')
  for (const [name, values] of Object.entries(cases)) {
    for (const value of values.reverse()) await configure(player, `${name}=${value}`, resourceName, { [name]: value })
  }
  await configure(player, 'assignments', `${resourceName}-2`, { 'share.assignment.interval.ms': '500' })
  await configure(player, 'unknown setting', resourceName, { 'share.colour': 'red' })
  await configure(player, 'empty name', '', { 'share.delivery.count.limit': '3' })
  await configure(player, 'delete', resourceName, { 'share.isolation.level': null })
  const configs = [{ name: 'share.delivery.count.limit', value: '3', configOperation: 0 }]
  const resources = [{ resourceType: 32, resourceName, configs }]
  await player.ask('IncrementalAlterConfigs', 'only validate', { resources, validateOnly: true })
  await describe('changed')
  await player.ask('ListConfigResources', 'groups', { resourceTypes: [32] }, [1])
  await player.ask('ListGroups', 'only settings', {})
  await player.ask('ShareGroupDescribe', 'only settings', { groupIds: [resourceName] })
  await player.ask('AlterConfigs', 'replace', { resources })
  await describe('replaced')
}

export async function shareOffsets(player: Player): Promise<void> {
  const topic = await Topic.create(player, 'jobs')
  const [unread, missing] = [await Topic.create(player, 'unread'), new Topic(player, 'missing')]
  const groupId = `${player.prefix}share`
  const alter = (title: string, startOffset: number, { name } = topic, partitionIndex = 0, group = groupId) =>
    player.ask('AlterShareGroupOffsets', title, {
      groupId: group,
      topics: [{ topicName: name, partitions: [{ partitionIndex, startOffset }] }],
    })
  const forget = (title: string, { name } = topic) =>
    player.ask('DeleteShareGroupOffsets', title, { groupId, topics: [{ topicName: name }] })
  await describeOffsets(player, 'unknown group', groupId)
  await describeOffsets(player, 'topic of an unknown group', groupId, topic)
  await forget('unknown group')
  await topic.produce('before the join', { count: 3 })
  const first = await new ShareMember(topic, groupId, 'first').join()
  await describeOffsets(player, 'before the first fetch', groupId)
  // Kafka answers this one as soon as it has chosen the start.
  await first.fetch('starts at the end', { minBytes: 0, maxWaitMs: 30_000 })
  await topic.produce('after the first fetch', { count: 2 })
  await first.take('the new records')
  await first.acknowledge('one', [[3, 3, accept]])
  await untilLag(topic, groupId, 1)
  await describeOffsets(player, 'after the first fetch', groupId)
  await describeOffsets(player, 'unread topic', groupId, unread)
  await describeOffsets(player, 'unknown topic', groupId, missing)
  await alter('with members', 0)
  await forget('with members')
  await first.acknowledge('close', [[4, 4, accept]], { shareSessionEpoch: -1 })
  first.disconnect()
  await first.beat('leave', { memberEpoch: -1 })
  await alter('unknown topic', 0, missing)
  await alter('unknown partition', 0, topic, 1)
  await alter('back', 1)
  await describeOffsets(player, 'after a reset', groupId)
  await forget('unread topic', unread)
  await forget('unknown topic', missing)
  await forget('one')
  await describeOffsets(player, 'after a deletion', groupId)
  const fresh = `${player.prefix}fresh`
  await alter('new group', 3, topic, 0, fresh)
  await player.ask('ShareGroupDescribe', 'made by a reset', { groupIds: [fresh] })
  await (await new ShareMember(topic, fresh, 'first').join()).take('after a reset')
}

export async function shareStarts(player: Player): Promise<void> {
  const { topic, groupId, first } = await queueOf(player, [2])
  await player.send('CreatePartitions', {
    topics: [{ name: topic.name, count: 2, assignments: null }],
    timeoutMs: 30_000,
  })
  await topic.produce('added partition', { count: 2 }, { at: { index: 1 } })
  await first.join(2)
  await first.take('added partition', { partitionIndex: 1 })

  await topic.produce('recent', { timestamps: [player.baseMs + 3_500_000] })
  await configure(player, 'by duration', `${groupId}-recent`, { 'share.auto.offset.reset': 'by_duration:PT30M' })
  await (await new ShareMember(topic, `${groupId}-recent`, 'first').join(2)).take('by duration')
}
