/**
 * A filter's matches, as record batches for its subscriber: uncompressed copies of the original batches without the
 * other records. Offsets keep their gaps. An empty batch shows how far the broker has searched.
 * Runs on: filter worker. Touches: its own memory, which goes to the main thread as it is.
 */
import { writeInt64 } from '#core/base/bytes/int64.js'
import { headroomBytes } from '#core/base/bytes/block-pool.js'
import { crc32cOf } from '#core/storage/log/crc32c.js'
import {
  BatchAttribute,
  BatchLayout,
  batchHeaderBytes,
  batchMagic,
  batchPrefixBytes,
  type RecordBatchView,
} from '#core/storage/log/record-batch.js'
import type { Candidate } from './candidate.js'

const firstBytes = 4096
/** The most offsets that one batch can cover. */
const maxOffsets = 2 ** 31

export class FoundBatches {
  recordCount = 0
  private bytes = new Uint8Array(firstBytes)
  private view = new DataView(this.bytes.buffer)
  private end = headroomBytes
  /** Where the current batch begins, or -1 if none of its records has matched. */
  private batchAt = -1
  private countInBatch = 0
  /** The batches built so far cover all offsets below this. */
  private coveredOffset = -1

  get sizeBytes(): number {
    return this.end - headroomBytes
  }

  /** Adds a record of `batch`. Add all records of one batch consecutively, then call `close`. */
  add(batch: RecordBatchView, record: Candidate): void {
    if (this.batchAt < 0) {
      this.batchAt = this.claim(batchHeaderBytes)
      this.bytes.set(batch.bytes.subarray(batch.position, batch.position + batchHeaderBytes), this.batchAt)
    }
    const at = this.claim(record.sizeBytes)
    this.bytes.set(record.buffer.subarray(record.start, record.end), at)
    this.countInBatch++
    this.recordCount++
  }

  /** Ends the current batch, whose records have been searched up to `lastOffset`. */
  close({ baseOffset, attributes }: RecordBatchView, lastOffset: number): void {
    const { batchAt } = this
    if (batchAt < 0) return
    this.view.setUint16(batchAt + BatchLayout.attributesAt, attributes & ~BatchAttribute.codecMask)
    this.seal(batchAt, lastOffset - baseOffset, this.countInBatch)
    this.batchAt = -1
    this.countInBatch = 0
    this.coveredOffset = lastOffset + 1
  }

  /** Records that the range from `fromOffset` to below `toOffset` has no matches other than those already added. */
  addLookedAt(fromOffset: number, toOffset: number): void {
    for (let from = Math.max(fromOffset, this.coveredOffset); from < toOffset; from += maxOffsets) {
      this.addEmpty(from, Math.min(toOffset - from, maxOffsets) - 1, 0)
    }
    this.coveredOffset = toOffset
  }

  /** Represents unreadable records by a batch that is also unreadable, so that the subscriber decides what to do. */
  addUnreadable(fromOffset: number, lastOffset: number): void {
    const at = this.addEmpty(fromOffset, lastOffset - fromOffset, lastOffset - fromOffset + 1)
    this.view.setUint32(at + BatchLayout.crcAt, ~this.view.getUint32(at + BatchLayout.crcAt) >>> 0)
    this.coveredOffset = lastOffset + 1
  }

  private addEmpty(baseOffset: number, lastOffsetDelta: number, recordCount: number): number {
    const at = this.claim(batchHeaderBytes)
    const { view } = this
    writeInt64(view, at, baseOffset)
    view.setInt32(at + BatchLayout.leaderEpochAt, -1)
    view.setInt8(at + BatchLayout.magicAt, batchMagic)
    view.setUint16(at + BatchLayout.attributesAt, 0)
    writeInt64(view, at + BatchLayout.baseTimestampAt, -1)
    writeInt64(view, at + BatchLayout.maxTimestampAt, -1)
    writeInt64(view, at + BatchLayout.producerIdAt, -1)
    view.setInt16(at + BatchLayout.producerEpochAt, -1)
    view.setInt32(at + BatchLayout.baseSequenceAt, -1)
    this.seal(at, lastOffsetDelta, recordCount)
    return at
  }

  private seal(at: number, lastOffsetDelta: number, recordCount: number): void {
    const { view, end } = this
    view.setInt32(at + BatchLayout.lengthAt, end - at - batchPrefixBytes)
    view.setInt32(at + BatchLayout.lastOffsetDeltaAt, lastOffsetDelta)
    view.setInt32(at + BatchLayout.recordCountAt, recordCount)
    view.setUint32(at + BatchLayout.crcAt, crc32cOf(this.bytes, at + BatchLayout.attributesAt, end))
  }

  private claim(sizeBytes: number): number {
    const at = this.end
    this.end += sizeBytes
    if (this.end > this.bytes.length) {
      const larger = new Uint8Array(Math.max(2 * this.bytes.length, this.end))
      larger.set(this.bytes.subarray(0, at))
      this.bytes = larger
      this.view = new DataView(larger.buffer)
    }
    return at
  }

  /** Returns the batches, from `headroomBytes` to `end`, and hands their memory over to the caller. */
  take(): { readonly memory: ArrayBuffer; readonly end: number; readonly recordCount: number } {
    const taken = { memory: this.bytes.buffer, end: this.end, recordCount: this.recordCount }
    this.bytes = new Uint8Array(firstBytes)
    this.view = new DataView(this.bytes.buffer)
    this.end = headroomBytes
    this.recordCount = 0
    return taken
  }
}
