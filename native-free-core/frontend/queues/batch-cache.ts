/**
 * Reads the batches of queues, and keeps them for a moment. A batch is scanned once and then taken in many pieces, and
 * would otherwise be fetched, checked and unpacked for each.
 * Runs on: front-end threads. Touches: the router.
 */
import { queueLimits } from '#core/base/config/queue-limits.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { RecordBatchView, type RecordReader } from '#core/storage/log/record-batch.js'
import type { Account } from '../fair/account.js'
import type { BaseServices } from '../front-end-services.js'
import type { Sender } from '../shards/sender.js'
import { OpenBatch, openBatch } from './open-batch.js'

export interface CachedBatch {
  readonly view: RecordBatchView
  open: OpenBatch | Promise<OpenBatch> | undefined
}

/** What one fetch returned. It has no batches if the offset is at the end of the log, or outside it. */
export interface Piece {
  readonly partitionId: number
  readonly batches: readonly CachedBatch[]
  /** It has all records from here to before `nextOffset`. */
  readonly offset: number
  readonly nextOffset: number
  readonly logStartOffset: number
  /** Where readers of its isolation have to stop. */
  readonly endOffset: number
  readonly isCommitted: boolean
  readonly readMs: number
  sizeBytes: number
}

export interface ReadOptions {
  readonly isCommitted: boolean
  readonly maxBytes: number
  readonly waitMs: number
  readonly sender: Sender
  /** Gets a function that ends the wait. */
  readonly onWait?: (cancel: () => void) => void
}

/** Records that a user has just deleted may still be delivered for this long. */
const keepMs = 2000
const piecesPerPartition = 64
const overheadBytes = 400
const ignore = (): void => undefined

export class BatchCache {
  private readonly services: BaseServices
  /** The oldest comes first. */
  private readonly pieces = new Set<Piece>()
  private readonly byPartition = new Map<number, Piece[]>()
  private sizeBytes = 0
  private isSweepDue = false

  constructor(services: BaseServices) {
    this.services = services
  }

  /** Rejects with the errors of a fetch, except OFFSET_OUT_OF_RANGE. */
  read(partitionId: number, offset: number, options: ReadOptions): Piece | Promise<Piece> {
    const kept = this.find(partitionId, offset, options)
    if (kept !== undefined) return kept
    const fetching = this.fetch(partitionId, offset, options)
    this.services.context.router.flushShards()
    return fetching
  }

  /** Fetches the pieces at once, because waking the threads for each costs more than reading it. Never rejects. */
  async readAhead(partitionId: number, offsets: readonly number[], options: ReadOptions): Promise<void> {
    const missing = offsets.filter((offset) => this.find(partitionId, offset, options) === undefined)
    // The cache alone keeps the pieces, so that its limit holds if they turn out to be large.
    const fetches = missing.map((offset) => this.fetch(partitionId, offset, options).then(ignore, ignore))
    if (fetches.length > 0) this.services.context.router.flushShards()
    await Promise.all(fetches)
  }

  private find(partitionId: number, offset: number, options: ReadOptions): Piece | undefined {
    const oldestMs = this.services.context.loop.nowMs() - keepMs
    const pieces = this.byPartition.get(partitionId) ?? []
    for (let index = pieces.length - 1; index >= 0 && pieces[index]!.readMs > oldestMs; index--) {
      const piece = pieces[index]!
      if (piece.offset <= offset && offset < piece.nextOffset && piece.isCommitted === options.isCommitted) return piece
    }
    return undefined
  }

  open(piece: Piece, batch: CachedBatch, account: Account): OpenBatch | Promise<OpenBatch> {
    if (batch.open !== undefined) return batch.open
    const count = (open: OpenBatch): OpenBatch => {
      const addedBytes =
        8 * open.view.recordCount + (open.view === batch.view ? 0 : open.view.sizeBytes) + overheadBytes
      piece.sizeBytes += addedBytes
      if (this.pieces.has(piece)) this.grow(addedBytes)
      return (batch.open = open)
    }
    const open = openBatch(this.services, account, batch.view)
    return open instanceof OpenBatch ? count(open) : (batch.open = open.then(count))
  }

