/**
 * Fetches a partition's record batches, from the journal's memory or, through the read thread, from a segment file. It
 * answers at once, or parks a long poll in the shard until there is data.
 * Runs on: front-end threads. Touches: journals' memory (reads), rings through the proxies.
 *
 * A parked fetch keeps space reserved in the reply ring for as long as it waits. A quarter of the ring is for fetches
 * that reserve a full answer. After that, a fetch waits with maxBytes 1, whose answer is small, and asks again once
 * there is data. Beyond half of the ring, fetches wait here and take turns. Clients' own fetches get half as much, so
 * that they never hold up subscription feeds.
 */
import { copyBytes } from '#core/base/bytes/copy-bytes.js'
import { alignedWaitMs } from '#core/base/clock/long-wait.js'
import { decodeUtf8 } from '#core/base/bytes/utf8.js'
import type { JournalReader } from '#core/storage/journal/journal-reader.js'
import {
  abortedBytes,
  errorCodeAt,
  FetchColdReply,
  FetchReply,
  fetchReplyReserveBytes,
  FetchRequest,
  ReplyType,
  RequestType,
  segmentGone,
  segmentRewritten,
} from '#core/threads/mailbox/shard-frames.js'
import { FetchFlag } from '#core/storage/transactions/committed-reads.js'
import { archivePending } from '#core/threads/mailbox/archive-messages.js'
import { archivePauseMs, archivePatienceMs } from './archive-wait.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { ringFrameBytes } from '#core/threads/ring/ring-layout.js'
import type { RingConsumer } from '#core/threads/ring/ring.js'
import { type AbortedRange, emptyAborted } from '#core/storage/transactions/aborted.js'
import type { Block, BlockPool } from '#core/base/bytes/block-pool.js'
import type { FrontEndMetrics } from '../figures/front-end-metrics.js'
import { KnownEnds } from '../groups/known-ends.js'
import type { ColdRead, ReadProxy } from './read-proxy.js'
import type { ReplyHandler, ShardProxy } from '../shards/shard-proxy.js'
import { brokerSender, type Sender } from '../shards/sender.js'
import { WaitingFetches } from './waiting-fetches.js'
import type { ThreadGate } from '../fair/thread-gate.js'

export interface FetchSink {
  /**
   * Returns whether the sink can take this many bytes now. If not, `keepBack` follows, and `FetchService.again` later.
   */
  canTake(lengthBytes: number): boolean
  keepBack(fetch: Fetch): void
  /**
   * The sink owns the block and must release it to the pool. It is undefined if the wait ended without data. With
   * `keepsAborted`, `aborted` has at least the transactions that have records in the block.
   */
  onBatches(
    block: Block | undefined,
    highWatermark: number,
    logStartOffset: number,
    aborted?: readonly AbortedRange[],
  ): void
  onFetchError(code: number, highWatermark: number, logStartOffset: number): void
}

export interface FetchShard {
  readonly proxy: ShardProxy
  /** Indexed by a range's FetchRing: the journal, and the memory-only ring. */
  readonly rings: readonly JournalReader[]
}

export interface FetchOptions {
  readonly partitionId: number
  readonly offset: number
  readonly maxBytes: number
  readonly minBytes: number
  readonly maxWaitMs: number
  /** The client that owns the fetch. Undefined for a subscription feed, which is never refused. */
  readonly client: Sender | undefined
  /** Who pays, if there is no `client`. The broker pays for feeds that clients share. */
  readonly sender?: Sender
  /**
   * Includes records of open and aborted transactions. Without it, aborted batches arrive empty, and the sink gets the
   * last stable offset in place of the high watermark.
   */
  readonly readsUncommitted?: boolean
  /** Aborted batches arrive whole, for a reader that drops them itself. This works only on this broker's own copy. */
  readonly keepsAborted?: boolean
  /** After this time without its chunk from the archive, the fetch ends empty. By default it waits, and then fails. */
  readonly archiveWaitMs?: number
  /** The most that is read from a segment. The default is 1 MiB. */
  readonly maxColdBytes?: number | undefined
  /** See ColdRead. */
  readonly mayShareBlock?: boolean
  /** See FetchFlag.local. */
  readonly isLocal?: boolean
}

