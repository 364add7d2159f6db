/**
 * Keeps one subscription open for each partition of a feed, and decides what follows a refusal.
 * Runs on: main thread of clients, browsers. Touches: the connection, the subscriptions of the feed's partitions.
 */
// oxlint-disable no-unused-labels -- The bundles for browsers leave out the labelled statements.
import type { ByteWriter } from '#core/base/bytes/byte-writer.js'
import {
  earliestOffset,
  latestOffset,
  outOfRangeError,
  ReaderHistory,
  Subscription,
} from '#core/client/subscription.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import {
  Api,
  readReaderState,
  readSubscribeResponse,
  readUnsubscribeResponse,
  type SubscribeResponse,
  type SubscriptionEndPush,
  writeCreditRequest,
  writeReaderState,
  writeSubscribeRequest,
  writeUnsubscribeRequest,
} from '#core/wire/protocol/codecs.generated.js'
import { readerStateProtocolVersion } from '#core/wire/protocol/protocol-version.js'
import type { Connection } from './connection.js'
import type { ConsumerFeed, FeedOptions, FeedPart } from './consumer-feed.js'

export class FeedSubscriptions {
  private readonly feed: ConsumerFeed
  private readonly connection: Connection
  private readonly options: FeedOptions
  private readonly onUnknown: (topic: string) => void
  private hasWarnedOfLimit = false

  /** `onUnknown` is called when the broker doesn't know a partition of the topic. */
  constructor(feed: ConsumerFeed, connection: Connection, options: FeedOptions, onUnknown: (topic: string) => void) {
    this.feed = feed
    this.connection = connection
    this.options = options
    this.onUnknown = onUnknown
  }

  create(part: FeedPart, startOffset: number): Subscription {
    const subscriptionId = this.connection.addSubscription({
      delivered: (push) => {
        this.feed.delivered(part, subscription, push)
        withSockets: if (this.options.filter === undefined && !this.options.decode) {
          this.connection.produceSockets?.carry(part.partitionId, subscription, () => this.subscribeAll())
        }
      },
      subscriptionEnded: (push) => this.subscriptionEnded(part, subscription, push),
    })
    const subscription = new Subscription(subscriptionId, startOffset, this.options.creditBytes)
    return subscription
  }

  /**
   * Subscribes the partitions that lack a subscription. Runs at the start, after a reconnect, and periodically after an
   * error.
   */
  subscribeAll(): void {
    if (!this.feed.isStarted || this.feed.isClosed || !this.connection.isReady) return
    for (const part of this.feed.parts) {
      const isOff = part.isDone || part.isAsked || part.isSeeking || part.partitionId < 0 || part.freed !== undefined
      if (!isOff && !part.subscription.isActive) this.subscribe(part)
    }
    this.feed.wake()
  }

