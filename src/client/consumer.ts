/**
 * Reads a topic by record, by batch or through a callback. After a lost connection, it resumes exactly where it was.
 * Runs on: main thread of clients, browsers. Touches: its feed.
 */
import { resumeTokenOf } from '#core/client/resume-token.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { addAsyncDispose } from './async-dispose.js'
import type { BatchReader } from './batch-reader.js'
import { checkCallOptions } from './check-options.js'
import type { CallOptions, Connection } from './connection.js'
import type { ConsumedBatch } from './consumed-batch.js'
import type { ConsumedRecord } from './consumed-record.js'
import { ConsumerFeed, type FeedPart, finishedOffset, type Taken } from './consumer-feed.js'
import {
  checkConsumerOptions,
  type ConsumedPlace,
  type ConsumerOptions,
  type TopicPartition,
} from './consumer-options.js'
import { inspect, type InspectArguments, inspectAs } from './inspect.js'
import { loadProcessing } from './load-processing.js'
import type { Platform } from './platform/platform.js'
import { type ConsumerDriver, warn } from './processing/consumer-driver.js'
import type { RunOptions } from './processing/run-options.js'
import type { ConsumerRun, RunClient } from './processing/consumer-run.js'
import { checkStartPoint, type StartPoint } from './start-point.js'
import type { Topics } from './topics.js'
import { orAborted } from './waiter.js'

/** What `consumer.progress()` returns. */
export interface ConsumerProgress {
  readonly scanned: number
  readonly total: number
}

/** A loop over a consumer. Leaving it with `break`, `return` or an error closes the consumer. */
export type ConsumerIterator<Item> = AsyncIterableIterator<Item, undefined>

function takenInLoop(): StreamBusError {
  return new StreamBusError('USAGE', "commit: 'taken' works only with run()", {
    remedy: 'Use run() for this consumer.',
  })
}

const defaultCreditBytes = 4 * 1024 * 1024
const ended: IteratorReturnResult<undefined> = { done: true, value: undefined }

/**
 * Reads topics, from `client.consumer()`. Choose one way: by record (`records()`), by batch (`for await (const batch
 * of consumer)`), or with callbacks (`run`).
 *
 * You get each record of a partition once and in order, even after a lost connection. To continue after a restart, give
 * the consumer a `group` or a `name`. Or store the `nextOffset` of each record with its result, and begin `from: {
 * offsets }`.
 *
 * Where a method takes a `topic`, you can leave it out if the consumer reads one topic only.
 */
export class Consumer implements AsyncIterable<ConsumedBatch> {
  /** The topic that the consumer reads, or the first if there are several. */
  readonly topic: string
  private readonly feed: ConsumerFeed
  private readonly client: RunClient
  private readonly options: ConsumerOptions
  private readonly platform: Platform
  /** Set if the consumer has a group, a name or a topic pattern. */
  private driver: ConsumerDriver | undefined
  private current: Taken | undefined
  private reader: BatchReader | undefined
  /** The partition of the loop's current item, which is finished when the loop asks for the next. */
  private working: FeedPart | undefined
  private running: Promise<void> | undefined
  private left: Promise<void> | undefined
  private readonly onEnd: () => void
  /** Whether a loop has reached its end or was exited. */
  private wasRead = false

  /** @internal Made by `client.consumer`. Throws USAGE. */
  constructor(
    client: RunClient,
    connection: Connection,
    topics: Topics,
    options: ConsumerOptions,
    onEnd: () => void = () => {},
  ) {
    const names = checkConsumerOptions(options)
    const { group, name, partitions, from = 'earliest', creditBytes = defaultCreditBytes, signal } = options
    const { untilEnd = false, whenOutOfRange = 'fail', onError, filter, decode } = options
    this.topic = names[0] ?? String(options.topics)
    this.client = client
    this.options = options
    this.platform = connection.platform
    this.onEnd = onEnd
    const onAbort = () => this.feed.abort(signal?.reason)
    const isDriven = group !== undefined || name !== undefined || names.length === 0
    const drive = async (feed: ConsumerFeed) => {
      const { driverOf } = await loadProcessing()
      if (feed.isClosed) return
      this.driver = driverOf({ feed, connection, topics, names, options })
      await this.driver.start()
    }
    this.feed = new ConsumerFeed(
      connection,
      topics,
      {
        topics: names,
        partitions,
        from,
        creditBytes,
        untilEnd,
        whenOutOfRange,
        onError,
        filter,
        decode,
        warn: (warning) => warn(options, warning),
      },
      () => {
        signal?.removeEventListener('abort', onAbort)
        // A run leaves the group itself, once its handler calls have ended.
        if (this.running === undefined) void this.leave()
      },
      isDriven ? drive : undefined,
    )
    // Defer the abort, because the constructor's caller doesn't have the consumer yet.
    if (signal?.aborted) queueMicrotask(onAbort)
    else signal?.addEventListener('abort', onAbort, { once: true })
  }

