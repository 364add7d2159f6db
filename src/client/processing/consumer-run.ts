/**
 * The callback form of a consumer. Calls the program's handler for each record or batch, with retries and concurrency.
 * Runs on: main thread of clients, browsers. Touches: the consumer's feed.
 *
 * A slot is held only while the handler runs. A record that waits for a retry releases it, so that others can proceed.
 */
import { backoffMs } from '#core/client/backoff.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { BatchReader, FailedAt } from '../batch-reader.js'
import type { ConsumedBatch } from '../consumed-batch.js'
import type { ConsumedRecord } from '../consumed-record.js'
import type { ConsumerFeed, Taken } from '../consumer-feed.js'
import type { Platform } from '../platform/platform.js'
import { abortable } from '../waiter.js'
import type { ConsumerOptions } from '../consumer-options.js'
import { warn } from './consumer-driver.js'
import {
  type DeadLetterClient,
  DeadLetters,
  isDeadLetter,
  prepareLetterTopic,
  sentBack,
  type SentBackRecord,
} from './dead-letters.js'
import { reasonOf } from './failure-reason.js'
import { HandlerCalls } from './handler-calls.js'
import { KeyOrder } from './key-order.js'
import { DeadLetterWarnings } from './dead-letter-warnings.js'
import {
  checkDeadLetterTopic,
  checkRunOptions,
  concurrencyOf,
  type RetryPlan,
  retryPlanOf,
  type RunOptions,
} from './run-options.js'
import type { Run } from '../runs.js'
import { Slots } from '../slots.js'
import { stoppedError } from './stopped-error.js'
import { withTimeLimit } from './time-limit.js'

/** How often a record that is waiting for a retry reports progress. */
const signOfLifeMs = 5000

type Item = ConsumedRecord | ConsumedBatch
type Callback = (item: never, attempt: number) => unknown

export interface RunClient extends DeadLetterClient {
  readonly runs: Set<Run>
}

/** What a run needs of its consumer. */
export interface RunConsumer {
  readonly feed: ConsumerFeed
  readonly client: RunClient
  readonly options: ConsumerOptions
  readonly platform: Platform
  /** Resolves when the run is over and the group has been notified. */
  readonly whenEnded: Promise<void>
}

export class ConsumerRun {
  private readonly consumer: RunConsumer
  /** The group or name whose offsets are committed. If set, a failing partition stops alone and the others continue. */
  private readonly group: string | undefined
  /** Whether offsets are committed before the program gets the records, so that none is tried twice. */
  private readonly isAtMostOnce: boolean
  private readonly feed: ConsumerFeed
  private readonly options: RunOptions
  private readonly callback: Callback
  private readonly calls: HandlerCalls
  private readonly retry: RetryPlan
  private readonly slots: Slots
  private readonly deadLetters: DeadLetters | undefined
  private readonly deadLetterWarnings: DeadLetterWarnings | undefined
  private readonly keyOrder: KeyOrder | undefined
  private readonly working = new Set<Promise<void>>()
  private failure: { readonly error: unknown } | undefined
  /** Whether the program was warned that the dead-letter topic holds other records. */
  private hasWarnedOfStrangers = false

