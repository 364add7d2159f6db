/**
 * Follows partitions for one call, and sends their records as fast as the client reads them.
 * Runs on: main. Touches: the call's subscriptions and output.
 *
 *   subscriptions --stored batches--> one short queue --unpack, transcode--> the call
 */
import type { Block } from '#core/base/bytes/block-pool.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { Receiver } from '#core/frontend/http/call.js'
import { run } from '#core/frontend/http/run-operation.js'
import { checkedSubscribe, checkedSubscribeFiltered } from '#core/frontend/operations/checked-subscribe.js'
import { unsubscribe } from '#core/frontend/operations/unsubscribe.js'
import type { Subscription } from '#core/frontend/reads/subscriptions.js'
import { RecordBatchView, type RecordReader } from '#core/storage/log/record-batch.js'
import type { GrpcCall } from '../grpc-call.js'
import { deflated, minDeflatedBytes } from '../gzip.js'
import { PooledBytes } from '../pooled-bytes.js'
import { openBatch } from './open-batch.js'
import { memoryOf } from './protobuf.js'
import { DeliveryWriter, type SentBack } from './write-records.js'

/** One partition that a call reads. Deliveries writes `nextOffset`. */
export interface Feed {
  readonly topic: TopicImage
  readonly partition: number
  readonly filter: string
  /** 0 in Subscribe. */
  readonly lease: number
  /** The offset after what was sent. */
  nextOffset: number
  /** If it is set, the feed fails rather than miss a deletion. */
  readonly compactedOffset?: number | undefined
  /** Records from here on are left out. */
  readonly untilOffset: number
  /** While `nextOffset` is below it, a delivery has one record at most, and ends there. */
  readonly singlyUntil?: number
  readonly skipped?: ReadonlySet<number> | undefined
  /** For a topic of dead letters. Records for which it returns undefined are left out. */
  readonly select?: ((record: RecordReader) => SentBack | undefined) | undefined
  /** How much more the client may get before it acknowledges. Call `resume` when that has grown. */
  windowBytes(): number
  /** `isSingle`: the delivery had just the record before `nextOffset`. Remove the feed then, and add it again later. */
  sent(sizeBytes: number, isSingle: boolean): void
  /** The feed has been removed. */
  failed(error: StreamBusError): void
}

interface Following {
  readonly feed: Feed
  subscription?: Subscription
  endOffset: number
  queuedBytes: number
}

interface Chunk {
  readonly from: Following
  readonly memory: PooledBytes
}

/** Subscriptions pause while this much is queued. It is also the most that one of them delivers at once. */
const queueBytes = 1 << 20
const batchesPerLook = 64

export class Deliveries implements Receiver {
  private readonly call: GrpcCall
  private readonly byFeed = new Map<Feed, Following>()
  /** The one that has waited longest for a delivery comes first. */
  private readonly bySubscription = new Map<Subscription, Following>()
  private readonly queue: Chunk[] = []
  private queuedBytes = 0
  private wasFull = false
  /** The first chunk at the last review, and how much of the queue counts against the budget that all calls share. */
  private reviewed: Chunk | undefined
  private countedBytes = 0

  constructor(call: GrpcCall) {
    this.call = call
    call.receiver = this
    call.every(250, () => this.review())
  }

  private review(): void {
    const { call, queue } = this
    // Only a stalled queue counts, because many readers that are merely catching up must not cut each other off.
    const isStalled = call.isFull && queue[0] === this.reviewed
    const stalledBytes = isStalled ? queue.reduce((sum, { memory }) => sum + memory.bytes.length, 0) : 0
    call.keep(stalledBytes - this.countedBytes)
    this.countedBytes = stalledBytes
    this.reviewed = queue[0]
    // The partitions that `resumeSome` chose may be slow, for example in the archive.
    if (queue.length === 0) this.resumeSome()
  }

  /** Throws if the call can't follow so many partitions. */
  requireSpace(count: number, remedy: string): void {
    const most = this.call.services.context.config.maxSubscriptionsPerConnection
    if (count <= most) return
    const advice = { remedy: `${remedy}, or raise maxSubscriptionsPerConnection.` }
    throw new StreamBusError('INVALID_REQUEST', `a call reads at most ${most} partitions, not ${count}`, advice)
  }

