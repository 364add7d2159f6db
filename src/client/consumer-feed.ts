/**
 * What comes to a consumer: one subscription a partition, subscribed again when it ends, and the batches that wait.
 * Runs on: main thread of clients, browsers. Touches: the connection, its queues.
 *
 * `take` gives the batches of all partitions in turn, one batch of a partition at a time: the next of it comes when
 * the last is finished. Whoever takes a batch calls `finish`, which grants the broker its bytes again, or `putBack`.
 *
 *   delivered -> queue of its partition -> in turn -> take -> finish
 *                        ^                              |
 *                        +---------- putBack -----------+
 *
 * The program names the topics, or a driver adds partitions and lets go of them: a consumer group does.
 */
import type { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { earliestOffset, latestOffset, outOfRangeError, Subscription } from '#core/client/subscription.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import {
  Api,
  type DeliveryPush,
  type ListOffsetsResponse,
  readSubscribeResponse,
  readUnsubscribeResponse,
  type SubscribeResponse,
  type SubscriptionEndPush,
  type TopicInfo,
  writeCreditRequest,
  writeSubscribeRequest,
  writeUnsubscribeRequest,
} from '#core/wire/protocol/codecs.generated.js'
import type { OnUnreadable } from './batch-reader.js'
import { withCallerStack } from './caller-stack.js'
import type { Connection, ConnectionUser } from './connection.js'
import { type BatchTools, ConsumedBatch } from './consumed-batch.js'
import type { CallTimes } from './processing/call-times.js'
import { type OffsetLookUp, type StartPoint, startOffsets } from './start-point.js'
import { listOffsetsCall, type Topics, type TopicWatcher, unknownPartition } from './topics.js'

export interface FeedOptions {
  /** Empty if a driver decides. */
  readonly topics: readonly string[]
  readonly partitions: readonly number[] | undefined
  readonly from: StartPoint
  readonly creditBytes: number
  readonly untilEnd: boolean
  readonly whenOutOfRange: 'fail' | 'earliest' | 'latest'
  readonly onError: OnUnreadable | undefined
  readonly filter: string | undefined
}

/** Decides what is read where the program does not. */
export interface FeedDriver {
  /** Where a run notes its calls, if they have a time limit. */
  readonly callTimes?: CallTimes
  /** The program takes a record or batch: it has finished what it had of that partition. */
  taking(): void
  /** Whether the partitions are still ours. If not sure, it calls `hold` until it is. */
  isSure(): boolean
  /** Stores the position behind a batch before its records are given out. */
  commitAhead?(taken: Taken): Promise<void>
  /** Reads another topic, too. */
  alsoRead?(topic: string): void
  /** A topic was deleted, or the client may not read it any more. */
  topicGone(topic: string, error: StreamBusError): void
  /** The partition has no record at its offset. The driver calls `continueAt`. Without this, the options decide. */
  outOfRange?(part: FeedPart): void
  /** From now on it stores no positions by itself. */
  leaveCommitsToTransactions?(): TransactionalMember
}

/** A member of a group, as a transaction needs it to store its positions. */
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

/** One partition. */
export interface FeedPart {
  readonly topic: string
  readonly topicId: string
  readonly partition: number
  /** As the broker named it; -1: not known now. */
  partitionId: number
  subscription: Subscription
  /** Of this subscription; the next come when they are finished. */
  queue: ConsumedBatch[]
  /** Where it began; -1: not known yet. */
  firstOffset: number
  /** Where `untilEnd` ends; -1: not known yet. */
  endOffset: number
  /** The offset after the last record that was given out; -1: none yet, and the first is not known. */
  position: number
  /** The first offset that was given out and is not finished; -1: everything below `position` is finished. */
  unfinishedOffset: number
  /** The program works on something of it. */
  isInHand: boolean
  /** The topic got it after the consumer had started. */
  isAdded: boolean
  /** A subscribe request is on its way. */
  isAsked: boolean
  isDone: boolean
  isPaused: boolean
  /** Why it was stopped for good; a resume clears it. */
  stopReason: string | undefined
  /** Where to go on is being looked up. */
  isSeeking: boolean
  isTaken: boolean
  /** Among those whose turn comes. */
  isInTurn: boolean
  seekCount: number
  /** Set when nothing more of it may be given out: called when the program is done with what it has. */
  freed: (() => void) | undefined
  /** Called when the rest of what was taken is not wanted any more: whoever waits to try again stops waiting. */
  readonly interrupts: Set<() => void>
  /** Offsets beyond the first unfinished one whose records are finished. */
  ahead: Set<number>
}

