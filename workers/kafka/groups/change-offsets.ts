/**
 * OffsetCommit and OffsetDelete: both change a list of partitions, and answer with a code for each.
 * Runs on: Kafka worker. Touches: coordinators.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { kafkaMessageRows } from '#core/coordinators/common/kafka-messages.js'
import { textBytes } from '#core/coordinators/common/names.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { checkLogEnds } from '#core/frontend/admission/commit-rules.js'
import { rowOf } from '#core/frontend/auth/authorize.js'
import * as messages from '#core/wire/kafka/messages.generated.js'
import type { OffsetToCommit, PartitionProblem } from '#core/wire/protocol/codecs.generated.js'
import type { KafkaApi, KafkaCall } from '../api.js'
import { failureOf } from '../kafka-errors.js'
import { CoordinatorClient } from './coordinator-client.js'
import { memberCodeOf } from './membership.js'
import { type TopicName, topicOrCode } from './named-topic.js'

const { UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID, NON_EMPTY_GROUP, UNKNOWN_MEMBER_ID } = errorTable
const invalidCommitOffsetSize = 28
const groupSubscribedToTopic = 86
/** The size of the records in one slice. A larger request is split, so that each slice fits in the smallest journal. */
const smallSliceBytes = 64 * 1024
/** Kafka stores a commit of up to this size in one piece, and refuses a larger one. */
const commitSliceBytes = 1024 * 1024
const longestRetentionMs = 36_500 * 86_400_000

const commitCodes = new Map([
  [NON_EMPTY_GROUP.code, UNKNOWN_MEMBER_ID.code],
  [UNKNOWN_TOPIC_ID.code, UNKNOWN_TOPIC_OR_PARTITION.code],
  [errorTable.GROUP_MAX_SIZE_REACHED.code, invalidCommitOffsetSize],
])

export const commitCodeOf = (code: number): number => commitCodes.get(code) ?? code

interface AskedPartition {
  readonly partitionIndex: number
  readonly committedMetadata?: string | null
}

/** A partition of the request, and also its row in the response. */
type Change<Partition> = Partition & { readonly topicId: string; readonly partition: number; errorCode: number }

function refuse<Row extends { errorCode: number }>(change: Row, errorCode: number): Row {
  change.errorCode = errorCode
  return change
}

/** Refuses the partitions that the coordinator needn't see, and splits the rest into at least one slice. */
export function plan<Partition extends AskedPartition>(
  call: KafkaCall,
  group: string,
  asked: readonly (TopicName & { readonly partitions: Partition[] })[],
  sliceBytes = smallSliceBytes,
) {
  const groupBytes = textBytes(group)
  const slices: Change<Partition>[][] = [[]]
  let sizeBytes = 0
  const named = new Set<number>()
  let repeatCount = 0
  const topics = asked.map(({ name, topicId = '', partitions }) => {
    const topic = topicOrCode(call, { name, topicId }, 'read')
    const changes = partitions.map((one): Change<Partition> => {
      // A copy by spreading takes many times as long.
      const change = Object.assign(one, { topicId, partition: one.partitionIndex, errorCode: 0 })
      const textLength = one.committedMetadata?.length ?? 0
      if (typeof topic === 'number') return refuse(change, topic)
      const partitionId = topic.partitions[change.partition]?.partitionId
      if (partitionId === undefined) return refuse(change, UNKNOWN_TOPIC_OR_PARTITION.code)
      if (textLength > fixedLimits.offsetMetadataBytes) return refuse(change, errorTable.OFFSET_METADATA_TOO_LARGE.code)
      if (named.has(partitionId) && ++repeatCount > fixedLimits.kafkaRepeatedOffsets)
        return refuse(change, errorTable.INVALID_REQUEST.code)
      named.add(partitionId)
      if (sizeBytes >= sliceBytes) {
        slices.push([])
        sizeBytes = 0
      }
      sizeBytes += groupBytes + textBytes(one.committedMetadata ?? '') + topic.name.length + 50
      change.topicId = topic.topicId
      slices.at(-1)!.push(change)
      return change
    })
    return { name, topicId, partitions: changes }
  })
  const refused = topics.find(
    ({ partitions }) => partitions[0]?.errorCode === errorTable.TOPIC_AUTHORIZATION_FAILED.code,
  )
  if (refused !== undefined)
    call.broker.services.admission.rights.logRefusal(call.caller, rowOf('Subscribe'), refused.name)
  return { topics, slices }
}

