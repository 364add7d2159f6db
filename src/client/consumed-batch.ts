/**
 * A record batch as a consumer receives it. Records are decoded on demand.
 * Runs on: main thread of clients, browsers. Touches: the bytes it is given.
 */
import type { DeliveredBatch } from '#core/client/subscription.js'
import type { Decompress, RecordReader } from '#core/storage/log/record-batch.js'
import { BatchReader, type OnUnreadable } from './batch-reader.js'
import { ConsumedRecord, type RecordPlace } from './consumed-record.js'
import type { Platform } from './platform/platform.js'

/** What it takes to read a batch. */
export interface BatchTools {
  readonly platform: Platform
  readonly decompress: Decompress
  readonly onError?: OnUnreadable | undefined
}

/**
 * Consecutive records of one partition, as they were stored. You may keep a batch, but it holds its whole delivery in
 * memory.
 */
export class ConsumedBatch implements Iterable<ConsumedRecord> {
  readonly topic: string
  readonly partition: number
  /** The offset after the last readable record of the partition, when the batch arrived. */
  readonly highWatermark: number
  private readonly delivered: DeliveredBatch
  private readonly tools: BatchTools

  /** @internal */
  constructor(topic: string, partition: number, highWatermark: number, delivered: DeliveredBatch, tools: BatchTools) {
    this.topic = topic
    this.partition = partition
    this.highWatermark = highWatermark
    this.delivered = delivered
    this.tools = tools
  }

  /** @internal The platform that decodes this batch's records. */
  get platform(): Platform {
    return this.tools.platform
  }

  /** The offset of the first record. */
  get baseOffset(): number {
    return this.delivered.firstOffset
  }

  /** The offset of the last record. */
  get lastOffset(): number {
    return this.delivered.lastOffset
  }

  /** Where to continue after this batch: store it together with your result. */
  get nextOffset(): number {
    return this.delivered.lastOffset + 1
  }

  /** The number of offsets in the batch. */
  get recordCount(): number {
    return this.delivered.lastOffset - this.delivered.firstOffset + 1
  }

  /** The size in bytes as it was sent, perhaps compressed. */
  get sizeBytes(): number {
    return this.delivered.sizeBytes
  }

  /** The largest timestamp of its records, in milliseconds since 1970. */
  get maxTimestampMs(): number {
    return this.delivered.maxTimestampMs
  }

  /** The whole batch as it is stored. It may begin before `baseOffset`. Throws if the batch is damaged. */
  get bytes(): Uint8Array {
    const { bytes, position, sizeBytes, error } = this.delivered
    if (error !== undefined) throw error
    return bytes.subarray(position, position + sizeBytes)
  }

  /**
   * Calls `onRecord` for each record with a reader that it reuses. This is the fastest way, because it creates no
   * object per record. Throws if a record can't be read, unless the consumer's `onError` skips it.
   * @example
   * batch.forEach((reader) => (bytes += reader.valueEnd - reader.valueStart))
   */
  forEach(onRecord: (record: RecordReader) => void): void {
    const reader = this.reader()
    while (reader.next()) onRecord(reader)
  }

  /** Returns the records in order. Throws as `forEach` does. */
  *records(): Generator<ConsumedRecord, void, undefined> {
    const reader = this.reader()
    while (reader.next()) yield this.record(reader)
  }

  /** The same as `records`. */
  [Symbol.iterator](): Generator<ConsumedRecord, void, undefined> {
    return this.records()
  }

  /** @internal Returns a reader that starts at `baseOffset`. */
  reader(onError = this.tools.onError): BatchReader {
    const { topic, partition, delivered, tools } = this
    return new BatchReader(topic, partition, delivered, tools.decompress, onError)
  }

  /** @internal Returns the current record of a reader of this batch. */
  record(reader: RecordPlace): ConsumedRecord {
    return new ConsumedRecord(this, reader)
  }

  /** @internal Returns the part of the batch from `offset` on. */
  from(offset: number): ConsumedBatch {
    const { topic, partition, highWatermark, tools } = this
    return new ConsumedBatch(topic, partition, highWatermark, { ...this.delivered, firstOffset: offset }, tools)
  }
}