  /** Stores the positions and leaves the group, if there is one. Never rejects. */
  private leave(): Promise<void> {
    this.left ??= (this.driver?.leave() ?? Promise.resolve()).finally(this.onEnd)
    return this.left
  }

  // By batch.

  /** Reads by batch. The position moves past a batch when you ask for the next one. */
  [Symbol.asyncIterator](): ConsumerIterator<ConsumedBatch> {
    return this.iterator(() => this.nextBatch())
  }

  private async nextBatch(): Promise<IteratorResult<ConsumedBatch, undefined>> {
    this.finishWork()
    const taken = await this.feed.next()
    if (taken === undefined) return this.end()
    const { batch } = taken
    this.working = taken.part
    this.feed.giveOut(taken, batch.baseOffset, batch.lastOffset)
    this.feed.finish(taken)
    return { done: false, value: batch }
  }

  private finishWork(): void {
    if (this.working !== undefined) this.feed.workDone(this.working)
  }

  // By record.

  /**
   * Reads record by record. The position moves past a record when you ask for the next one, not when you `break`.
   * @example
   * for await (const record of consumer.records()) console.log(record.offset, record.text())
   */
  records(): ConsumerIterator<ConsumedRecord> {
    return this.iterator(() => this.nextRecord())
  }

  private nextRecord(): Promise<IteratorResult<ConsumedRecord, undefined>> {
    this.finishWork()
    try {
      const value = this.recordAtHand()
      return value === undefined ? this.recordToCome() : Promise.resolve({ done: false, value })
    } catch (error) {
      return Promise.reject(error)
    }
  }

  private async recordToCome(): Promise<IteratorResult<ConsumedRecord, undefined>> {
    for (;;) {
      const taken = await this.feed.next()
      if (taken === undefined) return this.end()
      this.current = taken
      const value = this.recordAtHand()
      if (value !== undefined) return { done: false, value }
    }
  }

  /** Returns the next record of the current batch or of a queued one, or undefined if none is available. */
  private recordAtHand(): ConsumedRecord | undefined {
    for (;;) {
      this.current ??= this.feed.tryTake()
      if (this.current === undefined) return undefined
      const record = this.recordOf(this.current)
      if (record !== undefined) return record
      this.current = undefined
      this.reader = undefined
    }
  }

  /** Returns undefined if the batch is finished or its rest was put back. */
  private recordOf(taken: Taken): ConsumedRecord | undefined {
    const { feed } = this
    const { batch } = taken
    if (!feed.isWanted(taken)) {
      feed.putBack(taken)
      return undefined
    }
    this.reader ??= batch.reader()
    const { reader } = this
    while (this.hasNext(taken, reader)) {
      if (taken.part.ahead.delete(reader.offset)) continue
      this.working = taken.part
      feed.giveOut(taken, reader.offset, reader.offset)
      return batch.record(reader)
    }
    feed.advance(taken, batch.lastOffset + 1)
    feed.finish(taken)
    return undefined
  }

  /** An unreadable record that is not skipped ends the consumer, with the partition's position pointing at it. */
  private hasNext(taken: Taken, reader: BatchReader): boolean {
    try {
      return reader.next()
    } catch (error) {
      if (reader.unreadable !== undefined) this.feed.reach(taken, reader.unreadable.offset)
      this.feed.abort(error)
      throw error
    }
  }