/** Serves a fetch in place of this thread's shards. */
export interface RemoteFetch {
  /** Called again after the sink has kept the fetch back. */
  start(): void
  cancel(): void
}

/** What another thread or broker has fetched. */
export interface FetchResult {
  readonly code: number
  readonly highWatermark: number
  readonly logStartOffset: number
  readonly bytes: Uint8Array
}

/** Fetches that wait here, by account, for space in a shard's reply ring. */
class LongPolls extends WaitingFetches<Fetch> {
  /** How much of the reply ring the fetches that wait in the shard have reserved. */
  parkedBytes = 0
}

/** The long polls of one shard. */
interface ShardPolls {
  readonly feeds: LongPolls
  readonly clients: LongPolls
}

/** While feeds wait here for their turn, no feed stays parked longer than this. */
const feedTurnMs = 250
/**
 * The same limit for clients' fetches. It applies once half of their space is taken, so that the next client waits no
 * longer than this.
 */
const clientTurnMs = 1000
/** Copying and sending an answer of this size waits for its account's turn, so that other replies can pass it. */
const largeAnswerBytes = 64 * 1024
const usualColdBytes = 1 << 20
const unknownTopicId = errorTable.UNKNOWN_TOPIC_ID.code
const throttled = errorTable.THROTTLING_QUOTA_EXCEEDED.code
const fullReserve = ringFrameBytes(fetchReplyReserveBytes)

const noneAborted: readonly AbortedRange[] = []

type Mode = 'full' | 'probe' | 'now'

export class Fetch implements ReplyHandler, ColdRead {
  readonly partitionId: number
  readonly offset: number
  readonly maxBytes: number
  readonly options: FetchOptions
  readonly sender: Sender
  readonly sink: FetchSink
  readonly service: FetchService
  readonly shard: FetchShard
  readonly deadlineMs: number
  remoteFetch: RemoteFetch | undefined
  mode: Mode = 'now'
  requestId = -1
  isCancelled = false
  highWatermark = -1
  logStartOffset = -1
  path = ''
  isRepeated = false
  /** A segment that was deleted before it could be read. */
  gonePath = ''
  limit = 0
  limitOffset = 0
  endOffset = 0
  aborted = noneAborted
  rewrites = 0
  /** When it began to wait for the archive, or -1. */
  pendingSinceMs = -1

  constructor(service: FetchService, shard: FetchShard, options: FetchOptions, sink: FetchSink, nowMs: number) {
    this.service = service
    this.shard = shard
    this.options = options
    this.partitionId = options.partitionId
    this.offset = options.offset
    this.maxBytes = options.maxBytes
    this.sender = options.client ?? options.sender ?? brokerSender
    this.sink = sink
    this.deadlineMs =
      nowMs + (options.client === undefined ? alignedWaitMs(nowMs, options.maxWaitMs) : options.maxWaitMs)
  }

  get coldBytes(): number {
    return Math.min(this.maxBytes, this.options.maxColdBytes ?? usualColdBytes)
  }

  get mayShareBlock(): boolean {
    return this.options.mayShareBlock === true
  }

  onReply(replies: RingConsumer): void {
    this.service.onReply(this, replies)
  }

  onRead(code: number, bytes: Uint8Array, start: number, end: number): void {
    this.service.onRead(this, code, bytes, start, end)
  }

  onBlock(block: Block): void {
    this.service.onBlock(this, block)
  }
}

export class FetchService {
  readonly knownEnds = new KnownEnds()
  /** Set in a cluster, where a partition may be elsewhere. */
  remoteFetchOf: ((fetch: Fetch) => RemoteFetch) | undefined
  private readonly shardFor: (partitionId: number) => FetchShard
  private readonly reads: ReadProxy
  private readonly turns: ThreadGate
  private readonly blocks: BlockPool
  private readonly metrics: FrontEndMetrics
  private readonly isKnown: (partitionId: number) => boolean
  private readonly nowMs: () => number
  private readonly after: (delayMs: number, task: () => void) => void
  private readonly probeReplyBytes: number
  private readonly polls = new Map<ShardProxy, ShardPolls>()