/** Everything below it is finished; -1: not known yet. */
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
  /** Resolves when the partitions are known; rejects with what made that impossible. */
  readonly started: Promise<void>
  /** Nothing more comes; what came before may still be given out. */
  isClosed = false
  /** It ends when all its partitions have: not while a driver may add more. */
  private mayEnd = false
  driver: FeedDriver | undefined
  private readonly connection: Connection
  private readonly topics: Topics
  private readonly options: FeedOptions
  private readonly batchTools: BatchTools
  private readonly user: ConnectionUser & TopicWatcher
  private readonly onEnd: () => void
  private turn: FeedPart[] = []
  private waiter: Waiter | undefined
  private error: unknown
  private isStarted = false
  /** Nothing more is given out. */
  private isOver = false
  private beforeStart: (() => void)[] = []
  private readonly askedAgain = new Set<string>()
  private isHeld = false

  /** `onEnd` is called once. `drive` sets the driver and resolves when it has added the first partitions. */
  constructor(
    connection: Connection,
    topics: Topics,
    options: FeedOptions,
    onEnd: () => void,
    drive?: (feed: ConsumerFeed) => Promise<void>,
  ) {
    this.connection = connection
    this.topics = topics
    this.options = options
    const { platform, decompress } = connection
    this.batchTools = { platform, decompress, onError: options.onError }
    this.onEnd = onEnd
    this.user = {
      ready: (isOtherCluster) => this.reconnected(isOtherCluster),
      refused: (error) => this.fail(error),
      lost: () => this.lost(),
      tick: () => this.subscribeAll(),
      topicNames: () => options.topics,
      topicFound: (info) => this.addNewPartitions(info),
    }
    connection.addUser(this.user)
    this.started = this.start(drive)
    this.started.catch((error: unknown) => this.fail(error))
  }

  // Starting.

  private async start(drive: ((feed: ConsumerFeed) => Promise<void>) | undefined): Promise<void> {
    if (drive === undefined) await this.addTopics()
    else await drive(this)
    if (this.isClosed) return
    this.isStarted = true
    for (const action of this.beforeStart) action()
    this.subscribeAll()
  }

  private async addTopics(): Promise<void> {
    const { topics, partitions, from } = this.options
    // What is known may be of a topic that was deleted and recreated since.
    const infos = await Promise.all(topics.map((topic) => this.topics.refresh(topic)))
    const places = infos.flatMap((info) => {
      return (partitions ?? info.partitions.map((one) => one.partition)).map((partition) => {
        const found = info.partitions[partition]
        if (found === undefined) throw unknownPartition(info, partition)
        return { info, partition, partitionId: found.partitionId }
      })
    })
    // A start point may name partitions of one topic by number.
    const numbered = new Map(places.map((place) => [infos.length > 1 ? place.partitionId : place.partition, place]))
    const lookUp: OffsetLookUp = (number, timestampMs) => this.lookUp(numbered.get(number)!.partitionId, timestampMs)
    const offsets = await startOffsets(
      from,
      [...numbered.keys()],
      lookUp,
      infos.length > 1 ? undefined : infos[0]?.topicId,
    )
    this.mayEnd = true
    this.add(Array.from(numbered, ([number, place]) => ({ ...place, startOffset: offsets.get(number)! })))
    if (partitions === undefined && !this.options.untilEnd && !this.isClosed) this.topics.watchers.add(this.user)
  }

  /** Every record of an added partition is new. A topic that is paused as a whole gets them after it is resumed. */
  private addNewPartitions(info: TopicInfo): void {
    const parts = this.parts.filter(({ topicId }) => topicId === info.topicId)
    const added = info.partitions.slice(parts.length)
    if (added.length === 0 || parts.every(({ isPaused }) => isPaused)) return
    const places = added.map(({ partition }) => ({ info, partition, startOffset: earliestOffset }))
    for (const part of this.add(places)) part.isAdded = true
  }

  /** Reads these, too. */
  add(places: readonly FeedPlace[]): readonly FeedPart[] {
    if (this.isClosed) return []
    const added = places.map((place) => this.newPart(place))
    this.parts = [...this.parts, ...added]
    this.subscribeAll()
    return added
  }

  /**
   * Gives out nothing more of a partition. Resolves when the program is done with what it has of it, and forgets the
   * partition.
   */
  async letGo(part: FeedPart): Promise<void> {
    const isFree = new Promise<void>((resolve) => {
      part.freed = resolve
    })
    this.end(part.subscription)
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

  /** The partitions of one topic, which may be left out where there is one only. Throws USAGE. */
  partsOf(topic: string | undefined): readonly FeedPart[] {
    const [first] = this.parts
    const name = topic ?? first?.topic
    const parts = this.parts.filter((part) => part.topic === name)
    if (topic !== undefined || parts.length === this.parts.length) return parts
    throw new StreamBusError('USAGE', 'the consumer reads several topics, and none is named', {
      remedy: `Name one of them, such as '${name}', after the other arguments.`,
    })
  }

  /** Throws USAGE for one that is not read. */
  partOf(partition: number, topic: string | undefined): FeedPart {
    const parts = this.partsOf(topic)
    const part = parts.find((one) => one.partition === partition)
    if (part !== undefined) return part
    const name = topic ?? parts[0]?.topic
    throw new StreamBusError('USAGE', `partition ${partition} of ${name} is not read by this consumer`, {
      remedy: `It reads partition ${parts.map((one) => one.partition).join(', ')}.`,
    })
  }

  /** As `OffsetLookUp`, by partition id. */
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
    part.subscription = this.newSubscription(part, startOffset)
    return part
  }

  private newSubscription(part: FeedPart, startOffset: number): Subscription {
    const subscriptionId = this.connection.addSubscription({
      delivered: (push) => this.delivered(part, subscription, push),
      subscriptionEnded: (push) => this.subscriptionEnded(part, subscription, push),
    })
    const subscription = new Subscription(subscriptionId, startOffset, this.options.creditBytes)
    return subscription
  }

  /** Subscribes what should be and is not: at the start, after a reconnect, and from time to time after an error. */
  private subscribeAll(): void {
    if (!this.isStarted || this.isClosed || !this.connection.isReady) return
    for (const part of this.parts) {
      const isOff = part.isDone || part.isAsked || part.isSeeking || part.partitionId < 0 || part.freed !== undefined
      if (!isOff && !part.subscription.isActive) this.subscribe(part)
    }
    this.wake()
  }

  private subscribe(part: FeedPart): void {
    const { subscription } = part
    part.isAsked = true
    const request = subscription.request(part.partitionId, this.connection.hello!.maxCreditBytes)
    const { filter } = this.options
    const write = (writer: ByteWriter) => {
      writeSubscribeRequest(writer, request)
      // SubscribeFiltered has one field more.
      if (filter !== undefined) writer.string(filter)
    }
    this.connection.start(filter === undefined ? Api.Subscribe : Api.SubscribeFiltered, write, {
      succeeded: (body) => this.subscribed(part, subscription, readSubscribeResponse(body)),
      failed: (error) => {
        if (part.subscription !== subscription) return
        part.isAsked = false
        this.refused(part, error)
      },
    })
  }

  private subscribed(part: FeedPart, subscription: Subscription, response: SubscribeResponse): void {
    if (part.subscription !== subscription || part.freed !== undefined) return this.unsubscribe(subscription)
    part.isAsked = false
    subscription.started(response)
    if (part.position < 0) part.position = subscription.nextOffset
    if (part.firstOffset < 0) part.firstOffset = subscription.nextOffset
    if (this.options.untilEnd && part.endOffset < 0) part.endOffset = response.highWatermark
    this.finishAtEnd(part)
  }

  /** What came so far was all that was wanted. */
  private finishAtEnd(part: FeedPart): void {
    if (part.endOffset < 0 || part.subscription.nextOffset < part.endOffset || part.isDone) return
    part.isDone = true
    this.end(part.subscription)
    this.wake()
  }

  private end(subscription: Subscription): void {
    this.connection.removeSubscription(subscription.subscriptionId)
    if (subscription.isActive) this.unsubscribe(subscription)
    subscription.ended()
  }

  private unsubscribe({ subscriptionId }: Subscription): void {
    if (!this.connection.isReady) return
    this.connection.start(Api.Unsubscribe, (writer) => writeUnsubscribeRequest(writer, { subscriptionId }), {
      succeeded: (body) => void readUnsubscribeResponse(body),
      // The broker may have ended it at the same time.
      failed: () => {},
    })
  }

  // Deliveries.

  private delivered(part: FeedPart, subscription: Subscription, push: DeliveryPush): void {
    if (part.isDone || this.isClosed) return
    try {
      for (const delivered of subscription.delivered(push)) {
        if (part.endOffset >= 0 && delivered.firstOffset >= part.endOffset) break
        part.queue.push(new ConsumedBatch(part.topic, part.partition, push.highWatermark, delivered, this.batchTools))
      }
    } catch (error) {
      return this.fail(error)
    }
    this.grant(subscription, subscription.creditDue())
    this.passLeftOut(part)
    this.finishAtEnd(part)
    this.enqueuePartition(part)
    this.wake()
  }

  /** Offsets behind the last record that came are finished with it, if a filter or compaction left them out. */
  private passLeftOut(part: FeedPart): void {
    if (this.isClosed || part.freed !== undefined) return
    if (part.queue.length > 0 || part.isTaken) return
    const { nextOffset } = part.subscription
    part.position = Math.max(part.position, part.endOffset < 0 ? nextOffset : Math.min(nextOffset, part.endOffset))
  }

  private grant({ subscriptionId }: Subscription, creditBytes: number): void {
    if (creditBytes === 0) return
    this.connection.tell(Api.Credit, (writer) => writeCreditRequest(writer, { subscriptionId, creditBytes }))
  }

  private subscriptionEnded(part: FeedPart, subscription: Subscription, push: SubscriptionEndPush): void {
    subscription.ended()
    if (!part.isDone) this.refused(part, StreamBusError.fromCode(push.code, push.message))
  }

  private refused(part: FeedPart, error: StreamBusError): void {
    if (this.isClosed || part.isDone) return
    if (error.name === 'OFFSET_OUT_OF_RANGE') return this.outOfRange(part, error)
    if (error.name === 'UNKNOWN_TOPIC_ID' || error.name === 'UNKNOWN_TOPIC_OR_PARTITION') {
      return this.lookAgain(part.topic)
    }
    // The tick, or the next connection, tries again.
    if (!error.retriable) this.fail(error)
  }

  private outOfRange(part: FeedPart, error: StreamBusError): void {
    const { subscription, topic, partition } = part
    // Retention took the first record between the answer that named it and its delivery.
    const whenOutOfRange = subscription.isAtEarliest ? 'earliest' : this.options.whenOutOfRange
    if (this.driver?.outOfRange !== undefined && !subscription.isAtEarliest) return this.driver.outOfRange(part)
    if (whenOutOfRange === 'fail') {
      return this.fail(outOfRangeError(topic, partition, subscription.nextOffset, error.message))
    }
    this.continueAt(part, whenOutOfRange === 'earliest' ? earliestOffset : latestOffset)
  }

  /** Reads on elsewhere, after what came before. */
  continueAt(part: FeedPart, offset: number): void {
    part.subscription.nextOffset = offset
    if (part.queue.length === 0 && !part.isTaken) part.position = Math.max(-1, offset)
  }

  /** The broker does not know a partition: only a topic of the same id may be read on. */
  private lookAgain(topic: string): void {
    if (this.askedAgain.has(topic)) return
    this.askedAgain.add(topic)
    this.topics
      .refresh(topic)
      .then(
        (info) => this.adopt(info),
        (error: unknown) => {
          if (StreamBusError.is(error) && error.retriable && error.name !== 'UNKNOWN_TOPIC_OR_PARTITION') return
          this.topicGone(topic, StreamBusError.from(error))
        },
      )
      .finally(() => this.askedAgain.delete(topic))
  }

  private adopt(info: TopicInfo): void {
    for (const part of this.parts) {
      if (part.topic !== info.name) continue
      if (part.topicId !== info.topicId) return this.recreated(info.name)
      // A broker that is behind doesn't know an added partition yet. Subscribing again leads back to here.
      part.partitionId = info.partitions[part.partition]?.partitionId ?? part.partitionId
    }
    this.subscribeAll()
  }

  private recreated(topic: string): void {
    const message = `topic "${topic}" was deleted and recreated, so its offsets mean other records`
    this.topicGone(topic, new StreamBusError('UNKNOWN_TOPIC_ID', message, { remedy: 'Start a new consumer.' }))
  }

  private topicGone(topic: string, error: StreamBusError): void {
    if (this.driver === undefined) this.fail(error)
    else this.driver.topicGone(topic, error)
  }

  // The connection.

  private lost(): void {
    for (const part of this.parts) {
      part.isAsked = false
      part.subscription.ended()
    }
  }

  private reconnected(isOtherCluster: boolean): void {
    if (!isOtherCluster) return this.subscribeAll()
    for (const part of this.parts) part.partitionId = -1
    if (this.isStarted) for (const part of this.parts) this.lookAgain(part.topic)
  }

  // Taking.

  /** The partition's turn comes if it has something to give. */
  private enqueuePartition(part: FeedPart): void {
    if (part.isInTurn || part.isPaused || part.isTaken || part.queue.length === 0) return
    part.isInTurn = true
    this.turn.push(part)
  }

  /** Undefined: nothing is there now. */
  tryTake(): Taken | undefined {
    if (!this.isSure()) return undefined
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

  /** Waits for a batch; undefined: no more will come. Rejects with what ended the consumer. */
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

  /** Lets whoever waits go on if there is something. */
  private wake(): void {
    const { waiter } = this
    if (waiter === undefined) return
    if (this.turn.length === 0 && this.error === undefined && !this.isFinished()) return
    this.waiter = undefined
    this.take().then(waiter.resolve, waiter.reject)
  }

  /** Whether the rest of what was taken is still wanted: no seek, pause or end came since. */
  isWanted({ part, subscription }: Taken): boolean {
    const isOn = part.subscription === subscription && !part.isPaused && part.freed === undefined && !this.isOver
    return isOn && this.isSure()
  }

  private isSure(): boolean {
    return !this.isHeld && (this.driver === undefined || this.driver.isSure())
  }

  /** Gives out nothing for the time being, or goes on. */
  hold(isHeld: boolean): void {
    if (isHeld === this.isHeld) return
    this.isHeld = isHeld
    if (isHeld) for (const part of this.parts) interrupt(part)
    else this.wake()
  }

  /** The program gets the records from `offset` to `lastOffset`, and works on them until `workDone`. */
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

  /** As `giveOut`, for a program that works on several records of a partition; -1: on none. */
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

  /** What was given out from `offset` on comes again, without what was finished ahead. */
  readAgain(part: FeedPart, offset: number): void {
    if (this.isClosed || part.freed !== undefined) return
    const { ahead } = part
    void this.seek(part, offset)
    part.ahead = ahead
  }

  /** Nothing below `offset` is left to give out. */
  advance({ part, subscription }: Taken, offset: number): void {
    if (part.subscription === subscription) part.position = offset
  }

  /** As `advance`, but never back. */
  reach(taken: Taken, offset: number): void {
    if (offset > taken.part.position) this.advance(taken, offset)
  }

  /** Nothing more is done with what was taken. */
  finish({ part, subscription, batch }: Taken): void {
    part.isTaken = false
    if (part.subscription === subscription && !this.isClosed) {
      this.grant(subscription, subscription.consumed(batch.sizeBytes))
      this.passLeftOut(part)
    }
    this.enqueuePartition(part)
    this.freeIfDone(part)
    this.wake()
  }

  /** The rest of what was taken, from the partition's position on, comes again later. */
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

  /** Pauses it because the program can't get past a record. */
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

  /** Resolves when the place is known. Nothing from before it comes after this is called. */
  async seek(part: FeedPart, to: StartPoint): Promise<void> {
    this.end(part.subscription)
    interrupt(part)
    part.ahead = new Set()
    part.queue = []
    part.isDone = false
    part.isAsked = false
    part.isSeeking = true
    const seekCount = ++part.seekCount
    part.subscription = this.newSubscription(part, latestOffset)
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
      // It goes on where it was.
      part.subscription.nextOffset = part.position < 0 ? earliestOffset : part.position
      throw error
    } finally {
      if (seekCount === part.seekCount) {
        part.isSeeking = false
        this.subscribeAll()
      }
    }
  }

  /** The partition's high watermark minus position, by a question to the broker. */
  async lag(part: FeedPart, signal: AbortSignal | undefined): Promise<number> {
    const ask = (timestampMs: number) =>
      this.connection.request(listOffsetsCall({ partitionId: part.partitionId, timestampMs }), { signal })
    const { offset: highWatermark } = await ask(latestOffset)
    if (part.position >= 0) return Math.max(0, highWatermark - part.position)
    if (part.subscription.nextOffset === latestOffset) return 0
    return Math.max(0, highWatermark - (await ask(earliestOffset)).offset)
  }

  // Ending.

  /** What came before is given out first; then `take` rejects. With a driver, what came before goes to others. */
  fail(error: unknown): void {
    if (this.isClosed) return
    if (this.driver !== undefined) return this.abort(error)
    this.error = error
    this.release()
    this.wake()
  }

  /** `take` rejects at once. */
  abort(reason: unknown): void {
    if (this.isClosed) return
    this.error = reason
    this.close()
  }

  /** Nothing more is given out. */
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
    this.topics.watchers.delete(this.user)
    for (const part of this.parts) if (!part.isDone) this.end(part.subscription)
    this.onEnd()
  }
}
