/**
 * Reads of one partition: ranges of the journal's memory, names of segments, and fetches that wait for more records.
 * Runs on: shard worker. Touches: reply ports. Front ends copy the records from memory, the read thread from files.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { FetchFlag } from '#core/storage/transactions/committed-reads.js'
import type { AbortedRange, AbortedWindow } from '#core/storage/transactions/aborted.js'
import { abortedBetween } from './aborted-reads.js'
import { archivePending } from '#core/threads/mailbox/archive-messages.js'
import type { ChangeFeed } from './change-feed.js'
import type { RewriteCounter } from '#core/threads/mailbox/rewrite-counter.js'
import type { DeadlineHeap, ParkedFetch } from './parked-fetches.js'
import type { Partition } from './partition.js'
import { maxFetchRanges, maxFetchRangesBesideAborted, type ReplyPort } from './reply-port.js'
import type { ShardArchive } from './shard-archive.js'
import type { ShardMetrics } from './shard-metrics.js'

const outOfRange = errorTable.OFFSET_OUT_OF_RANGE.code
const noneAborted: readonly AbortedRange[] = []

/** What the reads of all partitions of a shard share. */
export interface ShardReads {
  readonly deadlines: DeadlineHeap
  readonly metrics: ShardMetrics
  readonly rewrites: RewriteCounter
  readonly archive: ShardArchive
  readonly log: (level: 'info' | 'error', message: string) => void
}

export class PartitionReads {
  private readonly partition: Partition
  private readonly shard: ShardReads
  /** Oldest first. */
  private parked: ParkedFetch[] = []
  private feeds: ChangeFeed[] | undefined
  private hasLoggedDamage = false

  constructor(partition: Partition, shard: ShardReads) {
    this.partition = partition
    this.shard = shard
  }

  /** Answers at once if there are `minBytes`; otherwise when they have come, or at `deadlineMs`. */
  fetch(
    port: ReplyPort,
    requestId: number,
    offset: number,
    maxBytes: number,
    minBytes: number,
    deadlineMs: number,
    flags = 0,
  ): void {
    const { highWatermark, set, servingEpoch } = this.partition
    const logStartOffset = this.startFor(flags)
    if (this.isClosedTo(flags)) return port.fetchNothing(requestId, errorTable.TOPIC_RESTORING.code, -1, -1)
    // Another replica, or the target of a move, may be further ahead. A reader that comes from there waits.
    const lastOffset = set === undefined && servingEpoch >= 0 ? highWatermark : Number.MAX_SAFE_INTEGER
    // Written so that NaN is refused too.
    if (!(offset >= logStartOffset && offset <= lastOffset)) {
      port.fetchNothing(requestId, outOfRange, highWatermark, logStartOffset)
    } else if (minBytes > 0 && this.availableBytes(offset, minBytes, flags) < minBytes) {
      this.park({ reads: this, port, requestId, offset, maxBytes, minBytes, deadlineMs, flags, done: false })
    } else this.answer(port, requestId, offset, maxBytes, flags)
  }

  private park(fetch: ParkedFetch): void {
    this.parked.push(fetch)
    this.shard.deadlines.push(fetch)
    this.shard.metrics.parked()
  }

  private isClosedTo(flags: number): boolean {
    return this.partition.config.access === 'restoring' && (flags & FetchFlag.local) === 0
  }

  private startFor(flags: number): number {
    return (flags & FetchFlag.local) === 0 ? this.partition.visibleStart : this.partition.logStartOffset
  }

  /** Where a reader with these FetchFlags has to stop. */
  private endFor(flags: number): number {
    const { partition } = this
    return (flags & FetchFlag.committed) === 0 ? partition.highWatermark : partition.lastStableOffset
  }

  /** Returns the bytes from `offset` to the reader's end, or at least `enough` if some of them are in segments. */
  availableBytes(offset: number, enough: number, flags: number): number {
    const { extents } = this.partition
    const endOffset = this.endFor(flags)
    if (offset >= endOffset) return 0
    if (offset < this.partition.logStartOffset) return enough
    const first = extents.find(offset)
    // Segments are settled in bulk, so they always hold more than any fetch waits for.
    return first < 0 ? enough : extents.bytesBetween(first, extents.find(endOffset - 1))
  }

  private answer(port: ReplyPort, requestId: number, offset: number, maxBytes: number, flags: number): void {
    const { extents, visibleStart: logStartOffset, ring } = this.partition
    const endOffset = this.endFor(flags)
    if (offset >= endOffset) return port.fetchNothing(requestId, 0, endOffset, logStartOffset)
    if (offset < this.partition.logStartOffset) return this.answerFromArchive(port, requestId, offset, flags)
    extents.trimBelow(ring.floorPosition)
    const first = extents.find(offset)
    if (first < 0) return this.answerCold(port, requestId, offset, flags)
    let count = this.countRanges(first, endOffset, maxBytes, maxFetchRanges)
    let aborted = noneAborted
    // After a probe the front end asks again.
    if ((flags & FetchFlag.probe) === 0 && this.mayMeetAborted(offset, flags)) {
      const window = this.windowOrRefuse(port, requestId, offset, extents.endOffsetAt(first + count - 1))
      if (window === undefined) return
      aborted = window.aborted
      count = this.countRanges(first, window.endOffset, maxBytes, Math.min(count, maxFetchRangesBesideAborted))
    }
    const bytes = extents.bytesBetween(first, first + count - 1)
    this.shard.metrics.fetchedHot(bytes)
    port.fetchRanges(requestId, endOffset, logStartOffset, ring, extents, first, count, bytes, aborted)
  }

