/**
 * The filter worker's thread: a front end whose subscribers are filters.
 * Runs on: filter worker. Touches: its rings, journals' memory (reads).
 */
import type { EventLoop } from '#core/frontend/event-loop.js'
import { FrontEndMetrics } from '#core/frontend/figures/front-end-metrics.js'
import { Router } from '#core/frontend/router.js'
import {
  type FetchedForFilter,
  type FetchForFilter,
  FilterProgress,
  type FilterSettings,
  type FromFilter,
  type ToFilter,
} from '#core/frontend/workers/filter-messages.js'
import { BatchSearch } from './batch-search.js'
import { compileFilter } from './compile-filter.js'
import { FetchesThroughMain } from './fetches-through-main.js'
import type { Account } from '#core/frontend/fair/account.js'
import { Accounts } from '#core/frontend/fair/accounts.js'
import { type Filter, FilterError } from './filter.js'
import { FilterOpenings } from './filter-openings.js'
import { SearchSlots } from './search-slots.js'
import { UnpackedBatches } from './unpacked-batches.js'
import { FilteredSubscription, type FilteredSubscriptionContext } from './filtered-subscription.js'
import { DecodingThroughMain } from './decoding-through-main.js'

/** A fetch at the end of a partition waits this long in its shard before it is repeated. */
const maxFetchWaitMs = 30_000
const recentMs = 1000

/** A reference-counted object that several filters share. */
interface Shared<Thing> {
  readonly thing: Thing
  userCount: number
}

interface Opened {
  readonly watch: FilteredSubscription
  readonly text: string
}

export class FilterThread {
  private readonly router: Router
  private readonly context: FilteredSubscriptionContext
  private readonly watches = new Map<number, Opened>()
  /** Keyed by text, because all partitions of a topic use the same filter. */
  private readonly filters = new Map<string, Shared<Filter>>()
  private readonly accounts = new Accounts()
  private readonly slots = new WeakMap<Account, SearchSlots>()
  /** The account that searched last, when it did, and when a different one did. */
  private readonly last = { account: undefined as Account | undefined, ownMs: -Infinity, otherMs: -Infinity }
  private readonly unpacked = new UnpackedBatches()
  private readonly openings: FilterOpenings
  private readonly throughMain: FetchesThroughMain

  constructor(
    settings: FilterSettings,
    loop: EventLoop,
    send: (message: FromFilter | FetchForFilter, transfer?: ArrayBuffer) => void,
  ) {
    const { doorbell, shards, reader, dataFolderBytes, maxInFlightBytes, metrics } = settings
    this.router = new Router({
      loop,
      config: { maxInFlightBytes, maxFetchWaitMs },
      shards,
      doorbell,
      startReader: () => reader,
      dataFolderBytes,
      // These are never published, because records passed to filters are not deliveries to a client.
      metrics: new FrontEndMetrics(metrics, 'frontEnd'),
      // The front end that receives the records checks this.
      isKnown: () => true,
    })
    this.throughMain = new FetchesThroughMain(send)
    if (settings.isInCluster === true)
      this.router.fetches.remoteFetchOf = (fetch) => this.throughMain.remoteFetchOf(fetch)
    const progress = new Int32Array(settings.progress)
    const worksFor = (id: number): void => {
      Atomics.store(progress, FilterProgress.idIndex, id)
      Atomics.add(progress, FilterProgress.countIndex, 1)
    }
    const othersSearch = (account: Account): boolean => this.othersSearch(account, loop.nowMs())
    const { turns, subscriptions } = this.router
    this.context = {
      loop,
      turns,
      subscriptions,
      send,
      worksFor,
      othersSearch,
      decoding: new DecodingThroughMain(progress, send),
    }
    this.openings = new FilterOpenings(turns, this.accounts, (message) => this.handle(message))
    this.router.start()
  }

  receive(message: ToFilter | FetchedForFilter): void {
    if (message.kind === 'fetched') return this.throughMain.receive(message)
    if (message.kind === 'decoded') return this.context.decoding.receive(message)
    this.openings.receive(message)
  }

  private othersSearch(account: Account, nowMs: number): boolean {
    const { last } = this
    if (account !== last.account) last.otherMs = last.ownMs
    last.account = account
    last.ownMs = nowMs
    return nowMs - last.otherMs < recentMs
  }

  private handle(message: ToFilter): void {
    if (message.kind === 'open') return this.open(message)
    const found = this.watches.get(message.id)
    // The subscription may have just ended.
    if (found === undefined) return
    if (message.kind === 'more') return found.watch.more()
    found.watch.close()
    this.watches.delete(message.id)
    release(this.filters, found.text)
    if (this.watches.size === 0) this.unpacked.clear()
  }

  private open(request: Extract<ToFilter, { kind: 'open' }>): void {
    const { id, filter: text, payer } = request
    const account = this.accounts.tagged(payer)
    try {
      const filter = share(this.filters, text, () => compileFilter(text))
      const slots = this.slots.get(account) ?? new SearchSlots(account, this.router.turns, this.context.loop)
      this.slots.set(account, slots)
      const search = new BatchSearch(filter, request, this.unpacked)
      this.watches.set(id, { watch: new FilteredSubscription(this.context, request, search, slots), text })
      this.context.send({ kind: 'opened', id })
    } catch (error) {
      // Any error that a filter's text causes in the packages affects only its sender.
      const message = error instanceof FilterError ? error.message : `because it can't be read: ${String(error)}`
      this.context.send({ kind: 'refused', id, message })
    }
  }
}

function share<Key, Thing>(all: Map<Key, Shared<Thing>>, key: Key, make: () => Thing): Thing {
  const shared = all.get(key) ?? { thing: make(), userCount: 0 }
  shared.userCount++
  all.set(key, shared)
  return shared.thing
}

function release<Key>(all: Map<Key, Shared<unknown>>, key: Key): void {
  const shared = all.get(key)
  if (shared !== undefined && --shared.userCount === 0) all.delete(key)
}
