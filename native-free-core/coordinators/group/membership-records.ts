/**
 * Members and their group as records of the log. group-loader.ts reads them.
 * Runs on: shard workers. Touches: nothing.
 */
import type { GroupRecord } from './group-records.js'
import type { Member } from './member.js'
import type { PartitionSet } from './partition-map.js'

/** What the log has of a group besides its members and offsets. */
export interface LoadedGroup {
  readonly epoch: number
  readonly targetEpoch: number
  readonly emptySinceMs: number
  readonly neverExpires: boolean
}

export function groupRecord(groupId: string, { epoch, emptySinceMs, neverExpires }: LoadedGroup): GroupRecord {
  const value = { epoch, metadataHash: 0n, emptySince: emptySinceMs, neverExpires }
  return { kind: 'group', key: { groupId }, value }
}

export function targetEpochRecord(groupId: string, { targetEpoch }: LoadedGroup): GroupRecord {
  return { kind: 'targetEpoch', key: { groupId }, value: { assignmentEpoch: targetEpoch, assignmentTimestamp: 0 } }
}

export function memberRecord(groupId: string, { id, facts }: Member): GroupRecord {
  const value = {
    instanceId: facts.instanceId === '' ? null : facts.instanceId,
    rackId: null,
    clientId: facts.clientName,
    clientHost: facts.address,
    subscribedTopicNames: [...facts.topics],
    subscribedTopicRegex: facts.pattern === '' ? null : facts.pattern,
    rebalanceTimeoutMs: facts.rebalanceTimeoutMs,
    serverAssignor: facts.assignor,
    classicMemberMetadata:
      facts.kind === 'classic'
        ? { sessionTimeoutMs: facts.sessionTimeoutMs, supportedProtocols: [...facts.protocols] }
        : null,
    isKafkaClient: facts.kind !== 'streambus',
    sessionTimeoutMs: facts.sessionTimeoutMs,
    leaseMs: facts.leaseMs,
    principal: facts.principal,
    labels: facts.labels.map(({ name, value: text }) => ({ name, value: text })),
    replacedMembers: [...facts.replaced],
    readableTopics: [...facts.readable.toStrings()],
  }
  return { kind: 'member', key: { groupId, memberId: id }, value }
}

export function targetRecord(groupId: string, { id, target }: Member): GroupRecord {
  const topicPartitions = target.rows().map(({ topicId, partitions }) => ({ topicId, partitions }))
  return { kind: 'target', key: { groupId, memberId: id }, value: { topicPartitions } }
}

export function assignmentRecord(groupId: string, member: Member): GroupRecord {
  const { id, epoch, previousEpoch, assigned, revoking } = member
  const rowsOf = (set: PartitionSet) =>
    set.rows().map(({ topicId, partitions, values }) => ({ topicId, partitions, assignmentEpochs: values }))
  const value = {
    memberEpoch: epoch,
    previousMemberEpoch: previousEpoch,
    // Kafka's states: stable, and unrevoked partitions.
    state: revoking.size > 0 ? 1 : 0,
    assignedPartitions: rowsOf(assigned),
    partitionsPendingRevocation: rowsOf(revoking),
  }
  return { kind: 'assignment', key: { groupId, memberId: id }, value }
}
