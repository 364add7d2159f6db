/**
 * Follows partitions of a topic for one request, with a subscription each, and returns their records as JSON.
 * Runs on: front-end threads. Touches: the call's subscriptions. A call has one tail at a time.
 */
import { type Offsets, resumeTokenOf } from '#core/client/resume-token.js'
import { earliestOffset } from '#core/client/subscription.js'
import { Waiter } from '#core/base/clock/waiter.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Block } from '#core/base/bytes/block-pool.js'
import type { ReadEncoding } from '../../requests/json-rules.js'
import { checkedSubscribe, checkedSubscribeFiltered } from '../../operations/checked-subscribe.js'
import type { Subscription } from '../../reads/subscriptions.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { Call } from '../call.js'
import type { RecordText, RecordTexts } from '../record-formats.js'
import { requestEnded } from '../request-body.js'
import { eachOf } from './partition-ranges.js'

export interface ReadOptions {
  readonly filter?: string | undefined
  /** It needs a filter, which may be empty. */
  readonly decode?: boolean | undefined
  readonly encoding: ReadEncoding
}

interface Delivery {
  readonly partition: number
  readonly texts: RecordTexts
  readonly sizeBytes: number
}

/** Subscriptions pause while this many bytes are queued. */
const queueBytes = 256 * 1024

export class TopicTail {
  topic: TopicImage
  /** The offsets that follow the records which `next` has returned. */
  readonly offsets: Record<number, number> = {}
  private readonly call: Call
  private readonly options: ReadOptions
  private readonly ends = new Map<number, number>()
  private readonly queue: Delivery[] = []
  private compacted: Offsets | undefined
  private queuedBytes = 0
  private failure: StreamBusError | undefined
  private readonly waiter: Waiter

  constructor(call: Call, topic: TopicImage, options: ReadOptions) {
    this.call = call
    this.topic = topic
    this.options = options
    this.waiter = new Waiter(call.services.context.loop)
    call.receiver = this
    call.onClose(() => this.waiter.cancel())
  }

  /**
   * Follows the partitions that have an offset. With `compacted`, the tail fails rather than miss a deletion. Call
   * `close` in the end, whatever happens.
   */
  async open(offsets: Offsets, compacted?: Offsets): Promise<this> {
    this.compacted = compacted
    const partitions = Object.keys(offsets).map(Number)
    this.refuseTooMany(partitions.length)
    await eachOf(partitions, (partition) => this.follow(partition, offsets[partition]!))
    this.call.services.context.router.flushShards()
    return this
  }

  /** For a tail of all partitions, the current topic if it has more partitions than the tail follows. */
  get grownTopic(): TopicImage | undefined {
    const topic = this.call.services.context.cluster.image().topicByName(this.topic.name)
    return topic?.topicId === this.topic.topicId && topic.partitions.length > this.ends.size ? topic : undefined
  }

  /** Follows added partitions from their beginning. One that isn't ready yet is left for the next call. */
  async followAdded(): Promise<void> {
    const topic = this.grownTopic
    if (topic === undefined || this.failure !== undefined) return
    this.refuseTooMany(topic.partitions.length)
    this.topic = topic
    const added = topic.partitions.filter(({ partition }) => !this.ends.has(partition))
    await eachOf(added, ({ partition }) => this.follow(partition, earliestOffset).catch(unlessRetriable))
    this.call.services.context.router.flushShards()
  }

  private refuseTooMany(count: number): void {
    const most = this.call.services.context.config.maxSubscriptionsPerConnection
    if (count <= most) return
    const remedy = 'Read some with each request, as in partition=0-199, or raise maxSubscriptionsPerConnection.'
    throw new StreamBusError('INVALID_REQUEST', `a live read follows at most ${most} partitions, not ${count}`, {
      remedy,
    })
  }

  private async follow(partition: number, offset: number): Promise<void> {
    const { call, topic } = this
    const { filter, decode, encoding } = this.options
    const request = {
      subscriptionId: call.newSubscriptionId(),
      partitionId: topic.partitions[partition]!.partitionId,
      offset,
      compactedOffset: this.compacted && (this.compacted[partition] ?? 0),
      creditBytes: Math.min(queueBytes, call.services.context.config.maxCreditBytes),
      isAutomatic: true,
      label: { topic: topic.name, partition, encoding },
    }
    const subscribed = await (filter === undefined
      ? checkedSubscribe.run(call.services, call, request)
      : checkedSubscribeFiltered.run(call.services, call, { ...request, filter, decode }))
    this.offsets[partition] = subscribed.offset
    this.ends.set(partition, subscribed.highWatermark)
    checkedSubscribe.answered!(call.services, subscribed)
  }

  /** Continues after the records that `next` has returned. */
  get token(): string {
    return resumeTokenOf(this.topic.topicId, this.offsets, this.compacted)
  }

  get isUpToDate(): boolean {
    for (const [partition, endOffset] of this.ends) if (this.offsets[partition]! < endOffset) return false
    return true
  }

  /**
   * Waits for new records. Returns none if the offsets have moved past records that don't match, the time is up,
   * or the wait was interrupted.
   */
  async next(limit: number, untilMs?: number): Promise<RecordText[]> {
    const { call, queue } = this
    if (queue.length === 0 && this.failure === undefined) await this.waiter.wait(untilMs)
    if (call.isClosed) throw requestEnded()
    if (queue.length === 0 && this.failure !== undefined) throw this.failure
    const records: RecordText[] = []
    for (let sizeBytes = 0; queue.length > 0 && records.length < limit && sizeBytes < queueBytes;) {
      const { partition, texts } = queue[0]!
      const more = await texts.next(limit - records.length)
      this.offsets[partition] = texts.nextOffset
      if (more.length === 0) this.shift()
      for (const record of more) sizeBytes += record.text.length
      records.push(...more)
    }
    queue[0]?.texts.rest()
    return records
  }

  interrupt(): void {
    this.waiter.wake()
  }

  close(): void {
    this.call.closeSubscriptions()
    for (const { texts } of this.queue.splice(0)) texts.release()
  }

  private shift(): void {
    const wasFull = !this.hasSpace()
    this.queuedBytes -= this.queue.shift()!.sizeBytes
    if (wasFull && this.hasSpace()) this.call.resumeSubscriptions()
  }

  // ---- for the subscriptions

  hasSpace(): boolean {
    return this.queuedBytes < queueBytes
  }

  deliver(subscription: Subscription, block: Block, from: number, to: number, highWatermark: number): void {
    const { call } = this
    const { partition, encoding } = subscription.label!
    const texts = call.formats.read(call, block.bytes.subarray(from, to), {
      partition,
      encoding,
      offset: subscription.nextOffset,
    })
    this.queue.push({ partition, texts, sizeBytes: to - from })
    this.queuedBytes += to - from
    this.ends.set(partition, highWatermark)
    // Subscriptions resume in this order, so a busy partition can't starve the others.
    if (call.subscriptions.delete(subscription.id)) call.subscriptions.set(subscription.id, subscription)
    this.interrupt()
  }

  endSubscription({ partitionId }: Subscription, code: number): void {
    this.failure ??= this.call.services.errorOf(code, partitionId)
    this.call.closeSubscriptions()
    this.interrupt()
  }
}

function unlessRetriable(error: unknown): void {
  if (!StreamBusError.is(error) || !error.retriable) throw error
}
