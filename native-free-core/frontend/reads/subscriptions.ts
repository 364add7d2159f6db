/**
 * Subscriptions with credit. Each followed partition has one tail feed, with at most one fetch waiting at its offset.
 * The result is copied once and goes to every subscriber at that offset. A lagging subscriber fetches on its own until
 * it catches up with the feed.
 * Runs on: front-end threads. Touches: nothing but its maps; fetches and sessions do the rest.
 *
 * A subscription without credit, or whose socket is too full, is paused: nothing is ever dropped. Fan-out is a cursor
 * that stops when its time is up and continues in the next turn. A feed advances at the pace of its fan-out, so a
 * principal with many subscriptions gets feeds of its own.
 */
import { errorTable } from '#core/base/errors/error-table.js'
import { batchBaseOffset, batchLastOffset, batchSizeBytes, recordCountOf } from '#core/storage/log/record-batch.js'
import { type Block, type BlockPool } from '#core/base/bytes/block-pool.js'
import type { Fetch, FetchService, FetchSink } from './fetch.js'
import type { ConnectionTraffic } from '../connections/connection-traffic.js'
import { type Account, brokerAccount, type Meter } from '../fair/account.js'
import type { ThreadGate } from '../fair/thread-gate.js'
import type { FrontEndMetrics } from '../figures/front-end-metrics.js'
import type { ReadEncoding } from '../requests/json-rules.js'
import type { Sender } from '../shards/sender.js'
import type { ClientQuota } from '../quotas/client-quota.js'

export interface Subscriber extends Sender {
  readonly traffic: ConnectionTraffic
  /** Under a quota, deliveries are smaller. */
  readonly quota?: ClientQuota | undefined
  /** Returns whether the socket can take more now. */
  hasSpace(): boolean
  /** `isWhole` means that block[from, to) starts where the block does, so there is space for a header before it. */
  deliver(
    subscription: Subscription,
    block: Block,
    from: number,
    to: number,
    highWatermark: number,
    isWhole: boolean,
  ): void
  endSubscription(subscription: Subscription, code: number, logStartOffset: number): void
}

/** Sends a subscription's records in place of its own fetches. */
export interface SubscriptionSource {
  /** Called when the subscription may be able to receive again. If it is, the source sets its state to 'searching'. */
  advance(subscription: Subscription): void
  remove(): void
}

type State = 'idle' | 'tail' | 'behind' | 'blocked' | 'searching' | 'ended'

/** What a connection shows with each delivery, where topics have names instead of partition ids. */
export interface SubscriptionLabel {
  readonly topic: string
  readonly partition: number
  readonly encoding: ReadEncoding
}

export interface SubscriptionOptions {
  readonly subscriber: Subscriber
  readonly id: number
  readonly partitionId: number
  readonly offset: number
  readonly creditBytes: number
  /** Whether credit is replenished automatically as the socket takes the bytes. */
  readonly isAutomatic: boolean
  readonly label?: SubscriptionLabel | undefined
  /** If undefined, the partition's batches are sent as they are. */
  readonly source?: SubscriptionSource | undefined
}

const outOfRange = errorTable.OFFSET_OUT_OF_RANGE.code
/** Roughly how much one fetch for deliveries returns. */
const deliveryBytes = 1 << 20
/** The clock is checked after this many sends, or after each one of a large block. */
const sendsPerLook = 8
const largeBlockBytes = 64 * 1024
/** How long a feed that has waited at the thread's gate may send. */
const sliceMs = 0.5
/** A principal with more subscriptions has its own feeds. */
const maxSharingSubscriptions = 64

type Feeds = Map<number, TailFeed>

/** The subscriptions of one principal. */
interface Audience {
  count: number
  readonly feeds: Feeds
}

