/**
 * One ShareFetch or ShareAcknowledge: its acknowledgements, its take, and the answer for each partition.
 * Runs on: Kafka worker. Touches: the queue's coordinator, the topics' records (reads).
 */
import { setTimeout as delay } from 'node:timers/promises'
import { Waiter } from '#core/base/clock/waiter.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { Selection, Settlement } from '#core/coordinators/share/messages.js'
import { rowOf } from '#core/frontend/auth/authorize.js'
import type { Take, Taken, TakenPart } from '#core/frontend/queues/queues.js'
import { noBytes } from '#core/wire/kafka/kafka-wire.js'
import type * as kafka from '#core/wire/kafka/messages.generated.js'
import { eventLoop } from '../../shared/event-loop.js'
import type { ListenerCall } from '../api.js'
import { findTopic, unknownTopic } from '../apis/lookup.js'
import { failureOf, type KafkaOutcome, success } from '../kafka-errors.js'
import { rangesOf } from './acknowledgements.js'
import { patiently, retryPauseMs } from './patience.js'
import type { ShareMember, ShareSession } from './share-sessions.js'

type Answer = kafka.ShareFetchResponsePartitionData
type Wanted = Pick<Take, 'from' | 'maxRecords' | 'maxBytes' | 'waitMs' | 'finishesBatch'>

const fetchRow = rowOf('Fetch')
const notLeader = errorTable.NOT_LEADER_OR_FOLLOWER.code
const batchOptimized = 0
const nothing: Wanted = { from: [], maxRecords: 0, maxBytes: 0, waitMs: 0, finishesBatch: false }
/** Clients read the leader only beside NOT_LEADER_OR_FOLLOWER. Without one, they ask for the metadata. */
const unusedLeader = { leaderId: 0, leaderEpoch: 0 }
const unknownLeader = { leaderId: -1, leaderEpoch: -1 }
const notHeld: KafkaOutcome = {
  errorCode: errorTable.INVALID_RECORD_STATE.code,
  errorMessage: "the member doesn't hold all these records, or the group allows no renewals; nothing was acknowledged",
}

export class ShareExchange {
  /** 0 unless the coordinator has answered. */
  lockMs = 0
  private readonly call: ListenerCall
  private readonly member: ShareMember
  private readonly answers = new Map<string, Map<number, Answer>>()
  private readonly topics = new Map<string, TopicImage | number>()
  private settlements: Settlement[] = []

  constructor(call: ListenerCall, { group, worker }: ShareMember) {
    this.call = call
    this.member = { group, worker }
  }

  get responses(): kafka.ShareFetchResponseShareFetchableTopicResponse[] {
    return Array.from(this.answers, ([topicId, partitions]) => ({ topicId, partitions: [...partitions.values()] }))
  }

  /** Puts the partition into the response. */
  answerFor(topicId: string, partitionIndex: number): Answer {
    const answers = this.answers.get(topicId) ?? new Map<number, Answer>()
    const answer = answers.get(partitionIndex) ?? {
      partitionIndex,
      errorCode: 0,
      errorMessage: null,
      acknowledgeErrorCode: 0,
      acknowledgeErrorMessage: null,
      currentLeader: unusedLeader,
      records: noBytes,
      acquiredRecords: [],
    }
    this.answers.set(topicId, answers.set(partitionIndex, answer))
    return answer
  }

  /** They are sent with `settle` or `fetch`. */
  acknowledge({ topics, isRenewAck }: Pick<kafka.ShareAcknowledgeRequest, 'topics' | 'isRenewAck'>): void {
    for (const { topicId, partitions } of topics) {
      const topic = this.topicWith(topicId)
      for (const { partitionIndex: partition, acknowledgementBatches } of partitions) {
        const answer = this.answerFor(topicId, partition)
        const ranges = rangesOf(acknowledgementBatches, isRenewAck)
        if (typeof ranges === 'string')
          refuse(answer, { errorCode: errorTable.INVALID_REQUEST.code, errorMessage: ranges })
        else if (typeof topic === 'number') answer.acknowledgeErrorCode = topic
        else if (topic.partitions[partition] === undefined) answer.acknowledgeErrorCode = unknownTopic
        else if (ranges.length > 0) this.settlements.push({ topicId, partition, ranges })
      }
    }
  }

  private topicWith(topicId: string): TopicImage | number {
    const topic = this.topics.get(topicId) ?? findTopic(this.call, fetchRow, '', topicId)
    this.topics.set(topicId, topic)
    return topic
  }

  /** Never rejects. */
  async settle(): Promise<void> {
    await this.take(nothing)
  }

  /** Settles, and takes records from the session's partitions. Never rejects. */
  async fetch(session: ShareSession, request: kafka.ShareFetchRequest): Promise<void> {
    const { broker, caller } = this.call
    const { from, hasMoved } = this.select(session)
    if (from.length === 0 || request.maxRecords <= 0) return this.settle()
    const mayWait = !hasMoved && request.minBytes > 0
    let waitMs = mayWait ? Math.max(0, Math.min(request.maxWaitMs, broker.config.maxFetchWaitMs)) : 0
    const { quota } = caller
    if (quota?.mayRead() === false) {
      const untilMs = eventLoop.nowMs() + waitMs
      const waiter = new Waiter(eventLoop)
      caller.onAbort = () => waiter.cancel()
      await this.settle()
      if (!(await quota.awaitRead(waiter, untilMs)) || caller.isClosed) return
      waitMs = untilMs - eventLoop.nowMs()
    }
    const maxBytes = Math.min(request.maxBytes, broker.bufferBudget.fetchBytes, quota?.pieceBytes ?? request.maxBytes)
    const finishesBatch = request.shareAcquireMode === batchOptimized
    caller.onAbort = () => broker.services.queues.endWait(session)
    const parts = await this.take({ from, maxRecords: request.maxRecords, maxBytes, waitMs, finishesBatch })
    if (parts !== undefined && caller.login.hasLapsed) return this.giveBack(parts)
    const sentBytes = (parts ?? []).reduce((sum, part) => sum + this.deliver(part), 0)
    if (sentBytes > 0) quota?.spend('consume', sentBytes)
    // Clients fetch again at once.
    else if (parts?.length !== 0 && waitMs > 0) await delay(Math.min(waitMs, retryPauseMs))
  }

