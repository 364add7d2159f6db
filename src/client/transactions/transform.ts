/**
 * Exactly-once processing: passes a consumer's records to the program, and commits the output together with their
 * offsets.
 * Runs on: main thread of clients, browsers. Touches: the consumer's feed.
 *
 * A partition counts as in progress until its transaction ends, so the group can't reassign it before then.
 */
import { backoffMs } from '#core/client/backoff.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { ConsumedRecord } from '../consumed-record.js'
import type { Consumer } from '../consumer.js'
import type { ConsumerFeed, FeedPart, Taken, TransactionalMember } from '../consumer-feed.js'
import { loadPart } from '../load-part.js'
import { HandlerCalls } from '../processing/handler-calls.js'
import { metadataOf } from '../processing/offset-metadata.js'
import type { Transaction, TransformOptions } from '../transaction-types.js'
import { delay } from '../waiter.js'
import { commitOffsets, gatherMs, maxPartitions, mayPass, rebalances, type Runner } from './offsets-in-transaction.js'
import type { TransformLetters } from './transform-letters.js'
import type { OpenTransaction } from './open-transaction.js'
import { warn } from '../processing/consumer-driver.js'
import { stoppedError } from '../processing/stopped-error.js'

export type EachRecord = (record: ConsumedRecord, tx: Transaction) => unknown

const recordsPerLook = 256
const maxAttempts = 10
const backoff = { firstMs: 50, maxMs: 2000 }

/** A partition's position before the transaction. */
interface Start {
  readonly offset: number
  readonly ahead: Set<number>
}

/** A record at which the program has failed. */
interface Stop {
  readonly offset: number
  readonly error: StreamBusError
  /** The error to use if the records before this one aren't committed, so that a skip would pass them too. */
  readonly earlyError: StreamBusError
}

type RunParts = Parameters<Parameters<Consumer['runWith']>[0]>[0]

export async function transform(
  runner: Runner,
  consumer: Consumer,
  eachRecord: EachRecord,
  options: TransformOptions,
): Promise<void> {
  if (typeof consumer?.runWith !== 'function' || typeof eachRecord !== 'function') {
    throw new StreamBusError('USAGE', 'transform() needs a consumer of client.consumer(), and a function', {
      remedy: "Use producer.transform(client.consumer({ topic, group: 'NAME' }), (record, tx) => { ... }).",
    })
  }
  await consumer.runWith(async (parts) => {
    const { feed, platform, whenEnded } = parts
    // An empty transaction aborts whatever an earlier run left open, whose offsets would keep their partitions from the
    // consumer.
    await runner.runOpen(async () => {})
    await feed.started
    const member = feed.driver?.leaveCommitsToTransactions?.()
    if (member === undefined) {
      throw new StreamBusError('USAGE', 'transform() stores the positions of a group or name, and there is none', {
        remedy: "Use consumer({ topic, group: 'NAME' }).",
      })
    }
    const { deadLetters } = options
    const part = deadLetters === undefined ? undefined : await loadPart(import('./transform-letters.js'))
    const letters = part && (await new part.TransformLetters(parts, deadLetters!).prepare())
    const end = (): Promise<void> => {
      feed.close()
      return whenEnded
    }
    if (options.endOnSignal ?? true) void whenEnded.then(platform.onStopSignal?.(end))
    return new Transform(runner, parts, member, eachRecord, letters)
  })
}

class Transform {
  private readonly runner: Runner
  private readonly consumer: RunParts
  private readonly feed: ConsumerFeed
  private readonly member: TransactionalMember
  private readonly eachRecord: EachRecord
  private readonly calls: HandlerCalls
  private readonly letters: TransformLetters | undefined
  private readonly inHand = new Map<FeedPart, Start>()
  /** The record that the program is working on. */
  private current: ConsumedRecord | undefined
  /** Whether the program threw the error, or a record couldn't be read. */
  private isProgramAtFault = false
  private readonly stops = new Map<FeedPart, Stop>()
  /** The open transaction ends before this record. */
  private reached: Stop | undefined

  constructor(
    runner: Runner,
    consumer: RunParts,
    member: TransactionalMember,
    eachRecord: EachRecord,
    letters: TransformLetters | undefined,
  ) {
    this.letters = letters
    this.runner = runner
    this.consumer = consumer
    this.feed = consumer.feed
    this.member = member
    this.calls = new HandlerCalls(consumer)
    const { platform, options } = consumer
    this.eachRecord = platform.withProcessSpans?.(eachRecord, options.group ?? options.name) ?? eachRecord
  }

  toEnd(): Promise<void> {
    return this.calls.during(() => this.transformAll())
  }