  constructor(options: {
    shardFor: (partitionId: number) => FetchShard
    reads: ReadProxy
    turns: ThreadGate
    blocks: BlockPool
    /** The longest path of a segment, in bytes. */
    maxPathBytes: number
    metrics: FrontEndMetrics
    /** Whether the metadata still has the partition. */
    isKnown: (partitionId: number) => boolean
    nowMs: () => number
    after: (delayMs: number, task: () => void) => void
  }) {
    this.after = options.after
    this.shardFor = options.shardFor
    this.turns = options.turns
    this.reads = options.reads
    this.blocks = options.blocks
    this.metrics = options.metrics
    this.isKnown = options.isKnown
    this.nowMs = options.nowMs
    this.probeReplyBytes = Math.min(
      fetchReplyReserveBytes,
      Math.max(FetchColdReply.pathAt + options.maxPathBytes, FetchReply.rangesAt + FetchReply.rangeBytes),
    )
  }

  /** The sink is called back exactly once, unless the fetch is cancelled. */
  start(options: FetchOptions, sink: FetchSink): Fetch {
    if (this.remoteFetchOf === undefined) return this.startHere(options, sink)
    const fetch = new Fetch(this, this.shardFor(options.partitionId), options, sink, this.nowMs())
    fetch.remoteFetch = this.remoteFetchOf(fetch)
    fetch.remoteFetch.start()
    return fetch
  }

  /** Completes a fetch that another thread or broker has served. */
  finish(fetch: Fetch, { code, highWatermark, logStartOffset, bytes }: FetchResult): void {
    const { sink } = fetch
    if (code !== 0) return sink.onFetchError(code, highWatermark, logStartOffset)
    this.knownEnds.saw(fetch.partitionId, highWatermark)
    if (bytes.length === 0) return sink.onBatches(undefined, highWatermark, logStartOffset)
    if (!sink.canTake(bytes.length)) return sink.keepBack(fetch)
    const block = this.blocks.take(bytes.length)
    block.bytes.set(bytes, block.start)
    sink.onBatches(block, highWatermark, logStartOffset)
  }

  /** Like `start`, but reads this broker's own copy. */
  startHere(options: FetchOptions, sink: FetchSink): Fetch {
    const fetch = new Fetch(this, this.shardFor(options.partitionId), options, sink, this.nowMs())
    if (options.minBytes > 0 && options.maxWaitMs > 0) this.park(fetch)
    else this.send(fetch, 'now')
    return fetch
  }

  /** The sink gets no more calls for this fetch. */
  cancel(fetch: Fetch): void {
    if (fetch.isCancelled) return
    fetch.isCancelled = true
    if (fetch.remoteFetch !== undefined) return fetch.remoteFetch.cancel()
    if (this.pollsOf(fetch).delete(fetch)) return
    if (fetch.mode !== 'now' && fetch.requestId >= 0) {
      fetch.shard.proxy.cancelFetch(fetch.requestId)
      fetch.shard.proxy.flush()
    }
  }

  /** Resumes a fetch that was held back, once its sink has space. */
  again(fetch: Fetch): void {
    if (fetch.isCancelled) return
    if (fetch.remoteFetch === undefined) this.send(fetch, 'now')
    else fetch.remoteFetch.start()
  }

  private park(fetch: Fetch): void {
    const polls = this.pollsOf(fetch)
    const mode = polls.isEmpty ? this.modeFor(fetch.shard, polls) : undefined
    if (mode === undefined) polls.push(fetch)
    else this.send(fetch, mode)
  }

  private pollsOf({ shard, options }: Fetch): LongPolls {
    const { feeds, clients } = this.shardPolls(shard)
    return options.client === undefined ? feeds : clients
  }

