/**
 * The messages with which the group coordinator refuses requests. Each names the value, and the error table has the
 * remedy.
 * Runs on: shard workers. Touches: nothing.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import { shown, textBytes } from '../common/names.js'
import { type ErrorName, errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'

/**
 * Why one partition of a request is refused. It is not an Error, because a request may have thousands of them, and each
 * Error would capture a stack trace.
 */
export interface Problem {
  readonly code: number
  readonly message: string
}

function problem(name: ErrorName, message: string): Problem {
  return { code: errorTable[name].code, message }
}

const budgetExceeded = (limit: number): string =>
  `bytes of groups on this shard: at most ${limit}, and half of that for one principal`

export const refusals = {
  groupName: (group: string): StreamBusError =>
    new StreamBusError('INVALID_GROUP_ID', `the group name ${shown(group)} has ${textBytes(group)} bytes`),

  unknownGroup: (group: string): StreamBusError =>
    new StreamBusError('GROUP_ID_NOT_FOUND', `there is no group ${shown(group)}`),

  isQueue: (group: string): StreamBusError =>
    new StreamBusError('GROUP_ID_NOT_FOUND', `${shown(group)} is a queue or share group, not a consumer group`, {
      remedy: 'See `streambus queue describe`, or choose another name for the consumer group.',
    }),

  groupInUse: (group: string, members: number): StreamBusError =>
    new StreamBusError('NON_EMPTY_GROUP', `group ${shown(group)} has ${members} member${members === 1 ? '' : 's'}`),

  unknownMember: (group: string, memberId: string): StreamBusError =>
    new StreamBusError('UNKNOWN_MEMBER_ID', `group ${shown(group)} has no member ${shown(memberId)}`),

  fencedMember: (group: string, memberId: string, epoch: number, current: number): StreamBusError =>
    new StreamBusError(
      'FENCED_MEMBER_EPOCH',
      `member ${shown(memberId)} of group ${shown(group)} has epoch ${current}, not ${epoch}`,
    ),

  fencedInstance: (group: string, instanceId: string): StreamBusError =>
    new StreamBusError(
      'FENCED_INSTANCE_ID',
      `a newer member of group ${shown(group)} has taken over the instance id ${shown(instanceId)}`,
    ),

  instanceInUse: (group: string, instanceId: string): StreamBusError =>
    new StreamBusError(
      'UNRELEASED_INSTANCE_ID',
      `a member of group ${shown(group)} still uses the instance id ${shown(instanceId)}`,
    ),

  generation: (group: string, generation: number, current: number): StreamBusError =>
    new StreamBusError('ILLEGAL_GENERATION', `group ${shown(group)} has generation ${current}, not ${generation}`),

  rebalancing: (group: string): StreamBusError =>
    new StreamBusError('REBALANCE_IN_PROGRESS', `group ${shown(group)} is rebalancing`),

  protocol: (group: string, reason: string): StreamBusError =>
    new StreamBusError('INCONSISTENT_GROUP_PROTOCOL', `the member doesn't fit into group ${shown(group)}: ${reason}`),

  noCommonProtocol: (group: string): StreamBusError =>
    refusals.protocol(group, 'it offers no protocol that all other members support'),

  forbiddenTopic: (topic: string): StreamBusError =>
    new StreamBusError('TOPIC_AUTHORIZATION_FAILED', `the member may not read topic ${shown(topic)}`),

  notClassicOwner: (): Problem => problem('REBALANCE_IN_PROGRESS', 'the partition has moved to another member'),

  otherPrincipal: (group: string, memberId: string): StreamBusError =>
    new StreamBusError('GROUP_AUTHORIZATION_FAILED', `member ${shown(memberId)} of group ${shown(group)} is another's`),

  instanceOfOther: (group: string, instanceId: string): StreamBusError =>
    new StreamBusError(
      'GROUP_AUTHORIZATION_FAILED',
      `the instance id ${shown(instanceId)} of group ${shown(group)} belongs to another principal`,
    ),

  lostRights: (group: string, memberId: string): StreamBusError =>
    new StreamBusError(
      'FENCED_MEMBER_EPOCH',
      `member ${shown(memberId)} of group ${shown(group)} has a topic that its principal may no longer read`,
    ),

  noProgress: (group: string, memberId: string, idleMs: number, leaseMs: number): StreamBusError =>
    new StreamBusError(
      'FENCED_MEMBER_EPOCH',
      `the program of member ${shown(memberId)} of group ${shown(group)} made no progress for ${idleMs} ms; ` +
        `its lease is ${leaseMs} ms`,
    ),

  beingDeleted: (group: string): StreamBusError =>
    new StreamBusError('COORDINATOR_NOT_AVAILABLE', `group ${shown(group)} is being deleted`),

  budgetExceeded: (limit: number): Problem => problem('GROUP_MAX_SIZE_REACHED', budgetExceeded(limit)),

  budgetExceededForMember: (limit: number): StreamBusError =>
    new StreamBusError('GROUP_MAX_SIZE_REACHED', budgetExceeded(limit)),

  topicInUse: (group: string): Problem => problem('NON_EMPTY_GROUP', `members of group ${shown(group)} read the topic`),

  tooMany: (what: string, limit: number): StreamBusError =>
    new StreamBusError('GROUP_MAX_SIZE_REACHED', `${what}: at most ${limit}`),

  unknownAssignor: (assignor: string): StreamBusError =>
    new StreamBusError('UNSUPPORTED_ASSIGNOR', `the assignor is ${shown(assignor)}; expected uniform or range`),

  pattern: (pattern: string, reason: string): StreamBusError =>
    new StreamBusError('INVALID_REGULAR_EXPRESSION', `the pattern ${shown(pattern)} can't be used: ${reason}`),

  manyPatterns: (): StreamBusError =>
    new StreamBusError('COORDINATOR_NOT_AVAILABLE', 'many new patterns of topic names came at once'),

  notOwner: (epoch: number): Problem =>
    problem('STALE_MEMBER_EPOCH', `the member does not own the partition with epoch ${epoch}`),

  notRestoring: (): Problem => problem('NOT_CONTROLLER', 'the topic is not being restored'),

  metadata: (length: number, limit: number): Problem =>
    problem('OFFSET_METADATA_TOO_LARGE', `the text with the offset has ${length} bytes; at most ${limit}`),

  groupMetadata: (length: number, limit: number): Problem =>
    problem(
      'OFFSET_METADATA_TOO_LARGE',
      `the texts with the group's offsets would have ${length} characters; at most ${limit}`,
    ),

  unknownPartition: (topicId: Uuid, partition: number): Problem =>
    problem('UNKNOWN_TOPIC_ID', `there is no partition ${partition} of topic id ${topicId}`),

  negativeOffset: (offset: number): Problem => problem('OFFSET_OUT_OF_RANGE', `the offset is ${offset}; use 0 or more`),
} as const
