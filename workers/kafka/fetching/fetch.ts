/**
 * Fetch: finds the partitions that a request means, with or without a session, and builds the response from a Poll.
 * Runs on: Kafka worker. Touches: the connection's session.
 */
import * as kafka from '#core/wire/kafka/messages.generated.js'
import { listenerApi, type ListenerCall } from '../api.js'
import { kafkaOnly } from '../kafka-errors.js'
import type { FetchPartitionState } from './fetch-partition.js'
import { FetchSession, type SessionPartition } from './fetch-session.js'
import { Poll } from './poll.js'

const firstVersionWithTopicIds = 13

export const fetch = listenerApi(kafka.fetchMessage, {
  note: 'From the leader. A fetch session ends with its connection. Leader epochs are not checked.',
  handle(request, call) {
    const { caller, broker } = call
    const hasTopicIds = call.version >= firstVersionWithTopicIds
    const isFull = request.sessionEpoch <= 0
    const errorCode = isFull ? 0 : refusalOf(caller.fetchSession, request, hasTopicIds)
    if (errorCode !== 0) return { ...kafka.defaultFetchResponse(), errorCode }
    if (isFull)
      caller.replaceFetchSession(request.sessionEpoch === 0 ? new FetchSession(broker, hasTopicIds) : undefined)
    const session = caller.fetchSession
    const isKept = session?.update(request) === true
    if (isKept && !session.isEmpty) return fetchInSession(call, request, session)
    caller.replaceFetchSession(undefined)
    if (isFull || isKept) return fetchAlone(call, request)
    return { ...kafka.defaultFetchResponse(), errorCode: kafkaOnly.FETCH_SESSION_ID_NOT_FOUND }
  },
})

function refusalOf(session: FetchSession | undefined, request: kafka.FetchRequest, hasTopicIds: boolean): number {
  if (session?.id !== request.sessionId) return kafkaOnly.FETCH_SESSION_ID_NOT_FOUND
  if (session.epoch !== request.sessionEpoch) return kafkaOnly.INVALID_FETCH_SESSION_EPOCH
  return session.hasTopicIds === hasTopicIds ? 0 : kafkaOnly.FETCH_SESSION_TOPIC_ID_ERROR
}

async function fetchAlone(call: ListenerCall, request: kafka.FetchRequest): Promise<kafka.FetchResponse> {
  const poll = new Poll(call, request)
  const responses = request.topics.map((asked) => {
    const partitions = asked.partitions.map((one) => poll.add(asked, one).answer)
    return { topic: asked.topic, topicId: asked.topicId, partitions }
  })
  await poll.run()
  return { ...kafka.defaultFetchResponse(), responses }
}

async function fetchInSession(
  call: ListenerCall,
  request: kafka.FetchRequest,
  session: FetchSession,
): Promise<kafka.FetchResponse> {
  const poll = new Poll(call, request)
  const states = new Map<SessionPartition, FetchPartitionState>()
  const add = (partition: SessionPartition): FetchPartitionState => {
    const state = poll.add(partition.topic, partition.asked)
    if (state.partitionId >= 0) session.found(partition, state.partitionId)
    states.set(partition, state)
    return state
  }
  for (const partition of session.beginFetch(performance.now())) add(partition)
  session.onChange = () => poll.waiter.wake()
  await poll.run(() => {
    for (const partition of session.takeUncovered()) {
      const state = add(partition)
      if (state.partitionId >= 0) state.changed(partition.end!)
    }
  })
  const topics = new Map<string, kafka.FetchResponseFetchableTopicResponse>()
  const waiting: SessionPartition[] = []
  const served: SessionPartition[] = []
  for (const [partition, { answer, availableBytes }] of states) {
    if (answer.records!.length > 0) served.push(partition)
    else if (availableBytes > 0 || answer.errorCode !== 0) waiting.push(partition)
    if (!partition.noteAnswer(answer)) continue
    const { topic, topicId } = partition.topic
    const key = session.hasTopicIds ? topicId : topic
    if (!topics.has(key)) topics.set(key, { topic, topicId, partitions: [] })
    topics.get(key)!.partitions.push(answer)
  }
  session.endFetch(waiting, served)
  return { ...kafka.defaultFetchResponse(), sessionId: session.id, responses: [...topics.values()] }
}
