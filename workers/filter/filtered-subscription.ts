/**
 * One filtered subscription: searches incoming batches, and sends the matches when the front end can take them.
 * Runs on: filter worker. Touches: nothing.
 *
 * Matches are sent immediately at the end of a partition, and after a short delay while catching up. If nothing
 * matches, the subscription periodically reports how far it has searched. Long work is interrupted, and the rest is
 * fetched again in a later turn, after others have had theirs.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Block } from '#core/base/bytes/block-pool.js'
import { ConnectionTraffic } from '#core/frontend/connections/connection-traffic.js'
import type { EventLoop } from '#core/frontend/event-loop.js'
import type { Subscriber, Subscription, Subscriptions } from '#core/frontend/reads/subscriptions.js'
import { batchBaseOffset, batchLastOffset, batchSizeBytes, RecordBatchView } from '#core/storage/log/record-batch.js'
import type { Account } from '#core/frontend/fair/account.js'
import type { ThreadGate } from '#core/frontend/fair/thread-gate.js'
import type { FromFilter, ToFilter } from '#core/frontend/workers/filter-messages.js'
import type { BatchSearch } from './batch-search.js'
import { FilterError } from './filter.js'
import { FoundBatches } from './found-batches.js'
import type { SearchSlots } from './search-slots.js'
import { type DecodingThroughMain, pairsOf } from './decoding-through-main.js'

/**
 * A turn ends after `sharedTurnMs`, or after `loneTurnMs` while no other account searches. Records that arrive at the
 * end of a partition are searched without a turn, if the thread's gate has time for them.
 */
const loneTurnMs = 20
const sharedTurnMs = 3
/** A shared turn that takes this long has met a huge record. */
const overrunMs = 8
/** The size of a full message, which may be exceeded by a few small records or one large one. */
const fullBytes = 256 * 1024
/** A fetch is sized to contain about `fullBytes` of matches, because any excess would be fetched again. */
const minFetchBytes = 64 * 1024
const maxFetchBytes = 1024 * 1024
/** The longest delays before sending matches, and before reporting progress without matches. */
const foundDelayMs = 20
const progressIntervalMs = 100
/** The pause while the schema registry can't answer. */
const retryMs = 500

export interface FilteredSubscriptionContext {
  readonly loop: EventLoop
  readonly turns: ThreadGate
  readonly subscriptions: Subscriptions
  readonly decoding: DecodingThroughMain
  send(message: FromFilter, transfer?: ArrayBuffer): void
  /** Records which filter the thread is working for, or 0 for none. */
  worksFor(id: number): void
  /** Records that this account searches, and returns whether another has done so recently. */
  othersSearch(account: Account): boolean
}

export class FilteredSubscription implements Subscriber {
  /** Unused, because the front end counts what its connections receive. */
  readonly traffic = new ConnectionTraffic(0)
  private readonly context: FilteredSubscriptionContext
  private readonly id: number
  readonly account: Account
  private readonly endOffset: number
  private readonly search: BatchSearch
  private readonly subscription: Subscription
  private readonly found = new FoundBatches()
  private readonly batch = new RecordBatchView()
  /** Whether the front end is waiting for a message. */
  private hasRequest = false
  /**
   * Everything below `nextOffset` has been searched, and everything below `sentOffset` has been reported to the front
   * end.
   */
  private nextOffset: number
  private sentOffset: number
  private highWatermark: number
  private lastSentMs = Number.NEGATIVE_INFINITY
  /** Whether the rest of some batches was left for a later turn. */
  private isCut = false
  private readonly slots: SearchSlots
  private isWaiting = false
  private hasTurn = false
  private isTimed = false
  private isPreparing = false
  /** Whether the filter seems to name fields of the value. A wrong guess only costs time. */
  private readonly readsJson: boolean
  private readonly sendsDecoded: boolean