  /** Resolves with a reader at the record, or undefined if the log doesn't have it any more. */
  async recordAt(
    partitionId: number,
    offset: number,
    sender: { readonly account: Account },
  ): Promise<RecordReader | undefined> {
    const piece = await this.read(partitionId, offset, {
      isCommitted: false,
      maxBytes: 16 * 1024,
      waitMs: 1000,
      sender,
    })
    if (piece.batches.length === 0 && offset >= piece.logStartOffset) {
      throw this.services.errorOf(errorTable.NOT_LEADER_OR_FOLLOWER.code, partitionId)
    }
    const batch = piece.batches[indexIn(piece, offset)]
    if (batch === undefined || batch.view.isControl || batch.view.recordCount === 0) return undefined
    const reader = (await this.open(piece, batch, sender.account)).readerFrom(offset)
    return reader.next() && reader.offset === offset ? reader : undefined
  }

  private fetch(partitionId: number, offset: number, options: ReadOptions): Promise<Piece> {
    const { router, loop } = this.services.context
    const { isCommitted, maxBytes, waitMs: maxWaitMs, sender } = options
    return new Promise((resolve, reject) => {
      const finish = (bytes: Uint8Array, endOffset: number, logStartOffset: number): void => {
        const batches = batchesIn(bytes)
        const nextOffset = (batches.at(-1)?.view.lastOffset ?? offset - 1) + 1
        const sizeBytes = bytes.length + overheadBytes * (1 + batches.length)
        const bounds = { offset, nextOffset, logStartOffset, endOffset }
        const piece = { partitionId, batches, ...bounds, isCommitted, readMs: loop.nowMs(), sizeBytes }
        if (batches.length > 0) this.keep(piece)
        resolve(piece)
      }
      const fetch = router.fetches.start(
        {
          partitionId,
          offset,
          maxBytes,
          minBytes: 1,
          maxWaitMs,
          client: undefined,
          sender,
          readsUncommitted: !isCommitted,
        },
        {
          canTake: () => true,
          keepBack: () => undefined,
          onBatches: (block, endOffset, logStartOffset) => {
            finish(new Uint8Array(block?.bytes.subarray(block.start, block.end) ?? []), endOffset, logStartOffset)
            if (block !== undefined) router.blocks.release(block)
          },
          onFetchError: (code, endOffset, logStartOffset) => {
            if (code === errorTable.OFFSET_OUT_OF_RANGE.code) finish(new Uint8Array(0), endOffset, logStartOffset)
            else reject(this.services.errorOf(code, partitionId))
          },
        },
      )
      options.onWait?.(() => {
        router.fetches.cancel(fetch)
        reject(this.services.errorOf(errorTable.REQUEST_TIMED_OUT.code, partitionId))
      })
    })
  }

  private keep(piece: Piece): void {
    const others = this.byPartition.get(piece.partitionId) ?? []
    if (others.length === piecesPerPartition) this.drop(others[0]!)
    others.push(piece)
    this.byPartition.set(piece.partitionId, others)
    this.pieces.add(piece)
    this.grow(piece.sizeBytes)
    this.sweepSoon()
  }

  private grow(addedBytes: number): void {
    this.sizeBytes += addedBytes
    // One piece may be larger than the cache, and is still needed.
    for (const piece of this.pieces) {
      if (this.sizeBytes <= queueLimits.cacheBytes || this.pieces.size === 1) return
      this.drop(piece)
    }
  }

  private drop(piece: Piece): void {
    const others = this.byPartition.get(piece.partitionId)!
    others.splice(others.indexOf(piece), 1)
    if (others.length === 0) this.byPartition.delete(piece.partitionId)
    this.pieces.delete(piece)
    this.sizeBytes -= piece.sizeBytes
  }

  private sweepSoon(): void {
    if (this.isSweepDue || this.pieces.size === 0) return
    const { loop } = this.services.context
    this.isSweepDue = true
    loop.after(keepMs, () => {
      this.isSweepDue = false
      for (const piece of this.pieces) if (piece.readMs <= loop.nowMs() - keepMs) this.drop(piece)
      this.sweepSoon()
    })
  }
}

function batchesIn(bytes: Uint8Array): CachedBatch[] {
  const batches: CachedBatch[] = []
  for (let at = 0; at < bytes.length; at += batches.at(-1)!.view.sizeBytes) {
    batches.push({ view: new RecordBatchView(bytes, at), open: undefined })
  }
  return batches
}

/** The index of the first batch that ends at or after the offset. */
export function indexIn({ batches }: Piece, offset: number): number {
  let [low, high] = [0, batches.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if (batches[middle]!.view.lastOffset < offset) low = middle + 1
    else high = middle
  }
  return low
}
