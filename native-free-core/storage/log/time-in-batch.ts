/**
 * Finds a record by its time in one batch, as Kafka's ListOffsets means it.
 * Runs on: shards, front-end threads. Touches: the bytes it is given.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type Decompress, type RecordBatchView, RecordReader } from './record-batch.js'

export interface TimestampOffset {
  readonly offset: number
  readonly timestamp: number
  /**
   * The batch's records weren't read. The result is its first offset and largest timestamp, so a reader misses nothing.
   */
  readonly isRough?: true
}

/** A special timestamp that asks for the first record with the largest timestamp. */
export const largestTime = -3

/**
 * Returns the first record at or above `fromOffset` that isn't older than `timestamp`. The result is rough if the batch
 * can't be decompressed here or can't be read; releases before 0.5 accepted such batches.
 */
export function findInBatch(
  batch: RecordBatchView,
  timestamp: number,
  fromOffset: number,
  decompress?: Decompress,
): TimestampOffset | undefined {
  if (batch.lastOffset < fromOffset || batch.maxTimestamp < Math.max(timestamp, 0)) return undefined
  const whole = { offset: Math.max(batch.baseOffset, fromOffset), timestamp: batch.maxTimestamp }
  if (batch.codec !== 0 && decompress === undefined) return { ...whole, isRough: true }
  try {
    return findRecord(new RecordReader().over(batch, decompress), timestamp, fromOffset)
  } catch (error) {
    if (StreamBusError.is(error)) return { ...whole, isRough: true }
    throw error
  }
}

function findRecord(reader: RecordReader, timestamp: number, fromOffset: number): TimestampOffset | undefined {
  let [offset, foundMs] = [-1, Math.max(timestamp, 0) - 1]
  while (reader.next()) {
    if (reader.offset < fromOffset || reader.timestamp <= foundMs) continue
    offset = reader.offset
    foundMs = reader.timestamp
    if (timestamp !== largestTime) break
  }
  return offset < 0 ? undefined : { offset, timestamp: foundMs }
}
