/**
 * The record that a filter looks at: where its parts lie in the bytes of its batch, and how much work it may still
 * cost.
 * Runs on: filter worker. Touches: the bytes it is given.
 */
import { type RecordBatchView, maxRecordHeaders, RecordReader } from '#core/storage/log/record-batch.js'
import { FilterError } from './filter.js'

/** `super.next` costs more per record. */
const nextRecord = RecordReader.prototype.next

/**
 * Steps that a filter may take for any record, and more for each of its bytes. A step takes about 10 ns, so a record
 * holds up other filters for some 25 ms. JSON of nothing but names or brackets takes up to ten times as long to parse.
 */
const minSteps = 100_000
const stepsPerByte = 100
const maxSteps = 2_500_000
/** As much as an uncompressed batch can hold. A larger record was compressed, and may be there to cost time. */
const maxBytes = 16 * 1024 * 1024
/** Beyond them a record is looked at for as long as some hundred others. */
const manySteps = 10_000

/** Made once: who causes it once does it often. */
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
  /** No two records have the same one: what was found out about a record can be kept with it. */
  stamp = 0
  stepsLeft = 0
  private steps = 0
  /** What was found out about the record and is large. */
  private readonly memories: (() => void)[] = []

  constructor() {
    super()
    this.maxHeaders = maxRecordHeaders
  }

  /** Before the first record of a batch whose records are unpacked in `buffer`. */
  begin(batch: RecordBatchView, buffer: Buffer, partition: number): void {
    // Positions in a batch that was compressed count from the start of what was unpacked: here they always do.
    this.over(batch, () => buffer)
    this.cursor.over(buffer, 0, buffer.length)
    this.buffer = buffer
    this.partition = partition
    this.end = 0
  }

  /** Frees what it knows: hundreds of filters may wait for their next batch. */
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

  /** Steps over all records that end before `position`, by their lengths alone. */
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
   * Throws FilterError where a filter takes more steps than a record of this size may cost. Call it before the work if
   * that may be long.
   */
  spend(steps: number): void {
    this.stepsLeft -= steps
    if (this.stepsLeft < 0) throw this.sizeBytes > maxBytes ? tooLarge : tooCostly
  }

  /** Before they are decoded. */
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