  constructor(
    context: FilteredSubscriptionContext,
    request: Extract<ToFilter, { kind: 'open' }>,
    search: BatchSearch,
    slots: SearchSlots,
  ) {
    const { id, offset, endOffset, partitionId } = request
    this.context = context
    this.id = id
    this.readsJson = /\bvalue[.[]/.test(request.filter)
    this.sendsDecoded = request.decode === true
    this.account = slots.account
    this.endOffset = endOffset
    this.search = search
    this.slots = slots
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

  /** Called when the front end can take another message. */
  more(): void {
    this.hasRequest = true
    this.sendIfDue()
    this.continue()
  }

  close(): void {
    this.context.subscriptions.remove(this.subscription)
    this.context.decoding.cancel(this.id)
    this.endTurn()
  }

  hasSpace(): boolean {
    return this.hasRequest && !this.isCut && (this.hasTurn || this.isAtEnd)
  }

  private get isAtEnd(): boolean {
    return this.nextOffset >= this.highWatermark
  }

  deliver(_subscription: Subscription, block: Block, from: number, to: number, highWatermark: number): void {
    const { loop, turns, worksFor, othersSearch } = this.context
    const { hasTurn, account, slots } = this
    const isShared = othersSearch(account)
    if (hasTurn) turns.enter(account, 'filter')
    const startMs = loop.nowMs()
    const endMs = startMs + (hasTurn && !isShared ? loneTurnMs : sharedTurnMs)
    const isOver = (): boolean => {
      worksFor(this.id)
      return loop.nowMs() >= endMs || this.found.sizeBytes >= fullBytes
    }
    worksFor(this.id)
    const foundBytes = this.found.sizeBytes
    let lookedAtBytes = 0
    this.highWatermark = highWatermark
    this.isCut = !hasTurn && (slots.isPaused || !turns.tryEnter(account, 'filter'))
    try {
      for (let at = from; at < to && !this.isCut; at += batchSizeBytes(block.view, at)) {
        if (this.context.decoding.hasSchemas && this.search.namesSchemas(this.batch.over(block.bytes, at))) {
          this.isCut = true
          if (hasTurn) void this.keepTurn(this.searchDecoded(new Uint8Array(block.bytes.subarray(at, to))))
          break
        }
        if (isShared && this.readsJson && this.search.isUnprepared(this.batch.over(block.bytes, at))) {
          this.isCut = true
          if (hasTurn) void this.keepTurn(this.prepare(block.bytes.slice(at, at + this.batch.sizeBytes)))
          break
        }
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
    const tookMs = loop.nowMs() - startMs
    if (lookedAtBytes > 0) slots.searched(tookMs)
    if (lookedAtBytes > 0 && isShared && tookMs >= overrunMs) slots.pause()
    this.sendIfDue()
    this.endTurn()
    if (this.isCut || !this.isAtEnd) loop.nextTurn(() => this.continue())
  }

  /** Keeps the turn's slot during the work, which bounds the copies. The next turn fetches what is left. */
  private async keepTurn(work: Promise<void>): Promise<void> {
    this.isPreparing = true
    await work
    this.isPreparing = false
    this.sendIfDue()
    this.endTurn()
    this.continue()
  }

  private async prepare(copy: Uint8Array): Promise<void> {
    await this.context.turns.finish(this.account, 'filter', this.search.prepare(new RecordBatchView(copy)))
  }

  private async searchDecoded(stored: Uint8Array): Promise<void> {
    const { decoding, loop, turns, worksFor } = this.context
    const isOver = (): boolean => turns.isOver()
    this.subscription.creditBytes = fullBytes / 2
    try {
      const decoded = await decoding.decode(this.id, stored, this.nextOffset)
      for (const [batch, original] of pairsOf(decoded, stored)) {
        while (this.nextOffset <= batch.lastOffset) {
          await turns.turn(this.account, 'filter')
          if (this.subscription.state === 'ended') return
          worksFor(this.id)
          const fromOffset = Math.max(this.nextOffset, batch.baseOffset)
          const source = this.sendsDecoded ? undefined : original
          this.nextOffset = this.search.search(batch, fromOffset, this.found, isOver, source)
          worksFor(0)
        }
      }
    } catch (error) {
      worksFor(0)
      if (!StreamBusError.is(error) || !error.retriable) return this.fail(error)
      await new Promise<void>((resolve) => loop.after(retryMs, resolve))
    }
  }

  /** `bytesPerFound` is the number of bytes searched per byte of matches. */
  private adaptFetches(bytesPerFound: number): void {
    const fetchBytes = Math.min(maxFetchBytes, fullBytes * bytesPerFound)
    this.subscription.creditBytes = Math.max(minFetchBytes, Math.floor(fetchBytes))
  }

  /** Requests a turn, to resume where the search was interrupted or where it stopped because the front end was full. */
  private continue(): void {
    if (!this.hasRequest || this.isWaiting || this.hasTurn) return
    this.isWaiting = true
    this.slots.request(() => this.beginTurn())
  }

  private beginTurn(): void {
    const { subscription } = this
    this.isWaiting = false
    if (!this.hasRequest || subscription.state === 'ended') return this.slots.release()
    this.hasTurn = true
    if (this.isCut) subscription.nextOffset = this.nextOffset
    this.isCut = false
    this.context.subscriptions.resume(subscription)
    const isFetching = subscription.state === 'behind' || (subscription.state === 'tail' && !this.isAtEnd)
    if (!isFetching) this.endTurn()
  }

  private endTurn(): void {
    if (!this.hasTurn || this.isPreparing) return
    this.hasTurn = false
    this.slots.release()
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

  /** Uses a timer, because no batch may arrive before the message is due. */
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
    // Anything being fetched is fetched again when the front end can take more.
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
