/**
 * Fetches committed records. Aborted batches and the markers of transactions are left out, and so become gaps.
 * Runs on: main. Touches: a cluster's connections.
 */
import { noBytes, zeroUuid } from '#core/wire/kafka/kafka-wire.js'
import * as kafka from '#core/wire/kafka/messages.generated.js'
import {
  batchCrcMatches,
  batchHeaderBytes,
  BatchLayout,
  batchMagic,
  type BatchProblem,
  describeProblem,
  RecordBatchView,
  RecordReader,
} from '#core/storage/log/record-batch.js'
import { expected, failure, type Outcome, retriableFailure } from '../failure.js'
import { groupedBy } from '../tasks.js'
import type { KafkaCluster, Place } from './cluster.js'
import { placeText } from './partitions.js'
import { refusal } from './refusal.js'

/** A reader's position in one partition. The owner advances `offset`. */
export interface Position extends Place {
  readonly topicId: string
  /** The user has said that compaction may have removed the last batches. */
  readonly hasCompactedEnd?: boolean
  readonly isCompacted: boolean
  /** With an epoch, Kafka refuses the fetch once the leader has changed. -1 accepts any leader. */
  readonly leaderEpoch: number
  offset: number
  /** The stable offsets of consecutive fetches that returned nothing although they should have. This file writes it. */
  readonly emptyEnds: number[]
}

export interface Committed {
  /** Complete, validated batches. The first may begin before the requested offset. */
  readonly batches: readonly RecordBatchView[]
  /** Nothing else below this offset is committed. */
  readonly nextOffset: number
  /** The timestamp of the last batch below `nextOffset`, even if that batch was left out. */
  readonly lastTimestamp?: number
  /** The source had no stable records from `nextOffset` on. */
  readonly isAtEnd?: boolean
}

export interface FetchOptions {
  readonly maxBytes: number
  readonly maxWaitMs: number
  readonly channel: string
}

const readCommitted = 1
const abortMarker = 0
const emptyFetches = 3

/** Within each topic, the leader fills its response in the order of `positions`. */
export async function fetchCommitted(
  cluster: KafkaCluster,
  leaderId: number,
  positions: readonly Position[],
  { maxBytes, maxWaitMs, channel }: FetchOptions,
): Promise<{ readonly outcomes: Outcome<Committed>[]; readonly sizeBytes: number }> {
  const usual = { ...kafka.defaultFetchRequestFetchPartition(), partitionMaxBytes: maxBytes }
  const topics = Array.from(
    groupedBy(positions, ({ topic }) => topic),
    ([topic, some]) => ({
      topic,
      topicId: some[0]!.topicId,
      partitions: some.map(({ partition, offset, leaderEpoch }) => {
        return { ...usual, partition, fetchOffset: offset, currentLeaderEpoch: leaderEpoch }
      }),
    }),
  )
  const request = { replicaId: -1, maxWaitMs, minBytes: 1, maxBytes, isolationLevel: readCommitted, topics }
  const response = await cluster.ask(leaderId, 'Fetch', request, channel)
  if (response.errorCode !== 0) throw refusal(cluster.name, 'to be read', response.errorCode)
  const names = new Map(topics.map(({ topic, topicId }) => [topicId, topic]))
  const answers = new Map<string, kafka.FetchResponsePartitionData>()
  for (const { topic, topicId, partitions } of response.responses) {
    const name = topicId === zeroUuid ? topic : (names.get(topicId) ?? '')
    for (const one of partitions) answers.set(placeText({ topic: name, partition: one.partitionIndex }), one)
  }
  const all = [...answers.values()]
  const sizeBytes = all.reduce((sum, { records }) => sum + (records?.length ?? 0), 0)
  const isEmpty = sizeBytes === 0 && response.throttleTimeMs === 0 && all.every(({ errorCode }) => errorCode === 0)
  const outcomes = positions.map((position) => {
    const answer = answers.get(placeText(position))
    try {
      // A broker that throttles its client answers without partitions.
      if (answer === undefined) return { batches: [], nextOffset: position.offset }
      if (answer.errorCode !== 0) return refusal(cluster.name, 'to be read', answer.errorCode)
      if (isEmpty && answer.lastStableOffset > position.offset) return acrossEmptyEnd(cluster, position, answer)
      position.emptyEnds.length = 0
      return committedIn(answer, position.offset, cluster.name)
    } catch (error) {
      return expected(error)
    }
  })
  return { outcomes, sizeBytes }
}