  /** Throws USAGE. */
  constructor(consumer: RunConsumer, options: RunOptions) {
    checkRunOptions(options)
    const { eachRecord, eachBatch, retry, deadLetters, orderBy } = options
    if (deadLetters !== undefined) checkDeadLetterTopic(deadLetters, consumer.options)
    const group = consumer.options.group ?? consumer.options.name
    this.consumer = consumer
    this.group = group
    this.isAtMostOnce = group !== undefined && consumer.options.commit === 'taken'
    this.feed = consumer.feed
    this.options = options
    this.calls = new HandlerCalls(consumer)
    const callback = withTimeLimit((eachRecord ?? eachBatch)!, options.timeoutMs, this.calls.cancelled)
    this.callback = consumer.platform.withProcessSpans?.(callback, group) ?? callback
    this.retry = retryPlanOf(retry, group !== undefined && !this.isAtMostOnce)
    this.slots = new Slots(concurrencyOf(options))
    if (deadLetters !== undefined) {
      const { client } = consumer
      this.deadLetters = new DeadLetters(client, deadLetters, group)
      this.deadLetterWarnings = new DeadLetterWarnings(deadLetters, client.server, (it) => warn(consumer.options, it))
    }
    if (orderBy === 'key') {
      this.keyOrder = new KeyOrder(this.feed, this.slots, {
        recordOf: (batch, reader) => this.recordOf(batch, reader),
        call: (taken, record) => this.call(taken, record),
        unreadable: (taken, reader, error) => this.unreadable(taken, reader, error),
        failed: (error) => this.fail(error),
      })
    }
  }

  /** Without a group nothing is stored, so closing the client has no reason to wait for the handler. */
  toEnd(): Promise<void> {
    return this.group === undefined ? this.callAll() : this.calls.during(() => this.callAll())
  }

  private async callAll(): Promise<void> {
    const forget = this.endsOnSignal
      ? this.consumer.platform.onStopSignal?.(() => {
          this.feed.close()
          return this.consumer.whenEnded
        })
      : undefined
    if (forget !== undefined) void this.consumer.whenEnded.then(forget)
    try {
      await this.prepareDeadLetters()
      for (let taken = await this.next(); taken !== undefined; taken = await this.next()) this.begin(taken)
    } finally {
      await this.end()
    }
    if (this.failure !== undefined) throw this.failure.error
  }

  private async prepareDeadLetters(): Promise<void> {
    if (this.deadLetters === undefined) return
    await prepareLetterTopic(this.consumer.client, this.deadLetters.topic)
    // Part of a batch can't be sent back, and manual commits cover only the first topic.
    const takesBack =
      this.options.eachRecord !== undefined && (this.consumer.options.commit ?? 'finished') === 'finished'
    if (takesBack) this.feed.driver?.alsoRead?.(this.deadLetters.topic)
  }

  private get endsOnSignal(): boolean {
    return this.group !== undefined && (this.options.endOnSignal ?? true)
  }

  /** Takes a batch and, unless records are ordered by key, a slot for it. */
  private async next(): Promise<Taken | undefined> {
    if (this.keyOrder !== undefined) return this.feed.next()
    await this.slots.take()
    const atHand = this.feed.tryTake()
    if (atHand !== undefined) return atHand
    // Release the slot while waiting for a batch, because a retry may need it.
    this.slots.giveBack()
    const taken = await this.feed.next()
    if (taken !== undefined) await this.slots.take()
    return taken
  }

  private async end(): Promise<void> {
    while (this.working.size > 0) await Promise.all(this.working)
    await this.keyOrder?.whenIdle()
    await this.deadLetters?.close()
    this.deadLetterWarnings?.end()
  }

  private begin(taken: Taken): void {
    const work = this.work(taken).finally(() => this.working.delete(work))
    this.working.add(work)
  }

  /** Never rejects. */
  private async work(taken: Taken): Promise<void> {
    // A failure closes the feed, so the program gets none of these records.
    if (this.isAtMostOnce) await this.feed.driver?.commitAhead?.(taken).catch((error: unknown) => this.fail(error))
    if (this.keyOrder !== undefined) return this.keyOrder.work(taken)
    try {
      await (this.options.eachBatch === undefined ? this.byRecord(taken) : this.byBatch(taken))
    } catch (error) {
      this.fail(error)
    } finally {
      this.feed.putBack(taken)
      this.slots.giveBack()
    }
  }

  private fail(error: unknown): void {
    this.failure ??= { error }
    this.feed.close()
  }

