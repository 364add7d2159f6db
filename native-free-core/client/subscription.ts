/**
 * A subscriber's state for one partition: where to resume after a reconnect, and how much credit the broker has.
 * Runs on: clients, browsers. Touches: the bytes it is given. Never: sockets, clocks.
 *
 * Credit: the broker may have delivered at most one window of unconsumed bytes. The client tops the credit up in steps
 * of half a window. The broker may allow a smaller window than the client asked for.
 *
 * Resume: a new subscription starts at the offset after the last record received. Batches that begin below it are
 * trimmed, so no record is duplicated or skipped.
 */
import type { DeliveryPush, SubscribeRequest, SubscribeResponse } from '#core/wire/protocol/codecs.generated.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import {
  BatchAttribute,
  batchHeaderBytes,
  BatchLayout,
  batchMagic,
  type BatchProblem,
  batchSizeBytes,
  RecordBatchView,
  validateBatch,
} from '#core/storage/log/record-batch.js'

export const latestOffset = -1
export const earliestOffset = -2

/** What a reader that has no compacted offset presents in its place. See frontend/reads/missed-deletions.ts. */
export const ReaderHistory = {
  /** It has read nothing before its offset. */
  none: -1,
  /** It may have read all before its offset, at any time. */
  unknown: -2,
  /** Likewise, but a group has committed the offset. */
  committed: -3,
} as const

/** A received record batch, or the part of it from `firstOffset` on. */
export interface DeliveredBatch {
  readonly bytes: Uint8Array
  /** The position of the batch in `bytes`. */
  readonly position: number
  readonly sizeBytes: number
  readonly firstOffset: number
  readonly lastOffset: number
  readonly maxTimestampMs: number
  /** Set if none of the batch's records can be read. */
  readonly error?: StreamBusError
}

export class Subscription {
  readonly subscriptionId: number
  private readonly wantedWindowBytes: number
  private windowBytes: number
  /** The next offset to read. It is `latestOffset` or `earliestOffset` until the real offset is known. */
  nextOffset: number
  highWatermark = -1
  logStartOffset = -1
  /** The one that the broker gave, or a ReaderHistory. */
  compactedOffset: number = ReaderHistory.none
  isActive = false
  /** The offset that the broker resolved "earliest" to. -1 if it wasn't asked to, or had no records yet. */
  private earliestStart = -1
  /** Delivered, not yet consumed. */
  private heldBytes = 0
  /** How many bytes the broker may still deliver, by its own count. Negative after a batch that exceeded the credit. */
  private creditBytes: number

  constructor(subscriptionId: number, startOffset: number, windowBytes: number) {
    this.subscriptionId = subscriptionId
    this.nextOffset = startOffset
    this.wantedWindowBytes = windowBytes
    this.windowBytes = windowBytes
    this.creditBytes = windowBytes
  }

  /** Returns the request that starts the subscription, or restarts it on a new connection. */
  request(partitionId: number, maxCreditBytes: number): SubscribeRequest {
    this.windowBytes = Math.min(this.wantedWindowBytes, maxCreditBytes)
    this.creditBytes = Math.max(1, this.windowBytes - this.heldBytes)
    const { subscriptionId, nextOffset: offset, creditBytes } = this
    return { subscriptionId, partitionId, offset, creditBytes }
  }

  started(response: SubscribeResponse): void {
    this.isActive = true
    // If the log is empty, the subscriber is owed every future record, so one that retention removes first counts as
    // missed.
    const begins = this.nextOffset === earliestOffset && response.offset < response.highWatermark
    this.earliestStart = begins ? response.offset : -1
    if (this.nextOffset < 0) this.nextOffset = response.offset
    this.highWatermark = response.highWatermark
    this.logStartOffset = response.logStartOffset
  }

  ended(): void {
    this.isActive = false
  }