/** As in Kafka, a missing right to the group or the transactional id replaces the codes of all partitions. */
export function refuseAll(topics: readonly { readonly partitions: Change<object>[] }[], code: number): void {
  const { GROUP_AUTHORIZATION_FAILED, TRANSACTIONAL_ID_AUTHORIZATION_FAILED } = errorTable
  if (code !== GROUP_AUTHORIZATION_FAILED.code && code !== TRANSACTIONAL_ID_AUTHORIZATION_FAILED.code) return
  // Earlier slices may have been stored, so those without a code are left to the caller.
  for (const { partitions } of topics) for (const change of partitions) change.errorCode &&= code
}

export function markProblems(
  slice: readonly Change<object>[],
  problems: readonly PartitionProblem[],
  codeOf: (code: number) => number,
): void {
  if (problems.length === 0) return
  const codes = new Map(problems.map(({ topicId, partition, code }) => [`${topicId}/${partition}`, codeOf(code)]))
  for (const change of slice) change.errorCode = codes.get(`${change.topicId}/${change.partition}`) ?? 0
}

export function offsetsOf(slice: readonly Change<messages.OffsetCommitRequestPartition>[]): OffsetToCommit[] {
  return slice.map(({ topicId, partition, committedOffset, committedLeaderEpoch, committedMetadata }) => ({
    topicId,
    partition,
    offset: committedOffset,
    leaderEpoch: committedLeaderEpoch,
    metadata: committedMetadata ?? '',
  }))
}

/** Kafka's codes for a commit that is refused as a whole. */
function refusalOfCommit(error: unknown, version: number, generation: number): number {
  const { errorCode } = failureOf(error, 'group')
  if (errorCode === errorTable.FENCED_MEMBER_EPOCH.code) return errorTable.STALE_MEMBER_EPOCH.code
  // Without a generation, only a share group's name is not found.
  const isOldMember = version < 9 && generation >= 0
  if (errorCode === errorTable.GROUP_ID_NOT_FOUND.code && isOldMember) return errorTable.ILLEGAL_GENERATION.code
  return commitCodeOf(errorCode)
}

export const offsetCommit: KafkaApi<messages.OffsetCommitRequest, messages.OffsetCommitResponse> = {
  message: messages.offsetCommitMessage,
  note: 'The retention time of versions 2 to 4 can only keep an offset longer than `offsetsRetentionMs`.',
  async handle(request, call) {
    const { groupId: group, memberId, generationIdOrMemberEpoch: memberEpoch } = request
    const instanceId = request.groupInstanceId ?? ''
    const retentionMs = Math.min(request.retentionTimeMs, longestRetentionMs)
    const coordinator = new CoordinatorClient(call, group)
    const closing = call.caller.commitsAs(group, memberId)
    if (closing !== undefined) await closing
    const { topics, slices } = plan(call, group, request.topics, commitSliceBytes)
    for (let slice = slices.shift(); slice !== undefined; slice = slices.shift()) {
      const asked = { instanceId, commit: { group, memberId, memberEpoch, offsets: offsetsOf(slice) } }
      try {
        const check = checkLogEnds(call.broker.services, 'kafka', asked.commit.offsets)
        if (check !== undefined) await check
        const { problems } = await (retentionMs > 0
          ? coordinator.ask('commitAndKeep', { ...asked, retentionMs })
          : coordinator.ask('commit', asked))
        markProblems(slice, problems, commitCodeOf)
      } catch (error) {
        const errorCode = refusalOfCommit(error, call.version, memberEpoch)
        refuseAll(topics, errorCode)
        // A shard with a small journal may have space for half of the slice.
        if (errorCode === invalidCommitOffsetSize && slice.length > 1) {
          slices.unshift(slice.slice(0, slice.length >> 1), slice.slice(slice.length >> 1))
        } else for (const change of [slice, ...slices.splice(0)].flat()) change.errorCode = errorCode
      }
    }
    return { throttleTimeMs: 0, topics }
  },
}

export const offsetDelete: KafkaApi<messages.OffsetDeleteRequest, messages.OffsetDeleteResponse> = {
  message: messages.offsetDeleteMessage,
  async handle({ groupId: group, topics: asked }, call) {
    const coordinator = new CoordinatorClient(call, group)
    const { topics, slices } = plan(call, group, asked)
    for (const partitions of slices) {
      try {
        const message = kafkaMessageRows.deleteOffsets
        const { problems } = await coordinator.administer('DeleteOffsets', message, { group, partitions })
        markProblems(partitions, problems, () => groupSubscribedToTopic)
      } catch (error) {
        return { throttleTimeMs: 0, errorCode: memberCodeOf(error), topics: [] }
      }
    }
    return { throttleTimeMs: 0, errorCode: 0, topics }
  },
}
