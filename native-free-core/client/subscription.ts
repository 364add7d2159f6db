/**
 * One partition as its subscriber sees it: where to go on after a reconnect, and how much credit the broker has.
 * Runs on: clients, browsers. Touches: the bytes it is given. Never: sockets, clocks.
 *
 * Credit: the broker may have delivered at most a window of bytes that were not consumed. What is missing of that is
 * granted in steps of half a window. The broker may allow a smaller window than the one wished for.
 *
 * Resume: a new subscription starts at the offset after the last record received. Batches that begin below it are
 * trimmed, so nothing comes twice and nothing is left out.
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

/** A record batch that came, or the part of it from `firstOffset` on. */
export interface DeliveredBatch {
  readonly bytes: Uint8Array
  /** Of the batch in `bytes`. */
  readonly position: number
  readonly sizeBytes: number
  readonly firstOffset: number
  readonly lastOffset: number
  readonly maxTimestampMs: number
  /** Why none of its records can be read; undefined: they may be. */
  readonly error?: StreamBusError
}

export class Subscription {
  readonly subscriptionId: number
  private readonly wantedWindowBytes: number
  private windowBytes: number
  /** The next offset wanted: a real one, or latest or earliest as long as nothing is known. */
  nextOffset: number
  highWatermark = -1
  logStartOffset = -1
  isActive = false
  /** What the broker took for the earliest offset; -1: it was not asked, or had no record yet. */
  private earliestStart = -1
  /** Delivered, not yet consumed. */
  private heldBytes = 0
  /** What the broker may still deliver, as it counts itself; negative after a batch that is larger. */
  private creditBytes: number

  constructor(subscriptionId: number, startOffset: number, windowBytes: number) {
    this.subscriptionId = subscriptionId
    this.nextOffset = startOffset
    this.wantedWindowBytes = windowBytes
    this.windowBytes = windowBytes
    this.creditBytes = windowBytes
  }

  /** The request that starts it, or starts it again on a new connection. */
  request(partitionId: number, maxCreditBytes: number): SubscribeRequest {
    this.windowBytes = Math.min(this.wantedWindowBytes, maxCreditBytes)
    this.creditBytes = Math.max(1, this.windowBytes - this.heldBytes)
    const { subscriptionId, nextOffset: offset, creditBytes } = this
    return { subscriptionId, partitionId, offset, creditBytes }
  }

  started(response: SubscribeResponse): void {
    this.isActive = true
    // Of an empty log the subscriber is owed every record that comes: one that retention takes first was missed.
    const begins = this.nextOffset === earliestOffset && response.offset < response.highWatermark
    this.earliestStart = begins ? response.offset : -1
    if (this.nextOffset < 0) this.nextOffset = response.offset
    this.highWatermark = response.highWatermark
    this.logStartOffset = response.logStartOffset
  }

  ended(): void {
    this.isActive = false
  }

  /** It begins at whatever is the earliest, and nothing came yet: when that is gone meanwhile, nothing was missed. */
  get isAtEarliest(): boolean {
    return this.earliestStart >= 0 && this.nextOffset === this.earliestStart
  }

  /**
   * Checks and splits what came; batches or parts of them that came before are left out. A damaged batch whose offsets
   * are known comes with its error, so that the subscriber can step over it. Throws CORRUPT_MESSAGE.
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
    // Compaction may have taken all records of a batch.
    if (isControl || batch.recordCount === 0) return undefined
    this.heldBytes += sizeBytes
    const { bytes, position } = batch
    if (error !== undefined) return { bytes, position, sizeBytes, firstOffset, lastOffset, maxTimestampMs: -1, error }
    return { bytes, position, sizeBytes, firstOffset, lastOffset, maxTimestampMs: batch.maxTimestamp }
  }

  /** The subscriber took `sizeBytes`. Returns how much credit to grant now; 0: none yet. */
  consumed(sizeBytes: number): number {
    this.heldBytes -= sizeBytes
    return this.creditDue()
  }

  /** Credit to grant now; 0: none yet. */
  creditDue(): number {
    const missingBytes = this.windowBytes - this.heldBytes - this.creditBytes
    if (!this.isActive || missingBytes * 2 < this.windowBytes) return 0
    this.creditBytes += missingBytes
    return missingBytes
  }
}

/** Without the sentence that the broker has for each problem: pages would load them all. */
function damagedBatch(problem: BatchProblem, offset: number): StreamBusError {
  return new StreamBusError('CORRUPT_MESSAGE', `the batch expected at offset ${offset} fails its check: ${problem}`)
}

/** Whether the header of a damaged batch still says where it ends, and which offsets it has: two fields must agree. */
function hasKnownOffsets(view: DataView, position: number, availableBytes: number): boolean {
  if (availableBytes < batchHeaderBytes || view.getInt8(position + BatchLayout.magicAt) !== batchMagic) return false
  const sizeBytes = batchSizeBytes(view, position)
  const lastDelta = view.getInt32(position + BatchLayout.lastOffsetDeltaAt)
  const isWhole = sizeBytes >= batchHeaderBytes && sizeBytes <= availableBytes
  return isWhole && lastDelta >= 0 && view.getInt32(position + BatchLayout.recordCountAt) - 1 === lastDelta
}

/** The offset is not in the log (any more): what to say when the subscriber did not choose where to go on. */
export function outOfRangeError(topic: string, partition: number, offset: number, text: string): StreamBusError {
  return new StreamBusError('OFFSET_OUT_OF_RANGE', `offset ${offset} of ${topic}-${partition} can't be read: ${text}`)
}
