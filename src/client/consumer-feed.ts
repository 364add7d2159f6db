/**
 * A consumer's input: its partitions, and the queues of the batches that they have received.
 * Runs on: main thread of clients, browsers. Touches: the connection, its queues.
 *
 * `take` returns batches from the partitions in rotation, one batch per partition at a time. A partition's next batch
 * is available once the previous one is finished. The caller must call either `finish`, which returns the credit to the
 * broker, or `putBack`.
 *
 *   delivered -> queue of its partition -> in turn -> take -> finish
 *                        ^                              |
 *                        +---------- putBack -----------+
 *
 * Either the program names the topics, or a driver, such as a consumer group, adds and releases partitions.
 */
import {
  type DeliveredBatch,
  earliestOffset,
  latestOffset,
  ReaderHistory,
  Subscription,
} from '#core/client/subscription.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { DeliveryPush, ListOffsetsResponse, TopicInfo } from '#core/wire/protocol/codecs.generated.js'
import type { OnUnreadable } from './batch-reader.js'
import { withCallerStack } from './caller-stack.js'
import type { Connection, ConnectionUser } from './connection.js'
import { type BatchTools, ConsumedBatch } from './consumed-batch.js'
import { FeedSubscriptions } from './feed-subscriptions.js'
import { FeedTopics } from './feed-topics.js'
import { loadPart } from './load-part.js'
import type { CallTimes } from './processing/call-times.js'
import { compactedOffsetOf, type OffsetLookUp, type StartPoint, startOffsets } from './start-point.js'
import { listOffsetsCall, type Topics } from './topics.js'

export interface FeedOptions {
  /** Empty if a driver chooses the partitions. */
  readonly topics: readonly string[]
  readonly partitions: readonly number[] | undefined
  readonly from: StartPoint
  readonly creditBytes: number
  readonly untilEnd: boolean
  readonly whenOutOfRange: 'fail' | 'earliest' | 'latest'
  readonly onError: OnUnreadable | undefined
  readonly filter: string | undefined
  readonly decode: boolean | undefined
  warn(warning: StreamBusError): void
}

/** Chooses the partitions to read when the program doesn't. */
export interface FeedDriver {
  /** Where a run records its handler calls, if they have a time limit. */
  readonly callTimes?: CallTimes
  /**
   * Called when the program takes a record or batch, which means that it has finished the previous one of that
   * partition.
   */
  taking(): void
  /** Whether we still own the partitions. While the driver is unsure, it stops the feed with `hold`. */
  isSure(): boolean
  /** Commits the offset after a batch before its records are handed out. */
  commitAhead?(taken: Taken): Promise<void>
  /** Adds another topic to read. */
  alsoRead?(topic: string): void
  /** Called when a topic was deleted, or the client lost permission to read it. */
  topicGone(topic: string, error: StreamBusError): void
  /**
   * Called when the partition's offset is out of range. The driver then calls `continueAt`. If absent, the options
   * decide.
   */
  outOfRange?(part: FeedPart): void
  /** Stops the driver's automatic commits. */
  leaveCommitsToTransactions?(): TransactionalMember
}

/** What a transaction needs from a group member to commit its offsets. */
export interface TransactionalMember {
  identity(): { readonly group: string; readonly memberId: string; readonly memberEpoch: number }
  holds(part: FeedPart): boolean
}

/** A partition to read, and where to begin. */
export interface FeedPlace {
  readonly info: TopicInfo
  readonly partition: number
  readonly startOffset: number
}

/** The feed's state for one partition. */
export interface FeedPart {
  readonly topic: string
  readonly topicId: string
  readonly partition: number
  /** The id that the broker assigned, or -1 while it is unknown. */
  partitionId: number
  subscription: Subscription
  /** The batches received on this subscription. The broker sends more as they are finished. */
  queue: ConsumedBatch[]
  /** The offset at which reading began, or -1 if it is not known yet. */
  firstOffset: number
  /** The offset at which `untilEnd` stops, or -1 if it is not known yet. */
  endOffset: number
  /** The offset after the last record handed out. -1 if there is none yet and the first offset is unknown. */
  position: number
  /** The position of the last warning about the archive, so that retries don't repeat it. */
  warnedAt?: number
  /** The first offset that was handed out and is unfinished, or -1 if everything below `position` is finished. */
  unfinishedOffset: number
  /** Whether the program is processing records of this partition. */
  isInHand: boolean
  /** Whether the partition was added to the topic after the consumer started. */
  isAdded: boolean
  /** Whether a subscribe request is in flight. */
  isAsked: boolean
  isDone: boolean
  isPaused: boolean
  /** Why the partition was stopped. It stays stopped until `resume` clears this. */
  stopReason: string | undefined
  /** Whether a seek is still looking up its offset. */
  isSeeking: boolean
  isTaken: boolean
  /** Whether the partition is in the `turn` queue. */
  isInTurn: boolean
  seekCount: number
  /** Set when the partition is being released. It is called once the program is done with the records that it has. */
  freed: (() => void) | undefined
  /** Called when the rest of the taken batch is no longer wanted, to cancel any wait for a retry. */
  readonly interrupts: Set<() => void>
  /** The offsets of finished records beyond the first unfinished one. */
  ahead: Set<number>
}

