/**
 * The APIs of members: four for the classic protocol, and one for KIP-848.
 * Runs on: Kafka worker. Touches: coordinators.
 */
import { randomUUID } from 'node:crypto'
import { errorTable } from '#core/base/errors/error-table.js'
import { noBytes } from '#core/wire/kafka/kafka-wire.js'
import * as messages from '#core/wire/kafka/messages.generated.js'
import type { KafkaApi } from '../api.js'
import { failureOf, success } from '../kafka-errors.js'
import { CoordinatorClient, isAuthorized, retryUntilAnswered } from './coordinator-client.js'

type Named = Pick<messages.HeartbeatRequest, 'groupId' | 'memberId' | 'groupInstanceId'>

const nameOf = ({ groupId, memberId, groupInstanceId }: Named) => ({
  group: groupId,
  memberId,
  instanceId: groupInstanceId ?? '',
})

/** Uses Kafka's format. Assignors order members by their ids, so the prefix matters. */
const newMemberId = (prefix: string): string => `${prefix.slice(0, 60).replace(/[\ud800-\udbff]$/, '')}-${randomUUID()}`

/** Only ConsumerGroupHeartbeat may return FENCED_MEMBER_EPOCH. */
export function memberCodeOf(error: unknown): number {
  const { errorCode } = failureOf(error, 'group')
  return errorCode === errorTable.FENCED_MEMBER_EPOCH.code ? errorTable.UNKNOWN_MEMBER_ID.code : errorCode
}

export const joinGroup: KafkaApi<messages.JoinGroupRequest, messages.JoinGroupResponse> = {
  message: messages.joinGroupMessage,
  note: 'A new member gets its id without a second request, and by default a new group starts without a delay.',
  async handle(request, call) {
    const { sessionTimeoutMs, protocolType, protocols } = request
    const coordinator = new CoordinatorClient(call, request.groupId)
    const isNew = request.memberId === ''
    const memberId = request.memberId || newMemberId(request.groupInstanceId ?? call.clientId)
    const name = { ...nameOf(request), memberId }
    const rebalanceTimeoutMs = request.rebalanceTimeoutMs < 0 ? sessionTimeoutMs : request.rebalanceTimeoutMs
    const join = {
      ...name,
      clientName: call.clientId,
      sessionTimeoutMs,
      rebalanceTimeoutMs,
      protocolType,
      protocols,
    }
    try {
      const { generation, protocol, leader, isAssigned, members } = await retryUntilAnswered(call, (isRepeat) =>
        coordinator.ask('classicJoin', { ...join, isNew: isNew && !isRepeat, isRepeat }),
      )
      const skipAssignment = isAssigned && leader === memberId
      // Older clients can't skip the assignment, so a leader that has restarted must not learn that it leads.
      const isHidden = skipAssignment && call.version < 9
      return {
        throttleTimeMs: 0,
        errorCode: 0,
        generationId: generation,
        protocolType,
        protocolName: protocol,
        leader: isHidden ? '' : leader,
        skipAssignment,
        memberId,
        members: isHidden ? [] : members.map((one) => ({ ...one, groupInstanceId: one.instanceId || null })),
      }
    } catch (error) {
      // The client will never learn this id, so the group must not wait for it.
      if (isNew && name.instanceId === '' && isAuthorized(call, 'read', 'group', name.group)) {
        await coordinator.ask('removeMember', { ...name, mayRemoveOthers: false }).catch(() => undefined)
      }
      const refused = { ...messages.defaultJoinGroupResponse(), protocolName: call.version < 7 ? '' : null }
      const code = memberCodeOf(error)
      // A join creates its group, unless a share group has the name.
      const errorCode = code === errorTable.GROUP_ID_NOT_FOUND.code ? errorTable.INCONSISTENT_GROUP_PROTOCOL.code : code
      return { ...refused, errorCode, memberId: request.memberId }
    }
  },
}

