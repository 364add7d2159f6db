/**
 * The record that a filter is testing: the positions of its parts in the batch, and its remaining step budget.
 * Runs on: filter worker. Touches: the bytes it is given.
 */
import { type RecordBatchView, maxRecordHeaders, RecordReader } from '#core/storage/log/record-batch.js'
import { FilterError } from './filter.js'

/** `super.next` costs more per record. */
const nextRecord = RecordReader.prototype.next

/**
 * A filter's step budget: a base for any record, plus an amount per byte. A step takes about 10 ns, so one record
 * delays other filters by up to about 25 ms. JSON made only of names or brackets takes up to ten times as long to
 * parse.
 */
const minSteps = 100_000
const stepsPerByte = 100
const maxSteps = 2_500_000
/** The most that an uncompressed batch can hold. A larger record was compressed, and may be meant to waste time. */
const maxBytes = 16 * 1024 * 1024
/** A record that takes more steps than this costs as much as a few hundred ordinary ones. */
const manySteps = 10_000

/** Allocated once, because a filter that causes these errors once does so often. */
const tooCostly = new FilterError('the filter takes too many steps for one record: compare less in its loops')
const tooLarge = new FilterError(`a record is too large to look into: it has more than ${maxBytes} bytes`)
const noBytes = Buffer.alloc(0)

let newestStamp = 0

export class Candidate extends RecordReader {
  /** The records of the batch, unpacked. Positions count from its start. */
  buffer: Buffer = noBytes
  partition = 0
  /** Where the current record lies, its length included. */
  start = 0
  end = 0
  /** Unique to each record, so it can serve as the key of cached results. */
  stamp = 0
  stepsLeft = 0
  private steps = 0
  /** Callbacks that drop large cached values of the current record. */
  private readonly memories: (() => void)[] = []

  constructor() {
    super()
    this.maxHeaders = maxRecordHeaders
  }

  /** Moves to just before the first record of a batch whose records are unpacked in `buffer`. */
  begin(batch: RecordBatchView, buffer: Buffer, partition: number): void {
    // In a compressed batch, positions count from the start of the unpacked records. Here they do so in every batch.
    this.over(batch, () => buffer)
    this.cursor.over(buffer, 0, buffer.length)
    this.buffer = buffer
    this.partition = partition
    this.end = 0
  }

  /** Drops all references to the batch, because hundreds of filters may be waiting for their next one. */
  release(): void {
    this.forget()
    this.buffer = noBytes
    this.cursor.over(noBytes, 0, 0)
  }

  /** Calls `forget` before the next record. */
  untilNext(forget: () => void): void {
    this.memories.push(forget)
  }

  private forget(): void {
    for (const forget of this.memories) forget()
    this.memories.length = 0
  }

  override next(): boolean {
    if (this.memories.length > 0) this.forget()
    this.start = this.cursor.position
    if (!nextRecord.call(this)) return false
    this.end = this.cursor.position
    this.stamp = ++newestStamp
    const { sizeBytes } = this
    this.steps = sizeBytes > maxBytes ? 0 : Math.min(maxSteps, minSteps + stepsPerByte * sizeBytes)
    this.stepsLeft = this.steps
    return true
  }

  /** Skips all records that end before `position`, reading only their lengths. */
  skipTo(position: number): void {
    const { cursor } = this
    while (this.index < this.recordCount) {
      const start = cursor.position
      const lengthBytes = cursor.int32()
      const end = cursor.skip(lengthBytes) + lengthBytes
      if (end > position) {
        cursor.position = start
        return
      }
      this.index++
    }
  }

  /**
   * Throws FilterError if the filter exceeds the step budget for a record of this size. Call it before any work that
   * may be long.
   */
  spend(steps: number): void {
    this.stepsLeft -= steps
    if (this.stepsLeft < 0) throw this.sizeBytes > maxBytes ? tooLarge : tooCostly
  }

  /** Call this before decoding the headers. */
  spendOnHeaders(): void {
    this.spend(10 * this.headerCount + ((this.end - this.headersStart) >> 4))
  }

  get isLongWork(): boolean {
    return this.steps - this.stepsLeft > manySteps
  }

  get sizeBytes(): number {
    return this.end - this.start
  }

  keyText(): string | null {
    return this.keyStart < 0 ? null : this.textOf(this.keyStart, this.keyEnd)
  }

  valueText(): string | null {
    return this.valueStart < 0 ? null : this.textOf(this.valueStart, this.valueEnd)
  }

  private textOf(start: number, end: number): string {
    this.spend((end - start) >> 4)
    return this.buffer.toString('utf8', start, end)
  }
}
