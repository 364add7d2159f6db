/**
 * The front end's side of filtered subscriptions. Another thread scans the records and sends the matches. Each
 * subscription has one answer in flight at a time, and requests the next only when it has credit and its socket isn't
 * full.
 * Runs on: front-end threads. Touches: nothing; the filters' thread through its port.
 *
 * The thread starts with the first filter, and ends after a while without any. If it hangs on a record or runs out of
 * memory, it is terminated and the filters continue in a new one. A filter that causes this twice ends with an error.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { withReason } from '#core/base/errors/error-reasons.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { FilterProgress, type FromFilter, type ToFilter } from '../workers/filter-messages.js'
import { headroomBytes } from '#core/base/bytes/block-pool.js'
import { brokerAccount } from '../fair/account.js'
import type { EventLoop } from '../event-loop.js'
import type { FrontEndMetrics } from '../figures/front-end-metrics.js'
import type { Subscription, Subscriptions, SubscriptionSource } from './subscriptions.js'

/** The filters' thread. */
export interface FilterPort {
  /** See FilterProgress. */
  readonly progress: SharedArrayBuffer
  post(message: ToFilter): void
  /** Terminates the thread, whatever it is doing. */
  close(): void
}

export interface FilterListener {
  received(message: FromFilter): void
  /** The thread ended by itself. */
  ended(): void
}

export interface FiltersOptions {
  readonly start: (listener: FilterListener) => FilterPort
  readonly subscriptions: Subscriptions
  readonly metrics: FrontEndMetrics
  readonly loop: EventLoop
  /** Whether the metadata still has the partition. */
  readonly isKnown: (partitionId: number) => boolean
}

type Found = Extract<FromFilter, { kind: 'found' }>
type OpenMessage = Omit<Extract<ToFilter, { kind: 'open' }>, 'kind' | 'id'>
export type FilterRequest = Omit<OpenMessage, 'payer'>

const maxFilters = fixedLimits.filteredSubscriptions
const idleMs = 30_000
const maxFailureMs = 60_000
const lookIntervalMs = 1000
/** One record takes at most a fraction of a second: see Candidate. The rest is a margin for an overloaded machine. */
const maxLooksWithoutProgress = 15
const invalidFilter = errorTable.INVALID_FILTER.code
const unknownTopicId = errorTable.UNKNOWN_TOPIC_ID.code

export class Filters {
  readonly options: FiltersOptions
  private readonly sources = new Map<number, FilteredSource>()
  private port: FilterPort | undefined
  private stopLooking: (() => void) | undefined
  private nextId = 1
  private hasSchemas = false
  private lastCount = 0
  private looksWithoutProgress = 0
  private idleSinceMs = 0
  private lastFailureMs = Number.NEGATIVE_INFINITY

  constructor(options: FiltersOptions) {
    this.options = options
  }

  get count(): number {
    return this.sources.size
  }

  /**
   * Resolves once the filter has been parsed. Rejects with INVALID_FILTER, or with THROTTLING_QUOTA_EXCEEDED when there
   * are too many. `sender` is as `senderOf` returns it.
   */
  open(request: FilterRequest, sender: unknown, account = brokerAccount): Promise<FilteredSource> {
    const id = this.nextId++
    return new Promise((resolve, reject) => {
      this.refuseTooMany(sender)
      const message = { ...request, payer: account.tag }
      const source = new FilteredSource(this, id, message, sender, { resolve: () => resolve(source), reject })
      this.sources.set(id, source)
      this.options.metrics.setFilters(this.sources.size)
      this.post({ kind: 'open', id, ...message })
    })
  }

  private refuseTooMany(sender: unknown): void {
    const count = Array.from(this.sources.values()).filter((source) => source.sender === sender).length
    if (this.sources.size < maxFilters && count < maxFilters / 2) return
    const what = `there are ${this.sources.size} filtered subscriptions, ${count} of them yours`
    const message = `${what}; at most ${maxFilters} and half of that may be`
    const error = new StreamBusError('THROTTLING_QUOTA_EXCEEDED', message)
    throw withReason(error, { reason: 'SUBSCRIPTION_LIMIT', subject: `${maxFilters / 2}` })
  }

  post(message: ToFilter): void {
    this.port ??= this.start()
    this.port.post(message)
  }

  /** From now on, the thread looks for records that name a schema. */
  expectSchemas(): void {
    this.hasSchemas = true
    if (this.port !== undefined) Atomics.store(new Int32Array(this.port.progress), FilterProgress.hasSchemasIndex, 1)
  }

  private start(): FilterPort {
    const port = this.options.start({
      received: (message) => {
        // Ignore late messages from a terminated thread. The new one finds the same records again.
        const source = this.port === port ? this.sources.get(message.id) : undefined
        if (message.kind !== 'decode') return source?.received(message)
        const { id, batches, fromOffset } = message
        source?.decode?.(batches, fromOffset).then(
          (decoded) => port.post({ kind: 'decoded', id, code: 0, decoded }),
          (error: unknown) => port.post({ kind: 'decoded', id, code: StreamBusError.from(error).code }),
        )
      },
      ended: () => {
        if (this.port === port) this.startAgain()
      },
    })
    Atomics.store(new Int32Array(port.progress), FilterProgress.hasSchemasIndex, Number(this.hasSchemas))
    this.stopLooking = this.options.loop.every(lookIntervalMs, () => this.look())
    return port
  }

  /** Call this when the subscription has ended. */
  delete(id: number): void {
    if (!this.sources.delete(id)) return
    this.options.metrics.setFilters(this.sources.size)
    this.port?.post({ kind: 'close', id })
    this.idleSinceMs = this.options.loop.nowMs()
  }

