/**
 * Iterates over those records of a stored batch that have a key.
 * Runs on: keys worker. Touches: the bytes it is given.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import { bufferOf, nameOfKey } from '../shared/key-runs/entry.js'
import { unpack } from '../shared/unpack.js'

export class KeyedRecords extends RecordReader {
  private buffer: Buffer | undefined
  private readonly hasGaps: boolean

  /**
   * Throws SEGMENT_DAMAGED or UNSUPPORTED_COMPRESSION_TYPE, because such a batch may hold the latest value of any key.
   */
  constructor(batch: RecordBatchView) {
    super()
    this.hasGaps = batch.recordCount <= batch.lastOffsetDelta
    if (!batch.crcMatches()) {
      throw new StreamBusError('SEGMENT_DAMAGED', `the batch at offset ${batch.baseOffset} fails its CRC-32C`)
    }
    if (batch.isControl || batch.recordCount === 0) return
    try {
      const { bytes } = this.over(batch, unpack)
      this.buffer = Buffer.isBuffer(bytes) ? bytes : bufferOf(bytes)
    } catch (error) {
      if (StreamBusError.from(error).name === 'UNSUPPORTED_COMPRESSION_TYPE') throw error
    }
  }

  get name(): string {
    return nameOfKey(this.buffer!, this.keyStart, this.keyEnd)
  }

  /** Like `next`, but may first skip up to `maxCount` records below `offset`, by reading only their lengths. */
  nextToward(offset: number, maxCount: number): boolean {
    const { cursor } = this
    const endIndex = this.hasGaps ? 0 : Math.min(offset - this.baseOffset, this.index + maxCount, this.recordCount)
    try {
      for (; this.index < endIndex; this.index++) cursor.skip(cursor.int32())
    } catch {
      this.buffer = undefined
    }
    return this.next()
  }

  protected isIndexed(): boolean {
    return this.keyStart >= 0
  }

  override next(): boolean {
    try {
      while (this.buffer !== undefined && super.next()) if (this.isIndexed()) return true
    } catch {
      // The producer sent a malformed batch. No consumer can read it either, and it must not stop the index.
      this.buffer = undefined
    }
    return false
  }
}
