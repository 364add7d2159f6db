/**
 * Scripts for groups of both protocols, and their offsets.
 * Runs on: the test process. Touches: the player's broker.
 */
import { encodeAssignment, encodeSubscription } from '#core/wire/kafka/consumer-protocol.js'
import type * as kafka from '#core/wire/kafka/messages.generated.js'
import { until } from '../../support/cluster-fixture.js'
import type { Player, Versions } from './player.js'
import { Topic } from './topic.js'

export async function offsets(player: Player): Promise<void> {
  const topic = await Topic.create(player, 'read', 2)
  const missing = new Topic(player, 'missing')
  const groupId = `${player.prefix}alone`
  const find = (title: string, key: string, keyType = 0) =>
    player.ask('FindCoordinator', title, { key, coordinatorKeys: [key], keyType }, [Math.min(keyType, 1)])
  await find('group', groupId)
  await find('empty name', '')
  await find('transaction', groupId, 1)
  const commit = (title: string, fields: Partial<kafka.OffsetCommitRequest>) =>
    player.ask('OffsetCommit', title, { groupId, topics: topic.offsets(3), ...fields })
  await topic.fetchOffsets('unknown group', groupId)
  await commit('generation of an unknown group', { generationIdOrMemberEpoch: 3, memberId: 'nobody' })
  const cases = {
    first: topic.offsets(player.random.below(1e9), { committedMetadata: 'é' }),
    'null metadata': topic.offsets(1, { committedMetadata: null }),
    negative: topic.offsets(-2),
    'longest metadata': topic.offsets(2, { committedMetadata: 'x'.repeat(4096) }),
    'too much metadata': topic.offsets(3, { committedMetadata: 'x'.repeat(4097) }),
    'unknown partition': topic.offsets(4, { partitionIndex: 2 }),
    'known and unknown topic': [...missing.offsets(5), ...topic.offsets(5)],
    nothing: [],
  }
  for (const [title, topics] of Object.entries(cases)) {
    await commit(title, { topics })
    await topic.fetchOffsets(title, groupId)
  }
  await commit('unknown member', { generationIdOrMemberEpoch: 3, memberId: 'nobody' })
  await topic.fetchOffsets('all topics', groupId, { topics: null, versions: [2] })
  await missing.fetchOffsets('unknown topic', groupId)
  for (const [title, name] of Object.entries({
    'odd name': `${groupId} é\n/`,
    'long name': groupId.padEnd(300, 'x'),
  })) {
    await commit(title, { groupId: name })
    await topic.fetchOffsets(title, name)
  }
  await player.ask('DescribeGroups', 'without members', { groups: [groupId], includeAuthorizedOperations: true })
  await player.ask('ListGroups', 'without members', {})

  const forget = (title: string, group: string, { name } = topic, partitionIndex = 0) =>
    player.ask('OffsetDelete', title, { groupId: group, topics: [{ name, partitions: [{ partitionIndex }] }] })
  await commit('second partition', { topics: topic.offsets(8, { partitionIndex: 1 }) })
  await forget('one', groupId)
  await forget('again', groupId)
  await forget('unknown partition', groupId, topic, 2)
  await forget('unknown topic', groupId, missing)
  await forget('unknown group', `${groupId}-not`)
  await topic.fetchOffsets('after a deletion', groupId)
  await player.ask('DeleteGroups', 'known and unknown', { groupsNames: [groupId, `${groupId}-not`] })
  await topic.fetchOffsets('deleted group', groupId)
  await player.ask('DescribeGroups', 'deleted group', { groups: [groupId] })
  await commit('empty name', { groupId: '' })
  await topic.fetchOffsets('empty name', '')
}