  private async transformAll(): Promise<void> {
    const { feed, inHand } = this
    for (let failures = 0, first = await feed.next(); first !== undefined; first = await feed.next()) {
      let working: Promise<void> | undefined
      const taken = first
      try {
        await this.runner.runOpen((open) => (working = this.work(taken, open)))
        failures = 0
      } catch (error) {
        if (this.letters?.aborted() || this.calls.cancelled.aborted) failures = 0
        else if (this.isProgramAtFault) this.stopAtCurrent(error)
        else {
          if (!mayPass(error) || ++failures === maxAttempts) throw error
          if (!rebalances.includes(error.name)) this.warnOfRepeat(error)
        }
        // After a timeout, the program may still be running. Its next write fails.
        await working?.catch(() => {})
        this.isProgramAtFault = false
        this.current = undefined
        this.reached = undefined
        if (working === undefined) feed.putBack(taken)
        for (const [part, { offset, ahead }] of inHand) {
          part.ahead = ahead
          feed.readAgain(part, offset)
        }
      }
      this.letters?.committed()
      for (const part of inHand.keys()) feed.workDone(part)
      inHand.clear()
      if (this.reached !== undefined) throw this.reached.error
      if (failures > 0) await delay(backoffMs(failures - 1, backoff, Math.random()))
    }
    for (const { earlyError } of this.stops.values()) throw earlyError
  }

  /**
   * Throws, unless the abort has undone earlier records of the partition. They must be committed first, or the command
   * that skips this record would skip them too.
   */
  private stopAtCurrent(cause: unknown): void {
    if (this.current === undefined) throw cause
    const { topic, partition, offset } = this.current
    const errorFrom = (firstOffset: number): StreamBusError => {
      const at = { topic, partition, offset, firstOffset, lastOffset: offset }
      return stoppedError(at, cause, 1, this.member.identity().group, this.consumer.client.server)
    }
    const [part, start] = [...this.inHand].find(([one]) => one.topic === topic && one.partition === partition)!
    const earlyError = errorFrom(start.offset)
    if (start.offset >= offset || part.isPaused) throw earlyError
    this.stops.set(part, { offset, error: errorFrom(offset), earlyError })
  }

  private warnOfRepeat(cause: StreamBusError): void {
    const { current } = this
    const at = current === undefined ? '' : ` at offset ${current.offset} of ${current.topic}-${current.partition}`
    const message = `transform() has failed${at}, and tries again, up to ${maxAttempts} times: ${cause.message}`
    warn(this.consumer.options, new StreamBusError(cause.name, message, { cause, remedy: cause.remedy }))
  }

  private async work(first: Taken, open: OpenTransaction): Promise<void> {
    const untilMs = Date.now() + gatherMs
    for (let taken: Taken | undefined = first; taken !== undefined; taken = this.feed.tryTake()) {
      try {
        await this.workOn(taken, open, untilMs)
      } catch (error) {
        this.isProgramAtFault = open.failure === undefined || open.isRefused
        throw open.failure ?? error
      } finally {
        this.feed.putBack(taken)
      }
      if (Date.now() >= untilMs || this.inHand.size === maxPartitions || open.failure !== undefined) break
      if (this.reached !== undefined) break
      await open.handle.ready()
    }
    await Promise.all([this.commitOffsets(open), open.flush()])
  }

  private async workOn(taken: Taken, open: OpenTransaction, untilMs: number): Promise<void> {
    const { feed, inHand, eachRecord, letters } = this
    const { part, batch } = taken
    if (!feed.isWanted(taken)) return
    if (!inHand.has(part)) inHand.set(part, { offset: batch.baseOffset, ahead: new Set(part.ahead) })
    feed.giveOut(taken, batch.baseOffset, batch.baseOffset - 1)
    const reader = batch.reader()
    const stop = this.stops.get(part)
    for (let count = 1; reader.next(); count++) {
      const { offset } = reader
      if (offset === stop?.offset) {
        this.reached = stop
        return feed.advance(taken, offset)
      }
      const record = (this.current = part.ahead.delete(offset) ? undefined : batch.record(reader))
      const result = record && (letters ? letters.call(eachRecord, record, open) : eachRecord(record, open.handle))
      const isAsync = typeof (result as PromiseLike<unknown> | undefined)?.then === 'function'
      if (isAsync) await this.calls.counted(result)
      if (open.failure !== undefined) throw open.failure
      this.current = undefined
      if (!isAsync && count % recordsPerLook !== 0) continue
      feed.advance(taken, offset + 1)
      if (Date.now() >= untilMs || !feed.isWanted(taken)) return
    }
    feed.advance(taken, batch.lastOffset + 1)
  }

  private commitOffsets(open: OpenTransaction): Promise<void> {
    const parts = [...this.inHand.keys()]
    const offsets = parts.map(({ topicId, partition, position, ahead }) => {
      return { topicId, partition, offset: position, leaderEpoch: -1, metadata: metadataOf(position, ahead, undefined) }
    })
    return commitOffsets(this.runner, open, this.member, parts, offsets)
  }
}