  private async byBatch(taken: Taken): Promise<void> {
    const { batch } = taken
    if (!this.feed.isWanted(taken)) return
    this.feed.giveOut(taken, batch.baseOffset, batch.lastOffset)
    const isFinished = (await this.call(taken, batch)) ?? true
    this.feed.workDone(taken.part)
    if (!isFinished) this.feed.advance(taken, batch.baseOffset)
  }

  private async byRecord(taken: Taken): Promise<void> {
    const { feed } = this
    const { batch } = taken
    const reader = batch.reader()
    while (feed.isWanted(taken)) {
      try {
        if (!reader.next()) break
      } catch (error) {
        if (await this.unreadable(taken, reader, error)) continue
        return
      }
      const { offset } = reader
      if (taken.part.ahead.delete(offset)) continue
      const record = this.recordOf(batch, reader)
      if (record === undefined) continue
      feed.giveOut(taken, offset, offset)
      const called = this.call(taken, record)
      // A synchronous callback costs no microtask turn.
      const isFinished = called === undefined || (await called)
      feed.workDone(taken.part)
      if (!isFinished) return feed.advance(taken, offset)
    }
    if (feed.isWanted(taken)) feed.advance(taken, batch.lastOffset + 1)
  }

  /** Returns undefined for a record in the dead-letter topic that was not sent back to this group. */
  private recordOf(batch: ConsumedBatch, reader: BatchReader): ConsumedRecord | undefined {
    const record = batch.record(reader)
    if (batch.topic !== this.deadLetters?.topic) return record
    if (isDeadLetter(record)) return sentBack(record, this.group ?? '')
    if (!this.hasWarnedOfStrangers) warn(this.consumer.options, strangerWarning(record))
    this.hasWarnedOfStrangers = true
    return undefined
  }

  /** Resolves to true if the run should continue after the unreadable records. */
  private async unreadable(taken: Taken, reader: BatchReader, error: unknown): Promise<boolean> {
    const { unreadable: at } = reader
    // Without a location, the error came from the consumer's own onError.
    if (at === undefined) throw error
    this.feed.reach(taken, at.offset)
    const isSkipped = await this.decide(taken, at, error, 1, undefined)
    if (isSkipped) this.feed.advance(taken, at.lastOffset + 1)
    return isSkipped
  }

  // Calls.

  /**
   * Calls the handler until it succeeds or the attempts run out. Returns undefined if it finished synchronously.
   * Resolves to false if the record is left for later or for another consumer. Rejects with an error that ends the run.
   */
  private call(taken: Taken, item: Item): Promise<boolean> | undefined {
    try {
      const result = this.callback(item as never, 1)
      if (typeof (result as Promise<unknown> | undefined)?.then !== 'function') return undefined
      return this.outcomeOf(result as Promise<unknown>, taken, item)
    } catch (error) {
      return this.tryAgain(taken, item, error)
    }
  }

  private async outcomeOf(result: Promise<unknown>, taken: Taken, item: Item): Promise<boolean> {
    // Avoid `timed`, which would cost another promise per record.
    const times = this.feed.driver?.callTimes
    const call = times?.begin(performance.now()) ?? 0
    this.calls.callCount++
    try {
      await result
      return !this.calls.cancelled.aborted
    } catch (error) {
      return this.tryAgain(taken, item, error)
    } finally {
      this.calls.callCount--
      times?.end(call)
    }
  }

  /** Waits for the program. The time counts towards `progressTimeoutMs`. */
  private async timed<Result>(result: Result): Promise<Awaited<Result>> {
    const times = this.feed.driver?.callTimes
    const call = times?.begin(performance.now()) ?? 0
    try {
      return await this.calls.counted(result)
    } finally {
      times?.end(call)
    }
  }

