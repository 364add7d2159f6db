/**
 * A stored batch with its records unpacked and located, so that single records can be read or cut out of it.
 * Runs on: front-end threads; codecs on threads of their own. Touches: the budget for unpacking.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { crc32cOf } from '#core/storage/log/crc32c.js'
import {
  BatchAttribute,
  BatchLayout,
  batchHeaderBytes,
  batchPrefixBytes,
  RecordBatchView,
  RecordReader,
} from '#core/storage/log/record-batch.js'
import { VarintCursor } from '#core/storage/log/varint.js'
import { openStoredBatch, unpackingFor } from '../compression/stored-batch.js'
import { withRecords } from '../compression/topic-codec.js'
import type { Account } from '../fair/account.js'
import type { BaseServices } from '../front-end-services.js'

/** The indexes of a first record, and of the one after the last. */
export type Span = readonly [number, number]

class SeekingReader extends RecordReader {
  seek(position: number, index: number, missingCount: number): this {
    this.cursor.position = position
    this.index = index
    this.missingCount = missingCount
    return this
  }
}

const cursor = new VarintCursor()

export class OpenBatch {
  /** Uncompressed. */
  readonly view: RecordBatchView
  /** Where each record begins in the view's bytes, and where the last one ends. */
  private readonly positions: Int32Array
  /** The records' offset deltas, if compaction has left gaps. */
  private readonly deltas: Int32Array | undefined

  /** Throws CORRUPT_MESSAGE. */
  constructor(view: RecordBatchView) {
    const { recordCount, position } = view
    this.view = view
    this.positions = new Int32Array(recordCount + 1)
    this.deltas = recordCount > view.lastOffsetDelta ? undefined : new Int32Array(recordCount)
    cursor.over(view.bytes, position + batchHeaderBytes, position + view.sizeBytes)
    for (let index = 0; index < recordCount; index++) {
      this.positions[index] = cursor.position
      const lengthBytes = cursor.int32()
      const start = cursor.skip(lengthBytes)
      if (this.deltas === undefined) continue
      cursor.position = start + 1
      cursor.int64()
      this.deltas[index] = cursor.int32()
      cursor.position = start + lengthBytes
    }
    this.positions[recordCount] = cursor.position
  }

  /** The index of the first record at or after the offset. */
  indexFrom(offset: number): number {
    const { deltas, view } = this
    const delta = offset - view.baseOffset
    if (deltas === undefined) return Math.max(0, Math.min(delta, view.recordCount))
    let [low, high] = [0, deltas.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      if (deltas[middle]! < delta) low = middle + 1
      else high = middle
    }
    return low
  }

  offsetAt(index: number): number {
    return this.view.baseOffset + (this.deltas?.[index] ?? index)
  }

  bytesAt(index: number): number {
    return this.positions[index + 1]! - this.positions[index]!
  }

  /** Returns a reader whose next record is the first at or after the offset. */
  readerFrom(offset: number): RecordReader {
    const index = this.indexFrom(offset)
    const missingCount = index === 0 ? 0 : this.offsetAt(index - 1) - this.view.baseOffset - (index - 1)
    return new SeekingReader().over(this.view).seek(this.positions[index]!, index, missingCount)
  }

  /** Returns the batch without the other records, as compaction would leave it. The spans must ascend. */
  cut(spans: readonly Span[]): Uint8Array {
    const { positions, view: batch } = this
    const count = spans.reduce((sum, [from, to]) => sum + to - from, 0)
    if (count === batch.recordCount) return bytesOf(batch)
    const bytes = new Uint8Array(
      spans.reduce((sum, [from, to]) => sum + positions[to]! - positions[from]!, batchHeaderBytes),
    )
    bytes.set(batch.bytes.subarray(batch.position, batch.position + batchHeaderBytes))
    let end = batchHeaderBytes
    for (const [from, to] of spans) {
      bytes.set(batch.bytes.subarray(positions[from], positions[to]), end)
      end += positions[to]! - positions[from]!
    }
    const view = new DataView(bytes.buffer, bytes.byteOffset)
    view.setInt32(BatchLayout.lengthAt, end - batchPrefixBytes)
    view.setUint16(BatchLayout.attributesAt, batch.attributes & ~BatchAttribute.codecMask)
    view.setInt32(BatchLayout.recordCountAt, count)
    view.setUint32(BatchLayout.crcAt, crc32cOf(bytes, BatchLayout.attributesAt, end))
    return bytes
  }
}

export function bytesOf({ bytes, position, sizeBytes }: RecordBatchView): Uint8Array {
  return bytes.subarray(position, position + sizeBytes)
}

/** Throws or rejects with SEGMENT_DAMAGED, CORRUPT_MESSAGE or UNSUPPORTED_COMPRESSION_TYPE. */
export function openBatch(
  services: BaseServices,
  account: Account,
  batch: RecordBatchView,
): OpenBatch | Promise<OpenBatch> {
  const unpacked = openStoredBatch(batch, unpackingFor(services, account))
  if (unpacked === undefined) return new OpenBatch(batch)
  return unpacked.then(
    (records) => new OpenBatch(new RecordBatchView(withRecords(batch, 0, records))),
    (cause: StreamBusError) => {
      if (cause.name === 'UNSUPPORTED_COMPRESSION_TYPE') throw cause
      throw new StreamBusError('SEGMENT_DAMAGED', cause.message, { cause })
    },
  )
}
