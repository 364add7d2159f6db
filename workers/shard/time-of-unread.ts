/**
 * When the first record was produced that a consumer has not read: what its lag in seconds counts from.
 * Runs on: shard worker. Touches: the journal's memory; the time index of a segment, reading.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { BatchAttribute, RecordBatchView } from '#core/storage/log/record-batch.js'
import type { Partition } from './partition.js'

/** `offset`: the next one to read. -1: there is no such record, it has no time, or the disk doesn't answer. */
export function timeOfUnread(partition: Partition, offset: number): number {
  // Batches that only fill a gap have the time 0.
  const timeMs = timeAt(partition, offset)
  return timeMs > 0 ? timeMs : -1
}

function timeAt(partition: Partition, offset: number): number {
  const { extents, ring, highWatermark, logStartOffset, log } = partition
  if (offset >= highWatermark) return -1
  const next = Math.max(offset, logStartOffset)
  extents.trimBelow(ring.floorPosition)
  const extent = extents.find(next)
  if (extent >= 0) {
    // Within a batch its last time is nearer than its first.
    const { baseOffset, attributes, baseTimestamp, maxTimestamp } = new RecordBatchView(
      ring.bytes,
      ring.indexOf(extents.positionAt(extent)),
    )
    const hasFirstTime = baseOffset === next && (attributes & BatchAttribute.logAppendTime) === 0 && baseTimestamp >= 0
    return hasFirstTime ? baseTimestamp : maxTimestamp
  }
  try {
    return log.timeAt(next)
  } catch (error) {
    if (StreamBusError.is(error)) return -1
    throw error
  }
}
