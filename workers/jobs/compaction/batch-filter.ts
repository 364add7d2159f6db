/**
 * Removes the dead records from batches. The other records keep their bytes, and each batch keeps its offset range and
 * its producer's sequence.
 * Runs on: job workers. Touches: the bytes it is given.
 */
import { writeInt64 } from '#core/base/bytes/int64.js'
import { assert } from '#core/base/errors/assert.js'
import {
  BatchAttribute,
  batchHeaderBytes,
  BatchLayout,
  batchPrefixBytes,
  correctMaxTimestamp,
  RecordBatchView,
  RecordReader,
} from '#core/storage/log/record-batch.js'
import { bufferOf, type EntryCursor } from '../../shared/key-runs/entry.js'
import { unpack } from '../../shared/unpack.js'
import { pack, type Packed } from './pack.js'

/** Every reader and every other broker accepts a batch of this size. */
const safeBatchBytes = 1 << 20

class RecordSlices extends RecordReader {
  /** Where the next record begins in `bytes`. */
  get position(): number {
    return this.cursor.position
  }
}

export class BatchFilter {
  removedRecords = 0
  /** The first dead record that had to stay, because the rest of its batch would have grown too large. */
  stuckOffset = Number.POSITIVE_INFINITY
  /** The uncompressed size of the last batch. */
  handledBytes = 0
  private readonly dead: EntryCursor
  private readonly maxBytes: number
  private readonly records = new RecordSlices()
  private nextDead = -1
  private scratch = Buffer.alloc(0)

  constructor(dead: EntryCursor, maxMessageBytes: number) {
    this.dead = dead
    this.maxBytes = Math.min(maxMessageBytes, safeBatchBytes)
    this.advance()
  }

  private advance(): void {
    this.nextDead = this.dead.next() ? this.dead.mark : Number.POSITIVE_INFINITY
  }

  /** Batches must be passed in order. Returns undefined if no record is left. */
  filter(batch: RecordBatchView): RecordBatchView | undefined {
    const firstDead = this.nextDead
    assert(firstDead >= batch.baseOffset, 'a dead record was passed over')
    this.handledBytes = batch.sizeBytes
    if (batch.recordCount === 0) return undefined
    if (firstDead > batch.lastOffset) return ordinary(batch)
    const { bytes, count, maxTimestamp } = this.liveRecords(batch)
    if (count === 0) {
      this.removedRecords += batch.recordCount
      return undefined
    }
    const packed = pack(bytes, batch.codec, Math.max(batch.sizeBytes, this.maxBytes) - batchHeaderBytes)
    if (packed === undefined) {
      this.stuckOffset = Math.min(this.stuckOffset, firstDead)
      return ordinary(batch)
    }
    this.removedRecords += batch.recordCount - count
    return rebuilt(batch, packed, count, maxTimestamp)
  }

  /** Call this for records that stay as they are. */
  skipTo(offset: number): void {
    while (this.nextDead < offset) this.advance()
  }

  /** Call this instead of `filter` for a batch that is aborted or has expired. */
  drop(batch: RecordBatchView): undefined {
    this.handledBytes = batch.sizeBytes
    this.removedRecords += batch.recordCount
  }

  private liveRecords(batch: RecordBatchView): { bytes: Buffer; count: number; maxTimestamp: number } {
    const records = this.records.over(batch, unpack)
    const source = bufferOf(records.bytes)
    if (batch.codec !== 0) this.handledBytes = source.length
    if (this.scratch.length < source.length) this.scratch = Buffer.allocUnsafeSlow(source.length)
    let [length, count, maxTimestamp] = [0, 0, Number.NEGATIVE_INFINITY]
    for (let start = records.position; records.next(); start = records.position) {
      if (records.offset === this.nextDead) {
        this.advance()
        continue
      }
      length += source.copy(this.scratch, length, start, records.position)
      maxTimestamp = Math.max(maxTimestamp, records.timestamp)
      count++
    }
    assert(this.nextDead > batch.lastOffset, 'a dead record is not in its batch')
    return { bytes: this.scratch.subarray(0, length), count, maxTimestamp }
  }
}

/** Returns the batch without its transactional flag. */
function ordinary(batch: RecordBatchView): RecordBatchView {
  if (!batch.isTransactional) return batch
  const bytes = batch.bytes.subarray(batch.position + batchHeaderBytes, batch.position + batch.sizeBytes)
  return rebuilt(batch, { codec: batch.codec, bytes }, batch.recordCount, batch.maxTimestamp)
}

/** Returns only the batch's header. It names no codec, because most codecs can't decompress zero bytes. */
export function emptied(batch: RecordBatchView, timestamp: number): RecordBatchView {
  return rebuilt(batch, { codec: 0, bytes: new Uint8Array(0) }, 0, timestamp)
}

function rebuilt(old: RecordBatchView, packed: Packed, count: number, maxTimestamp: number): RecordBatchView {
  const header = old.bytes.subarray(old.position, old.position + batchHeaderBytes)
  const batch = new RecordBatchView(Buffer.concat([header, packed.bytes]))
  const { bytes, view } = batch
  view.setInt32(BatchLayout.lengthAt, bytes.length - batchPrefixBytes)
  const kept = old.attributes & ~(BatchAttribute.codecMask | BatchAttribute.transactional)
  view.setUint16(BatchLayout.attributesAt, kept | packed.codec)
  view.setInt32(BatchLayout.recordCountAt, count)
  if (count === 0) writeInt64(view, BatchLayout.baseTimestampAt, maxTimestamp)
  correctMaxTimestamp(bytes, view, 0, maxTimestamp)
  return batch
}