export class Subscription implements FetchSink {
  readonly subscriber: Subscriber
  readonly id: number
  readonly partitionId: number
  readonly isAutomatic: boolean
  readonly label: SubscriptionLabel | undefined
  source: SubscriptionSource | undefined
  /** Runs after each pause. Resolves with 0 if the subscription may go on at that offset, or with an error's code. */
  recheck: ((offset: number) => Promise<number>) | undefined
  nextOffset: number
  creditBytes: number
  /** The most credit that it has had at one time. */
  maxCreditBytes: number
  state: State = 'idle'
  /** When it entered the state 'blocked'. */
  blockedMs = 0
  /** When it fell behind, or -1 if it has all records. */
  lateMs = -1
  /** Its own fetch, while it is behind. */
  fetch: Fetch | undefined
  /** The feed that it joined last. */
  feed: TailFeed | undefined
  readonly audience: Audience
  private readonly owner: Subscriptions

  constructor(owner: Subscriptions, audience: Audience, options: SubscriptionOptions) {
    this.audience = audience
    this.owner = owner
    this.subscriber = options.subscriber
    this.id = options.id
    this.partitionId = options.partitionId
    this.nextOffset = options.offset
    this.creditBytes = this.maxCreditBytes = options.creditBytes
    this.isAutomatic = options.isAutomatic
    this.label = options.label
    this.source = options.source
  }

  grant(creditBytes: number): void {
    this.creditBytes += creditBytes
    if (this.creditBytes > this.maxCreditBytes) this.maxCreditBytes = this.creditBytes
  }

  get pieceBytes(): number {
    return this.subscriber.quota?.pieceBytes ?? Number.POSITIVE_INFINITY
  }

  get mayReceive(): boolean {
    return this.creditBytes > 0 && this.subscriber.hasSpace()
  }

  canTake(): boolean {
    return this.mayReceive
  }

  keepBack(): void {
    this.fetch = undefined
    this.owner.block(this)
  }

  onBatches(block: Block | undefined, highWatermark: number): void {
    this.fetch = undefined
    this.state = 'idle'
    if (block !== undefined) this.owner.deliverOwn(this, block, highWatermark)
    this.owner.advance(this)
  }

  onFetchError(code: number, _highWatermark: number, logStartOffset: number): void {
    this.fetch = undefined
    this.owner.end(this, code, logStartOffset)
  }
}

class TailFeed implements FetchSink {
  readonly partitionId: number
  offset: number
  members: Subscription[] = []
  fetch: Fetch | undefined
  /** The block being fanned out, its recipients, and the progress so far. */
  block: Block | undefined
  ends: number[] = []
  lastOffsets: number[] = []
  highWatermark = 0
  recipients: Subscription[] = []
  cursor = 0
  /** Pays for the fan-out. The broker does if the recipients have different accounts. */
  account = brokerAccount
  readonly home: Feeds
  private readonly owner: Subscriptions

  constructor(owner: Subscriptions, home: Feeds, partitionId: number, offset: number) {
    this.home = home
    this.owner = owner
    this.partitionId = partitionId
    this.offset = offset
  }

  canTake(): boolean {
    return true
  }

  keepBack(): void {}

  onBatches(block: Block | undefined, highWatermark: number): void {
    this.fetch = undefined
    this.owner.onFeed(this, block, highWatermark)
  }

  onFetchError(code: number, _highWatermark: number, logStartOffset: number): void {
    this.fetch = undefined
    this.owner.onFeedError(this, code, logStartOffset)
  }
}

export class Subscriptions {
  private readonly fetches: FetchService
  private readonly blocks: BlockPool
  private readonly metrics: FrontEndMetrics
  private readonly maxWaitMs: () => number
  private readonly nowMs: () => number
  private readonly turns: ThreadGate
  private readonly sharedFeeds: Feeds = new Map()
  private readonly audiences = new WeakMap<Meter, Audience>()
  private openFeedCount = 0
  private readonly busyFeeds: TailFeed[] = []
  private readonly kick: () => void
  private subscriptionCount = 0
  // Reused for the current block.
  private readonly ends: number[] = []
  private readonly lastOffsets: number[] = []

