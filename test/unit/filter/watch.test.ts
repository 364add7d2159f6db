/**
 * Filters in the order of events that their thread lives with: turns that end in the middle of a batch, front ends that
 * have no room, records that arrive. Every record that matches comes once, in order.
 * Runs on: the test process, with its own clock.
 */
import { expect } from 'chai'
import { gzipSync } from 'node:zlib'
import { BlockPool, headroomBytes } from '#core/base/bytes/block-pool.js'
import type { EventLoop } from '#core/frontend/event-loop.js'
import type { Fetch, FetchOptions, FetchService, FetchSink } from '#core/frontend/reads/fetch.js'
import { FrontEndMetrics } from '#core/frontend/figures/front-end-metrics.js'
import { Subscriptions } from '#core/frontend/reads/subscriptions.js'
import { RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import type { FromFilter } from '#core/frontend/workers/filter-messages.js'
import { Account } from '#core/frontend/fair/account.js'
import { ThreadGate } from '#core/frontend/fair/thread-gate.js'
import { createMetricsMemory } from '#core/threads/metrics/shared-metrics.js'
import { BatchSearch } from '#workers/filter/batch-search.js'
import { compileFilter } from '#workers/filter/compile-filter.js'
import { DecodingThroughMain } from '#workers/filter/decoding-through-main.js'
import { SearchSlots } from '#workers/filter/search-slots.js'
import { UnpackedBatches } from '#workers/filter/unpacked-batches.js'
import { FilteredSubscription } from '#workers/filter/filtered-subscription.js'
import { batchOf } from '../../support/filter-fixture.js'
import { Random } from '../../../bench/support/random.js'

const filters = ['', 'value.id < 0', 'value.kind == 3', 'five', 'value.id >= 0 && value.kind in [1, 5]']
const expected = [
  () => true,
  () => false,
  (id: number) => id % 7 === 3,
  (id: number) => id % 7 === 5,
  (id: number) => id % 7 === 1 || id % 7 === 5,
]
/** So much is sent at once, and 64 small records or a large one. */
const maxBytes = (256 + 64) * 1024

class World {
  endOffset = 0
  private readonly random: Random
  private readonly batches: RecordBatchView[] = []
  private tasks: (() => void)[] = []
  private waiting: { options: FetchOptions; sink: FetchSink; isCancelled: boolean }[] = []
  private nowMs = 0
  private readonly blocks = new BlockPool()
  readonly loop: EventLoop
  readonly turns: ThreadGate
  readonly subscriptions: Subscriptions

  constructor(random: Random) {
    this.random = random
    const later = (task: () => void): void => void this.tasks.push(task)
    this.loop = {
      // Time passes whenever somebody looks: a turn may end anywhere.
      nowMs: () => (this.nowMs += random.below(8)),
      timeMs: () => this.nowMs,
      nextTurn: later,
      afterPromises: later,
      after: (_delayMs, task) => later(task),
      every: () => () => undefined,
    }
    this.turns = new ThreadGate(this.loop)
    this.subscriptions = new Subscriptions({
      turns: this.turns,
      fetches: {
        start: (options: FetchOptions, sink: FetchSink) => {
          const fetch = { options, sink, isCancelled: false }
          later(() => this.answer(fetch))
          return fetch as unknown as Fetch
        },
        cancel: (fetch: Fetch) => {
          fetch.isCancelled = true
        },
      } as unknown as FetchService,
      blocks: this.blocks,
      metrics: new FrontEndMetrics(createMetricsMemory('main'), 'main'),
      maxWaitMs: () => 1000,
      nowMs: this.loop.nowMs,
      kick: () => later(() => void this.subscriptions.fanOut(Number.POSITIVE_INFINITY)),
    })
  }

  append(hugeText?: unknown): void {
    const first = this.endOffset
    const text = 'x'.repeat(this.random.chance(0.05) ? this.random.below(20_000) : 10)
    const records = Array.from({ length: hugeText === undefined ? this.random.between(1, 200) : 2 }, (_, index) => {
      const id = first + index
      return { value: { hugeText, id, kind: id % 7, word: id % 7 === 5 ? 'Five' : 'none', text } }
    })
    const isPacked = hugeText === undefined && this.random.chance(0.3)
    const compress = (_codec: number, bytes: Uint8Array, start: number, end: number): Uint8Array =>
      gzipSync(bytes.subarray(start, end), { level: 1 })
    this.batches.push(batchOf(records, isPacked ? { codec: 1, compress } : {}, first))
    this.endOffset += records.length
    const { waiting } = this
    this.waiting = []
    for (const fetch of waiting) this.answer(fetch)
  }

  private answer(fetch: { options: FetchOptions; sink: FetchSink; isCancelled: boolean }): void {
    const { options, sink, isCancelled } = fetch
    if (isCancelled) return
    if (options.offset >= this.endOffset) return void this.waiting.push(fetch)
    if (!sink.canTake(1)) return sink.keepBack(fetch as unknown as Fetch)
    const from = this.batches.findIndex(({ lastOffset }) => lastOffset >= options.offset)
    const some: RecordBatchView[] = []
    let sizeBytes = 0
    for (const batch of this.batches.slice(from)) {
      if (some.length > 0 && sizeBytes + batch.sizeBytes > options.maxBytes) break
      some.push(batch)
      sizeBytes += batch.sizeBytes
    }
    const block = this.blocks.take(sizeBytes)
    let at = block.start
    for (const batch of some) {
      block.bytes.set(batch.bytes.subarray(0, batch.sizeBytes), at)
      at += batch.sizeBytes
    }
    sink.onBatches(block, this.endOffset, 0)
  }

  /** One of the tasks that wait; false: there is none. */
  turn(): boolean {
    const task = this.tasks.splice(this.random.below(this.tasks.length), 1)[0]
    task?.()
    return task !== undefined
  }
}

/** What a front end has of one filter. */
class Subscriber {
  readonly offsets: number[] = []
  nextOffset: number
  /** It has asked, and got no answer yet. */
  hasAsked = false

  constructor(offset: number) {
    this.nextOffset = offset
  }

  receive(message: FromFilter): void {
    if (message.kind !== 'found') return expect.fail(`a message of kind ${message.kind}`)
    expect(this.hasAsked, 'an answer that nobody asked for').to.equal(true)
    this.hasAsked = false
    const { memory, end, nextOffset } = message
    expect(end - headroomBytes).to.be.lessThan(maxBytes)
    const bytes = new Uint8Array(memory, 0, end)
    for (const batch = new RecordBatchView(bytes, headroomBytes); batch.position < end;) {
      expect(batch.validate(end - batch.position)).to.equal('ok')
      const reader = new RecordReader().over(batch)
      while (reader.next()) if (reader.offset >= this.nextOffset) this.offsets.push(reader.offset)
      this.nextOffset = batch.lastOffset + 1
      batch.over(bytes, batch.position + batch.sizeBytes)
    }
    expect(this.nextOffset, 'the last batch covers what was looked at').to.equal(nextOffset)
  }
}

const decoding = new DecodingThroughMain(new Int32Array(16), () => expect.fail('no record names a schema'))

describe('filters at work', () => {
  it('find every record that matches once, however their turns end', () => {
    for (let seed = 1; seed <= 15; seed++) play(new Random(seed))
  })

  it('outline huge records in slices while others search, and find the same', async () => {
    const world = new World(new Random(1))
    const [text, list] = ['"]}\\'.repeat(80_000), Array.from({ length: 30_000 }, () => [{ id: '}' }])]
    for (const huge of [text, list, { list, text }]) world.append(huge)
    const { loop, turns, subscriptions, endOffset } = world
    const slots = new SearchSlots(new Account('a'), turns, loop)
    const place = { partitionId: 1, partition: 0, offset: 0, endOffset }
    const request = { kind: 'open', id: 1, filter: 'value.id > 0', payer: slots.account.tag, ...place } as const
    const search = new BatchSearch(compileFilter(request.filter), place, new UnpackedBatches())
    let [foundCount, reached] = [0, 0]
    const send = (message: FromFilter): void => {
      if (message.kind !== 'found') return expect.fail(message.kind)
      foundCount += message.recordCount
      reached = message.nextOffset
      loop.nextTurn(() => watch.more())
    }
    const context = { loop, turns, subscriptions, send, decoding, worksFor: () => undefined, othersSearch: () => true }
    const watch: FilteredSubscription = new FilteredSubscription(context, request, search, slots)
    watch.more()
    for (let step = 0; step < 10_000; step++) await Promise.resolve(world.turn())
    expect([foundCount, reached]).to.deep.equal([5, 6])
    expect(search['outlined']!.outline.size, 'four long parts in each of two records').to.equal(8)
  })

  it('leave half of the time to others who search, however long their records take', () => {
    expect(shareOfSlowFilters(() => true)).to.be.within(0.45, 0.55)
  })

  it('take all the time while nobody else searches', () => {
    expect(shareOfSlowFilters(() => false)).to.equal(1)
  })
})

/** The share of a minute that 20 filters of one principal take, if each record takes them 100 ms. */
function shareOfSlowFilters(othersSearch: () => boolean): number {
  const world = new World(new Random(1))
  while (world.endOffset < 1000) world.append()
  let [nowMs, workedMs] = [0, 0]
  const timers: { atMs: number; task: () => void }[] = []
  const after: EventLoop['after'] = (delayMs, task) => void timers.push({ atMs: nowMs + delayMs, task })
  const loop = { ...world.loop, nowMs: () => nowMs, after }
  const search = (_batch: RecordBatchView, fromOffset: number) => {
    nowMs += 100
    workedMs += 100
    return fromOffset + 1
  }
  const { turns } = world
  const slots = new SearchSlots(new Account('slow'), turns, loop)
  const { subscriptions, endOffset } = world
  for (let id = 0; id < 20; id++) {
    const send = () => loop.nextTurn(() => watch.more())
    const context = { loop, turns, subscriptions, send, decoding, worksFor: () => undefined, othersSearch }
    const place = { partitionId: 1, partition: 0, offset: 0, endOffset }
    const request = { kind: 'open', id, filter: '', payer: slots.account.tag, ...place } as const
    const watch: FilteredSubscription = new FilteredSubscription(
      context,
      request,
      { search } as unknown as BatchSearch,
      slots,
    )
    watch.more()
  }
  while (nowMs < 60_000) {
    if (world.turn()) continue
    const { atMs, task } = timers.sort((one, other) => one.atMs - other.atMs).shift()!
    nowMs = Math.max(nowMs, atMs)
    task()
  }
  return workedMs / nowMs
}

function play(random: Random): void {
  const world = new World(random)
  for (let count = random.below(10); count > 0; count--) world.append()
  const unpacked = new UnpackedBatches()
  const { turns } = world
  const allSlots = ['a', 'b'].map((name) => new SearchSlots(new Account(name), turns, world.loop))
  const watches = filters.map((text, id) => {
    const offset = random.below(world.endOffset + 1)
    const subscriber = new Subscriber(offset)
    const { loop, subscriptions } = world
    const send = (message: FromFilter): void => subscriber.receive(message)
    const place = { partitionId: 1, partition: 0 }
    const slots = allSlots[id % 2]!
    const request = {
      kind: 'open',
      id,
      filter: text,
      payer: slots.account.tag,
      offset,
      endOffset: world.endOffset,
      ...place,
    } as const
    const search = new BatchSearch(compileFilter(text), place, unpacked)
    const othersSearch = () => random.chance(0.5)
    const context = { loop, turns, subscriptions, send, decoding, worksFor: () => undefined, othersSearch }
    const watch = new FilteredSubscription(context, request, search, slots)
    return { id, offset, subscriber, watch }
  })
  const isDone = (): boolean => watches.every(({ subscriber }) => subscriber.nextOffset >= world.endOffset)
  for (let step = 0; step < 200 || !isDone(); step++) {
    if (step > 100_000) expect.fail(`seed ${random.seed}: filters stand still`)
    if (step < 200 && random.chance(0.05)) world.append()
    const { subscriber, watch } = random.pick(watches)
    if (!subscriber.hasAsked && random.chance(0.3)) {
      subscriber.hasAsked = true
      watch.more()
    }
    world.turn()
  }
  for (const { id, offset, subscriber } of watches) {
    const wanted = Array.from({ length: world.endOffset - offset }, (_, index) => offset + index).filter(expected[id]!)
    expect(subscriber.offsets, `seed ${random.seed}, filter ${JSON.stringify(filters[id])}`).to.deep.equal(wanted)
  }
}
