/**
 * The newest records of topics, for a page that shows some of them a few times a second, whatever the rate.
 * Runs on: browsers. Touches: nothing by itself; is given batches.
 *
 * Batches wait undecoded, and those that will never be shown are dropped undecoded, so a hidden record costs almost
 * nothing.
 */
import { RecordBatchView } from '#core/storage/log/record-batch.js'
import type { ConsumedBatch } from '#src/client/exports.js'
import { inTimeOrder, joined, type Line, linesOf, placeKey, type Span, spansOf } from './records.js'

export const maxWaitingRecords = 200
const maxWaitingBytes = 8 * 1024 * 1024

export class Tail {
  /** The number of records that arrived since the last `take`. */
  newCount = 0
  private readonly isFiltered: boolean
  private waiting: ConsumedBatch[] = []
  private waitingCount = 0
  private waitingBytes = 0
  private droppedCount = 0
  private readonly dropped = new Map<string, Span>()

  /** With `isFiltered`, batches contain only some of their records. */
  constructor(isFiltered = false) {
    this.isFiltered = isFiltered
  }

  add(batch: ConsumedBatch): void {
    const count = this.countOf(batch)
    this.newCount += count
    this.waiting.push(batch)
    this.waitingCount += count
    this.waitingBytes += batch.sizeBytes
    while (this.waiting.length > 1) {
      const index = this.oldestIndex()
      if (!this.isFull(this.waiting[index]!)) break
      this.drop(this.waiting.splice(index, 1)[0]!)
    }
  }

  /** Partitions overtake one another on the way, so time chooses the partition. Its first batch is the oldest. */
  private oldestIndex(): number {
    const { topic, partition } = this.waiting.reduce((a, b) => (b.maxTimestampMs < a.maxTimestampMs ? b : a))
    return this.waiting.findIndex((batch) => batch.partition === partition && batch.topic === topic)
  }

  private countOf(batch: ConsumedBatch): number {
    if (!this.isFiltered) return batch.recordCount
    try {
      return new RecordBatchView(batch.bytes, 0).recordCount
    } catch {
      return 1
    }
  }

  private isFull(oldest: ConsumedBatch): boolean {
    return this.waitingCount - this.countOf(oldest) >= maxWaitingRecords || this.waitingBytes > maxWaitingBytes
  }

  private drop(batch: ConsumedBatch): void {
    const count = this.countOf(batch)
    this.waitingCount -= count
    this.waitingBytes -= batch.sizeBytes
    const { topic, partition, baseOffset: startOffset, nextOffset: endOffset } = batch
    this.pass({ topic, partition, startOffset, endOffset }, count)
  }

  /** The skipped records of a partition are always the oldest, so one span covers them. */
  private pass(span: Span, count: number): void {
    this.droppedCount += count
    const key = placeKey(span)
    const known = this.dropped.get(key)
    this.dropped.set(key, known === undefined ? span : joined([known, span])[0]!)
  }

  /** Skips records that won't arrive, and also drops the waiting records that precede them. */
  leaveOut(span: Span): void {
    const isBefore = (batch: ConsumedBatch) => batch.topic === span.topic && batch.partition === span.partition
    const before = this.waiting.filter(isBefore)
    this.waiting = this.waiting.filter((batch) => !isBefore(batch))
    for (const batch of before) this.drop(batch)
    const count = span.endOffset - span.startOffset
    this.newCount += count
    this.pass(span, count)
  }

  /** Returns the newest records since the last call in time order, preceded by a gap if there were more. */
  take(maxRecords: number): Line[] {
    const found: Line[] = []
    for (const batch of this.waiting) {
      const { topic, partition, baseOffset, lastOffset } = batch
      const firstOffset = this.isFiltered ? baseOffset : Math.max(baseOffset, lastOffset - maxRecords + 1)
      if (firstOffset > baseOffset) {
        this.pass({ topic, partition, startOffset: baseOffset, endOffset: firstOffset }, firstOffset - baseOffset)
      }
      found.push(...linesOf(batch, firstOffset, lastOffset + 1))
    }
    const lines = inTimeOrder(found)
    for (const line of lines.splice(0, lines.length - maxRecords)) {
      const count = line.kind === 'gap' ? line.count : 1
      for (const [index, span] of spansOf(line).entries()) this.pass(span, index === 0 ? count : 0)
    }
    const { droppedCount: count } = this
    if (count > 0) {
      const spans = [...this.dropped.values()]
      lines.unshift({ kind: 'gap', count, spans, timestampMs: lines[0]?.timestampMs ?? 0, error: undefined })
    }
    this.clear()
    return lines
  }

  clear(): void {
    this.waiting = []
    this.waitingCount = this.waitingBytes = this.droppedCount = this.newCount = 0
    this.dropped.clear()
  }
}