  private iterator<Item>(next: () => Promise<IteratorResult<Item, undefined>>): ConsumerIterator<Item> {
    const withMistake = async () => {
      throw this.wasRead ? secondLoop() : takenInLoop()
    }
    const iterator: ConsumerIterator<Item> = {
      next: this.wasRead || this.options.commit === 'taken' ? withMistake : next,
      return: async () => {
        await this.close()
        return this.end()
      },
      [Symbol.asyncIterator]: () => iterator,
    }
    return iterator
  }

  private async end(): Promise<IteratorReturnResult<undefined>> {
    this.wasRead = true
    await this.leave()
    return ended
  }

  // By callback.

  /**
   * Calls `eachRecord` or `eachBatch` for everything it reads. The next record of a partition waits for the promise
   * that your function returns. Resolves when the consumer ends.
   *
   * With a `group` or `name`, your function is called again if it fails; see `retry`, `deadLetters` and `onError`.
   * Otherwise, if it fails and `onError` does not skip the record, `run` waits for the calls in progress, closes the
   * consumer and rejects with the error. `positions()` then points to the record that failed.
   * @example
   * await consumer.run({ concurrency: 3, eachRecord: async (record) => save(record.json()) })
   */
  run(options: RunOptions): Promise<void> {
    return this.runWith(async (parts) => new (await loadProcessing()).ConsumerRun(parts, options))
  }

  /** @internal The consumer stays in its group until the run has ended. */
  async runWith(
    makeRun: (parts: ConstructorParameters<typeof ConsumerRun>[0]) => Promise<{ toEnd(): Promise<void> }>,
  ): Promise<void> {
    if (this.running !== undefined) {
      throw new StreamBusError('USAGE', 'run was called before; make a consumer for each run')
    }
    if (this.wasRead) throw secondLoop()
    let hasEnded = () => {}
    this.running = new Promise((resolve) => {
      hasEnded = resolve
    })
    try {
      const { feed, client, platform, running: whenEnded, options } = this
      await this.runToEnd(await makeRun({ feed, client, platform, whenEnded, options }))
    } finally {
      if (!this.wasRead) this.running = undefined
      hasEnded()
    }
  }

  private async runToEnd(run: { toEnd(): Promise<void> }): Promise<void> {
    try {
      await run.toEnd()
    } finally {
      this.wasRead = true
      this.feed.close()
      await this.leave()
    }
  }

  // Flow control and positions.

  /** Stops reading these partitions, or all, until `resume`. */
  pause(partitions?: readonly number[], topic?: string): void {
    this.forParts(partitions, topic, (part) => this.feed.pause(part))
  }

  /** Continues with these partitions, or with all. */
  resume(partitions?: readonly number[], topic?: string): void {
    this.forParts(partitions, topic, (part) => this.feed.resume(part))
  }

  /** Returns the paused partitions. */
  paused(topic?: string): number[] {
    return this.feed
      .partsOf(topic)
      .filter((part) => part.isPaused)
      .map(({ partition }) => partition)
  }

  private forParts(
    partitions: readonly number[] | undefined,
    topic: string | undefined,
    action: (part: FeedPart) => void,
  ): void {
    const { feed } = this
    feed.whenStarted(() => {
      const all = () => (topic === undefined ? feed.parts : feed.partsOf(topic))
      const parts = partitions?.map((partition) => feed.partOf(partition, topic)) ?? all()
      for (const part of parts) action(part)
    })
  }

  /**
   * Moves one partition to another position. After you call it, you get no more records from the old one.
   * @example
   * await consumer.seek(0, 'earliest')
   */
  async seek(partition: number, to: StartPoint, topic?: string): Promise<void> {
    checkStartPoint(to)
    await this.feed.started
    if (this.feed.isClosed) throw new StreamBusError('USAGE', 'the consumer has ended', { remedy: 'Make another.' })
    await this.feed.seek(this.feed.partOf(partition, topic), to)
  }

  /** The partitions that the consumer reads. Empty until they are known. */
  get partitions(): number[] {
    return this.feed.parts.map(({ partition }) => partition)
  }

  /**
   * Like `partitions`, but with their topics. In a group, these are the partitions that this consumer currently owns.
   */
  assigned(): TopicPartition[] {
    return this.feed.parts.map(({ topic, partition }) => ({ topic, partition }))
  }

  /** The position of one partition, as in `positions()`, or -1 if it is not known yet. */
  position(partition: number, topic?: string): number {
    const part = this.feed.partsOf(topic).find((one) => one.partition === partition)
    return part === undefined ? -1 : finishedOffset(part)
  }

