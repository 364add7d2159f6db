/**
 * Reads the records that a coordinator has locked for a worker in one partition.
 * Runs on: front-end threads. Touches: the batch cache.
 */
import type { LockedRange, Outcome, Settled } from '#core/coordinators/share/messages.js'
import { batchHeaderBytes } from '#core/storage/log/record-batch.js'
import type { Account } from '../fair/account.js'
import { type BatchCache, type CachedBatch, indexIn, type Piece, type ReadOptions } from './batch-cache.js'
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
/** Scattered jobs get a small read each. Dense ones read ahead, also for the next take. */
const ReadBytes = { scattered: 4096, dense: 512 * 1024 } as const
/** Jobs are dense if they follow each other, or if this many lie within so many bytes. Fewer do that by chance. */
const cluster = { ranges: 8, bytes: ReadBytes.dense / 2 } as const
/** Scattered jobs are read this many at a time, as long as their batches are small. */
const wave = { reads: 48, maxPieceBytes: 128 * 1024 } as const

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
  /** The first range that no wave has read. */
  private waveEnd = 0
  /** As in the last batch. Before the first, it is a guess. */
  private bytesPerOffset = 640

  /** The ranges must ascend. */
  constructor(options: RecordsOptions, ranges: readonly LockedRange[]) {
    this.options = options
    this.ranges = ranges
    this.offset = ranges[0]!.offset
  }

  /** If it rejects, what it has read so far stays valid, and the rest is in `returned`. */
  async read(): Promise<void> {
    let piece: Piece | undefined
    try {
      while (!this.isOver) {
        if (piece !== undefined && piece.sizeBytes <= wave.maxPieceBytes && this.index >= this.waveEnd) {
          await this.readWave()
        }
        const kind = this.isDense(this.index) ? 'dense' : 'scattered'
        piece = await this.options.cache.read(this.options.partitionId, this.offset, this.readOptions(kind))
        if (piece.batches.length === 0 && this.offset >= piece.logStartOffset) return
        this.pass(piece.logStartOffset, 'gone')
        for (let at = indexIn(piece, this.offset); at < piece.batches.length && !this.isOver; at++) {
          const batch = piece.batches[at]!
          const { view } = batch
          if (view.lastOffset < this.offset) continue
          this.bytesPerOffset = view.sizeBytes / (view.lastOffsetDelta + 1)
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

  private isDense(index: number): boolean {
    const { offset, count } = this.ranges[index]!
    if (count > 1 || this.ranges[index + 1]?.offset === offset + 1) return true
    const lastOffset = this.ranges[index + cluster.ranges - 1]?.offset ?? Number.POSITIVE_INFINITY
    return (lastOffset - offset) * this.bytesPerOffset < cluster.bytes
  }

  private readOptions(kind: keyof typeof ReadBytes): ReadOptions {
    const { isKafka, sender } = this.options
    return { isCommitted: !isKafka, maxBytes: ReadBytes[kind], waitMs: catchUpMs, sender }
  }

  private readWave(): Promise<void> {
    const offsets: number[] = []
    const end = Math.min(this.ranges.length, this.index + wave.reads)
    for (this.waveEnd = this.index; this.waveEnd < end && !this.isDense(this.waveEnd); this.waveEnd++) {
      offsets.push(this.ranges[this.waveEnd]!.offset)
    }
    return this.options.cache.readAhead(this.options.partitionId, offsets, this.readOptions('scattered'))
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