  private shardPolls({ proxy }: FetchShard): ShardPolls {
    let polls = this.polls.get(proxy)
    if (polls === undefined) {
      polls = { feeds: new LongPolls('fetches', this.nowMs), clients: new LongPolls('fetches', this.nowMs) }
      this.polls.set(proxy, polls)
    }
    return polls
  }

  /** Returns how the next of these fetches may wait in the shard, or undefined if it has to wait here. */
  private modeFor(shard: FetchShard, polls: LongPolls): Mode | undefined {
    const { feeds, clients } = this.shardPolls(shard)
    const limitBytes = shard.proxy.longPollLimitBytes
    const allBytes = feeds.parkedBytes + clients.parkedBytes
    const parkedBytes = polls === feeds ? allBytes : Math.max(allBytes, 2 * clients.parkedBytes)
    if (parkedBytes + fullReserve <= limitBytes / 2) return 'full'
    return parkedBytes + 2 * ringFrameBytes(this.probeReplyBytes) <= limitBytes ? 'probe' : undefined
  }

  private send(fetch: Fetch, mode: Mode): void {
    const { offset, minBytes } = fetch.options
    const { proxy } = fetch.shard
    const maxBytes = mode === 'probe' ? 1 : fetch.maxBytes
    const waitMs = mode === 'now' ? 0 : this.waitMsOf(fetch)
    const replyBytes = mode === 'probe' ? this.probeReplyBytes : fetchReplyReserveBytes
    const scope =
      (fetch.options.readsUncommitted ? 0 : FetchFlag.committed) | (fetch.options.isLocal ? FetchFlag.local : 0)
    const flags = scope | (mode === 'probe' ? FetchFlag.probe : 0)
    fetch.mode = mode
    const id = proxy.request(
      RequestType.fetch,
      fetch.partitionId,
      FetchRequest.sizeBytes,
      replyBytes,
      fetch,
      fetch.options.client === undefined,
      (view, at) => {
        view.setUint32(at + FetchRequest.maxBytesAt, maxBytes, true)
        view.setUint32(at + FetchRequest.minBytesAt, mode === 'now' ? 0 : minBytes, true)
        view.setFloat64(at + FetchRequest.offsetAt, offset, true)
        view.setUint32(at + FetchRequest.maxWaitMsAt, waitMs, true)
        view.setUint32(at + FetchRequest.flagsAt, flags, true)
      },
    )
    fetch.requestId = id
    if (id < 0) return fetch.sink.onFetchError(throttled, -1, -1)
    if (mode !== 'now') this.countParked(fetch, 1)
    proxy.flush()
  }

  private waitMsOf(fetch: Fetch): number {
    const left = Math.max(1, Math.round(fetch.deadlineMs - this.nowMs()))
    const polls = this.pollsOf(fetch)
    if (fetch.options.client === undefined) return polls.isEmpty ? left : Math.min(feedTurnMs, left)
    const isCrowded = !polls.isEmpty || 4 * polls.parkedBytes > fetch.shard.proxy.longPollLimitBytes
    return isCrowded ? Math.min(clientTurnMs, left) : left
  }

  private countParked(fetch: Fetch, sign: 1 | -1): void {
    const bytes = fetch.mode === 'probe' ? ringFrameBytes(this.probeReplyBytes) : fullReserve
    this.pollsOf(fetch).parkedBytes += sign * bytes
  }

  onReply(fetch: Fetch, replies: RingConsumer): void {
    const { mode } = fetch
    if (mode !== 'now') this.countParked(fetch, -1)
    fetch.requestId = -1
    const at = replies.bodyPosition
    const { view } = replies
    fetch.highWatermark = view.getFloat64(at + FetchReply.highWatermarkAt, true)
    fetch.logStartOffset = view.getFloat64(at + FetchReply.logStartOffsetAt, true)
    this.knownEnds.saw(fetch.partitionId, fetch.highWatermark)
    const code = view.getInt32(at + errorCodeAt, true)
    if (replies.type === ReplyType.fetchCold) this.readCold(fetch, replies, at)
    else if (fetch.isCancelled) fetch.requestId = -1
    else if (code === archivePending) this.awaitArchive(fetch)
    else if (code !== 0) fetch.sink.onFetchError(code, fetch.highWatermark, fetch.logStartOffset)
    else if (view.getUint32(at + FetchReply.rangeCountAt, true) > 0) this.onRanges(fetch, mode, replies, at)
    else this.onNothing(fetch, mode)
    const { feeds, clients } = this.shardPolls(fetch.shard)
    if (!feeds.isEmpty) this.parkNext(fetch.shard, feeds)
    if (!clients.isEmpty) this.parkNext(fetch.shard, clients)
  }

