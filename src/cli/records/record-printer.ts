/**
 * Prints batches of records in a given format up to a limit, and tracks the count and position.
 * Runs on: main. Touches: its buffer.
 */
import type { RecordReader } from '#core/storage/log/record-batch.js'
import type { ConsumedBatch } from '#src/client/index.js'
import { ByteSink } from './byte-sink.js'
import type { RecordTest } from './record-filter.js'
import type { WriteRecord } from './record-template.js'

export interface PrinterOptions {
  readonly write: WriteRecord
  readonly maxCount: number
  /** Prints only records that pass. */
  readonly test?: RecordTest | undefined
}

export type PrintedBatch = Pick<ConsumedBatch, 'topic' | 'partition' | 'forEach'>

export class RecordPrinter {
  printedCount = 0
  /** The total size of the keys and values printed. */
  printedBytes = 0
  /** If printing stopped within a batch, the offset after the last printed or filtered record, by partition. */
  readonly positions = new Map<number, number>()
  private isStopped = false
  private readonly options: PrinterOptions
  private readonly sink = new ByteSink()

  constructor(options: PrinterOptions) {
    this.options = options
  }

  get isFiltering(): boolean {
    return this.options.test !== undefined
  }

  get isDone(): boolean {
    return this.isStopped || this.printedCount >= this.options.maxCount
  }

  /** Stops printing, even within the current batch. */
  stop(): void {
    this.isStopped = true
  }

  /** Returns the batch's text as a view that is valid until the next call. Throws as `ConsumedBatch.forEach` does. */
  print(batch: PrintedBatch): Uint8Array {
    this.sink.reset()
    const { topic, partition } = batch
    const { test } = this.options
    batch.forEach((record) => {
      if (this.isDone) return
      if (test === undefined || test(record)) this.printRecord(record, topic, partition)
      this.positions.set(partition, record.offset + 1)
    })
    if (!this.isDone) this.positions.delete(partition)
    return this.sink.view()
  }

  private printRecord(record: RecordReader, topic: string, partition: number): void {
    this.options.write(this.sink, topic, partition, record)
    this.printedCount++
    const { keyStart, keyEnd, valueStart, valueEnd } = record
    this.printedBytes += (keyStart < 0 ? 0 : keyEnd - keyStart) + (valueStart < 0 ? 0 : valueEnd - valueStart)
  }
}