  private look(): void {
    if (this.port === undefined) return
    if (this.sources.size === 0 && this.options.loop.nowMs() - this.idleSinceMs >= idleMs) return this.close()
    const progress = new Int32Array(this.port.progress)
    const count = Atomics.load(progress, FilterProgress.countIndex)
    const isStuck = Atomics.load(progress, FilterProgress.idIndex) !== 0 && count === this.lastCount
    this.lastCount = count
    this.looksWithoutProgress = isStuck ? this.looksWithoutProgress + 1 : 0
    if (this.looksWithoutProgress >= maxLooksWithoutProgress) this.startAgain()
  }

  private startAgain(): void {
    if (this.port === undefined) return
    const culprit = Atomics.load(new Int32Array(this.port.progress), FilterProgress.idIndex)
    this.close()
    const suspect = this.sources.get(culprit)
    // A single failure may be a coincidence.
    if (suspect?.isSuspect === true) suspect.end(invalidFilter)
    else if (suspect !== undefined) suspect.isSuspect = true
    // A thread that keeps failing with no record to blame would otherwise restart forever.
    const nowMs = this.options.loop.nowMs()
    const isHopeless = culprit === 0 && nowMs - this.lastFailureMs < maxFailureMs
    if (culprit === 0) this.lastFailureMs = nowMs
    for (const source of this.sources.values()) {
      if (isHopeless) source.end(errorTable.UNKNOWN_SERVER_ERROR.code)
      else source.openAgain()
    }
  }

  /** Ends the thread. */
  close(): void {
    this.stopLooking?.()
    this.stopLooking = undefined
    this.looksWithoutProgress = 0
    const { port } = this
    this.port = undefined
    port?.close()
  }
}

/** Where the records of a filtered subscription come from. */
export class FilteredSource implements SubscriptionSource {
  readonly sender: unknown
  /** The thread ended while it worked for this filter. */
  isSuspect = false
  /** Decodes batches with the subscriber's rights. It is set before the first search. */
  decode: ((batches: Uint8Array, fromOffset: number) => Promise<Uint8Array>) | undefined
  private readonly filters: Filters
  private readonly id: number
  readonly request: OpenMessage
  private readonly opened: { resolve(): void; reject(error: StreamBusError): void }
  private subscription: Subscription | undefined
  /** Whether the thread was asked for more and has not answered yet. */
  private hasRequested = false
  /** Matches that arrived while the subscription couldn't take them. */
  private found: Found | undefined

  constructor(filters: Filters, id: number, request: OpenMessage, sender: unknown, opened: FilteredSource['opened']) {
    this.sender = sender
    this.filters = filters
    this.id = id
    this.request = request
    this.opened = opened
  }

  received(message: Exclude<FromFilter, { kind: 'decode' }>): void {
    if (message.kind === 'opened') return this.opened.resolve()
    if (message.kind === 'refused') {
      this.filters.delete(this.id)
      return this.opened.reject(new StreamBusError('INVALID_FILTER', `the filter is wrong ${message.message}`))
    }
    if (message.kind === 'ended') return this.end(message.code, message.logStartOffset)
    this.hasRequested = false
    this.found = message
    if (this.subscription !== undefined) this.advance(this.subscription)
  }

  advance(subscription: Subscription): void {
    this.subscription = subscription
    if (this.found !== undefined && subscription.mayReceive) this.deliver(subscription, this.found)
    if (subscription.state === 'ended') return
    if (!subscription.mayReceive) return this.filters.options.subscriptions.block(subscription)
    subscription.state = 'searching'
    if (this.hasRequested) return
    this.hasRequested = true
    this.filters.post({ kind: 'more', id: this.id })
  }

  private deliver(subscription: Subscription, found: Found): void {
    const { isKnown, loop, metrics } = this.filters.options
    const { memory, end, highWatermark, nextOffset, recordCount } = found
    this.found = undefined
    // A topic that was deleted and recreated has its files in the same place: these may be another topic's records.
    if (!isKnown(subscription.partitionId)) return this.end(unknownTopicId)
    const block = { bytes: new Uint8Array(memory), view: new DataView(memory), start: headroomBytes, end }
    subscription.subscriber.deliver(subscription, block, headroomBytes, end, highWatermark, true)
    metrics.filtered(nextOffset - subscription.nextOffset)
    subscription.nextOffset = nextOffset
    if (!subscription.isAutomatic) subscription.creditBytes -= end - headroomBytes
    subscription.subscriber.traffic.sentRecords += recordCount
    if (nextOffset >= highWatermark) subscription.lateMs = -1
    else if (subscription.lateMs < 0) subscription.lateMs = loop.nowMs()
    metrics.delivered(subscription.partitionId, recordCount, end - headroomBytes)
  }

  /** Reopens the filter in a new thread, from the subscriber's position. */
  openAgain(): void {
    const offset = this.found?.nextOffset ?? this.subscription?.nextOffset ?? this.request.offset
    this.filters.post({ kind: 'open', id: this.id, ...this.request, offset })
    if (this.hasRequested) this.filters.post({ kind: 'more', id: this.id })
  }

  end(code: number, logStartOffset = -1): void {
    const { subscription } = this
    if (subscription !== undefined) return this.filters.options.subscriptions.end(subscription, code, logStartOffset)
    this.remove()
    this.opened.reject(StreamBusError.fromCode(code, 'the filter could not be started'))
  }

  remove(): void {
    this.filters.delete(this.id)
  }
}