/** Returns the offset below which everything is finished, or -1 if it is not known yet. */
export function finishedOffset({ position, unfinishedOffset }: FeedPart): number {
  return unfinishedOffset < 0 ? position : unfinishedOffset
}

export interface Taken {
  readonly part: FeedPart
  readonly subscription: Subscription
  readonly batch: ConsumedBatch
}

function interrupt({ interrupts }: FeedPart): void {
  for (const stop of interrupts) stop()
}

interface Waiter {
  resolve(taken: Taken | undefined): void
  reject(error: unknown): void
}

export class ConsumerFeed {
  parts: readonly FeedPart[] = []
  /** Resolves when the partitions are known, or rejects with the error that prevented it. */
  readonly started: Promise<void>
  /** Whether receiving has stopped. Batches that were already received may still be handed out. */
  isClosed = false
  /** Whether the feed ends once all its partitions have. False while a driver may add more. */
  private mayEnd = false
  driver: FeedDriver | undefined
  /** Whether the first partitions are known. */
  isStarted = false
  private readonly topics: FeedTopics
  private readonly subscriptions: FeedSubscriptions
  private readonly connection: Connection
  private readonly options: FeedOptions
  private readonly batchTools: BatchTools
  private readonly user: ConnectionUser
  private readonly onEnd: () => void
  private turn: FeedPart[] = []
  private waiter: Waiter | undefined
  private error: unknown
  /** Whether the feed has stopped handing out batches. */
  private isOver = false
  private beforeStart: (() => void)[] = []
  private isHeld = false
  /** No batch is handed out while a page loads the decompressor for one of them. */
  private unpackerLoading: Promise<unknown> | undefined

  /** `onEnd` is called once. `drive` sets the driver and resolves when it has added the first partitions. */
  constructor(
    connection: Connection,
    topics: Topics,
    options: FeedOptions,
    onEnd: () => void,
    drive?: (feed: ConsumerFeed) => Promise<void>,
  ) {
    this.connection = connection
    this.subscriptions = new FeedSubscriptions(this, connection, options, (topic) => this.topics.lookAgain(topic))
    this.topics = new FeedTopics(this, topics, options, () => this.subscriptions.subscribeAll())
    this.options = options
    const { platform, decompress } = connection
    this.batchTools = { platform, decompress, onError: options.onError }
    this.onEnd = onEnd
    this.user = {
      ready: (isOtherCluster) => (isOtherCluster ? this.topics.clusterChanged() : this.subscriptions.subscribeAll()),
      refused: (error) => this.fail(error),
      lost: () => this.subscriptions.lost(),
      tick: () => this.subscriptions.subscribeAll(),
    }
    connection.addUser(this.user)
    this.started = this.start(drive)
    this.started.catch((error: unknown) => this.fail(error))
  }

  // Starting.

  private async start(drive: ((feed: ConsumerFeed) => Promise<void>) | undefined): Promise<void> {
    if (drive === undefined) await this.topics.addNamed()
    else await drive(this)
    if (this.isClosed) return
    this.isStarted = true
    for (const action of this.beforeStart) action()
    this.subscriptions.subscribeAll()
  }

  /** Adds partitions to read. */
  add(places: readonly FeedPlace[]): readonly FeedPart[] {
    if (this.isClosed) return []
    const added = places.map((place) => this.newPart(place))
    this.parts = [...this.parts, ...added]
    this.subscriptions.subscribeAll()
    return added
  }

  /**
   * Stops handing out a partition's records. Once the program is done with those it has, removes the partition and
   * resolves.
   */
  async letGo(part: FeedPart): Promise<void> {
    const isFree = new Promise<void>((resolve) => {
      part.freed = resolve
    })
    this.subscriptions.end(part.subscription)
    part.queue = []
    interrupt(part)
    this.freeIfDone(part)
    await isFree
    this.parts = this.parts.filter((one) => one !== part)
    this.wake()
  }