  /** Starts at the feed's `nextOffset`. Errors go to the feed. */
  async add(feed: Feed): Promise<void> {
    const { call } = this
    const { topic, partition, filter, nextOffset: offset, compactedOffset } = feed
    const following: Following = { feed, endOffset: 0, queuedBytes: 0 }
    const { partitionId } = topic.partitions[partition]!
    const request = {
      subscriptionId: call.newSubscriptionId(),
      partitionId,
      offset,
      compactedOffset,
      creditBytes: 1,
      isAutomatic: true,
      filter,
    }
    this.byFeed.set(feed, following)
    try {
      const operation = filter === '' ? checkedSubscribe : checkedSubscribeFiltered
      const { subscription, highWatermark } = await run(call, operation, request)
      if (!this.isWanted(following)) return this.unsubscribe(subscription)
      following.subscription = subscription
      following.endOffset = highWatermark
      this.bySubscription.set(subscription, following)
      this.resume(feed)
    } catch (error) {
      this.fail(following, StreamBusError.from(error))
    }
  }

  has(feed: Feed): boolean {
    return this.byFeed.has(feed)
  }

  /** Nothing more is sent for the feed, unless it is added again. */
  remove(feed: Feed): void {
    const subscription = this.byFeed.get(feed)?.subscription
    this.byFeed.delete(feed)
    if (subscription !== undefined) this.unsubscribe(subscription)
  }

  resume(feed: Feed): void {
    const following = this.byFeed.get(feed)
    if (following?.subscription === undefined) return
    const { router } = this.call.services.context
    this.setCredit(following, following.subscription)
    router.subscriptions.advance(following.subscription)
    router.flushShardsSoon()
  }

  hasSpace(): boolean {
    return this.queuedBytes < queueBytes
  }

  deliver(subscription: Subscription, block: Block, start: number, end: number, highWatermark: number): void {
    const from = this.bySubscription.get(subscription)!
    this.bySubscription.delete(subscription)
    this.bySubscription.set(subscription, from)
    from.endOffset = highWatermark
    from.queuedBytes += end - start
    this.queuedBytes += end - start
    this.wasFull ||= !this.hasSpace()
    this.setCredit(from, subscription)
    const memory = new PooledBytes(end - start, this.call.services.context.router.blocks)
    memory.bytes.set(block.bytes.subarray(start, end))
    if (this.queue.push({ from, memory }) === 1) this.call.attempt(() => this.sendAll())
  }

  endSubscription(subscription: Subscription, code: number): void {
    const following = this.bySubscription.get(subscription)
    if (following !== undefined) this.fail(following, this.call.services.errorOf(code, subscription.partitionId))
  }

  private setCredit({ feed, queuedBytes }: Following, subscription: Subscription): void {
    subscription.grant(Math.max(0, Math.min(queueBytes, feed.windowBytes() - queuedBytes)) - subscription.creditBytes)
  }

  private isWanted(following: Following): boolean {
    return this.byFeed.get(following.feed) === following && !this.call.isClosed
  }

  private fail(following: Following, error: StreamBusError): void {
    if (!this.isWanted(following)) return
    this.remove(following.feed)
    following.feed.failed(error)
  }

  private unsubscribe(subscription: Subscription): void {
    const { call } = this
    this.bySubscription.delete(subscription)
    if (call.subscriptions.has(subscription.id))
      void unsubscribe.run(call.services, call, { subscriptionId: subscription.id })
  }

  /** Resumes one of the partitions that are behind, because each fetches enough to fill the queue, and all others. */
  private resumeSome(): void {
    if (!this.wasFull || !this.hasSpace()) return
    let behindCount = 0
    for (const [subscription, { feed, endOffset }] of Array.from(this.bySubscription)) {
      if (subscription.state !== 'blocked' || subscription.creditBytes <= 0) continue
      if (subscription.nextOffset >= endOffset || behindCount++ === 0) this.resume(feed)
    }
    this.wasFull = behindCount > 1 || !this.hasSpace()
  }

