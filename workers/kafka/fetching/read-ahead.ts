/**
 * Reads a lagging consumer's next records while it works on the last ones. Kafka's Java client asks only when it has
 * used those up, so it would otherwise wait for every read. One read serves several responses, because waking the shard
 * and the read thread costs about as much as sending a megabyte.
 * Runs on: Kafka worker. Touches: what a FetchReader touches.
 *
 * Agreed records never change, so a read can't become wrong. Each fetch still checks rights, the lead and the log's
 * start, and takes only what matches its offsets and limits.
 */
import { type Block, type BlockPool, headroomBytes } from '#core/base/bytes/block-pool.js'
import { readBlockBytes } from '#core/base/config/broker-config.js'
import type { AbortedRange } from '#core/storage/transactions/aborted.js'
import type { ListenerCall } from '../api.js'
import type { FetchPartitionState } from './fetch-partition.js'
import { FetchReader } from './fetch-reader.js'
import { PrefetchedBatches } from './prefetched-batches.js'

/** A consumer with smaller responses is keeping up. */
const laggingFromBytes = 128 * 1024
const keptMs = 1000
/** After a read that was of no use, this many responses go without one. */
const pauseCount = 16
const maxResponsesAhead = 4
const maxReadBytes = readBlockBytes - headroomBytes

export class ReadAhead {
  /** Counts towards the connection's memory. */
  sizeBytes = 0
  /** Set while a read is in progress. A fetch must wait for it before it reads. */
  reading: Promise<void> | undefined
  /** By partition id. */
  private readonly prefetched = new Map<number, PrefetchedBatches>()
  /** The part of `sizeBytes` that only unsent responses keep in memory. */
  private pinnedBytes = 0
  private readonly pinned: Block[] = []
  private pauseLeft = 0
  private readonly blocks: BlockPool
  private readonly onResize: () => void

  constructor(blocks: BlockPool, onResize: () => void) {
    this.blocks = blocks
    this.onResize = onResize
  }

  batchesFor(wanted: FetchPartitionState): PrefetchedBatches | undefined {
    const batches = this.prefetched.get(wanted.partitionId)
    return batches?.matches(wanted) === true && !batches.isUsedUp ? batches : undefined
  }

  /** Call it before a fetch reads. Discards what the client has skipped, or all if it is less than `minBytes`. */
  prepare(ready: readonly FetchPartitionState[], minBytes: number): void {
    if (this.prefetched.size === 0) return
    let sizeBytes = 0
    for (const wanted of ready) {
      const batches = this.batchesFor(wanted)
      sizeBytes += batches?.leftBytes ?? wanted.availableBytes
      if (batches === undefined && this.delete(wanted.partitionId)) this.pauseLeft = pauseCount
    }
    if (sizeBytes < minBytes) this.discard()
  }

  /** `ready` are the partitions that had records for the response that is now complete. */
  start(call: ListenerCall, ready: readonly FetchPartitionState[], sentBytes: number, maxBytes: number): void {
    const { bufferBudget } = call.broker
    const responseCount = Math.max(1, Math.min(maxResponsesAhead, Math.floor(bufferBudget.fetchBytes / sentBytes)))
    const waiting: FetchPartitionState[] = []
    const served: FetchPartitionState[] = []
    let totalBytes = maxBytes
    for (const one of ready) {
      const batches = this.prefetched.get(one.partitionId)
      if (batches?.isUsedUp === false) continue
      if (batches !== undefined) {
        this.delete(one.partitionId)
        totalBytes = responseCount * maxBytes
      }
      // Only a consumer that has used a read gets a larger one.
      const aheadBytes = batches !== undefined && responseCount > 1 ? responseCount * batches.largestPartBytes : 0
      const rest = one.rest(aheadBytes > 0 ? Math.min(maxReadBytes, aheadBytes) : one.maxBytes)
      if (rest !== undefined) (one.recordCount === 0 ? waiting : served).push(rest)
    }
    if (sentBytes < laggingFromBytes || !bufferBudget.isRoomy || call.caller.isClosed || this.pauseLeft-- > 0) return
    const leftBytes = Math.min(totalBytes, bufferBudget.fetchBytes - this.sizeBytes + this.pinnedBytes)
    if (waiting.length + served.length === 0 || leftBytes <= 0) return
    this.reading = this.read(call, [...waiting, ...served], leftBytes)
  }

  private async read(call: ListenerCall, states: readonly FetchPartitionState[], maxBytes: number): Promise<void> {
    const keep = (read: FetchPartitionState, block: Block, aborted: readonly AbortedRange[]): void => {
      const batches = new PrefetchedBatches(read, block, aborted)
      // A request may name a partition twice.
      const isKept = !batches.isUsedUp && !this.prefetched.has(read.partitionId)
      if (!isKept) return this.blocks.release(block)
      this.prefetched.set(read.partitionId, batches)
      this.resize(this.sizeBytes + batches.sizeBytes)
    }
    // The response goes out first.
    await new Promise((resolve) => setImmediate(resolve))
    await new FetchReader(call, states, maxBytes, { maxReadBytes, keep }).run()
    this.reading = undefined
  }

  review(nowMs: number): void {
    for (const [partitionId, { usedMs }] of this.prefetched) {
      if (nowMs - usedMs >= keptMs && this.delete(partitionId)) this.pauseLeft = pauseCount
    }
  }

  discard(): void {
    for (const partitionId of this.prefetched.keys()) this.delete(partitionId)
  }

  /** Call it when the socket has nothing left to send, and no response is being built. */
  allSent(): void {
    while (this.pinned.length > 0) this.blocks.release(this.pinned.pop()!)
    if (this.pinnedBytes === 0) return
    this.resize(this.sizeBytes - this.pinnedBytes)
    this.pinnedBytes = 0
  }

  private delete(partitionId: number): boolean {
    const batches = this.prefetched.get(partitionId)
    if (batches === undefined) return false
    // An unsent response may still refer to a part of it.
    if (batches.largestPartBytes > 0) this.pinned.push(batches.block)
    else this.blocks.release(batches.block)
    this.pinnedBytes += batches.pinnedBytes
    this.resize(this.sizeBytes - batches.sizeBytes + batches.pinnedBytes)
    return this.prefetched.delete(partitionId)
  }

  private resize(sizeBytes: number): void {
    this.sizeBytes = sizeBytes
    this.onResize()
  }
}