  constructor(options: {
    fetches: FetchService
    blocks: BlockPool
    turns: ThreadGate
    metrics: FrontEndMetrics
    maxWaitMs: () => number
    nowMs: () => number
    /** Asks for a turn in which `fanOut` is called. */
    kick: () => void
  }) {
    this.fetches = options.fetches
    this.blocks = options.blocks
    this.metrics = options.metrics
    this.maxWaitMs = options.maxWaitMs
    this.nowMs = options.nowMs
    this.turns = options.turns
    this.kick = options.kick
  }

  get count(): number {
    return this.subscriptionCount
  }

  get feedCount(): number {
    return this.openFeedCount
  }

  /** Call `advance` once the answer is on its way, so that deliveries follow it. */
  add(options: SubscriptionOptions): Subscription {
    this.subscriptionCount++
    const { meter } = options.subscriber.account ?? brokerAccount
    const audience = this.audiences.get(meter) ?? { count: 0, feeds: new Map() }
    this.audiences.set(meter, audience)
    audience.count++
    return new Subscription(this, audience, options)
  }

  remove(subscription: Subscription): void {
    if (subscription.state === 'ended') return
    this.subscriptionCount--
    subscription.audience.count--
    subscription.state = 'ended'
    if (subscription.source === undefined) this.stopFetching(subscription)
    else subscription.source.remove()
  }

  /** From now on, the source sends the subscription's records. */
  handOver(subscription: Subscription, source: SubscriptionSource): void {
    subscription.source = source
    this.stopFetching(subscription)
  }

  private stopFetching(subscription: Subscription): void {
    if (subscription.fetch !== undefined) this.fetches.cancel(subscription.fetch)
    subscription.fetch = undefined
    const { feed } = subscription
    if (feed !== undefined) this.leave(feed, subscription)
  }

  /** Ends the subscription and reports the reason to the subscriber. */
  end(subscription: Subscription, code: number, logStartOffset: number): void {
    if (subscription.state === 'ended') return
    this.remove(subscription)
    subscription.subscriber.endSubscription(subscription, code, logStartOffset)
  }

  /** Call this after a grant of credit, or when the socket has drained. */
  resume(subscription: Subscription): void {
    const { state } = subscription
    if (state === 'blocked' || state === 'searching') this.advance(subscription)
  }

  /** Joins the subscription to the feed, starts a catch-up fetch for it, or blocks it. */
  advance(subscription: Subscription): void {
    const { state } = subscription
    if (state === 'ended' || state === 'tail' || state === 'behind') return
    if (state === 'blocked' && subscription.recheck !== undefined && subscription.mayReceive) {
      return void this.advanceAfterRecheck(subscription)
    }
    if (subscription.source !== undefined) return subscription.source.advance(subscription)
    if (!subscription.mayReceive) return this.block(subscription)
    const { audience } = subscription
    const feeds = audience.count > maxSharingSubscriptions ? audience.feeds : this.sharedFeeds
    const feed = feeds.get(subscription.partitionId)
    if (feed === undefined) this.startFeed(feeds, subscription)
    else if (subscription.nextOffset >= feed.offset) this.join(feed, subscription)
    else this.catchUp(subscription)
  }

  private async advanceAfterRecheck(subscription: Subscription): Promise<void> {
    subscription.state = 'behind'
    const code = await subscription.recheck!(subscription.nextOffset)
    // It may have ended meanwhile.
    if (subscription.state !== 'behind') return
    subscription.state = 'idle'
    if (code === 0) this.advance(subscription)
    else this.end(subscription, code, -1)
    this.kick()
  }

  block(subscription: Subscription): void {
    if (subscription.state === 'blocked') return
    subscription.state = 'blocked'
    subscription.blockedMs = this.nowMs()
    if (subscription.lateMs < 0) subscription.lateMs = subscription.blockedMs
  }