export async function classicGroups(player: Player): Promise<void> {
  const topic = await Topic.create(player, 'shared', 2)
  const groupId = `${player.prefix}classic`
  const protocols = [{ name: 'range', metadata: encodeSubscription([topic.name], []) }]
  const usual = { groupId, sessionTimeoutMs: 60_000, rebalanceTimeoutMs: 60_000, protocolType: 'consumer', protocols }
  const join = (title: string, fields: Partial<kafka.JoinGroupRequest> = {}, versions?: Versions) =>
    player.ask('JoinGroup', title, { ...usual, ...fields }, versions)
  const share = (memberId: string, ...partitions: number[]) => ({
    memberId,
    assignment: encodeAssignment([{ topic: topic.name, partitions }]),
  })
  const describe = (title: string) => player.ask('DescribeGroups', title, { groups: [groupId] })
  const leave = (title: string, memberId: string, group = groupId) =>
    player.ask('LeaveGroup', title, {
      groupId: group,
      memberId,
      members: [{ memberId, groupInstanceId: null, reason: null }],
    })
  const chosen = { groupId, protocolType: 'consumer', protocolName: 'range' }
  const nobody = { ...chosen, memberId: 'nobody', generationId: 1 }
  // While it loads the group's partition, Kafka answers every heartbeat with success.
  await player.send('DescribeGroups', { groups: [groupId] })
  await player.ask('Heartbeat', 'unknown group', nobody)
  await player.ask('SyncGroup', 'unknown group', nobody)
  await leave('unknown group', 'nobody')
  await join('unknown member of an unknown group', { memberId: 'nobody' })
  await join('empty name', { groupId: '' })
  await join('short session', { sessionTimeoutMs: 10 })
  await join('long session', { sessionTimeoutMs: 1_800_001 })
  await join('no protocols', { groupId: `bare-${groupId}`, protocols: [] })
  await join('without an id', { groupId: `new-${groupId}` }, [4])

  // Up to version 3, Kafka too admits a member at its first request.
  const { memberId, generationId } = await join('first', {}, [0, 3])
  const first = { ...chosen, memberId, generationId }
  const commit = (title: string, fields: Partial<typeof first> = {}) => {
    const member = { ...first, ...fields }
    return player.ask('OffsetCommit', title, {
      ...member,
      generationIdOrMemberEpoch: member.generationId,
      topics: topic.offsets(1),
    })
  }
  await describe('before the assignment')
  await player.ask('Heartbeat', 'before the assignment', first)
  await commit('before the assignment')
  await player.ask('SyncGroup', 'other protocol', { ...first, protocolName: 'sticky' }, [5])
  await player.ask('SyncGroup', 'first', { ...first, assignments: [share(memberId, 0, 1)] })
  await player.ask('SyncGroup', 'again', first)
  await describe('stable')
  for (const [title, fields] of Object.entries({
    member: {},
    'wrong generation': { generationId: 9 },
    'unknown member': nobody,
    outsider: { memberId: '', generationId: -1 },
  })) {
    await player.ask('Heartbeat', title, { ...first, ...fields })
    await player.ask('SyncGroup', title, { ...first, ...fields })
    await commit(title, fields)
  }
  await join('unknown member', { memberId: 'nobody' })
  await join('other type', { protocolType: 'connect' }, [0, 3])
  await join('other assignor', { protocols: [{ ...protocols[0]!, name: 'sticky' }] }, [0, 3])
  await player.ask('DeleteGroups', 'with members', { groupsNames: [groupId] })
  await player.ask('OffsetDelete', 'subscribed', { groupId, topics: topic.offsets(0) })
  await player.ask('ConsumerGroupDescribe', 'classic group', { groupIds: [groupId] })

  const joining = join('second', {}, [0, 3])
  await until('the group rebalances', async () => (await player.send('Heartbeat', first))!.errorCode !== 0)
  await player.ask('Heartbeat', 'during a rebalance', first)
  await commit('during a rebalance')
  await player.ask('SyncGroup', 'during a rebalance', first)
  const rejoining = player.send('JoinGroup', { ...usual, memberId })
  const second = await joining
  await rejoining
  const next = { ...chosen, generationId: second.generationId }
  await player.ask('SyncGroup', 'leader of two', {
    ...next,
    memberId,
    assignments: [share(memberId, 0), share(second.memberId, 1)],
  })
  await player.ask('SyncGroup', 'follower', { ...next, memberId: second.memberId })
  await join('follower, unchanged', { memberId: second.memberId })
  await describe('two members')
  await leave('unknown member', 'nobody')
  await leave('second', second.memberId)
  await join('alone again', { memberId })
  await leave('first', memberId)
  await describe('empty')
  await player.ask('ListGroups', 'empty classic groups', { statesFilter: ['empty'], typesFilter: ['Classic'] }, [5])
}