  /**
   * Whether it started at the earliest offset and has received nothing yet. If that offset expires meanwhile, nothing
   * counts as missed.
   */
  get isAtEarliest(): boolean {
    return this.earliestStart >= 0 && this.nextOffset === this.earliestStart
  }

  /**
   * Validates a push and splits it into batches, dropping records that were already received. A damaged batch with
   * known offsets is returned with its error, so that the subscriber can skip it. Throws CORRUPT_MESSAGE.
   */
  delivered(push: DeliveryPush): DeliveredBatch[] {
    this.highWatermark = push.highWatermark
    const { batches: bytes } = push
    this.creditBytes -= bytes.length
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    const found: DeliveredBatch[] = []
    let position = 0
    while (position < bytes.length) {
      const problem = validateBatch(bytes, view, position, bytes.length - position)
      const error = problem === 'ok' ? undefined : damagedBatch(problem, this.nextOffset)
      if (error !== undefined && !hasKnownOffsets(view, position, bytes.length - position)) throw error
      const sizeBytes = batchSizeBytes(view, position)
      const batch = this.take(new RecordBatchView(bytes, position), sizeBytes, error)
      if (batch !== undefined) found.push(batch)
      position += sizeBytes
    }
    return found
  }

  private take(
    batch: RecordBatchView,
    sizeBytes: number,
    error: StreamBusError | undefined,
  ): DeliveredBatch | undefined {
    const { baseOffset, lastOffset } = batch
    const firstOffset = Math.max(baseOffset, this.nextOffset)
    if (lastOffset < firstOffset) return undefined
    this.nextOffset = lastOffset + 1
    const isControl = (batch.attributes & BatchAttribute.control) !== 0
    // Compaction may have removed all records of a batch.
    if (isControl || batch.recordCount === 0) return undefined
    this.heldBytes += sizeBytes
    const { bytes, position } = batch
    if (error !== undefined) return { bytes, position, sizeBytes, firstOffset, lastOffset, maxTimestampMs: -1, error }
    return { bytes, position, sizeBytes, firstOffset, lastOffset, maxTimestampMs: batch.maxTimestamp }
  }

  /** Records that the subscriber consumed `sizeBytes`. Returns the credit to grant now, or 0 if none is due yet. */
  consumed(sizeBytes: number): number {
    this.heldBytes -= sizeBytes
    return this.creditDue()
  }

  /** Returns the credit to grant now, or 0 if none is due yet. */
  creditDue(): number {
    const missingBytes = this.windowBytes - this.heldBytes - this.creditBytes
    if (!this.isActive || missingBytes * 2 < this.windowBytes) return 0
    this.creditBytes += missingBytes
    return missingBytes
  }
}

/** Omits the broker's description of each problem, so that web pages don't have to load them all. */
function damagedBatch(problem: BatchProblem, offset: number): StreamBusError {
  return new StreamBusError('CORRUPT_MESSAGE', `the batch expected at offset ${offset} fails its check: ${problem}`)
}

/**
 * Whether a damaged batch's header still gives its size and offsets. The record count and last offset delta must agree.
 */
function hasKnownOffsets(view: DataView, position: number, availableBytes: number): boolean {
  if (availableBytes < batchHeaderBytes || view.getInt8(position + BatchLayout.magicAt) !== batchMagic) return false
  const sizeBytes = batchSizeBytes(view, position)
  const lastDelta = view.getInt32(position + BatchLayout.lastOffsetDeltaAt)
  const isWhole = sizeBytes >= batchHeaderBytes && sizeBytes <= availableBytes
  return isWhole && lastDelta >= 0 && view.getInt32(position + BatchLayout.recordCountAt) - 1 === lastDelta
}

/** Returns the error for an offset that is not in the log, used when the subscriber didn't choose where to continue. */
export function outOfRangeError(topic: string, partition: number, offset: number, text: string): StreamBusError {
  return new StreamBusError('OFFSET_OUT_OF_RANGE', `offset ${offset} of ${topic}-${partition} can't be read: ${text}`)
}