  private awaitArchive(fetch: Fetch): void {
    const { sink, options, highWatermark, logStartOffset } = fetch
    if (fetch.pendingSinceMs < 0) fetch.pendingSinceMs = this.nowMs()
    const waitedMs = this.nowMs() - fetch.pendingSinceMs
    if (waitedMs < (options.archiveWaitMs ?? archivePatienceMs)) {
      return this.after(archivePauseMs(waitedMs), () => this.again(fetch))
    }
    if (options.archiveWaitMs !== undefined) sink.onBatches(undefined, highWatermark, logStartOffset)
    else sink.onFetchError(errorTable.ARCHIVE_UNAVAILABLE.code, highWatermark, logStartOffset)
  }

  private parkNext(shard: FetchShard, polls: LongPolls): void {
    for (let mode = this.modeFor(shard, polls); mode !== undefined; mode = this.modeFor(shard, polls)) {
      const next = polls.shift()
      if (next === undefined) return
      this.send(next, mode)
    }
  }

  private onNothing(fetch: Fetch, mode: Mode): void {
    // The wait was cut short because other fetches are waiting for their turn.
    if (mode !== 'now' && this.nowMs() < fetch.deadlineMs - 1) {
      this.pollsOf(fetch).push(fetch)
      return
    }
    fetch.sink.onBatches(undefined, fetch.highWatermark, fetch.logStartOffset)
  }

  private onRanges(fetch: Fetch, mode: Mode, replies: RingConsumer, at: number): void {
    if (mode === 'probe') return this.send(fetch, 'now')
    const { view, bytes, bodyBytes } = replies
    const { account } = fetch.sender
    const isLarge = view.getUint32(at + FetchReply.totalBytesAt, true) >= largeAnswerBytes
    if (!isLarge || account === undefined || fetch.sender === brokerSender) return this.takeRanges(fetch, view, at)
    if (this.turns.tryEnter(account, 'records')) {
      this.takeRanges(fetch, view, at)
      return this.turns.leave()
    }
    const reply = new DataView(bytes.slice(at, at + bodyBytes).buffer)
    this.turns.wait(account, 'records', () => this.takeRanges(fetch, reply, 0), fetch.sender)
  }

  private takeRanges(fetch: Fetch, view: DataView, at: number): void {
    if (fetch.isCancelled) return
    const total = view.getUint32(at + FetchReply.totalBytesAt, true)
    if (!fetch.sink.canTake(total)) return fetch.sink.keepBack(fetch)
    const block = this.blocks.take(total)
    const rangeCount = view.getUint32(at + FetchReply.rangeCountAt, true)
    fetch.aborted = abortedIn(view, at, FetchReply.rangesAt + rangeCount * FetchReply.rangeBytes)
    if (copyRanges(fetch.shard.rings, view, at, block)) return deliver(fetch, block)
    this.blocks.release(block)
    this.metrics.overwritten()
    this.send(fetch, 'now')
  }

