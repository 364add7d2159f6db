/**
 * ListOffsets, OffsetForLeaderEpoch and DeleteRecords.
 * Runs on: Kafka worker. Touches: the shards' rings.
 */
import { hasCompactPolicy, isMigrating } from '#core/base/config/topic-config.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { rowOf } from '#core/frontend/auth/authorize.js'
import { offsetForTime } from '#core/frontend/reads/offset-for-time.js'
import { deleteRecordsOf } from '#core/frontend/operations/offsets.js'
import { archivedEnd, localStart } from '#core/storage/transactions/committed-reads.js'
import * as kafka from '#core/wire/kafka/messages.generated.js'
import { listenerApi, type ListenerCall } from '../api.js'
import { type ErrorArea, failureOf, kafkaOnly } from '../kafka-errors.js'
import { endOfEpoch } from './epoch-end.js'
import { findTopic, mapPartitions, unknownTopic } from './lookup.js'

export const latest = -1
const earliest = -2
const earliestLocal = -4
const latestTiered = -5
/** For each of the timestamps -1, -2 and so on, the first version of ListOffsets that supports it. */
const firstVersions = [0, 0, 7, 8, 9, 11]

/**
 * Runs `act` if the caller has the same right on the partition that the message `right` needs. A failure becomes an
 * error code.
 */
async function forPartition<Result>(
  call: ListenerCall,
  { name, index, right, area }: { name: string; index: number; right: string; area: ErrorArea },
  act: (partitionId: number) => Promise<Result>,
): Promise<{ errorCode: number } | ({ errorCode: number } & Result)> {
  const topic = findTopic(call, rowOf(right), name)
  const partition = typeof topic === 'number' ? topic : (topic.partitions[index] ?? unknownTopic)
  if (typeof partition === 'number') return { errorCode: partition }
  try {
    return { errorCode: 0, ...(await act(partition.partitionId)) }
  } catch (error) {
    const failure = failureOf(error, area)
    if (failure.errorCode === errorTable.NOT_LEADER_OR_FOLLOWER.code) call.caller.notLeaderOf(partition.partitionId)
    return failure
  }
}

const asReader = { right: 'ListOffsets', area: 'fetch' } as const

export const listOffsets = listenerApi(kafka.listOffsetsMessage, {
  async handle(request, call) {
    const topics = await mapPartitions(call, request.topics, async ({ name }, { partitionIndex, timestamp }) => {
      const none = { partitionIndex, offset: -1, timestamp: -1, leaderEpoch: -1 }
      const isKnown = timestamp >= 0 || call.version >= (firstVersions[-timestamp - 1] ?? Number.POSITIVE_INFINITY)
      if (!isKnown) return { ...none, errorCode: errorTable.UNSUPPORTED_VERSION.code }
      const found = await forPartition(call, { name, index: partitionIndex, ...asReader }, (partitionId) =>
        offsetFor(call, partitionId, timestamp, request.isolationLevel),
      )
      return { ...none, ...found }
    })
    return { throttleTimeMs: 0, topics }
  },
})

export const readCommitted = 1

async function offsetFor(call: ListenerCall, partitionId: number, timestamp: number, isolationLevel: number) {
  const isBound = timestamp === earliest || timestamp <= earliestLocal
  if (isolationLevel !== readCommitted || isBound) return offsetAt(call, partitionId, timestamp)
  const stableOffset = await call.broker.services.questions.of(call.caller).stableEnd(partitionId)
  if (timestamp === latest) return { offset: stableOffset, timestampMs: -1 }
  const found = await offsetAt(call, partitionId, timestamp)
  return found.offset < stableOffset ? found : { offset: -1 }
}

async function offsetAt(
  call: ListenerCall,
  partitionId: number,
  timestamp: number,
): Promise<{ offset: number; timestamp?: number }> {
  const questions = call.broker.services.questions.of(call.caller)
  // Only the leader answers this. A follower that lags would miss records and deletions.
  const end = await questions.offsetAt(partitionId, latest)
  if (timestamp === latest) return end
  if (timestamp === earliest) return questions.offsetAt(partitionId, earliest)
  if (timestamp <= earliestLocal) return tierBound(call, partitionId, timestamp)
  const { offset, timestampMs } = await offsetForTime(call.broker.services, call.caller, partitionId, timestamp)
  return { offset, timestamp: timestampMs }
}

/** The first offset on the disk, the last one in the archive, or the first one that is not in the archive yet. */
async function tierBound(
  { broker }: ListenerCall,
  partitionId: number,
  timestamp: number,
): Promise<{ offset: number }> {
  const { questions } = broker.services
  const { offset } = await questions.offsetAt(partitionId, timestamp === earliestLocal ? localStart : archivedEnd)
  if (timestamp === earliestLocal) return offset < 0 ? questions.offsetAt(partitionId, earliest) : { offset }
  return { offset: offset <= 0 ? -1 : timestamp === latestTiered ? offset - 1 : offset }
}

/** A consumer sends this after a leader change, and rewinds if its position is beyond the returned offset. */
export const offsetForLeaderEpoch = listenerApi(kafka.offsetForLeaderEpochMessage, {
  note: 'The end of the log, unless `cluster recover-set` has given up records since that epoch.',
  async handle(request, call) {
    const topics = await mapPartitions(call, request.topics, async ({ topic }, { partition, leaderEpoch }) => {
      const found = await forPartition(call, { name: topic, index: partition, ...asReader }, async (partitionId) => {
        return { leaderEpoch: Math.max(0, leaderEpoch), endOffset: await endOfEpoch(call, partitionId, leaderEpoch) }
      })
      return { partition, leaderEpoch: -1, endOffset: -1, ...found }
    })
    return { throttleTimeMs: 0, topics }
  },
})

/**
 * Kafka protects each key's newest value in a compact-only topic. A migrating topic is exempt, because it must follow
 * its source's log start.
 */
function isOnlyCompacted({ broker }: ListenerCall, name: string): boolean {
  const { configs = {}, isInternal = false } = broker.image().topicByName(name) ?? {}
  return (
    hasCompactPolicy(configs) && !configs['cleanup.policy']?.includes('delete') && !isMigrating(configs) && !isInternal
  )
}

export const deleteRecords = listenerApi(kafka.deleteRecordsMessage, {
  async handle(request, call) {
    const topics = await mapPartitions(call, request.topics, async ({ name }, { partitionIndex, offset }) => {
      const target = { name, index: partitionIndex, right: 'DeleteRecords', area: 'produce' } as const
      const result = await forPartition(call, target, async (partitionId) => {
        if (isOnlyCompacted(call, name)) return { errorCode: kafkaOnly.POLICY_VIOLATION }
        const done = await deleteRecordsOf(call.broker.services, call.caller, { partitionId, beforeOffset: offset })
        return { lowWatermark: done.logStartOffset }
      })
      return { partitionIndex, lowWatermark: -1, ...result }
    })
    return { throttleTimeMs: 0, topics }
  },
})
