/**
 * One filtered subscription: looks at the batches that arrive, and sends what it found when the front end has room.
 * Runs on: filter worker. Touches: nothing.
 *
 * It sends at once what it found at the end of a partition, and soon what it found on the way. Where nothing matches it
 * says now and then how far it has looked. Long work is cut: the rest is fetched again in a later turn, after others
 * had theirs.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Block } from '#core/frontend/shards/block-pool.js'
import { ConnectionTraffic } from '#core/frontend/connections/connection-traffic.js'
import type { EventLoop } from '#core/frontend/event-loop.js'
import type { Subscriber, Subscription, Subscriptions } from '#core/frontend/reads/subscriptions.js'
import { batchBaseOffset, batchLastOffset, batchSizeBytes, RecordBatchView } from '#core/storage/log/record-batch.js'
import type { FromFilter, ToFilter } from '#core/frontend/workers/filter-messages.js'
import type { BatchSearch } from './batch-search.js'
import { FilterError } from './filter.js'
import { FoundBatches } from './found-batches.js'
import type { PrincipalScheduler } from './principal-scheduler.js'

/**
 * After this time it is the next one's turn. What arrives at the end of a partition is looked at without a turn, as
 * long as the sender's filters take little time.
 */
const turnMs = 20
const arrivalMs = 2
/** So much goes out at once, and a few small records or a large one. */
const fullBytes = 256 * 1024
/** A fetch brings about as much as has `fullBytes` of records that match: what is too much would be fetched again. */
const minFetchBytes = 64 * 1024
const maxFetchBytes = 1024 * 1024
/** What was found waits no longer for more; neither does the news that nothing was. */
const foundDelayMs = 20
const progressIntervalMs = 100

export interface FilteredSubscriptionContext {
  readonly loop: EventLoop
  readonly subscriptions: Subscriptions
  send(message: FromFilter, transfer?: ArrayBuffer): void
  /** It works for this filter now; 0: for none. */
  worksFor(id: number): void
  /** Whether a filter of another sender has records to look through. */
  othersSearch(sender: number): boolean
}

export class FilteredSubscription implements Subscriber {
  /** Nobody looks at it: the front end counts what its connections get. */
  readonly traffic = new ConnectionTraffic(0)
  private readonly context: FilteredSubscriptionContext
  private readonly id: number
  private readonly sender: number
  private readonly endOffset: number
  private readonly search: BatchSearch
  private readonly subscription: Subscription
  private readonly found = new FoundBatches()
  private readonly batch = new RecordBatchView()
  /** The front end waits for a message. */
  private hasRequest = false
  /** Everything below it was looked at, and below `sentOffset` the front end knows so. */
  private nextOffset: number
  private sentOffset: number
  private highWatermark: number
  private lastSentMs = Number.NEGATIVE_INFINITY
  /** The rest of some batches is left for a later turn. */
  private isCut = false
  private readonly turns: PrincipalScheduler
  private isWaiting = false
  private hasTurn = false
  private isTimed = false

  constructor(
    context: FilteredSubscriptionContext,
    request: Extract<ToFilter, { kind: 'open' }>,
    search: BatchSearch,
    turns: PrincipalScheduler,
  ) {
    const { id, offset, endOffset, partitionId } = request
    this.context = context
    this.id = id
    this.sender = request.sender
    this.endOffset = endOffset
    this.search = search
    this.turns = turns
    this.nextOffset = offset
    this.sentOffset = offset
    this.highWatermark = endOffset
    this.subscription = context.subscriptions.add({
      subscriber: this,
      id,
      partitionId,
      offset,
      creditBytes: maxFetchBytes,
      isAutomatic: true,
    })
    context.subscriptions.advance(this.subscription)
  }

  /** The front end has room for a message. */
  more(): void {
    this.hasRequest = true
    this.sendIfDue()
    this.continue()
  }

  close(): void {
    this.context.subscriptions.remove(this.subscription)
    this.endTurn()
  }

  hasRoom(): boolean {
    return this.hasRequest && !this.isCut && (this.hasTurn || this.isAtEnd)
  }

  /** It has records to look through, and its subscriber waits for them or has only just subscribed. */
  get isSearching(): boolean {
    return !this.isAtEnd && (this.hasRequest || this.lastSentMs === Number.NEGATIVE_INFINITY)
  }

  private get isAtEnd(): boolean {
    return this.nextOffset >= this.highWatermark
  }