  private readCold(fetch: Fetch, replies: RingConsumer, at: number): void {
    const { view, bytes } = replies
    const pathAt = at + FetchColdReply.pathAt
    fetch.limit = view.getFloat64(at + FetchColdReply.limitAt, true)
    fetch.limitOffset = view.getFloat64(at + FetchColdReply.limitOffsetAt, true)
    fetch.rewrites = view.getUint32(at + FetchColdReply.rewritesAt, true)
    fetch.path = decodeUtf8(bytes, pathAt, pathAt + view.getUint32(at + FetchColdReply.pathLengthAt, true))
    fetch.isRepeated = fetch.path === fetch.gonePath
    if (fetch.isCancelled) return
    const hasAborted = view.getUint32(at + FetchColdReply.abortedCountAt, true) > 0
    if (hasAborted && fetch.mode === 'probe') return this.send(fetch, 'now')
    fetch.endOffset = view.getFloat64(at + FetchColdReply.endOffsetAt, true)
    fetch.aborted = abortedIn(view, at, FetchColdReply.pathAt + view.getUint32(at + FetchColdReply.pathLengthAt, true))
    if (!fetch.sink.canTake(fetch.coldBytes)) return fetch.sink.keepBack(fetch)
    this.reads.read(fetch)
  }

  onRead(fetch: Fetch, code: number, bytes: Uint8Array, start: number, end: number): void {
    if (!this.acceptRead(fetch, code, end - start)) return
    const block = this.blocks.take(end - start)
    copyBytes(bytes.subarray(start, end), block.bytes, block.start)
    deliver(fetch, block)
  }

  onBlock(fetch: Fetch, block: Block): void {
    if (this.acceptRead(fetch, 0, block.end - block.start)) deliver(fetch, block)
    else this.blocks.release(block)
  }

  /** Returns whether to deliver the batches. If not, it has ended, repeated or held back the fetch. */
  private acceptRead(fetch: Fetch, code: number, lengthBytes: number): boolean {
    const { sink, highWatermark, logStartOffset } = fetch
    this.metrics.readCold(lengthBytes)
    if (fetch.isCancelled) return false
    if (code === segmentGone) fetch.gonePath = fetch.path
    // This thread knew of the deletion before any shard moved the folder, so the file was either missing or belonged to
    // another topic with the same name.
    if (!this.isKnown(fetch.partitionId)) sink.onFetchError(unknownTopicId, highWatermark, logStartOffset)
    else if (code === segmentRewritten || code === segmentGone) this.send(fetch, 'now')
    else if (code !== 0) sink.onFetchError(code, highWatermark, logStartOffset)
    // Others may have filled the socket while the file was read.
    else if (!sink.canTake(lengthBytes)) sink.keepBack(fetch)
    else return true
    return false
  }
}

function deliver({ sink, options, aborted, highWatermark, logStartOffset }: Fetch, block: Block): void {
  if (options.keepsAborted === true) return sink.onBatches(block, highWatermark, logStartOffset, aborted)
  if (aborted.length > 0) block.end = emptyAborted(block.bytes, block.start, block.end, aborted)
  sink.onBatches(block, highWatermark, logStartOffset)
}

/** Reads the aborted ranges that begin at `listAt` within the reply at `replyAt`. */
function abortedIn(view: DataView, replyAt: number, listAt: number): readonly AbortedRange[] {
  const length = view.getUint32(replyAt + FetchReply.abortedCountAt, true)
  if (length === 0) return noneAborted
  return Array.from({ length }, (_, index) => {
    const at = replyAt + listAt + index * abortedBytes
    return {
      producerId: view.getFloat64(at, true),
      firstOffset: view.getFloat64(at + 8, true),
      markerOffset: view.getFloat64(at + 16, true),
    }
  })
}

/** Returns false if the shard has overwritten part of the data meanwhile. */
function copyRanges(rings: readonly JournalReader[], view: DataView, at: number, block: Block): boolean {
  const count = view.getUint32(at + FetchReply.rangeCountAt, true)
  let into = block.start
  for (let index = 0; index < count; index++) {
    const range = at + FetchReply.rangesAt + index * FetchReply.rangeBytes
    const length = view.getUint32(range + FetchReply.rangeLengthAt, true)
    const journal = rings[view.getUint32(range + FetchReply.rangeRingAt, true)]!
    if (!journal.copy(view.getFloat64(range, true), length, block.bytes, into)) return false
    into += length
  }
  return true
}