  private subscribe(part: FeedPart): void {
    const { subscription } = part
    part.isAsked = true
    const { maxCreditBytes, protocolVersion } = this.connection.hello!
    const request = subscription.request(part.partitionId, maxCreditBytes)
    const { decode } = this.options
    const filter = this.options.filter ?? (decode ? '' : undefined)
    const write = (writer: ByteWriter) => {
      writeSubscribeRequest(writer, request)
      // SubscribeFiltered and SubscribeDecoded have one extra field.
      if (filter !== undefined) writer.string(filter)
      if (protocolVersion >= readerStateProtocolVersion) writeReaderState(writer, subscription)
    }
    const api = decode ? Api.SubscribeDecoded : filter === undefined ? Api.Subscribe : Api.SubscribeFiltered
    this.connection.start(api, write, {
      succeeded: (body) => {
        const response = readSubscribeResponse(body)
        if (body.remainingBytes > 0) subscription.compactedOffset = readReaderState(body).compactedOffset
        else subscription.compactedOffset = 0
        this.subscribed(part, subscription, response)
      },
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

  /** Ends the subscription once it has reached `endOffset`. */
  finishAtEnd(part: FeedPart): void {
    if (part.endOffset < 0 || part.subscription.nextOffset < part.endOffset || part.isDone) return
    part.isDone = true
    this.end(part.subscription)
    this.feed.wake()
  }

  end(subscription: Subscription): void {
    this.connection.removeSubscription(subscription.subscriptionId)
    withSockets: this.connection.produceSockets?.release(subscription.subscriptionId)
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

  grant({ subscriptionId }: Subscription, creditBytes: number): void {
    if (creditBytes === 0) return
    withSockets: if (this.connection.produceSockets?.grant(subscriptionId, creditBytes)) return
    this.connection.tell(Api.Credit, (writer) => writeCreditRequest(writer, { subscriptionId, creditBytes }))
  }

  private subscriptionEnded(part: FeedPart, subscription: Subscription, push: SubscriptionEndPush): void {
    withSockets: this.connection.produceSockets?.release(subscription.subscriptionId)
    subscription.ended()
    const error = StreamBusError.fromCode(push.code, push.message)
    // Such an end has no reason. The tick subscribes again, and the refusal of that has one.
    if (error.name !== 'OFFSET_OUT_OF_RANGE' || push.logStartOffset >= 0) this.refused(part, error)
  }

  private refused(part: FeedPart, error: StreamBusError): void {
    if (this.feed.isClosed || part.isDone) return
    if (error.reason === 'DELETIONS_MISSED') return this.missedDeletions(part, error)
    if (error.reason === 'SUBSCRIPTION_LIMIT') return this.atLimit(error)
    if (error.name === 'OFFSET_OUT_OF_RANGE') return this.outOfRange(part, error)
    if (error.name === 'UNKNOWN_TOPIC_ID' || error.name === 'UNKNOWN_TOPIC_OR_PARTITION') {
      return this.onUnknown(part.topic)
    }
    if (error.name === 'ARCHIVE_UNAVAILABLE' && part.warnedAt !== part.position) {
      part.warnedAt = part.position
      const remedy = 'It continues by itself. `streambus backup status` names the cause.'
      const message = `reading ${part.topic}-${part.partition} waits for the archive`
      this.options.warn(new StreamBusError(error.name, message, { remedy }))
    }
    // The tick, or the next connection, tries again.
    if (!error.retriable) this.feed.fail(error)
  }

  /**
   * The tick asks again, which helps once other consumers end or further members join. A feed with too many partitions
   * of its own reads them in turns if they have an end, and can otherwise never follow them all.
   */
  private atLimit({ name, message, subject }: StreamBusError): void {
    const count = this.feed.parts.length
    const isTooWide = count > Number(subject)
    if (isTooWide && this.options.untilEnd) return
    const error = new StreamBusError(name, `the consumer can't subscribe to ${count} partitions: ${message}`, {
      remedy: 'Spread the partitions over more clients, or raise that limit.',
      retriable: !isTooWide || this.feed.driver !== undefined,
    })
    if (!error.retriable) return this.feed.fail(error)
    if (!this.hasWarnedOfLimit) this.options.warn(error)
    this.hasWarnedOfLimit = true
  }

  /** A bare offset may belong to a reader that began a moment ago, and a group must keep running. They read on. */
  private missedDeletions({ subscription }: FeedPart, error: StreamBusError): void {
    const isSure = subscription.compactedOffset >= 0
    const mayFail = this.options.whenOutOfRange === 'fail'
    if (isSure && mayFail && !this.feed.driver?.outOfRange) return this.feed.fail(error)
    if (isSure || mayFail) this.options.warn(error)
    subscription.compactedOffset = ReaderHistory.none
    this.subscribeAll()
  }

  private outOfRange(part: FeedPart, error: StreamBusError): void {
    const { subscription, topic, partition } = part
    // Retention may remove the first record between the subscribe response and its delivery.
    const whenOutOfRange = subscription.isAtEarliest ? 'earliest' : this.options.whenOutOfRange
    if (this.feed.driver?.outOfRange !== undefined && !subscription.isAtEarliest)
      return this.feed.driver.outOfRange(part)
    if (whenOutOfRange === 'fail') {
      return this.feed.fail(outOfRangeError(topic, partition, subscription.nextOffset, error.message))
    }
    this.feed.continueAt(part, whenOutOfRange === 'earliest' ? earliestOffset : latestOffset)
  }

  lost(): void {
    for (const part of this.feed.parts) {
      part.isAsked = false
      part.subscription.ended()
    }
  }
}
