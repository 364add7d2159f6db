/**
 * OffsetFetch: the committed offsets of one group or of many.
 * Runs on: Kafka worker. Touches: coordinators.
 */
import { errorTable } from '#core/base/errors/error-table.js'
import { zeroUuid } from '#core/wire/kafka/kafka-wire.js'
import * as messages from '#core/wire/kafka/messages.generated.js'
import type { CommittedOffset, FetchOffsetsRequest } from '#core/wire/protocol/codecs.generated.js'
import { transactionMessages } from '#core/coordinators/transaction/messages.js'
import { withoutReasons } from '#core/frontend/groups/failure-reasons.js'
import type { KafkaApi, KafkaCall } from '../api.js'
import { distinct } from '../apis/lookup.js'
import { failureOf, kafkaOnly } from '../kafka-errors.js'
import { type CoordinatorClient, forEachGroup, isAuthorized } from './coordinator-client.js'
import { topicOrCode } from './named-topic.js'

type AskedTopic = messages.OffsetFetchRequestTopics
type Offset = Pick<CommittedOffset, 'topicId' | 'partition'> &
  Partial<CommittedOffset> & { readonly errorCode?: number }
type AskOffsets = (topicIds: string[]) => Promise<readonly Offset[]>
type Topic = messages.OffsetFetchResponseTopics

export const offsetFetch: KafkaApi<messages.OffsetFetchRequest, messages.OffsetFetchResponse> = {
  message: messages.offsetFetchMessage,
  async handle(request, call) {
    const only = { groupId: request.groupId, topics: request.topics?.map((one) => ({ ...one, topicId: zeroUuid })) }
    const asked = new Map((call.version < 8 ? [only] : request.groups).map((one) => [one.groupId, one.topics]))
    const groups = await forEachGroup(
      call,
      asked.keys(),
      async (groupId, coordinator) => {
        const named = asked.get(groupId)
        const ask: AskOffsets = async (topicIds) =>
          (await offsetsOf(coordinator, { group: groupId, topicIds }, request)).map((one) => shownTo(call, one))
        const topics = await (named ? namedOffsets(call, ask, named) : allOffsets(call, ask))
        return { groupId, topics, errorCode: 0 }
      },
      (groupId, error) => {
        const { errorCode } = failureOf(error, 'group')
        // Version 1 has no code for the whole group.
        const topics = call.version < 2 ? (only.topics ?? []).map((topic) => withoutOffsets(topic, errorCode)) : []
        return { groupId, topics, errorCode }
      },
    )
    return { throttleTimeMs: 0, topics: [], errorCode: 0, ...groups.at(0), groups }
  },
}

/** A consumer that asks for stable offsets has to try again while a transaction may replace one. */
async function offsetsOf(
  coordinator: CoordinatorClient,
  asked: FetchOffsetsRequest,
  { requireStable }: messages.OffsetFetchRequest,
): Promise<readonly Offset[]> {
  if (!requireStable) return (await coordinator.ask('fetchOffsets', asked)).offsets
  const { stored, unstable } = await coordinator.send('FetchOffsets', transactionMessages.fetchStableOffsets, asked)
  const waiting = unstable.map((one) => ({ ...one, errorCode: kafkaOnly.UNSTABLE_OFFSET_COMMIT }))
  return waiting.length === 0 ? stored.offsets : distinct<Offset>([...stored.offsets, ...waiting], keyOf)
}

function shownTo(call: KafkaCall, offset: Offset): Offset {
  if (!offset.metadata) return offset
  const name = call.broker.image().topicById(offset.topicId)?.name
  const mayRead = name !== undefined && isAuthorized(call, 'read', 'topic', name)
  return mayRead ? offset : { ...offset, metadata: withoutReasons(offset.metadata) }
}

const keyOf = ({ topicId, partition }: Offset): string => `${topicId}/${partition}`

async function allOffsets(call: KafkaCall, ask: AskOffsets): Promise<Topic[]> {
  const offsets = await ask([])
  const topics = new Map<string, Topic>()
  for (const offset of offsets) {
    const { topicId } = offset
    const name = call.broker.image().topicById(topicId)?.name
    if (name === undefined || !isAuthorized(call, 'describe', 'topic', name)) continue
    if (!topics.has(topicId)) topics.set(topicId, { name, topicId, partitions: [] })
    topics.get(topicId)!.partitions.push(rowOf(offset.partition, offset))
  }
  return [...topics.values()]
}

async function namedOffsets(call: KafkaCall, ask: AskOffsets, named: AskedTopic[]): Promise<Topic[]> {
  const found = named.map((one) => topicOrCode(call, one, 'describe'))
  const topicIds = new Set(found.map((topic) => (typeof topic === 'number' ? zeroUuid : topic.topicId)))
  const offsets = await ask([...topicIds])
  const committed = new Map(offsets.map((offset) => [keyOf(offset), offset]))
  // Answer each partition only once: its metadata can be a thousand times as long as the request for it.
  const answered = new Set<string>()
  return named.map((asked, index) => {
    const topic = found[index]!
    // A topic that doesn't exist has no offsets. Kafka Streams treats an error as fatal.
    if (typeof topic === 'number')
      return withoutOffsets(asked, topic === errorTable.UNKNOWN_TOPIC_OR_PARTITION.code ? 0 : topic)
    const partitions = asked.partitionIndexes.flatMap((partition) => {
      const key = `${topic.topicId}/${partition}`
      if (answered.has(key)) return []
      answered.add(key)
      return rowOf(partition, committed.get(key))
    })
    return { ...asked, partitions }
  })
}

function withoutOffsets(topic: AskedTopic, errorCode: number): Topic {
  return { ...topic, partitions: topic.partitionIndexes.map((partition) => ({ ...rowOf(partition), errorCode })) }
}

function rowOf(partitionIndex: number, committed?: Offset): messages.OffsetFetchResponsePartitions {
  const { offset = -1, leaderEpoch = -1, metadata = '', errorCode = 0 } = committed ?? {}
  return { partitionIndex, committedOffset: offset, committedLeaderEpoch: leaderEpoch, metadata, errorCode }
}