export async function staticMembers(player: Player): Promise<void> {
  const groupId = `${player.prefix}static`
  const instance = { groupId, groupInstanceId: 'one' }
  const protocols = [{ name: 'default', metadata: player.random.bytes(9) }]
  const request = {
    ...instance,
    sessionTimeoutMs: 60_000,
    rebalanceTimeoutMs: 60_000,
    protocolType: 'connect',
    protocols,
  }
  const { memberId, generationId } = await player.ask('JoinGroup', 'first', request, [5])
  const old = { ...instance, protocolType: 'connect', protocolName: 'default', memberId, generationId }
  await player.ask(
    'SyncGroup',
    'first',
    { ...old, assignments: [{ memberId, assignment: player.random.bytes(9) }] },
    [3],
  )
  const successor = await player.ask('JoinGroup', 'successor', request, [5])
  await player.ask('SyncGroup', 'successor', { ...old, memberId: successor.memberId }, [3])
  await player.ask('Heartbeat', 'replaced', old, [3])
  await player.ask('JoinGroup', 'replaced', { ...request, memberId }, [5])
  await player.ask('DescribeGroups', 'one member', { groups: [groupId] })
  await player.ask('ListGroups', 'stable', { statesFilter: ['Stable'] })
  for (const [title, id, groupInstanceId] of [
    ['replaced', memberId, 'one'],
    ['unknown instance', '', 'two'],
    ['by instance', '', 'one'],
  ] as const) {
    await player.ask('LeaveGroup', title, { groupId, members: [{ memberId: id, groupInstanceId, reason: null }] }, [3])
  }
}

export async function consumerGroups(player: Player): Promise<void> {
  const topic = await Topic.create(player, 'shared', 2)
  const groupId = `${player.prefix}consumer`
  const member = { groupId, memberId: 'first' }
  const joining = {
    memberEpoch: 0,
    rebalanceTimeoutMs: 60_000,
    subscribedTopicNames: [topic.name],
    topicPartitions: [],
  }
  const beat = (title: string, fields: Partial<kafka.ConsumerGroupHeartbeatRequest>, versions?: Versions) =>
    player.ask('ConsumerGroupHeartbeat', title, { ...member, ...fields }, versions)
  const describe = (title: string) => player.ask('ConsumerGroupDescribe', title, { groupIds: [groupId] })
  await describe('unknown group')
  await beat('unknown group', { memberEpoch: 3 })
  await beat('empty name', { ...joining, groupId: '' })
  await beat('no member id', { ...joining, groupId: `nameless-${groupId}`, memberId: '' }, [1])
  await beat('no subscription', { ...joining, subscribedTopicNames: null })
  await beat('no timeout', { ...joining, rebalanceTimeoutMs: -1 })
  await beat('unknown assignor', { ...joining, serverAssignor: 'fair' })
  await beat('bad pattern', { ...joining, groupId: `pattern-${groupId}`, subscribedTopicRegex: '(' }, [1])
  const { memberEpoch } = await beat('join', joining)
  await beat('acknowledge', { memberEpoch, topicPartitions: [{ topicId: topic.topicId, partitions: [0, 1] }] })
  await beat('unchanged', { memberEpoch })
  await describe('stable')
  await player.ask('DescribeGroups', 'consumer group', { groups: [groupId] })
  await player.ask('ListGroups', 'consumer groups', { typesFilter: ['consumer'] }, [5])
  for (const [title, fields] of Object.entries({
    member: {},
    'future epoch': { generationIdOrMemberEpoch: 9 },
    'unknown member': { memberId: 'nobody' },
  })) {
    const asked = { ...member, generationIdOrMemberEpoch: memberEpoch, ...fields }
    await player.ask('OffsetCommit', title, { ...asked, topics: topic.offsets(1) }, [9])
    const groups = [{ ...asked, memberEpoch: asked.generationIdOrMemberEpoch, topics: null }]
    await player.ask('OffsetFetch', title, { groups }, [9])
  }
  await player.ask('DeleteGroups', 'with members', { groupsNames: [groupId] })
  await beat('unknown member', { memberId: 'nobody', memberEpoch })
  await beat('leave', { memberEpoch: -1 })
  await describe('empty')
  const instance = { ...joining, instanceId: 'one' }
  await beat('static member', instance)
  await beat('instance in use', { ...instance, memberId: 'second' })
  await beat('static member pauses', { instanceId: 'one', memberEpoch: -2 })
  await beat('successor', { ...instance, memberId: 'second' })
  await beat('future epoch', { memberId: 'second', memberEpoch: 99 })
}
