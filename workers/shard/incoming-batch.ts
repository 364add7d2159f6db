/**
 * A batch on its way into a partition: where its bytes are, and what its header says.
 * Runs on: shard worker. Touches: nothing. One object is used for batch after batch, so nothing is allocated.
 */
import { readInt64 } from '#core/base/bytes/int64.js'
import { BatchAttribute, BatchLayout } from '#core/storage/log/record-batch.js'
import { type Marker, markerAt } from '#core/storage/transactions/marker.js'
import type { BatchFacts } from './batch-admission.js'

export class IncomingBatch implements BatchFacts {
  bytes = new Uint8Array(0)
  view = new DataView(this.bytes.buffer)
  /** The position of the batch's first byte. */
  at = 0
  lengthBytes = 0
  /** When its request entered the ring, on the clock that all threads share. 0 if its stages aren't timed. */
  enteredMs = 0
  recordCount = 0
  producerId = -1
  producerEpoch = -1
  baseSequence = -1
  minTimestamp = 0
  maxTimestamp = 0
  refusalDetail = -1
  isTransactional = false
  mayHaveAnySequence = false
  marker: Marker | undefined

  /** `view` must cover the same memory as `bytes`. */
  set(bytes: Uint8Array, view: DataView, at: number, lengthBytes: number, enteredMs = 0): this {
    this.bytes = bytes as typeof this.bytes
    this.view = view as typeof this.view
    this.at = at
    this.lengthBytes = lengthBytes
    this.enteredMs = enteredMs
    this.marker = undefined
    this.mayHaveAnySequence = false
    return this
  }

  /** For a client's batch, the transaction that its coordinator has confirmed, or -1. See transactional-writes.ts. */
  get serial(): number {
    return this.isTransactional ? this.view.getInt32(this.at + BatchLayout.leaderEpochAt) : -1
  }

  /** Call it only for a batch that is known to have a whole header. */
  get sequenceMark(): number {
    return this.view.getInt32(this.at + BatchLayout.leaderEpochAt)
  }

  /** Reads the header without checking it. Use it only for a batch that is valid, or that a broker wrote. */
  readHeader(): void {
    const { view, at } = this
    this.recordCount = view.getInt32(at + BatchLayout.lastOffsetDeltaAt) + 1
    this.producerId = readInt64(view, at + BatchLayout.producerIdAt)
    this.producerEpoch = view.getInt16(at + BatchLayout.producerEpochAt)
    this.baseSequence = view.getInt32(at + BatchLayout.baseSequenceAt)
    this.isTransactional = (view.getUint16(at + BatchLayout.attributesAt) & BatchAttribute.transactional) !== 0
    this.marker = markerAt(view, at)
    this.minTimestamp = readInt64(view, at + BatchLayout.baseTimestampAt)
    this.maxTimestamp = readInt64(view, at + BatchLayout.maxTimestampAt)
  }
}