/**
 * If compaction has removed the last batches of a log, every fetch returns nothing. Slow tiered storage responds the
 * same way, and no request distinguishes the two. So only the user can allow skipping to the end.
 */
function acrossEmptyEnd(
  cluster: KafkaCluster,
  position: Position,
  answer: kafka.FetchResponsePartitionData,
): Committed {
  const { emptyEnds, offset, isCompacted, hasCompactedEnd } = position
  if (emptyEnds.push(answer.lastStableOffset) < emptyFetches) return { batches: [], nextOffset: offset }
  const nextOffset = Math.min(...emptyEnds.splice(0))
  if (isCompacted && hasCompactedEnd === true) return { batches: [], nextOffset, isAtEnd: true }
  const remedy =
    'Its tiered storage may be slow. If you are sure that compaction ' +
    'has removed them all, name the topic in --compacted-ends.'
  throw retriableFailure(
    `${cluster.name} returns no records for offsets ${offset} to ${nextOffset - 1}`,
    isCompacted ? remedy : '',
  )
}

export function committedIn(answer: kafka.FetchResponsePartitionData, offset: number, clusterName: string): Committed {
  const bytes = answer.records ?? noBytes
  const aborts = [...(answer.abortedTransactions ?? [])].sort((one, other) => other.firstOffset - one.firstOffset)
  const aborting = new Set<number>()
  const batches: RecordBatchView[] = []
  let [nextOffset, lastTimestamp] = [offset, 0]
  for (const batch of wholeBatches(bytes, offset, clusterName)) {
    const { baseOffset, lastOffset, producerId } = batch
    if (answer.lastStableOffset >= 0 && baseOffset >= answer.lastStableOffset) break
    while (aborts.length > 0 && aborts.at(-1)!.firstOffset <= lastOffset) aborting.add(aborts.pop()!.producerId)
    if (batch.isControl && isAbort(batch)) aborting.delete(producerId)
    if (lastOffset < offset) continue
    if (nextOffset > offset && baseOffset < nextOffset)
      throw damaged(clusterName, nextOffset, 'overlaps the one before')
    const isAborted = batch.isTransactional && aborting.has(producerId)
    if (!batch.isControl && !isAborted && batch.recordCount > 0) batches.push(batch)
    nextOffset = lastOffset + 1
    lastTimestamp = batch.maxTimestamp
  }
  return { batches, nextOffset, lastTimestamp, isAtEnd: nextOffset >= answer.lastStableOffset }
}

/** Yields only complete batches, because Kafka truncates the last one when its response is full. */
function* wholeBatches(bytes: Uint8Array, offset: number, clusterName: string): Generator<RecordBatchView> {
  let nextOffset = offset
  for (let at = 0; bytes.length - at > BatchLayout.magicAt;) {
    const batch = new RecordBatchView(bytes, at)
    if (batch.magic < batchMagic) {
      const remedy = 'Wait until retention has removed them, or leave the topic out with --exclude.'
      throw failure(`${clusterName} has records in a format from before Kafka 0.11 at offset ${nextOffset}`, remedy)
    }
    if (batch.sizeBytes > bytes.length - at && batch.sizeBytes >= batchHeaderBytes) return
    const problem = problemOf(batch)
    if (problem !== 'ok') throw damaged(clusterName, nextOffset, describeProblem(problem))
    at += batch.sizeBytes
    nextOffset = batch.lastOffset + 1
    yield batch
  }
}

/**
 * Kafka stores any epoch and sequence in a batch without a producer id, and many clients write 0. The copy drops them.
 */
function problemOf(batch: RecordBatchView): BatchProblem | 'ok' {
  const problem = batch.validate()
  if (problem !== 'producer') return problem
  return batchCrcMatches(batch.bytes, batch.view, batch.position, batch.sizeBytes) ? 'ok' : 'crc'
}

/** A marker's key is a version and a type, two bytes each. Compaction may have removed the marker. */
function isAbort(batch: RecordBatchView): boolean {
  const marker = new RecordReader().over(batch)
  return marker.next() && marker.key?.[2] === 0 && marker.key[3] === abortMarker
}

function damaged(clusterName: string, offset: number, problem: string) {
  const remedy =
    'Move the partition to another broker, delete the damaged records, or leave the topic out with --exclude.'
  return failure(`the batch that ${clusterName} returned for offset ${offset} ${problem}`, remedy)
}