  private async tryAgain(taken: Taken, item: Item, firstError: unknown): Promise<boolean> {
    const { attempts, backoff } = this.retry
    let error = firstError
    let attempt = 1
    for (; attempt < attempts && !isFinal(error); attempt++) {
      const waitMs = backoffMs(attempt - 1, backoff, Math.random())
      if (!(await this.pause(taken, waitMs))) return false
      try {
        await this.timed(this.callback(item as never, attempt + 1))
        return true
      } catch (thrown) {
        error = thrown
      }
    }
    if (this.calls.cancelled.aborted) return false
    const { topic, partition } = taken.batch
    const at = { topic, partition, ...rangeOf(item) }
    return this.decide(taken, at, error, attempt, 'offset' in item ? [item] : item)
  }

  /** Releases the slot and waits. Resolves to false if the taken batch is no longer wanted. */
  private async pause(taken: Taken, waitMs: number): Promise<boolean> {
    const { interrupts } = taken.part
    if (!this.feed.isWanted(taken)) return false
    this.slots.giveBack()
    await abortable(({ resolve }) => {
      const timer = setTimeout(resolve, waitMs)
      // Report progress, so that the wait doesn't look like a hang.
      const sign = setInterval(() => this.feed.driver?.taking(), signOfLifeMs)
      interrupts.add(resolve)
      return () => {
        clearTimeout(timer)
        clearInterval(sign)
        interrupts.delete(resolve)
      }
    })
    await this.slots.take()
    return this.feed.isWanted(taken)
  }

  // Permanent failures.

  /** Resolves to true if the run should continue after the failed records. Rejects with an error that ends the run. */
  private async decide(
    taken: Taken,
    at: FailedAt,
    error: unknown,
    attempts: number,
    records: Iterable<ConsumedRecord> | undefined,
  ): Promise<boolean> {
    const decision = await this.timed(this.options.onError?.(error, at))
    if (decision === 'skip') return true
    if (decision === 'stop') throw error
    let reason = error
    if (this.deadLetters !== undefined && records !== undefined) {
      try {
        await this.deadLetters.add(records, error, attempts)
        this.deadLetterWarnings?.add(at, error, Date.now())
        return true
      } catch (unsent) {
        reason = unsent
      }
    }
    const { group } = this
    if (group === undefined) throw reason
    if (this.isAtMostOnce) {
      warn(this.consumer.options, lostError(at, reason))
      return true
    }
    const firstOffset = this.keyOrder === undefined ? -1 : taken.part.unfinishedOffset
    const stopped = stoppedError({ ...at, firstOffset }, reason, attempts, group, this.consumer.client.server)
    // With a stopped partition, the run could never reach the end.
    if (this.feed.isUntilEnd) throw stopped
    this.feed.stop(taken.part, reasonOf(reason))
    warn(this.consumer.options, stopped)
    return false
  }
}

/** Whether a retry would be pointless. */
function isFinal(error: unknown): boolean {
  return (error as { readonly retriable?: unknown } | undefined)?.retriable === false
}

function rangeOf(item: Item): { offset: number; lastOffset: number } {
  if (!('offset' in item)) return { offset: item.baseOffset, lastOffset: item.lastOffset }
  const offset = (item as Partial<SentBackRecord>).storedOffset ?? item.offset
  return { offset, lastOffset: offset }
}

/** The topic seems to be meant for something else, perhaps for other consumers of this group. */
function strangerWarning({ topic, partition, offset }: ConsumedRecord): StreamBusError {
  const message = `${topic} has records that are not dead letters, such as ${offset} of partition ${partition}`
  const remedy = 'This consumer skips them. Name a topic in deadLetters that is for dead letters only.'
  return new StreamBusError('PROCESSING_FAILED', message, { remedy })
}

function lostError({ topic, partition, offset }: FailedAt, cause: unknown): StreamBusError {
  const message = `record ${offset} of ${topic}-${partition} was not processed: ${reasonOf(cause)}`
  const remedy = "With commit: 'taken' it does not come again; deadLetters would keep it."
  return new StreamBusError('PROCESSING_FAILED', message, { cause, remedy })
}
