/**
 * One fetch: surveys the partitions, waits here until they have enough, and then reads those that have records.
 * Runs on: Kafka worker. Touches: the shards' rings, a timer.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { Waiter } from '#core/base/clock/waiter.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { rowOf } from '#core/frontend/auth/authorize.js'
import type * as kafka from '#core/wire/kafka/messages.generated.js'
import { eventLoop } from '../../shared/event-loop.js'
import type { ListenerCall } from '../api.js'
import { findTopic, mapWithYields, isAuthorized, unknownTopic } from '../apis/lookup.js'
import { latest } from '../apis/offsets.js'
import { FetchReader } from './fetch-reader.js'
import { FetchPartitionState, type NamedTopic } from './fetch-partition.js'

const row = rowOf('Fetch')
/** Up to this many changed partitions are read at once. With more, it is cheaper to survey their sizes first. */
const maxUnsurveyed = 4
/** The pause before a response that found batches but has no records, because clients retry at once. */
const noRecordsPauseMs = 50

export class Poll {
  /** Wake it to make the poll look again. Cancelling it ends the waiting. */
  readonly waiter = new Waiter(eventLoop)
  private readonly call: ListenerCall
  private readonly request: kafka.FetchRequest
  private readonly wanted: FetchPartitionState[] = []
  /** The partitions that have changed since their last survey. */
  private readonly changed = new Set<FetchPartitionState>()
  private untilMs = 0
  private isWatching = false
  private addMore: (() => void) | undefined
  private lastTopic: { readonly named: NamedTopic; readonly found: ReturnType<typeof findTopic> } | undefined
  private readonly onChange = (wanted: FetchPartitionState): void => {
    this.changed.add(wanted)
    this.waiter.wake()
  }

  constructor(call: ListenerCall, request: kafka.FetchRequest) {
    this.call = call
    this.request = request
  }

  /** The state's answer is complete when `run` has resolved. A partition that is refused has the id -1. */
  add(named: NamedTopic, asked: kafka.FetchRequestFetchPartition): FetchPartitionState {
    if (this.lastTopic?.named !== named) {
      this.lastTopic = { named, found: findTopic(this.call, row, named.topic, named.topicId) }
    }
    const topic = this.lastTopic.found
    const partition = typeof topic === 'number' ? topic : (topic.partitions[asked.partition] ?? unknownTopic)
    const partitionId = typeof partition === 'number' ? -1 : partition.partitionId
    const wanted = new FetchPartitionState(partitionId, asked, this.request.isolationLevel, this.onChange)
    if (typeof partition === 'number') {
      this.waiter.cancel()
      wanted.answer.errorCode = partition
    } else {
      this.wanted.push(wanted)
      if (this.isWatching) this.call.broker.watch.add(wanted)
    }
    return wanted
  }

  /** `addMore` is called during the wait, and may add partitions that it knows to have changed. */
  async run(addMore?: () => void): Promise<void> {
    const { call } = this
    const { broker, caller } = call
    const { quota, readAhead } = caller
    const pieceBytes = quota?.pieceBytes ?? Number.POSITIVE_INFINITY
    const request = pieceBytes < this.request.maxBytes ? { ...this.request, maxBytes: pieceBytes } : this.request
    const { principal } = caller
    const waitMs = Math.min(request.maxWaitMs, broker.config.maxFetchWaitMs)
    this.addMore = addMore
    this.untilMs = eventLoop.nowMs() + waitMs
    if (this.wanted.length === 0 && addMore === undefined) this.waiter.cancel()
    caller.onAbort = () => this.waiter.cancel()
    let mayPause = false
    let ready: FetchPartitionState[]
    for (let isKnown = this.recallEnds(); ; isKnown = false) {
      if (!isKnown) await this.awaitRecords(request.minBytes)
      const needsQuota = quota !== undefined && this.wanted.some(({ hasRecords }) => hasRecords)
      // A lapsed login's rights are out of date. The client fetches again after it has logged in.
      const mayRead = (!needsQuota || (await quota.awaitRead(this.waiter, this.untilMs))) && !caller.login.hasLapsed
      if (caller.principal !== principal) this.refuseForbidden()
      ready = this.wanted.filter(({ hasRecords }) => hasRecords && mayRead)
      if (ready.length === 0 || caller.isClosed) break
      if (readAhead.reading !== undefined) await readAhead.reading
      readAhead.prepare(ready, request.minBytes)
      const gathering = new FetchReader(call, ready, request.maxBytes)
      await gathering.run()
      mayPause = !gathering.hasRecords && (gathering.hasEmptyBatches || gathering.isFull)
      // Don't respond early for an empty batch at the end of a log: kafka-go would go back to offset 1.
      if (!mayPause || gathering.isFull || this.isOver) break
    }
    let sentBytes = 0
    for (const { answer, partitionId, recordCount } of this.wanted) {
      if (answer.errorCode === errorTable.NOT_LEADER_OR_FOLLOWER.code) caller.notLeaderOf(partitionId)
      if (answer.records!.length === 0) continue
      broker.metrics.fetched(partitionId, recordCount, answer.records!.length)
      sentBytes += answer.records!.length
      caller.traffic.sentRecords += recordCount
    }
    if (sentBytes > 0) quota?.spend('consume', sentBytes)
    readAhead.start(call, ready, sentBytes, request.maxBytes)
    if (mayPause && waitMs > 0) await delay(Math.min(waitMs, noRecordsPauseMs))
  }

  private get isOver(): boolean {
    return this.waiter.isCancelled || eventLoop.nowMs() >= this.untilMs
  }

  /** Returns true if the fetch needs no survey: all its partitions were read ahead, and none has changed. */
  private recallEnds(): boolean {
    const { broker, caller } = this.call
    for (const wanted of this.wanted) {
      const batches = caller.readAhead.batchesFor(wanted)
      const end = batches && broker.watch.unchangedEndOf(wanted.partitionId)
      if (end === undefined) return false
      wanted.surveyed(end, batches!.leftBytes)
    }
    return this.has(this.request.minBytes)
  }

  private async awaitRecords(minBytes: number): Promise<void> {
    const { watch } = this.call.broker
    this.changed.clear()
    this.isWatching = true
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
    this.waiter.cancel()
  }

  private async waitFor(minBytes: number): Promise<void> {
    const { changed } = this
    for (this.lookForMore(); !this.isOver; this.lookForMore()) {
      const isExact = changed.size === 0
      if ((isExact || (minBytes <= 1 && changed.size <= maxUnsurveyed)) && this.has(minBytes)) return
      if (isExact) await this.waiter.wait(this.untilMs)
      else {
        const surveyed = this.call.broker.watch.survey(changed)
        changed.clear()
        await surveyed
        // Check here, because busy partitions may keep changing during every survey.
        if (this.has(minBytes)) return
      }
    }
  }

  private lookForMore(): void {
    // Topics and rights may have changed during the wait.
    this.lastTopic = undefined
    this.addMore?.()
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
