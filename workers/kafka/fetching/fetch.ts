/**
 * Fetch: surveys the partitions, waits here until they have enough, and then reads those that have records.
 * Runs on: Kafka worker. Touches: the shards' rings, a timer.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { rowOf } from '#core/frontend/auth/authorize.js'
import * as kafka from '#core/wire/kafka/messages.generated.js'
import { listenerApi, type ListenerCall } from '../api.js'
import { findTopic, mapWithYields, isAuthorized, unknownTopic } from '../apis/lookup.js'
import { latest } from '../apis/offsets.js'
import { kafkaOnly } from '../kafka-errors.js'
import { FetchReader } from './fetch-reader.js'
import { answerOf, FetchPartitionState } from './fetch-partition.js'

const row = rowOf('Fetch')
/** Up to this many changed partitions are read at once. With more, it is cheaper to survey their sizes first. */
const maxUnsurveyed = 4
/** The pause before a response that found batches but has no records, because clients retry at once. */
const noRecordsPauseMs = 50

export const fetch = listenerApi(kafka.fetchMessage, {
  note: 'From the leader. Fetch sessions are declined, and leader epochs are not checked.',
  handle(request, call) {
    if (request.sessionEpoch <= 0) return new Poll(call).run(request)
    return { ...kafka.defaultFetchResponse(), errorCode: kafkaOnly.FETCH_SESSION_ID_NOT_FOUND }
  },
})

class Poll {
  private readonly call: ListenerCall
  private readonly wanted: FetchPartitionState[] = []
  /** The partitions that have changed since their last survey. */
  private readonly changed = new Set<FetchPartitionState>()
  private isOver = false
  private wake: (() => void) | undefined
  private readonly onChange = (wanted: FetchPartitionState): void => {
    this.changed.add(wanted)
    this.wake?.()
  }
  private readonly end = (): void => {
    this.isOver = true
    this.wake?.()
  }

  constructor(call: ListenerCall) {
    this.call = call
  }

  async run(request: kafka.FetchRequest): Promise<kafka.FetchResponse> {
    const { broker, caller } = this.call
    const { principal } = caller
    const responses = request.topics.map((topic) => this.addTopic(topic, request.isolationLevel))
    const waitMs = Math.min(request.maxWaitMs, broker.config.maxFetchWaitMs)
    this.isOver ||= waitMs <= 0 || this.wanted.length === 0
    const timer = this.isOver ? undefined : setTimeout(this.end, waitMs)
    caller.onAbort = this.end
    let mayPause = false
    try {
      for (;;) {
        await this.awaitRecords(request.minBytes)
        if (caller.principal !== principal) this.refuseForbidden()
        const ready = this.wanted.filter(({ hasRecords }) => hasRecords)
        if (ready.length === 0 || caller.isClosed) break
        const gathering = new FetchReader(this.call, ready, request.maxBytes)
        await gathering.run()
        mayPause = !gathering.hasRecords && (gathering.hasEmptyBatches || gathering.isFull)
        // Don't respond early for an empty batch at the end of a log: kafka-go would go back to offset 1.
        if (!mayPause || gathering.isFull || this.isOver) break
      }
    } finally {
      clearTimeout(timer)
    }
    for (const { answer, partitionId } of this.wanted) {
      if (answer.errorCode === errorTable.NOT_LEADER_OR_FOLLOWER.code) caller.notLeaderOf(partitionId)
    }
    if (mayPause && waitMs > 0) await delay(Math.min(waitMs, noRecordsPauseMs))
    return { throttleTimeMs: 0, errorCode: 0, sessionId: 0, responses, nodeEndpoints: [] }
  }

  private async awaitRecords(minBytes: number): Promise<void> {
    const { watch } = this.call.broker
    this.changed.clear()
    for (const one of this.wanted) watch.add(one)
    try {
      await watch.survey(this.wanted)
      const beyond = this.wanted.filter(({ isBeyondEnd }) => isBeyondEnd)
      if (beyond.length > 0) await mapWithYields(this.call, beyond, (one) => this.confirmEnd(one))
      await this.waitFor(minBytes)
    } finally {
      for (const one of this.wanted) watch.delete(one)
    }
  }

  private addTopic(
    asked: kafka.FetchRequestFetchTopic,
    isolationLevel: number,
  ): kafka.FetchResponseFetchableTopicResponse {
    const topic = findTopic(this.call, row, asked.topic, asked.topicId)
    const partitions = asked.partitions.map((one) => {
      const partition = typeof topic === 'number' ? topic : (topic.partitions[one.partition] ?? unknownTopic)
      if (typeof partition === 'number') {
        this.isOver = true
        return answerOf(one.partition, partition)
      }
      const wanted = new FetchPartitionState(partition.partitionId, one, isolationLevel, this.onChange)
      this.wanted.push(wanted)
      return wanted.answer
    })
    return { topic: asked.topic, topicId: asked.topicId, partitions }
  }

  /** The token's rights may have changed during the wait. */
  private refuseForbidden(): void {
    for (const wanted of this.wanted) {
      const topic = this.call.broker.image().partitionById(wanted.partitionId)?.topic
      if (topic === undefined) wanted.note(unknownTopic, -1, -1)
      else if (!isAuthorized(this.call, row, topic.name))
        wanted.note(errorTable.TOPIC_AUTHORIZATION_FAILED.code, -1, -1)
    }
  }

  /**
   * OFFSET_OUT_OF_RANGE makes a consumer reset its position. A leader that was replaced without knowing it lacks the
   * newest records, so confirm the end with the majority first.
   */
  private async confirmEnd(wanted: FetchPartitionState): Promise<void> {
    try {
      const { offset } = await this.call.broker.services.questions.offsetAt(wanted.partitionId, latest)
      if (wanted.offset <= offset) return
      wanted.note(errorTable.OFFSET_OUT_OF_RANGE.code, offset, wanted.answer.logStartOffset)
    } catch (error) {
      wanted.note(StreamBusError.from(error).code, -1, -1)
    }
    this.call.broker.watch.delete(wanted)
    this.isOver = true
  }

  private async waitFor(minBytes: number): Promise<void> {
    const { changed } = this
    while (!this.isOver) {
      const isExact = changed.size === 0
      if ((isExact || (minBytes <= 1 && changed.size <= maxUnsurveyed)) && this.has(minBytes)) return
      if (isExact) await new Promise<void>((resolve) => (this.wake = resolve))
      else {
        const surveyed = this.call.broker.watch.survey(changed)
        changed.clear()
        await surveyed
        // Check here, because busy partitions may keep changing during every survey.
        if (this.has(minBytes)) return
      }
    }
  }

  /** An error ends the wait too. */
  private has(minBytes: number): boolean {
    let sizeBytes = 0
    for (const { answer, availableBytes, surveyedBytes } of this.wanted) {
      sizeBytes += minBytes <= 1 ? availableBytes : surveyedBytes
      if (answer.errorCode !== 0 || sizeBytes >= minBytes) return true
    }
    return false
  }
}
