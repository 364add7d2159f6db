/**
 * Reads the records for one Fetch response, in the client's order, until it is full. The first partition gets a batch
 * whatever the limits of the response, so a consumer is never stuck.
 * Runs on: Kafka worker. Touches: journals' memory and the read thread, through the router.
 */
import type { Block } from '#core/base/bytes/block-pool.js'
import { recordCountOf } from '#core/storage/log/record-batch.js'
import type { FetchSink } from '#core/frontend/reads/fetch.js'
import type { AbortedRange } from '#core/storage/transactions/aborted.js'
import type { ListenerCall } from '../api.js'
import { abortedIn, dropEmptyBatches, endOffsetOf } from './served-batches.js'
import { usualReadBytes } from '../buffer-budget.js'
import type { FetchPartitionState } from './fetch-partition.js'
import type { PrefetchedBatches } from './prefetched-batches.js'

/** Each read reserves 8 KiB of a reply ring. */
const readsAtOnce = 128
/** The response doesn't wait longer for the archive, so that its other partitions go on. */
const archiveWaitMs = 200

/** Receives the batches in place of a response. */
interface Prefetch {
  /** The most that is read from a segment at once. */
  readonly maxReadBytes: number
  keep(read: FetchPartitionState, block: Block, aborted: readonly AbortedRange[]): void
}

export class FetchReader {
  /** Empty batches don't count. */
  hasRecords = false
  hasEmptyBatches = false
  isFull = false
  private readonly call: ListenerCall
  private readonly prefetch: Prefetch | undefined
  private readonly ready: readonly FetchPartitionState[]
  private readonly askedBytes: number
  /** The bytes read so far, plus those that the reads in progress may return. */
  private plannedBytes = 0
  private startedCount = 0
  private runningCount = 0
  private onDone: (() => void) | undefined

  constructor(call: ListenerCall, ready: readonly FetchPartitionState[], maxBytes: number, prefetch?: Prefetch) {
    this.prefetch = prefetch
    this.call = call
    this.ready = ready
    this.askedBytes = Math.max(1, maxBytes)
  }

  /** The limit shrinks while other responses use memory. */
  private get maxBytes(): number {
    return Math.min(this.askedBytes, this.call.broker.bufferBudget.fetchBytes)
  }

  /** Returns undefined if everything had been read ahead. */
  run(): Promise<void> | undefined {
    this.advance()
    if (this.runningCount === 0) return undefined
    this.call.broker.router.flushShards()
    return new Promise((resolve) => (this.onDone = resolve))
  }

  private advance(): void {
    while (!this.isFull && this.runningCount < readsAtOnce && this.startedCount < this.ready.length) {
      const wanted = this.ready[this.startedCount]!
      const wishedBytes = Math.min(wanted.maxBytes, wanted.availableBytes)
      const leftBytes = this.maxBytes - this.plannedBytes
      // Wait for the reads in progress, which may need less than planned.
      if (leftBytes <= 0 || (leftBytes < wishedBytes && this.runningCount > 0)) break
      this.startedCount++
      const batches = this.prefetch === undefined ? this.call.caller.readAhead.batchesFor(wanted) : undefined
      if (batches === undefined) this.read(wanted, Math.min(wishedBytes, leftBytes))
      else this.takePrefetched(wanted, batches, Math.min(wanted.maxBytes, leftBytes))
    }
    if (this.runningCount === 0) this.onDone?.()
  }

  private takePrefetched(wanted: FetchPartitionState, batches: PrefetchedBatches, maxBytes: number): void {
    const isFirst = this.startedCount === 1
    const part = batches.take(
      maxBytes,
      (sizeBytes) => isFirst || this.hasSpaceFor(sizeBytes, this.plannedBytes, wanted),
    )
    if (part === undefined) return void (this.isFull = true)
    // The read may have ended after the survey.
    wanted.read(Math.max(wanted.endOffset, batches.endOffset), wanted.answer.logStartOffset)
    this.answer(wanted, part, batches.aborted)
    this.plannedBytes += part.end - part.start
  }

  private read(wanted: FetchPartitionState, maxBytes: number): void {
    const { broker, caller } = this.call
    const isFirst = this.startedCount === 1
    const finish = (sizeBytes: number): void => {
      this.plannedBytes += sizeBytes - maxBytes
      this.runningCount--
      this.advance()
    }
    const giveUp = (): void => {
      this.isFull = true
      finish(0)
    }
    const sink: FetchSink = {
      canTake: (sizeBytes) => {
        if (caller.isClosed || !broker.bufferBudget.fits(sizeBytes)) return false
        return isFirst || this.hasSpaceFor(sizeBytes, this.plannedBytes - maxBytes, wanted)
      },
      keepBack: giveUp,
      onBatches: (block, highWatermark, logStartOffset, aborted = []) => {
        // KafkaJS advances only past records, so it would request the same empty batches for ever.
        const nextOffset = block === undefined || recordCountOf(block) > 0 ? highWatermark : endOffsetOf(block)
        if (nextOffset < highWatermark) {
          broker.router.blocks.release(block!)
          return startAt(nextOffset)
        }
        wanted.read(highWatermark, logStartOffset)
        finish(block === undefined ? 0 : this.take(wanted, block, aborted))
      },
      onFetchError: (code, highWatermark, logStartOffset) => {
        wanted.note(code, highWatermark, logStartOffset)
        // Defer, because the error may be reported during `start`, for one partition after another.
        setImmediate(() => {
          finish(0)
          broker.router.flushShards()
        })
      },
    }
    const startAt = (offset: number): void => {
      const { partitionId, readsUncommitted } = wanted
      const options = {
        partitionId,
        offset,
        maxBytes,
        minBytes: 0,
        maxWaitMs: 0,
        client: caller,
        readsUncommitted,
        keepsAborted: true,
        archiveWaitMs,
        maxColdBytes: this.prefetch?.maxReadBytes,
        mayShareBlock: this.prefetch !== undefined,
      }
      broker.router.fetches.start(options, sink)
    }
    this.runningCount++
    this.plannedBytes += maxBytes
    startAt(wanted.offset)
  }

  /** One large batch may exceed maxFetchBytes. Otherwise busy partitions before it could starve it for ever. */
  private hasSpaceFor(sizeBytes: number, otherBytes: number, wanted: FetchPartitionState): boolean {
    if (otherBytes + sizeBytes <= this.maxBytes) return true
    const isAskedFor = sizeBytes <= wanted.maxBytes && otherBytes + sizeBytes <= this.askedBytes
    return isAskedFor && sizeBytes > usualReadBytes && otherBytes < this.maxBytes
  }

  private take(wanted: FetchPartitionState, block: Block, aborted: readonly AbortedRange[]): number {
    dropEmptyBatches(block)
    const sizeBytes = block.end - block.start
    if (this.prefetch !== undefined) this.prefetch.keep(wanted, block, aborted)
    else {
      this.answer(wanted, block, aborted)
      this.call.blocks.push(block)
    }
    return sizeBytes
  }

  private answer(wanted: FetchPartitionState, batches: Block, aborted: readonly AbortedRange[]): void {
    const { answer } = wanted
    if (!wanted.readsUncommitted) answer.abortedTransactions = abortedIn(batches, aborted)
    const records = batches.bytes.subarray(batches.start, batches.end)
    answer.records = records
    wanted.recordCount = recordCountOf(batches)
    wanted.nextOffset = endOffsetOf(batches)
    if (wanted.recordCount > 0) this.hasRecords = true
    else {
      this.hasEmptyBatches = true
      wanted.offset = wanted.nextOffset
    }
    this.call.caller.hold(records.length)
  }
}