  deliver(_subscription: Subscription, block: Block, from: number, to: number, highWatermark: number): void {
    const { loop, worksFor } = this.context
    const { hasTurn } = this
    const startMs = loop.nowMs()
    const endMs = startMs + (hasTurn ? turnMs : arrivalMs)
    const isOver = (): boolean => {
      worksFor(this.id)
      return loop.nowMs() >= endMs || this.found.sizeBytes >= fullBytes
    }
    worksFor(this.id)
    const foundBytes = this.found.sizeBytes
    let lookedAtBytes = 0
    this.highWatermark = highWatermark
    this.isCut = !hasTurn && this.turns.needsTurn(startMs)
    try {
      for (let at = from; at < to && !this.isCut; at += batchSizeBytes(block.view, at)) {
        const lastOffset = batchLastOffset(block.view, at)
        const fromOffset = Math.max(this.nextOffset, batchBaseOffset(block.view, at))
        this.nextOffset = this.search.search(this.batch.over(block.bytes, at), fromOffset, this.found, isOver)
        this.isCut = this.nextOffset <= lastOffset || (isOver() && lastOffset + 1 < highWatermark)
        lookedAtBytes += batchSizeBytes(block.view, at)
      }
      if (lookedAtBytes > 0) this.adaptFetches(lookedAtBytes / (this.found.sizeBytes - foundBytes))
    } catch (error) {
      this.fail(error)
    }
    worksFor(0)
    const endedMs = loop.nowMs()
    const tookMs = endedMs - startMs
    if (!hasTurn) this.turns.tookWithoutTurn(tookMs, endedMs)
    if (tookMs >= turnMs && this.context.othersSearch(this.sender)) this.turns.rest(tookMs, loop)
    this.sendIfDue()
    this.endTurn()
    if (this.isCut || !this.isAtEnd) loop.nextTurn(() => this.continue())
  }

  /** `bytesPerFound`: how much has to be looked at for a byte that matches. */
  private adaptFetches(bytesPerFound: number): void {
    const fetchBytes = Math.min(maxFetchBytes, fullBytes * bytesPerFound)
    this.subscription.creditBytes = Math.max(minFetchBytes, Math.floor(fetchBytes))
  }

  /** Goes on where it was cut, or where it stopped for want of room, when it is its turn. */
  private continue(): void {
    if (!this.hasRequest || this.isWaiting || this.hasTurn) return
    this.isWaiting = true
    this.turns.ask(() => this.beginTurn())
  }

  private beginTurn(): boolean {
    const { subscription } = this
    this.isWaiting = false
    if (!this.hasRequest || subscription.state === 'ended') return false
    this.hasTurn = true
    if (this.isCut) subscription.nextOffset = this.nextOffset
    this.isCut = false
    this.context.subscriptions.resume(subscription)
    const isFetching = subscription.state === 'behind' || (subscription.state === 'tail' && !this.isAtEnd)
    if (!isFetching) this.endTurn()
    return true
  }

  private endTurn(): void {
    if (!this.hasTurn) return
    this.hasTurn = false
    this.turns.end()
  }

  private sendIfDue(): void {
    const hasAdvanced = this.nextOffset > this.sentOffset
    if (!this.hasRequest || !hasAdvanced || this.subscription.state === 'ended') return
    const { recordCount, sizeBytes } = this.found
    const hasReachedEnd = this.nextOffset >= this.endOffset && this.sentOffset < this.endOffset
    const isFull = sizeBytes >= fullBytes
    const delayMs = recordCount === 0 ? progressIntervalMs : this.isAtEnd ? 0 : foundDelayMs
    const waitMs = this.lastSentMs + delayMs - this.context.loop.nowMs()
    if (isFull || hasReachedEnd || waitMs <= 0) this.send()
    else this.sendLater(waitMs)
  }

  /** Perhaps no batch arrives before that. */
  private sendLater(waitMs: number): void {
    if (this.isTimed) return
    this.isTimed = true
    this.context.loop.after(waitMs, () => {
      this.isTimed = false
      this.sendIfDue()
    })
  }

  private send(): void {
    const { nextOffset, highWatermark, id } = this
    this.found.addLookedAt(this.sentOffset, nextOffset)
    const found = this.found.take()
    this.hasRequest = false
    // What is fetched for it comes again, when there is room.
    this.endTurn()
    this.sentOffset = nextOffset
    this.lastSentMs = this.context.loop.nowMs()
    this.context.send({ kind: 'found', id, ...found, nextOffset, highWatermark }, found.memory)
  }

  private fail(error: unknown): void {
    const { code } = StreamBusError.from(error instanceof FilterError ? invalidFilter(error.message) : error)
    this.endSubscription(this.subscription, code, -1)
    this.close()
  }

  endSubscription(_subscription: Subscription, code: number, logStartOffset: number): void {
    this.context.send({ kind: 'ended', id: this.id, code, logStartOffset })
  }
}

function invalidFilter(message: string): StreamBusError {
  return new StreamBusError('INVALID_FILTER', message)
}
