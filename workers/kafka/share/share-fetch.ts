/**
 * ShareFetch and ShareAcknowledge: checks a request, finds its session, and leaves the rest to a ShareExchange.
 * Runs on: Kafka worker. Touches: the share sessions.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { rowOf } from '#core/frontend/auth/authorize.js'
import { checkQueueName } from '#core/frontend/queues/coordinator-link.js'
import * as kafka from '#core/wire/kafka/messages.generated.js'
import { listenerApi, type ListenerCall } from '../api.js'
import { failureOf, kafkaOnly, type KafkaOutcome } from '../kafka-errors.js'
import { ShareExchange } from './share-exchange.js'
import { checkMemberId } from './share-members.js'
import { closingEpoch, openingEpoch, type ShareMember, type ShareSession } from './share-sessions.js'

type Named = Pick<kafka.ShareFetchRequest, 'groupId' | 'memberId'>
type Acknowledging = Named & Pick<kafka.ShareAcknowledgeRequest, 'topics'>
type Served = ShareSession | ShareMember | KafkaOutcome

const takeRow = rowOf('TakeJobs')
/** The longest pause before a client learns that there are too many sessions, because it asks again at once. */
const fullPauseMs = 500

/** Throws GROUP_AUTHORIZATION_FAILED, INVALID_GROUP_ID or INVALID_REQUEST. */
function memberOf({ broker, caller }: ListenerCall, { groupId, memberId }: Named): ShareMember {
  if (groupId === null) throw new StreamBusError('INVALID_REQUEST', 'the request names no group; set group.id')
  broker.services.admission.rights.enforce(caller, takeRow, groupId)
  checkQueueName(groupId)
  checkMemberId(memberId ?? '')
  return { group: groupId, worker: memberId! }
}

const hasAcknowledgements = ({ topics }: Pick<kafka.ShareAcknowledgeRequest, 'topics'>): boolean =>
  topics.some(({ partitions }) => partitions.some(({ acknowledgementBatches }) => acknowledgementBatches.length > 0))

function sessionOfFetch(call: ListenerCall, request: kafka.ShareFetchRequest): ShareSession | KafkaOutcome {
  const { shareSessions } = call.broker
  const { shareSessionEpoch: epoch, maxBytes, minBytes, maxRecords, maxWaitMs } = request
  const member = memberOf(call, request)
  if (request.isRenewAck && (maxBytes | minBytes | maxRecords | maxWaitMs) !== 0) {
    throw new StreamBusError('INVALID_REQUEST', 'a fetch that renews locks takes nothing; set its limits and wait to 0')
  }
  if (epoch === openingEpoch && hasAcknowledgements(request)) {
    throw new StreamBusError('INVALID_REQUEST', "a fetch that opens a session can't acknowledge; use the next request")
  }
  const session = epoch === openingEpoch ? shareSessions.open(member, call.caller) : shareSessions.resume(member, epoch)
  if ('errorCode' in session || epoch === closingEpoch) return session
  const before = session.partitionCount
  for (const { topicId, partitions } of request.topics) {
    for (const { partitionIndex } of partitions) shareSessions.add(session, topicId, partitionIndex)
  }
  for (const { topicId, partitions } of epoch === openingEpoch ? [] : request.forgottenTopicsData) {
    for (const partition of partitions) shareSessions.forget(session, topicId, partition)
  }
  if (epoch !== openingEpoch && session.partitionCount <= before) return session
  return shareSessions.enforceLimits(session) ?? session
}

/**
 * Locks outlast their session, so a request that acknowledges is served without one, and takes nothing. The client
 * learns from its next fetch that it must open a session.
 */
function servedAs(call: ListenerCall, request: Acknowledging, find: () => ShareSession | KafkaOutcome): Served {
  try {
    const found = find()
    const isGone = 'errorCode' in found && found.errorCode === kafkaOnly.SHARE_SESSION_NOT_FOUND
    return isGone && hasAcknowledgements(request) ? memberOf(call, request) : found
  } catch (error) {
    return failureOf(error, 'group')
  }
}

const isSession = (member: ShareMember): member is ShareSession => 'nextEpoch' in member

/** Does the request's work, and then closes the session if the request says so. */
async function run(call: ListenerCall, member: ShareMember, epoch: number, work: () => Promise<void>): Promise<void> {
  const { shareSessions } = call.broker
  if (!isSession(member)) return work()
  await (member.running = shareSessions.endingOf(member)?.then(work) ?? work())
  if (epoch === closingEpoch) await shareSessions.close(member, call.caller, 'release')
}

export const shareFetch = listenerApi(kafka.shareFetchMessage, {
  note: 'From the leader. Any `MinBytes` above 0 counts as 1.',
  async handle(request, call) {
    const { shareSessionEpoch: epoch } = request
    const session = servedAs(call, request, () => sessionOfFetch(call, request))
    if ('errorCode' in session) {
      const isFull = session.errorCode === kafkaOnly.SHARE_SESSION_LIMIT_REACHED
      if (isFull) await delay(Math.max(0, Math.min(request.maxWaitMs, fullPauseMs)))
      return { ...kafka.defaultShareFetchResponse(), ...session }
    }
    const exchange = new ShareExchange(call, session)
    if (hasAcknowledgements(request)) exchange.acknowledge(request)
    if (epoch === openingEpoch && isSession(session)) {
      for (const [topicId, partitions] of session.topics) for (const one of partitions) exchange.answerFor(topicId, one)
    }
    await run(call, session, epoch, () =>
      epoch !== closingEpoch && isSession(session) ? exchange.fetch(session, request) : exchange.settle(),
    )
    const { lockMs: acquisitionLockTimeoutMs, responses } = exchange
    return {
      throttleTimeMs: 0,
      errorCode: 0,
      errorMessage: null,
      acquisitionLockTimeoutMs,
      responses,
      nodeEndpoints: [],
    }
  },
})

export const shareAcknowledge = listenerApi(kafka.shareAcknowledgeMessage, {
  note: 'Also for a partition whose leader has changed since the fetch.',
  async handle(request, call) {
    const { shareSessionEpoch: epoch } = request
    const session = servedAs(call, request, () => call.broker.shareSessions.resume(memberOf(call, request), epoch))
    if ('errorCode' in session) return { ...kafka.defaultShareAcknowledgeResponse(), ...session }
    const exchange = new ShareExchange(call, session)
    if (hasAcknowledgements(request)) exchange.acknowledge(request)
    await run(call, session, epoch, () => exchange.settle())
    const responses = exchange.responses.map(({ topicId, partitions }) => ({
      topicId,
      partitions: partitions.map(({ partitionIndex, currentLeader, ...answer }) => ({
        partitionIndex,
        errorCode: answer.acknowledgeErrorCode,
        errorMessage: answer.acknowledgeErrorMessage,
        currentLeader,
      })),
    }))
    const acquisitionLockTimeoutMs = exchange.lockMs
    return {
      throttleTimeMs: 0,
      errorCode: 0,
      errorMessage: null,
      acquisitionLockTimeoutMs,
      responses,
      nodeEndpoints: [],
    }
  },
})