export const syncGroup: KafkaApi<messages.SyncGroupRequest, messages.SyncGroupResponse> = {
  message: messages.syncGroupMessage,
  async handle(request, call) {
    const coordinator = new CoordinatorClient(call, request.groupId)
    const sync = { ...request, ...nameOf(request), generation: request.generationId, protocol: request.protocolName }
    try {
      const answer = await retryUntilAnswered(call, (isRepeat) => coordinator.ask('classicSync', { ...sync, isRepeat }))
      return { throttleTimeMs: 0, errorCode: 0, ...answer, protocolName: answer.protocol }
    } catch (error) {
      return {
        throttleTimeMs: 0,
        errorCode: memberCodeOf(error),
        protocolType: null,
        protocolName: null,
        assignment: noBytes,
      }
    }
  },
}

export const heartbeat: KafkaApi<messages.HeartbeatRequest, messages.HeartbeatResponse> = {
  message: messages.heartbeatMessage,
  async handle(request, call) {
    const errorCode = await new CoordinatorClient(call, request.groupId)
      .ask('classicHeartbeat', { ...nameOf(request), generation: request.generationId })
      .then(({ mustRejoin }) => (mustRejoin ? errorTable.REBALANCE_IN_PROGRESS.code : 0), memberCodeOf)
    return { throttleTimeMs: 0, errorCode }
  },
}

/** Any other error concerns the whole group. */
const codesOfOneMember = new Set([0, errorTable.UNKNOWN_MEMBER_ID.code, errorTable.FENCED_INSTANCE_ID.code])

export const leaveGroup: KafkaApi<messages.LeaveGroupRequest, messages.LeaveGroupResponse> = {
  message: messages.leaveGroupMessage,
  note: "Removing another principal's member takes the right to delete the group.",
  async handle({ groupId, memberId, members: named }, call) {
    const coordinator = new CoordinatorClient(call, groupId)
    const isBatch = call.version >= 3
    const members: messages.LeaveGroupResponseMemberResponse[] = []
    for (const member of isBatch ? named : [{ memberId, groupInstanceId: null }]) {
      const asked = {
        ...nameOf({ groupId, ...member }),
        mayRemoveOthers: isAuthorized(call, 'delete', 'group', groupId),
      }
      const errorCode = await coordinator.ask('removeMember', asked).then(() => 0, memberCodeOf)
      if (!isBatch || !codesOfOneMember.has(errorCode)) return { throttleTimeMs: 0, errorCode, members: [] }
      members.push({ ...member, errorCode })
      if (call.caller.isClosed) break
    }
    return { throttleTimeMs: 0, errorCode: 0, members }
  },
}

export const consumerGroupHeartbeat: KafkaApi<
  messages.ConsumerGroupHeartbeatRequest,
  messages.ConsumerGroupHeartbeatResponse
> = {
  message: messages.consumerGroupHeartbeatMessage,
  note: 'The assignors `uniform` and `range`. They ignore racks.',
  async handle(request, call) {
    // In version 0, the broker chooses the id.
    const memberId = request.memberId || randomUUID()
    try {
      const { memberEpoch, heartbeatMs, assigned } = await new CoordinatorClient(call, request.groupId).ask(
        'consumerHeartbeat',
        {
          group: request.groupId,
          memberId,
          instanceId: request.instanceId ?? '',
          memberEpoch: request.memberEpoch,
          clientName: call.clientId,
          rebalanceTimeoutMs: request.rebalanceTimeoutMs < 0 ? null : request.rebalanceTimeoutMs,
          topics: request.subscribedTopicNames,
          pattern: request.subscribedTopicRegex,
          assignor: request.serverAssignor,
          owned: request.topicPartitions,
        },
      )
      const assignment = assigned && {
        topicPartitions: assigned.map((row) => ({ ...row, partitions: [...row.partitions] })),
      }
      return { throttleTimeMs: 0, ...success, memberId, memberEpoch, heartbeatIntervalMs: heartbeatMs, assignment }
    } catch (error) {
      return { ...messages.defaultConsumerGroupHeartbeatResponse(), ...failureOf(error, 'group') }
    }
  },
}
