/**
 * Finds when a consumer's first unread record was produced. Its lag in seconds counts from that time.
 * Runs on: shard worker. Touches: the journal's memory; the time index of a segment, reading.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { BatchAttribute, RecordBatchView } from '#core/storage/log/record-batch.js'
import type { Partition } from './partition.js'

/**
 * `offset` is the next offset to read. Returns -1 if there is no such record, it has no timestamp, only a future due
 * time is known, or the disk read fails.
 */
export function timeOfUnread(partition: Partition, offset: number, nowMs: number): number {
  // Batches that only fill a gap have the time 0.
  const timeMs = timeAt(partition, offset)
  const isDueTime = partition.config.hasDelays && timeMs > nowMs
  return timeMs > 0 && !isDueTime ? timeMs : -1
}

function timeAt(partition: Partition, offset: number): number {
  const { extents, ring, highWatermark, logStartOffset, log } = partition
  if (offset >= highWatermark) return -1
  const next = Math.max(offset, logStartOffset)
  extents.trimBelow(ring.floorPosition)
  const extent = extents.find(next)
  if (extent >= 0) {
    // For an offset inside a batch, the batch's last timestamp is closer than its first.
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