  private startFeed(feeds: Feeds, subscription: Subscription): void {
    const feed = new TailFeed(this, feeds, subscription.partitionId, subscription.nextOffset)
    this.openFeedCount++
    feeds.set(subscription.partitionId, feed)
    this.join(feed, subscription)
  }

  private join(feed: TailFeed, subscription: Subscription): void {
    subscription.state = 'tail'
    subscription.lateMs = -1
    subscription.feed = feed
    feed.members.push(subscription)
    this.follow(feed)
  }

  private leave(feed: TailFeed, subscription: Subscription): void {
    const index = feed.members.indexOf(subscription)
    if (index >= 0) feed.members.splice(index, 1)
    this.follow(feed)
  }

  private catchUp(subscription: Subscription): void {
    subscription.state = 'behind'
    if (subscription.lateMs < 0) subscription.lateMs = this.nowMs()
    subscription.fetch = this.fetches.start(
      {
        partitionId: subscription.partitionId,
        offset: subscription.nextOffset,
        maxBytes: Math.min(deliveryBytes, subscription.creditBytes, subscription.pieceBytes),
        minBytes: 0,
        maxWaitMs: 0,
        client: undefined,
        sender: subscription.subscriber,
      },
      subscription,
    )
  }

  /** Keeps one fetch running while the feed has members, and ends the feed when it has none. */
  private follow(feed: TailFeed): void {
    if (feed.block !== undefined) return
    if (feed.members.length === 0) return this.endFeed(feed)
    if (feed.fetch !== undefined) return
    feed.fetch = this.fetches.start(
      {
        partitionId: feed.partitionId,
        offset: feed.offset,
        maxBytes: feed.members.length === 1 ? Math.min(deliveryBytes, feed.members[0]!.pieceBytes) : deliveryBytes,
        minBytes: 1,
        maxWaitMs: Math.max(1000, this.maxWaitMs()),
        client: undefined,
      },
      feed,
    )
  }

  private endFeed(feed: TailFeed): void {
    if (feed.fetch !== undefined) this.fetches.cancel(feed.fetch)
    feed.fetch = undefined
    if (feed.home.get(feed.partitionId) !== feed) return
    feed.home.delete(feed.partitionId)
    this.openFeedCount--
  }

  onFeed(feed: TailFeed, block: Block | undefined, highWatermark: number): void {
    if (block === undefined) return this.follow(feed)
    findBatches(block, feed.ends, feed.lastOffsets)
    feed.block = block
    feed.highWatermark = highWatermark
    feed.offset = feed.lastOffsets[feed.lastOffsets.length - 1]! + 1
    feed.recipients = feed.members
    feed.members = []
    feed.cursor = 0
    feed.account = commonAccountOf(feed.recipients)
    this.busyFeeds.push(feed)
    this.kick()
  }

  onFeedError(feed: TailFeed, code: number, logStartOffset: number): void {
    const { members } = feed
    feed.members = []
    this.endFeed(feed)
    for (const member of members) {
      // A member that joined at a higher offset may still be in range. A feed of its own will find out.
      const isConcerned = code !== outOfRange || member.nextOffset <= feed.offset
      if (isConcerned) this.end(member, code, logStartOffset)
      else member.state = 'idle'
    }
    for (const member of members) if (member.state === 'idle') this.advance(member)
  }

  /** Delivers blocks until `deadlineMs`. Returns true if some are left. */
  fanOut(deadlineMs: number): boolean {
    if (this.busyFeeds.length === 0) return false
    const { turns } = this
    for (const [index, feed] of this.busyFeeds.splice(0).entries()) {
      const hasTime = index === 0 || this.nowMs() < deadlineMs
      if (hasTime && turns.tryEnter(feed.account, 'fanOut')) this.sendSome(feed, deadlineMs)
      else turns.wait(feed.account, 'fanOut', () => this.sendSlice(feed), feed)
    }
    turns.leave()
    return this.busyFeeds.length > 0
  }