  /** Always counts at least one range. */
  private countRanges(first: number, endOffset: number, maxBytes: number, most: number): number {
    const { extents } = this.partition
    let count = 0
    for (let bytes = 0; first + count < extents.count && count < most; count++) {
      bytes += extents.lengthAt(first + count)
      if (count > 0 && (bytes > maxBytes || extents.endOffsetAt(first + count) > endOffset)) break
    }
    return count
  }

  private answerCold(port: ReplyPort, requestId: number, offset: number, flags: number): void {
    const { log, visibleStart: logStartOffset, identity } = this.partition
    const endOffset = this.endFor(flags)
    const segment = log.segmentFor(offset)
    if (segment === undefined) return port.fetchNothing(requestId, outOfRange, endOffset, logStartOffset)
    const window = this.mayMeetAborted(offset, flags)
      ? this.windowOrRefuse(port, requestId, offset, Math.min(endOffset, log.endOffset))
      : { aborted: noneAborted, endOffset }
    if (window === undefined) return
    this.shard.metrics.fetchedCold()
    port.fetchCold(requestId, endOffset, logStartOffset, {
      ...window,
      path: encodeUtf8(segment.path),
      limit: segment.sizeBytes,
      limitOffset: segment.endOffset,
      rewrites: this.shard.rewrites.of(identity.partitionId),
      isProbe: (flags & FetchFlag.probe) !== 0,
    })
  }

  /** Never answers OFFSET_OUT_OF_RANGE, which would make a consumer skip records that exist. */
  private answerFromArchive(port: ReplyPort, requestId: number, offset: number, flags: number): void {
    const { partition } = this
    const chunk = this.shard.archive.chunkFor(partition, offset)
    if (typeof chunk === 'string') {
      const code = chunk === 'pending' ? archivePending : errorTable.ARCHIVE_UNAVAILABLE.code
      return port.fetchNothing(requestId, code, this.endFor(flags), partition.visibleStart)
    }
    port.fetchCold(requestId, this.endFor(flags), partition.visibleStart, {
      aborted: noneAborted,
      endOffset: Number.MAX_SAFE_INTEGER,
      path: encodeUtf8(chunk.path),
      limit: chunk.sizeBytes,
      limitOffset: 0,
      rewrites: this.shard.rewrites.of(partition.identity.partitionId),
      isProbe: (flags & FetchFlag.probe) !== 0,
    })
  }

  private mayMeetAborted(offset: number, flags: number): boolean {
    return (flags & FetchFlag.committed) !== 0 && offset <= this.partition.producers.lastAbortedOffset
  }

  /** Refuses the fetch if the index can't be read, because aborted records would then pass for committed ones. */
  private windowOrRefuse(port: ReplyPort, requestId: number, from: number, to: number): AbortedWindow | undefined {
    const { partition } = this
    try {
      return abortedBetween(partition, from, to)
    } catch (error) {
      if (!StreamBusError.is(error)) throw error
      if (!this.hasLoggedDamage) this.shard.log('error', `${partition.name}: ${error.message}. ${error.remedy}`)
      this.hasLoggedDamage = true
      port.fetchNothing(requestId, error.code, partition.lastStableOffset, partition.visibleStart)
      return undefined
    }
  }

  /** Notifies the feed of the next change. */
  watch(feed: ChangeFeed): void {
    this.feeds ??= []
    if (!this.feeds.includes(feed)) this.feeds.push(feed)
  }

  private notifyFeeds(): void {
    if (this.feeds === undefined) return
    for (const feed of this.feeds) feed.add(this.partition.identity.partitionId)
    this.feeds = undefined
  }

  /** Answers the parked fetches that have enough data. Call it when records have arrived. */
  serve(): void {
    this.notifyFeeds()
    if (this.parked.length === 0) return
    const waiting = this.parked
    this.parked = []
    for (const fetch of waiting) {
      if (this.availableBytes(fetch.offset, fetch.minBytes, fetch.flags) < fetch.minBytes) this.parked.push(fetch)
      else this.finish(fetch)
    }
  }

  /** Answers a fetch that has timed out with whatever is available. */
  expire(fetch: ParkedFetch): void {
    this.unpark(fetch)
    this.finish(fetch)
  }

  private finish(fetch: ParkedFetch): void {
    fetch.done = true
    const { port, requestId, offset, maxBytes } = fetch
    const { highWatermark } = this.partition
    const logStartOffset = this.startFor(fetch.flags)
    // A standby may have closed its topics while the fetch was parked.
    if (this.isClosedTo(fetch.flags)) port.fetchNothing(requestId, errorTable.TOPIC_RESTORING.code, -1, -1)
    else if (offset < logStartOffset) port.fetchNothing(requestId, outOfRange, highWatermark, logStartOffset)
    else this.answer(port, requestId, offset, maxBytes, fetch.flags)
  }

  private unpark(fetch: ParkedFetch): void {
    this.parked = this.parked.filter((parked) => parked !== fetch)
  }

  /** If the fetch isn't parked any more, its reply is already on the way. */
  cancel(port: ReplyPort, requestId: number): void {
    const fetch = this.parked.find((parked) => parked.port === port && parked.requestId === requestId)
    if (fetch === undefined) return
    this.unpark(fetch)
    this.refuse(fetch, 0)
  }

  /** Fails all parked fetches because the partition is going away. */
  close(code: number): void {
    this.notifyFeeds()
    for (const fetch of this.parked) this.refuse(fetch, code)
    this.parked = []
  }

  private refuse(fetch: ParkedFetch, code: number): void {
    fetch.done = true
    fetch.port.fetchNothing(fetch.requestId, code, this.endFor(fetch.flags), this.partition.visibleStart)
  }
}