  private async sendAll(): Promise<void> {
    while (this.queue.length > 0) {
      const { from, memory } = this.queue[0]!
      const { bytes } = memory
      await this.call.drained()
      // The next fetch runs while this chunk is transcoded.
      this.queuedBytes -= bytes.length
      this.resumeSome()
      await this.sendChunk(from, bytes)
      memory.recycle()
      from.queuedBytes -= bytes.length
      if (from.subscription?.creditBytes === 0) this.resume(from.feed)
      this.queue.shift()
    }
  }

  private async sendChunk(from: Following, bytes: Uint8Array): Promise<void> {
    const { call } = this
    const { feed } = from
    const where = `${feed.topic.name}-${feed.partition}`
    const batch = new RecordBatchView()
    const { blocks } = call.services.context.router
    let writer = new DeliveryWriter(2 * bytes.length, blocks)
    let { nextOffset } = feed
    for (let at = 0, count = 0; at < bytes.length && this.isWanted(from); at += batch.sizeBytes) {
      if (count++ % batchesPerLook === 0) await call.formats.turn(call, at === 0 ? bytes.length : 0)
      batch.over(bytes, at)
      if (batch.baseOffset >= feed.untilOffset) return this.send(from, writer, feed.untilOffset)
      const reader = await openBatch(call, batch, where).catch(async (error: unknown) => {
        // The records before a damaged batch are still good.
        await this.send(from, writer, nextOffset)
        throw error
      })
      const unpackedBytes = batch.codec === 0 ? 0 : (reader?.bytes.length ?? 0)
      call.keep(unpackedBytes)
      for (let hasMore = reader?.next(); hasMore && fill(writer, reader!, feed); hasMore = this.isWanted(from)) {
        await this.send(from, writer, reader!.offset + (isSingly(feed) ? 1 : 0), isSingly(feed))
        await call.drained()
        await call.formats.turn(call)
        writer = new DeliveryWriter(2 * (bytes.length - at) + unpackedBytes, blocks)
      }
      call.keep(-unpackedBytes)
      nextOffset = Math.min(batch.lastOffset + 1, feed.untilOffset)
    }
    await this.send(from, writer, nextOffset)
  }

  private async send(from: Following, writer: DeliveryWriter, nextOffset: number, isSingle = false): Promise<void> {
    const { call } = this
    const { feed, endOffset } = from
    if (!this.isWanted(from) || nextOffset <= feed.nextOffset) return
    const message = writer.finish({ partition: feed.partition, lease: feed.lease, nextOffset, endOffset })
    if (message.length > fixedLimits.grpcMessageBytes) {
      const where = `${feed.topic.name}-${feed.partition}`
      const what = `the record before offset ${nextOffset} of ${where} unpacks to ${message.length} bytes`
      throw new StreamBusError('MESSAGE_TOO_LARGE', what, { remedy: 'Read it with a Kafka client, or skip it.' })
    }
    const packed =
      call.exchange.wantsGzip && message.length >= minDeflatedBytes ? await deflated(call, message) : message
    if (!this.isWanted(from)) return
    feed.nextOffset = nextOffset
    call.write(packed, writer.memory)
    feed.sent(message.length, isSingle)
  }
}

function isSingly({ nextOffset, singlyUntil = 0 }: Feed): boolean {
  return nextOffset < singlyUntil
}

/**
 * Adds records from the reader's current one on. Returns true if it has stopped at one that doesn't fit, or at the one
 * that it has added to a delivery of a single record.
 */
function fill(writer: DeliveryWriter, reader: RecordReader, feed: Feed): boolean {
  const { nextOffset, untilOffset, skipped, select } = feed
  const isSingle = isSingly(feed)
  const from = memoryOf(reader.bytes)
  do {
    if (reader.offset < nextOffset || reader.offset >= untilOffset || skipped?.has(reader.offset)) continue
    const sentBack = select?.(reader)
    if ((select === undefined || sentBack !== undefined) && (!writer.add(reader, from, sentBack) || isSingle))
      return true
  } while (reader.next())
  return false
}