  /**
   * The offset in each partition below which everything is finished. Another consumer continues there with
   * `from: { offsets }`.
   *
   * A record or batch is finished when your loop asks for the next one, or when the promise of your `run` callback
   * resolves. Until then the position points to it, so you can store `positions()` at any time without losing a record.
   * To store a position together with a result, use the record's `nextOffset`.
   */
  positions(topic?: string): Record<number, number> {
    const positions = this.feed.partsOf(topic).map((part) => [part.partition, finishedOffset(part)] as const)
    return Object.fromEntries(positions.filter(([, position]) => position >= 0))
  }

  /**
   * `positions()` as one word. Continue there with `from: { token }`, or over HTTP with `?after=`. Undefined until the
   * consumer knows its position in each of its partitions.
   */
  resumeToken(topic?: string): string | undefined {
    const parts = this.feed.partsOf(topic)
    // Resuming from a token reads any partition that it lacks from the first record.
    if (parts.some((part) => finishedOffset(part) < 0 && !part.isAdded)) return undefined
    const compacted = Object.fromEntries(parts.map((part) => [part.partition, part.subscription.compactedOffset]))
    return parts[0] && resumeTokenOf(parts[0].topicId, this.positions(topic), compacted)
  }

  /**
   * Stores the positions of a `group` or `name` now: all that are finished, or the one after `item`, which is a record
   * or batch. You need it with `commit: 'manual'` only. Resolves when they are stored.
   * @example
   * await consumer.commit(record)
   */
  async commit(item?: ConsumedPlace): Promise<void> {
    await this.feed.started
    if (this.driver !== undefined) return this.driver.commit(item)
    throw new StreamBusError('USAGE', 'commit() stores the positions of a group or name, and there is none', {
      remedy: "Use consumer({ topic, group: 'NAME' }).",
    })
  }

  /**
   * The consumer's progress over all its partitions, as records scanned and records in total. With a `filter`,
   * `scanned` counts the records that the broker has examined.
   */
  progress(): ConsumerProgress {
    let scanned = 0
    let total = 0
    for (const { firstOffset, endOffset, subscription } of this.feed.parts) {
      if (firstOffset < 0) continue
      const end = endOffset < 0 ? subscription.highWatermark : endOffset
      scanned += Math.min(subscription.nextOffset, end) - firstOffset
      total += end - firstOffset
    }
    return { scanned, total }
  }

  /**
   * Asks the broker how many records of each partition you have not received yet, at most. `admin().countRecords` also
   * says whether such a count is exact.
   */
  async lag(options: CallOptions = {}, topic?: string): Promise<Record<number, number>> {
    checkCallOptions(options)
    await (options.signal === undefined ? this.feed.started : orAborted(this.feed.started, options.signal))
    const lags = await Promise.all(
      this.feed
        .partsOf(topic)
        .map(async (part) => [part.partition, await this.feed.lag(part, options.signal)] as const),
    )
    return Object.fromEntries(lags)
  }

  /**
   * Ends at once. Loops end, and `run` resolves when the calls in progress are done. With a `group` or `name`, the
   * positions are stored and the other members take over.
   */
  close(): Promise<void> {
    this.feed.close()
    // This may be called from within a run, which then leaves the group when it ends.
    return this.running === undefined ? this.leave() : Promise.resolve()
  }

  /** @internal Like `close`, but resolves only after the last handler call, once the group has been notified. */
  async closeWhole(): Promise<void> {
    await this.close()
    if (this.driver !== undefined) await this.running
  }

  /** @internal */
  [inspect](...how: InspectArguments): string {
    const { topic, feed } = this
    const positions = feed.parts.map((part) => [`${part.topic}-${part.partition}`, finishedOffset(part)])
    const state = feed.isClosed ? 'closed' : 'reading'
    return inspectAs('Consumer', { topic, state, positions: Object.fromEntries(positions) }, how)
  }

  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
addAsyncDispose(Consumer)

function secondLoop(): StreamBusError {
  return new StreamBusError('USAGE', 'the consumer has ended, so another loop over it gets nothing', {
    remedy: 'Make a consumer for each loop.',
  })
}