  private freeIfDone(part: FeedPart): void {
    if (!part.isTaken && !part.isInHand) part.freed?.()
  }

  /** Runs `action` when the partitions are known, which may be now. */
  whenStarted(action: () => void): void {
    if (this.isStarted) action()
    else this.beforeStart.push(action)
  }

  /** Returns the partitions of one topic. `topic` may be omitted if the feed reads only one. Throws USAGE. */
  partsOf(topic: string | undefined): readonly FeedPart[] {
    const [first] = this.parts
    const name = topic ?? first?.topic
    const parts = this.parts.filter((part) => part.topic === name)
    if (topic !== undefined || parts.length === this.parts.length) return parts
    throw new StreamBusError('USAGE', 'the consumer reads several topics, and none is named', {
      remedy: `Name one of them, such as '${name}', after the other arguments.`,
    })
  }

  /** Throws USAGE if the feed doesn't read that partition. */
  partOf(partition: number, topic: string | undefined): FeedPart {
    const parts = this.partsOf(topic)
    const part = parts.find((one) => one.partition === partition)
    if (part !== undefined) return part
    const name = topic ?? parts[0]?.topic
    throw new StreamBusError('USAGE', `partition ${partition} of ${name} is not read by this consumer`, {
      remedy: `It reads partition ${parts.map((one) => one.partition).join(', ')}.`,
    })
  }

  /** Like `OffsetLookUp`, but takes a partition id. */
  lookUp(partitionId: number, timestampMs: number): Promise<ListOffsetsResponse> {
    return this.connection.request(listOffsetsCall({ partitionId, timestampMs }))
  }

  private newPart({ info, partition, startOffset }: FeedPlace): FeedPart {
    const flags = { isAsked: false, isDone: false, isPaused: false, isSeeking: false, isTaken: false, isInTurn: false }
    const part: FeedPart = {
      topic: info.name,
      topicId: info.topicId,
      partition,
      partitionId: info.partitions[partition]!.partitionId,
      subscription: new Subscription(0, startOffset, this.options.creditBytes),
      queue: [],
      firstOffset: -1,
      endOffset: -1,
      position: Math.max(-1, startOffset),
      unfinishedOffset: -1,
      isInHand: false,
      isAdded: false,
      seekCount: 0,
      freed: undefined,
      stopReason: undefined,
      interrupts: new Set(),
      ahead: new Set(),
      ...flags,
    }
    part.subscription = this.subscriptions.create(part, startOffset)
    part.subscription.compactedOffset = this.driver?.outOfRange
      ? ReaderHistory.committed
      : compactedOffsetOf(this.options.from, partition)
    return part
  }

  // Deliveries.

  delivered(part: FeedPart, subscription: Subscription, push: DeliveryPush): void {
    if (part.isDone || this.isClosed) return
    try {
      for (const delivered of subscription.delivered(push)) {
        if (part.endOffset >= 0 && delivered.firstOffset >= part.endOffset) break
        part.queue.push(new ConsumedBatch(part.topic, part.partition, push.highWatermark, delivered, this.batchTools))
        if (delivered.error === undefined) this.prepareToUnpack(delivered)
      }
    } catch (error) {
      return this.fail(error)
    }
    this.subscriptions.grant(subscription, subscription.creditDue())
    this.passLeftOut(part)
    this.subscriptions.finishAtEnd(part)
    this.enqueuePartition(part)
    this.wake()
  }

  private prepareToUnpack({ bytes, position }: DeliveredBatch): void {
    this.unpackerLoading ??= this.batchTools.platform.loadUnpacker?.(bytes, position)?.then(
      () => {
        this.unpackerLoading = undefined
        this.wake()
      },
      (error: unknown) => this.fail(error),
    )
  }

  /**
   * Advances past offsets after the last received record that a filter or compaction left out. They finish with that
   * record.
   */
  private passLeftOut(part: FeedPart): void {
    if (this.isClosed || part.freed !== undefined) return
    if (part.queue.length > 0 || part.isTaken) return
    const { nextOffset } = part.subscription
    part.position = Math.max(part.position, part.endOffset < 0 ? nextOffset : Math.min(nextOffset, part.endOffset))
  }

  /** Continues at another offset, after the batches that were already received. */
  continueAt(part: FeedPart, offset: number): void {
    part.subscription.nextOffset = offset
    if (part.queue.length === 0 && !part.isTaken) part.position = Math.max(-1, offset)
  }

  // Taking.

  /** Queues the partition for its turn if it has a batch to hand out. */
  private enqueuePartition(part: FeedPart): void {
    if (part.isInTurn || part.isPaused || part.isTaken || part.queue.length === 0) return
    part.isInTurn = true
    this.turn.push(part)
  }