  private sendSlice(feed: TailFeed): void {
    this.sendSome(feed, this.nowMs() + sliceMs)
    // The feed's next slice, or its next fetch, needs a turn of the router.
    this.kick()
  }

  private sendSome(feed: TailFeed, deadlineMs: number): void {
    const { recipients } = feed
    const perLook = feed.block!.end - feed.block!.start > largeBlockBytes ? 1 : sendsPerLook
    while (feed.cursor < recipients.length) {
      this.deliverFrom(feed, recipients[feed.cursor++]!)
      const isLookDue = feed.cursor % perLook === 0 && feed.cursor < recipients.length
      if (isLookDue && this.nowMs() >= deadlineMs) return void this.busyFeeds.push(feed)
    }
    this.finishBlock(feed)
  }

  private finishBlock(feed: TailFeed): void {
    this.blocks.release(feed.block!)
    feed.block = undefined
    feed.recipients = []
    this.follow(feed)
  }

  private deliverFrom(feed: TailFeed, subscription: Subscription): void {
    if (subscription.state === 'ended' || subscription.source !== undefined) return
    subscription.state = 'idle'
    if (subscription.mayReceive) {
      this.deliver(subscription, feed.block!, feed.ends, feed.lastOffsets, feed.highWatermark)
    }
    this.advance(subscription)
  }

  deliverOwn(subscription: Subscription, block: Block, highWatermark: number): void {
    this.turns.enter(subscription.subscriber.account ?? brokerAccount, 'records')
    findBatches(block, this.ends, this.lastOffsets)
    if (subscription.state !== 'ended') this.deliver(subscription, block, this.ends, this.lastOffsets, highWatermark)
    this.blocks.release(block)
    this.turns.leave()
  }

  /**
   * Delivers whole batches, starting with the one that holds the next offset: as many as the credit covers, but at
   * least one.
   */
  private deliver(
    subscription: Subscription,
    block: Block,
    ends: readonly number[],
    lastOffsets: readonly number[],
    highWatermark: number,
  ): void {
    let first = 0
    while (first < ends.length && lastOffsets[first]! < subscription.nextOffset) first++
    if (first === ends.length) return
    const from = first === 0 ? block.start : ends[first - 1]!
    let last = ends.length - 1
    const maxBytes = Math.min(subscription.creditBytes, subscription.pieceBytes)
    while (last > first && ends[last]! - from > maxBytes) last--
    const to = ends[last]!
    const firstOffset = Math.max(subscription.nextOffset, batchBaseOffset(block.view, from))
    subscription.subscriber.deliver(subscription, block, from, to, highWatermark, first === 0)
    subscription.nextOffset = lastOffsets[last]! + 1
    if (!subscription.isAutomatic) subscription.creditBytes -= to - from
    // Compaction leaves fewer records than offsets.
    const storedCount = recordCountOf({ view: block.view, start: from, end: to })
    const recordCount = Math.min(storedCount, lastOffsets[last]! + 1 - firstOffset)
    subscription.subscriber.traffic.sentRecords += recordCount
    this.metrics.delivered(subscription.partitionId, recordCount, to - from)
  }
}

function commonAccountOf(subscriptions: readonly Subscription[]): Account {
  const account = subscriptions[0]?.subscriber.account ?? brokerAccount
  return subscriptions.every(({ subscriber }) => subscriber.account?.payer === account.payer) ? account : brokerAccount
}

/** Where each batch of the block ends, and its last offset. */
function findBatches(block: Block, ends: number[], lastOffsets: number[]): void {
  ends.length = 0
  lastOffsets.length = 0
  for (let at = block.start; at < block.end;) {
    lastOffsets.push(batchLastOffset(block.view, at))
    at += batchSizeBytes(block.view, at)
    ends.push(at)
  }
}
