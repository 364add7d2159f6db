/**
 * Reads the records that a coordinator has locked for a worker in one partition.
 * Runs on: front-end threads. Touches: the batch cache.
 */
import type { LockedRange, Outcome, Settled } from '#core/coordinators/share/messages.js'
import { batchHeaderBytes } from '#core/storage/log/record-batch.js'
import type { Account } from '../fair/account.js'
import { type BatchCache, type CachedBatch, indexIn, type Piece } from './batch-cache.js'
import { bytesOf, type OpenBatch, type Span } from './open-batch.js'

export interface TakeBudget {
  /** A take that has nothing yet may exceed this by one record or batch. */
  leftBytes: number
  isEmpty: boolean
}

export interface RecordsOptions {
  readonly cache: BatchCache
  readonly sender: { readonly account: Account }
  readonly partitionId: number
  readonly budget: TakeBudget
  /** Kafka's clients unpack batches and skip records that they don't have, and their group chooses the isolation. */
  readonly isKafka: boolean
}

/** How long a copy gets to catch up with records that the coordinator has seen. */
const catchUpMs = 500

export class TakenRecords {
  /** Batches with the records of `delivered`. For our own protocols they are uncompressed, and have no others. */
  readonly batches: Uint8Array[] = []
  readonly delivered: LockedRange[] = []
  /** What the worker doesn't get after all. */
  readonly returned: Settled[] = []
  private readonly options: RecordsOptions
  private readonly ranges: readonly LockedRange[]
  /** The first range that is not dealt with in full, and the first such offset. */
  private index = 0
  private offset: number

  /** The ranges must ascend. */
  constructor(options: RecordsOptions, ranges: readonly LockedRange[]) {
    this.options = options
    this.ranges = ranges
    this.offset = ranges[0]!.offset
  }

  /** If it rejects, what it has read so far stays valid, and the rest is in `returned`. */
  async read(): Promise<void> {
    const { cache, partitionId, sender, isKafka } = this.options
    try {
      while (!this.isOver) {
        const options = { isCommitted: !isKafka, maxBytes: this.wantedBytes, waitMs: catchUpMs, sender }
        const piece = await cache.read(partitionId, this.offset, options)
        if (piece.batches.length === 0 && this.offset >= piece.logStartOffset) return
        this.pass(piece.logStartOffset, 'gone')
        for (let at = indexIn(piece, this.offset); at < piece.batches.length && !this.isOver; at++) {
          const batch = piece.batches[at]!
          const { view } = batch
          if (view.lastOffset < this.offset) continue
          if (view.isControl || view.recordCount === 0) this.pass(view.lastOffset + 1, 'gone')
          else this.pass(view.baseOffset, 'gone')
          if (this.isOver || view.lastOffset < this.offset || this.takeWhole(batch)) continue
          const open = this.open(piece, batch)
          this.cutFrom(open instanceof Promise ? await open : open)
        }
      }
    } finally {
      this.pass(Number.POSITIVE_INFINITY, 'giveBack')
    }
  }

  private open(piece: Piece, batch: CachedBatch): OpenBatch | Promise<OpenBatch> {
    return this.options.cache.open(piece, batch, this.options.sender.account)
  }

  private get isOver(): boolean {
    const { leftBytes, isEmpty } = this.options.budget
    return this.index === this.ranges.length || (leftBytes <= 0 && !isEmpty)
  }

  /** Scattered jobs get a small read each. Dense ones read ahead, also for the next take. */
  private get wantedBytes(): number {
    const { offset, count } = this.ranges[this.index]!
    const isDense = count > 1 || (this.ranges[this.index + 1]?.offset ?? Number.POSITIVE_INFINITY) < offset + 50
    return isDense ? 512 * 1024 : 4096
  }

  /** Deals with all wanted offsets below `endOffset`. */
  private pass(endOffset: number, outcome: Outcome | 'deliver'): void {
    while (this.index < this.ranges.length && this.offset < endOffset) {
      const { offset, ranges } = this
      const { attempt, lock, ...range } = ranges[this.index]!
      const count = Math.min(endOffset, range.offset + range.count) - offset
      const last = this.delivered.at(-1)
      if (outcome !== 'deliver') this.returned.push({ offset, count, lock, outcome, delayMs: -1, reason: '' })
      else if (last?.lock === lock && last.offset + last.count === offset) last.count += count
      else this.delivered.push({ offset, count, attempt, lock })
      this.offset += count
      if (this.offset === range.offset + range.count)
        this.offset = ranges[++this.index]?.offset ?? Number.POSITIVE_INFINITY
    }
  }

  /** Sends a batch to a Kafka client as it is stored, if at least half of it is wanted. */
  private takeWhole({ view }: CachedBatch): boolean {
    const { isKafka } = this.options
    const { lastOffset, recordCount, sizeBytes } = view
    if (!isKafka || recordCount <= view.lastOffsetDelta) return false
    let wantedCount = 0
    for (let index = this.index; (this.ranges[index]?.offset ?? Number.POSITIVE_INFINITY) <= lastOffset; index++) {
      const { offset, count } = this.ranges[index]!
      wantedCount += Math.min(offset + count, lastOffset + 1) - Math.max(offset, this.offset)
    }
    if (2 * wantedCount < recordCount) return false
    if (this.spend(sizeBytes)) {
      this.batches.push(bytesOf(view))
      this.pass(lastOffset + 1, 'deliver')
    }
    return true
  }

  private spend(sizeBytes: number): boolean {
    const { budget } = this.options
    const fits = budget.isEmpty || sizeBytes <= budget.leftBytes
    budget.leftBytes = fits ? budget.leftBytes - sizeBytes : 0
    budget.isEmpty = false
    return fits
  }

  private cutFrom(batch: OpenBatch): void {
    const spans: Span[] = []
    const { lastOffset, recordCount } = batch.view
    while (!this.isOver && this.offset <= lastOffset) {
      const first = batch.indexFrom(this.offset)
      const firstOffset = first < recordCount ? batch.offsetAt(first) : lastOffset + 1
      if (firstOffset > this.offset) {
        this.pass(firstOffset, 'gone')
        continue
      }
      const { offset, count } = this.ranges[this.index]!
      const most = Math.min(recordCount - first, offset + count - firstOffset)
      let taken = 0
      while (
        taken < most &&
        batch.offsetAt(first + taken) === firstOffset + taken &&
        this.spend(batch.bytesAt(first + taken))
      )
        taken++
      if (taken > 0) spans.push([first, first + taken])
      this.pass(firstOffset + taken, 'deliver')
    }
    if (spans.length === 0) return
    this.batches.push(batch.cut(spans))
    this.options.budget.leftBytes -= batchHeaderBytes
  }
}