  /** Returns undefined if no batch is available now. */
  tryTake(): Taken | undefined {
    if (!this.isSure() || this.unpackerLoading !== undefined) return undefined
    for (let part = this.turn.shift(); part !== undefined; part = this.turn.shift()) {
      part.isInTurn = false
      if (part.isPaused || part.isTaken) continue
      const batch = part.queue.shift()
      if (batch === undefined) continue
      part.isTaken = true
      return { part, subscription: part.subscription, batch }
    }
    return undefined
  }

  /** Waits for a batch. Resolves to undefined at the end, or rejects with the error that ended the consumer. */
  async next(): Promise<Taken | undefined> {
    try {
      return await this.take()
    } catch (error) {
      throw withCallerStack(error)
    }
  }

  private take(): Promise<Taken | undefined> {
    if (this.waiter !== undefined) {
      return Promise.reject(new StreamBusError('USAGE', 'a consumer is read by one loop at a time'))
    }
    const taken = this.tryTake()
    if (taken !== undefined) return Promise.resolve(taken)
    if (this.error !== undefined) return Promise.reject(this.error)
    if (this.isFinished()) {
      this.close()
      return Promise.resolve(undefined)
    }
    return new Promise((resolve, reject) => {
      this.waiter = { resolve, reject }
    })
  }

  private isFinished(): boolean {
    return this.isClosed || this.isAllRead()
  }

  private isAllRead(): boolean {
    const isRead = (part: FeedPart) =>
      part.isDone && part.queue.length === 0 && !part.isTaken && part.unfinishedOffset < 0
    return this.isStarted && this.mayEnd && this.parts.every(isRead)
  }

  setMayEnd(mayEnd: boolean): void {
    this.mayEnd = mayEnd
    this.wake()
  }

  get isUntilEnd(): boolean {
    return this.options.untilEnd
  }

  /** Wakes the waiter if there is a batch, an error or the end to report. */
  wake(): void {
    const { waiter } = this
    if (waiter === undefined) return
    if (this.turn.length === 0 && this.error === undefined && !this.isFinished()) return
    this.waiter = undefined
    this.take().then(waiter.resolve, waiter.reject)
  }

  /** Whether the rest of the taken batch is still wanted. A seek, a pause or the end of the feed cancels it. */
  isWanted({ part, subscription }: Taken): boolean {
    const isOn = part.subscription === subscription && !part.isPaused && part.freed === undefined && !this.isOver
    return isOn && this.isSure()
  }

  private isSure(): boolean {
    return !this.isHeld && (this.driver === undefined || this.driver.isSure())
  }

  /** Suspends or resumes handing out batches. */
  hold(isHeld: boolean): void {
    if (isHeld === this.isHeld) return
    this.isHeld = isHeld
    if (isHeld) for (const part of this.parts) interrupt(part)
    else this.wake()
  }

  /** Marks the records from `offset` to `lastOffset` as being processed by the program, until `workDone`. */
  giveOut({ part, subscription }: Taken, offset: number, lastOffset: number): void {
    this.driver?.taking()
    part.isInHand = true
    if (part.subscription !== subscription) return
    part.position = lastOffset + 1
    part.unfinishedOffset = offset
  }

  workDone(part: FeedPart): void {
    part.unfinishedOffset = -1
    part.isInHand = false
    this.freeIfDone(part)
  }

  /**
   * Like `giveOut`, for a program that processes several records of a partition at once. `unfinishedOffset` is -1 if
   * none is in progress.
   */
  workOnSeveral({ part, subscription }: Taken, position: number, unfinishedOffset: number): void {
    this.driver?.taking()
    if (part.subscription !== subscription) return
    part.position = position
    part.unfinishedOffset = unfinishedOffset
    if (unfinishedOffset < 0) this.wake()
  }

  setInHand(part: FeedPart, isInHand: boolean): void {
    part.isInHand = isInHand
    this.freeIfDone(part)
  }

  /** Redelivers the records from `offset` on, except those that were finished out of order. */
  readAgain(part: FeedPart, offset: number): void {
    if (this.isClosed || part.freed !== undefined) return
    const { ahead, subscription } = part
    void this.seek(part, offset)
    part.subscription.compactedOffset = subscription.compactedOffset
    part.ahead = ahead
  }

  /** Sets the position to `offset`, because nothing below it is left to hand out. */
  advance({ part, subscription }: Taken, offset: number): void {
    if (part.subscription === subscription) part.position = offset
  }

