/**
 * ShareGroupHeartbeat and ShareGroupDescribe.
 * Runs on: Kafka worker. Touches: coordinators.
 */
import { queueLimits } from '#core/base/config/queue-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { shown } from '#core/coordinators/common/names.js'
import { refusals } from '#core/coordinators/group/refusals.js'
import { rowOf } from '#core/frontend/auth/authorize.js'
import * as kafka from '#core/wire/kafka/messages.generated.js'
import type { QueueDescription } from '#core/wire/protocol/queue-documents.js'
import { listenerApi, type ListenerCall } from '../api.js'
import { groupOperations, notAsked } from '../apis/authorized-operations.js'
import { type CoordinatorClient, forEachGroup } from '../groups/coordinator-client.js'
import { failureOf, success } from '../kafka-errors.js'

/** As in Kafka. Clients use a UUID. */
const memberIdCharacters = 36
const textCharacters = 249

export function checkMemberId(memberId: string): void {
  if (memberId.length > 0 && memberId.length <= memberIdCharacters) return
  const message = `the member's id has ${memberId.length} characters; use 1 to ${memberIdCharacters}`
  throw new StreamBusError('INVALID_REQUEST', message)
}

function checkHeartbeat({ broker, caller }: ListenerCall, request: kafka.ShareGroupHeartbeatRequest): void {
  const { groupId, memberId, memberEpoch, subscribedTopicNames } = request
  const { rights } = broker.services.admission
  const topics = subscribedTopicNames ?? []
  const invalid = (message: string) => new StreamBusError('INVALID_REQUEST', message)
  rights.enforce(caller, rowOf('GroupHeartbeat'), groupId)
  checkMemberId(memberId)
  if (groupId === '') throw invalid("the group's name is empty; set group.id")
  if (memberEpoch < -1) throw invalid(`the member's epoch is ${memberEpoch}; use -1 to leave`)
  if (memberEpoch === 0 && topics.length === 0) throw invalid('a new member names no topic; subscribe to one')
  if (topics.length > queueLimits.memberTopics) {
    throw refusals.tooMany("topics of a share group's member", queueLimits.memberTopics)
  }
  for (const name of topics) {
    if (name.length > textCharacters) throw invalid(`${shown(name)} is too long for the name of a topic`)
    // A subscription makes the broker read the topic for the group.
    if (memberEpoch >= 0) rights.enforce(caller, rowOf('Fetch'), name)
    rights.enforce(caller, rowOf('DescribeTopic'), name)
  }
}

export const shareGroupHeartbeat = listenerApi(kafka.shareGroupHeartbeatMessage, {
  note: 'Each member is assigned all partitions of its topics.',
  async handle(request, call) {
    const { groupId: group, memberId } = request
    try {
      checkHeartbeat(call, request)
      const { memberEpoch, heartbeatMs, assignment } = await call.broker.services.queues.heartbeat(call.caller, {
        group,
        memberId,
        memberEpoch: request.memberEpoch,
        clientId: call.caller.clientId,
        address: call.caller.remoteAddress,
        rackId: request.rackId,
        topics: request.subscribedTopicNames,
      })
      const topicPartitions = assignment?.map(({ topicId, partitions }) => ({ topicId, partitions: [...partitions] }))
      const assigned = topicPartitions === undefined ? null : { topicPartitions }
      return {
        throttleTimeMs: 0,
        ...success,
        memberId,
        memberEpoch,
        heartbeatIntervalMs: heartbeatMs,
        assignment: assigned,
      }
    } catch (error) {
      return { ...kafka.defaultShareGroupHeartbeatResponse(), ...failureOf(error, 'group') }
    }
  },
})

/** Describes a queue for a request about many groups, and counts the size of the answer. */
export async function describeQueue(
  { broker, caller }: ListenerCall,
  group: string,
  coordinator: CoordinatorClient,
): Promise<QueueDescription> {
  const queue = await broker.services.queues.admin.describe(caller, group)
  const { members, partitions, topics } = queue
  const memberBytes = 1000 + 4 * partitions.length + 2 * textCharacters * topics.length
  coordinator.answeredBytes += 50 * partitions.length + members.length * memberBytes
  return queue
}

function membersOf({ broker }: ListenerCall, queue: QueueDescription): kafka.ShareGroupDescribeResponseMember[] {
  const assigned = new Map<string, kafka.ShareGroupDescribeResponseTopicPartitions>()
  for (const { topic: topicName, partition, startOffset } of queue.partitions) {
    const topicId = broker.image().topicByName(topicName)?.topicId
    if (topicId === undefined || startOffset < 0) continue
    if (!assigned.has(topicName)) assigned.set(topicName, { topicId, topicName, partitions: [] })
    assigned.get(topicName)!.partitions.push(partition)
  }
  return queue.members.map(({ memberId, epoch, clientId, address, rackId, topics }) => ({
    memberId,
    rackId: rackId || null,
    memberEpoch: epoch,
    clientId,
    clientHost: `/${address}`,
    subscribedTopicNames: [...topics],
    assignment: { topicPartitions: topics.flatMap((name) => assigned.get(name) ?? []) },
  }))
}

export const shareGroupDescribe = listenerApi(kafka.shareGroupDescribeMessage, {
  note: "Also describes the queues of StreamBus's own clients, whose workers are no members.",
  async handle({ groupIds, includeAuthorizedOperations }, call) {
    const describe = async (
      groupId: string,
      coordinator: CoordinatorClient,
    ): Promise<kafka.ShareGroupDescribeResponseDescribedGroup> => {
      const queue = await describeQueue(call, groupId, coordinator)
      return {
        ...success,
        groupId,
        groupState: queue.workers > 0 ? 'Stable' : 'Empty',
        groupEpoch: queue.epoch,
        assignmentEpoch: queue.epoch,
        assignorName: 'simple',
        members: membersOf(call, queue),
        authorizedOperations: includeAuthorizedOperations ? groupOperations(call.caller.principal, groupId) : notAsked,
      }
    }
    const groups = await forEachGroup(call, groupIds, describe, (groupId, error) => ({
      ...kafka.defaultShareGroupDescribeResponseDescribedGroup(),
      groupId,
      ...failureOf(error, 'group'),
    }))
    return { throttleTimeMs: 0, groups }
  },
})
