/**
 * Reads the records of a delivered batch, and skips unreadable ones if the program asks for that.
 * Runs on: main thread of clients, browsers. Touches: the bytes of the batch.
 *
 * An unreadable record is skipped alone if the record lengths add up to the end of the batch. Otherwise no later record
 * can be trusted, and the rest of the batch is skipped.
 */
import type { DeliveredBatch } from '#core/client/subscription.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type Decompress, maxRecordHeaders, RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'

/** The records that failed: those with offsets from `offset` to `lastOffset`. */
export interface FailedAt {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  /** Equal to `offset` if only one record failed. */
  readonly lastOffset: number
}

/** Decides what happens to records that can't be read. */
export type OnUnreadable = (error: StreamBusError, at: FailedAt) => 'stop' | 'skip'

/** How many unreadable records of a batch are skipped one by one. Beyond that, the rest of the batch is skipped. */
const maxSingleSteps = 100

/** `super.next` costs more per record. */
const nextRecord = RecordReader.prototype.next

export class BatchReader extends RecordReader {
  /** The records for which `next` last threw. The reader has already moved past them. */
  unreadable: FailedAt | undefined
  private readonly topic: string
  private readonly partition: number
  private readonly firstOffset: number
  private readonly lastOffset: number
  private readonly onError: OnUnreadable | undefined
  /** Set if no record of the batch can be read. */
  private failure: StreamBusError | undefined
  /** Record `foundIndex` begins at position `foundStart`. Both are found on demand, from the record lengths alone. */
  private foundIndex = 0
  private foundStart = 0
  private singleSteps = 0

  constructor(
    topic: string,
    partition: number,
    delivered: DeliveredBatch,
    decompress: Decompress,
    onError: OnUnreadable | undefined,
  ) {
    super()
    this.maxHeaders = maxRecordHeaders
    this.topic = topic
    this.partition = partition
    this.firstOffset = delivered.firstOffset
    this.lastOffset = delivered.lastOffset
    this.onError = onError
    try {
      if (delivered.error !== undefined) throw delivered.error
      this.over(new RecordBatchView(delivered.bytes, delivered.position), decompress)
      this.foundStart = this.cursor.position
    } catch (error) {
      this.failure = StreamBusError.from(error)
    }
  }

  /**
   * Moves to the next record at or after the batch's first offset. Throws for unreadable records unless `onError`
   * returns 'skip'. The next call continues after them.
   */
  override next(): boolean {
    for (;;) {
      try {
        while (nextRecord.call(this)) if (this.offset >= this.firstOffset) return true
        if (this.failure === undefined) return false
        throw this.failure
      } catch (error) {
        this.stepOver(error)
      }
    }
  }

  private stepOver(cause: unknown): void {
    const { topic, partition, firstOffset, baseOffset } = this
    const isWhole = this.failure !== undefined
    const offset = isWhole
      ? firstOffset
      : Math.max(firstOffset, Math.min(baseOffset + this.index + this.missingCount, this.lastOffset))
    const lastOffset = this.moveOn(isWhole)
    // The consumer started after these records, perhaps because they were skipped before.
    if (lastOffset < firstOffset) return
    const at = { topic, partition, offset, lastOffset }
    const error = unreadableError(StreamBusError.from(cause), at)
    this.unreadable = undefined
    const decision: unknown = this.onError?.(error, at)
    if (decision === 'skip') return
    if (typeof decision === 'object') {
      throw new StreamBusError('USAGE', "a consumer's onError must return 'skip' or 'stop', not a promise", {
        remedy: 'Use the onError of run().',
      })
    }
    this.unreadable = at
    throw error
  }

  /** Returns the last offset that it skipped. */
  private moveOn(isWhole: boolean): number {
    this.failure = undefined
    if (!isWhole && this.index < this.recordCount && this.singleSteps < maxSingleSteps) {
      const next = this.startAfter()
      if (next >= 0) {
        this.cursor.position = next
        return this.baseOffset + this.missingCount + this.index++
      }
    }
    this.cursor.position = this.cursor.end
    this.index = this.recordCount
    return this.lastOffset
  }

  /**
   * Returns the position of the record after the unreadable one, or -1 if the lengths don't add up to the end of the
   * batch.
   */
  private startAfter(): number {
    const { cursor } = this
    try {
      cursor.position = this.foundStart
      for (; this.foundIndex <= this.index; this.foundIndex++) cursor.skip(cursor.int32())
      this.foundStart = cursor.position
      if (this.singleSteps++ > 0) return this.foundStart
      for (let index = this.foundIndex; index < this.recordCount; index++) cursor.skip(cursor.int32())
      return cursor.position === cursor.end ? this.foundStart : -1
    } catch {
      return -1
    }
  }
}

function unreadableError(cause: StreamBusError, at: FailedAt): StreamBusError {
  const { topic, partition, offset, lastOffset } = at
  const what = offset === lastOffset ? `offset ${offset}` : `offsets ${offset} to ${lastOffset}`
  const install = cause.name === 'UNSUPPORTED_COMPRESSION_TYPE' ? `${cause.remedy} ` : ''
  const next = `{ ...consumer.positions(), ${partition}: ${lastOffset + 1} }`
  return new StreamBusError(cause.name, `${topic}-${partition} can't be read at ${what}: ${cause.message}`, {
    cause,
    retriable: false,
    remedy:
      `${install}To skip such records, give the consumer onError: () => 'skip'. ` +
      `To go on behind these, start a consumer from: { offsets: ${next} }.`,
  })
}