  /** Like `advance`, but never moves backwards. */
  reach(taken: Taken, offset: number): void {
    if (offset > taken.part.position) this.advance(taken, offset)
  }

  /** Releases the taken batch for good. */
  finish({ part, subscription, batch }: Taken): void {
    part.isTaken = false
    if (part.subscription === subscription && !this.isClosed) {
      this.subscriptions.grant(subscription, subscription.consumed(batch.sizeBytes))
      this.passLeftOut(part)
    }
    this.enqueuePartition(part)
    this.freeIfDone(part)
    this.wake()
  }

  /** Requeues the rest of the taken batch, from the partition's position on. */
  putBack(taken: Taken): void {
    const { part, subscription, batch } = taken
    const isLeft = part.subscription === subscription && part.position <= batch.lastOffset
    if (!isLeft || this.isOver || part.freed !== undefined) return this.finish(taken)
    part.isTaken = false
    part.queue.unshift(part.position > batch.baseOffset ? batch.from(part.position) : batch)
    this.enqueuePartition(part)
    this.wake()
  }

  // Control.

  pause(part: FeedPart): void {
    part.isPaused = true
    interrupt(part)
  }

  /** Pauses the partition because the program can't get past a record. */
  stop(part: FeedPart, reason: string): void {
    part.stopReason = reason
    this.pause(part)
  }

  resume(part: FeedPart): void {
    part.isPaused = false
    part.stopReason = undefined
    this.enqueuePartition(part)
    this.wake()
  }

  /** Resolves when the new offset is known. No record from the old position is handed out after the call. */
  async seek(part: FeedPart, to: StartPoint): Promise<void> {
    this.subscriptions.end(part.subscription)
    interrupt(part)
    part.ahead = new Set()
    part.queue = []
    part.isDone = false
    part.isAsked = false
    part.isSeeking = true
    const seekCount = ++part.seekCount
    const { compactedOffset } = part.subscription
    part.subscription = this.subscriptions.create(part, latestOffset)
    part.subscription.compactedOffset = compactedOffsetOf(to, part.partition)
    try {
      const lookUp: OffsetLookUp = (_, timestampMs) => this.lookUp(part.partitionId, timestampMs)
      const offset = (await startOffsets(to, [part.partition], lookUp, part.topicId)).get(part.partition)!
      if (seekCount !== part.seekCount) return
      part.subscription.nextOffset = offset
      part.position = Math.max(-1, offset)
      part.firstOffset = -1
      part.unfinishedOffset = -1
    } catch (error) {
      if (seekCount !== part.seekCount) return
      // The seek failed, so continue from the previous position.
      part.subscription.nextOffset = part.position < 0 ? earliestOffset : part.position
      part.subscription.compactedOffset = compactedOffset
      throw error
    } finally {
      if (seekCount === part.seekCount) {
        part.isSeeking = false
        this.subscriptions.subscribeAll()
      }
    }
  }

  /** Asks the broker how many records lie between the position and the partition's end. */
  async lag(part: FeedPart, signal: AbortSignal | undefined): Promise<number> {
    const ask = (timestampMs: number) =>
      this.connection.request(listOffsetsCall({ partitionId: part.partitionId, timestampMs }), { signal })
    const { offset: endOffset } = await ask(latestOffset)
    if (part.position < 0 && part.subscription.nextOffset === latestOffset) return 0
    const fromOffset = part.position >= 0 ? part.position : (await ask(earliestOffset)).offset
    if (fromOffset >= endOffset) return 0
    const { recordsIn } = await loadPart(import('./count-records.js'))
    return recordsIn(this.connection, part.topic, { partition: part.partition, fromOffset, endOffset }, signal)
  }

  // Ending.

  /**
   * Hands out the batches already received, and then `take` rejects. With a driver, those batches are left to other
   * members.
   */
  fail(error: unknown): void {
    if (this.isClosed) return
    if (this.driver !== undefined) return this.abort(error)
    this.error = error
    this.release()
    this.wake()
  }

  /** Makes `take` reject at once. */
  abort(reason: unknown): void {
    if (this.isClosed) return
    this.error = reason
    this.close()
  }

  /** Stops handing out batches. */
  close(): void {
    this.isOver = true
    for (const part of this.parts) {
      part.queue = []
      interrupt(part)
    }
    this.turn = []
    this.release()
    this.wake()
  }

  private release(): void {
    if (this.isClosed) return
    this.isClosed = true
    this.connection.removeUser(this.user)
    this.topics.close()
    for (const part of this.parts) if (!part.isDone) this.subscriptions.end(part.subscription)
    this.onEnd()
  }
}