  /** Returns the partitions that this broker leads and the caller may read. The others get their errors. */
  private select(session: ShareSession): { from: Selection[]; hasMoved: boolean } {
    const from: Selection[] = []
    let hasMoved = false
    for (const [topicId, numbers] of session.topics) {
      const topic = this.topicWith(topicId)
      const partitions: number[] = []
      for (const number of numbers) {
        const errorCode = typeof topic === 'number' ? topic : this.codeOf(topic, number)
        if (errorCode === 0) partitions.push(number)
        else this.fail(topicId, number, { errorCode, errorMessage: null })
        hasMoved ||= errorCode === notLeader
      }
      if (partitions.length > 0) from.push({ topicId, partitions })
    }
    return { from, hasMoved }
  }

  private codeOf(topic: TopicImage, number: number): number {
    const { broker, caller } = this.call
    const partition = topic.partitions[number]
    if (partition === undefined) return unknownTopic
    if (broker.leaderOf({ topic, partition }, caller)?.nodeId === broker.cluster.brokerId) return 0
    caller.notLeaderOf(partition.partitionId)
    return notLeader
  }

  private fail(topicId: string, partition: number, outcome: KafkaOutcome): void {
    const answer = Object.assign(this.answerFor(topicId, partition), outcome)
    if (outcome.errorCode === notLeader) answer.currentLeader = unknownLeader
  }

  /** Resolves with undefined after a failure, which is then in the answers. */
  private async take(wanted: Wanted): Promise<Taken['parts'] | undefined> {
    const { broker, caller } = this.call
    const { settlements } = this
    this.settlements = []
    const ask = (isRepeat: boolean): Promise<Taken> => {
      const own = { settlements, lockMs: 0, number: 0, isKafka: true }
      return broker.services.queues.take(caller, { ...this.member, ...(isRepeat ? nothing : wanted), ...own })
    }
    try {
      // Clients don't repeat acknowledgements, and their records would run again.
      const { stale, lockMs, parts } = await (settlements.length > 0 ? patiently(broker, ask) : ask(false))
      this.lockMs = lockMs
      for (const { topicId, partition } of stale.map((index) => settlements[index]!)) {
        refuse(this.answerFor(topicId, partition), notHeld)
      }
      return parts
    } catch (thrown) {
      const error = StreamBusError.from(thrown)
      const outcome = outcomeOf(error)
      for (const { topicId, partition } of settlements) refuse(this.answerFor(topicId, partition), outcome)
      // The partitions are fine while their coordinator is being elected.
      if (error.retriable) return undefined
      for (const { topicId, partitions } of wanted.from) for (const one of partitions!) this.fail(topicId, one, outcome)
      return undefined
    }
  }

  /** A lapsed login's rights are out of date. The client fetches again after it has logged in. */
  private async giveBack(parts: Taken['parts']): Promise<void> {
    const { broker, caller } = this.call
    const returned = { outcome: 'giveBack', delayMs: -1, reason: '' } as const
    const settlements = parts.map((part) => ({ ...part, ranges: part.ranges.map((one) => ({ ...one, ...returned })) }))
    const take = { ...this.member, ...nothing, settlements, lockMs: 0, number: 0, isKafka: true }
    // If this fails, the locks run out.
    await broker.services.queues.take(caller, take).catch(() => undefined)
  }

  /** Returns the size of the records. */
  private deliver({ topicId, partition, ranges, batches, error }: TakenPart): number {
    if (ranges.length === 0) {
      this.fail(topicId, partition, error === undefined ? success : outcomeOf(error))
      return 0
    }
    const answer = this.answerFor(topicId, partition)
    for (const { offset, count, attempt: deliveryCount } of ranges) {
      const last = answer.acquiredRecords.at(-1)
      if (last?.deliveryCount === deliveryCount && last.lastOffset + 1 === offset) last.lastOffset += count
      else answer.acquiredRecords.push({ firstOffset: offset, lastOffset: offset + count - 1, deliveryCount })
      this.call.caller.traffic.sentRecords += count
    }
    answer.records = joined(batches)
    return answer.records.length
  }
}

/** Whole batches usually follow each other in the cache, and then need no copy. */
function joined(batches: readonly Uint8Array[]): Uint8Array {
  const { buffer, byteOffset } = batches[0]!
  let end = byteOffset
  for (const batch of batches) {
    if (batch.buffer !== buffer || batch.byteOffset !== end) return Buffer.concat(batches)
    end += batch.length
  }
  return new Uint8Array(buffer, byteOffset, end - byteOffset)
}

function refuse(answer: Answer, { errorCode, errorMessage }: KafkaOutcome): void {
  answer.acknowledgeErrorCode = errorCode
  answer.acknowledgeErrorMessage = errorMessage
  if (errorCode === notLeader) answer.currentLeader = unknownLeader
}

/** Java's consumer throws on most codes for a partition, so only those of a Fetch are sent. */
function outcomeOf(error: StreamBusError): KafkaOutcome {
  const outcome = failureOf(error, 'fetch')
  return error.name === 'GROUP_ID_NOT_FOUND' ? { ...outcome, errorCode: unknownTopic } : outcome
}
