/**
 * DescribeShareGroupOffsets, AlterShareGroupOffsets and DeleteShareGroupOffsets.
 * Runs on: Kafka worker. Touches: coordinators.
 */
import { queueLimits } from '#core/base/config/queue-limits.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { refusals } from '#core/coordinators/group/refusals.js'
import type { Asked } from '#core/coordinators/share/messages.js'
import { rowOf } from '#core/frontend/auth/authorize.js'
import { zeroUuid } from '#core/wire/kafka/kafka-wire.js'
import * as kafka from '#core/wire/kafka/messages.generated.js'
import type { QueuePartition } from '#core/wire/protocol/queue-documents.js'
import { listenerApi, type ListenerCall } from '../api.js'
import { distinct, findTopic, noSuchPartition, unknownTopic } from '../apis/lookup.js'
import { type CoordinatorClient, forEachGroup } from '../groups/coordinator-client.js'
import { failureOf, type KafkaOutcome, success } from '../kafka-errors.js'
import { describeQueue } from './share-members.js'

type AskedTopic = kafka.DescribeShareGroupOffsetsRequestTopic

const [describeRow, fetchRow] = [rowOf('DescribeTopic'), rowOf('Fetch')]
const forbidden = { errorCode: errorTable.TOPIC_AUTHORIZATION_FAILED.code, errorMessage: null }

const outcomeOf = (code: number): KafkaOutcome => (code === unknownTopic ? noSuchPartition : forbidden)

/** As in Kafka, a group or topic that doesn't exist has no offsets, and that is no error. */
function offsetsOf(call: ListenerCall, known: readonly QueuePartition[], named: readonly AskedTopic[] | null) {
  const byTopic = new Map<string, Map<number, QueuePartition>>()
  for (const one of known) byTopic.set(one.topic, (byTopic.get(one.topic) ?? new Map()).set(one.partition, one))
  const asked = named ?? Array.from(byTopic, ([topicName, own]) => ({ topicName, partitions: [...own.keys()] }))
  return asked.map(({ topicName, partitions }): kafka.DescribeShareGroupOffsetsResponseTopic => {
    const topic = findTopic(call, describeRow, topicName)
    return {
      topicName,
      topicId: typeof topic === 'number' ? zeroUuid : topic.topicId,
      partitions: partitions.map((partitionIndex) => {
        const one = byTopic.get(topicName)?.get(partitionIndex)
        const startOffset = one?.startOffset ?? -1
        const lag = one && startOffset >= 0 ? one.waiting + one.delayed + one.running + one.retrying + one.dying : -1
        return {
          partitionIndex,
          startOffset,
          leaderEpoch: -1,
          lag,
          ...(topic === forbidden.errorCode ? forbidden : success),
        }
      }),
    }
  })
}

export const describeShareGroupOffsets = listenerApi(kafka.describeShareGroupOffsetsMessage, {
  note: 'The lag counts all unfinished jobs, including delayed ones.',
  async handle(request, call) {
    const asked = new Map(request.groups.map(({ groupId, topics }) => [groupId, topics]))
    const describe = async (
      groupId: string,
      coordinator: CoordinatorClient,
    ): Promise<kafka.DescribeShareGroupOffsetsResponseGroup> => {
      const queue = await describeQueue(call, groupId, coordinator).catch((error: unknown) => {
        if (StreamBusError.from(error).name !== 'GROUP_ID_NOT_FOUND') throw error
      })
      return { groupId, ...success, topics: offsetsOf(call, queue?.partitions ?? [], asked.get(groupId) ?? null) }
    }
    const groups = await forEachGroup(call, asked.keys(), describe, (groupId, error) => ({
      groupId,
      topics: [],
      ...failureOf(error, 'group'),
    }))
    return { throttleTimeMs: 0, groups }
  },
})

export const alterShareGroupOffsets = listenerApi(kafka.alterShareGroupOffsetsMessage, {
  async handle({ groupId, topics }, call) {
    const { admission, queues } = call.broker.services
    try {
      admission.rights.enforce(call.caller, rowOf('ResetQueue'), groupId)
      const starts = new Map<number, Asked<'reset'>['starts'][number]>()
      const responses = topics.map(({ topicName, partitions: asked }) => {
        const topic = findTopic(call, fetchRow, topicName)
        const partitions = asked.map(({ partitionIndex, startOffset }) => {
          if (typeof topic === 'number') return { partitionIndex, ...outcomeOf(topic) }
          const partitionId = topic.partitions[partitionIndex]?.partitionId
          if (partitionId === undefined) return { partitionIndex, ...noSuchPartition }
          if (startOffset < -1 || !Number.isSafeInteger(startOffset)) {
            const errorMessage = `the start offset is ${startOffset}; use an offset, or -1 for share.auto.offset.reset`
            return { partitionIndex, errorCode: errorTable.INVALID_REQUEST.code, errorMessage }
          }
          starts.set(partitionId, { topicId: topic.topicId, partition: partitionIndex, offset: startOffset })
          return { partitionIndex, ...success }
        })
        return { topicName, topicId: typeof topic === 'number' ? zeroUuid : topic.topicId, partitions }
      })
      checkCount(starts.size)
      if (starts.size > 0) await queues.admin.reset(call.caller, groupId, [...starts.values()])
      return { throttleTimeMs: 0, ...success, responses }
    } catch (error) {
      return { throttleTimeMs: 0, ...failureOf(error, 'group'), responses: [] }
    }
  },
})

function checkCount(count: number): void {
  if (count > queueLimits.partitions) throw refusals.tooMany(`partitions of a queue: ${count}`, queueLimits.partitions)
}

export const deleteShareGroupOffsets = listenerApi(kafka.deleteShareGroupOffsetsMessage, {
  async handle({ groupId, topics }, call) {
    const { admission, queues } = call.broker.services
    try {
      admission.rights.enforce(call.caller, rowOf('DeleteOffsets'), groupId)
      const names = distinct(topics, ({ topicName }) => topicName).map(({ topicName }) => topicName)
      const found = names.map((name) => findTopic(call, fetchRow, name))
      const topicIds = found.flatMap((topic) => (typeof topic === 'number' ? [] : topic.topicId))
      checkCount(topicIds.length)
      const deleted = new Set(await queues.admin.forget(call.caller, groupId, topicIds))
      const responses = found.map((topic, index) => {
        const topicName = names[index]!
        if (typeof topic === 'number') return { topicName, topicId: zeroUuid, ...outcomeOf(topic) }
        if (deleted.has(topic.topicId)) return { topicName, topicId: topic.topicId, ...success }
        return { topicName, topicId: zeroUuid, errorCode: unknownTopic, errorMessage: 'the group has no offsets of it' }
      })
      return { throttleTimeMs: 0, ...success, responses }
    } catch (error) {
      return { throttleTimeMs: 0, ...failureOf(error, 'group'), responses: [] }
    }
  },
})
