/**
 * Finds the offset for a timestamp, using the time indexes of segments and a scan of the journal.
 * Runs on: shard worker. Touches: segments and their indexes (reads; rare requests only).
 * Segments hold nothing above the high watermark, except batches that were refused when a write failed, and no reply
 * reveals those. As in Kafka's ListOffsets, the result is the first record at or after the requested time.
 */
import { RecordBatchView } from '#core/storage/log/record-batch.js'
import { findInBatch, largestTime, type TimestampOffset } from '#core/storage/log/time-in-batch.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { archivedEnd, latestStable, localStart } from '#core/storage/transactions/committed-reads.js'
import { newerOf } from '../shared/segmented-log/timestamp-search.js'
import type { Partition } from './partition.js'
import type { ShardArchive } from './shard-archive.js'

export const latest = -1
const earliest = -2
const none: TimestampOffset = { offset: -1, timestamp: -1 }

/** Like `offsetForTime`, and includes the records that are only in the archive. */
export function offsetForTimeInTiers(
  partition: Partition,
  archive: ShardArchive,
  timestamp: number,
  fromOffset: number,
): TimestampOffset | 'pending' | 'failed' {
  const { logStartOffset, visibleStart, config } = partition
  if (timestamp === localStart || timestamp === archivedEnd) {
    const offset = timestamp === localStart ? Math.max(logStartOffset, visibleStart) : archive.archivedEnd(partition)
    return config.isTiered ? { offset, timestamp: -1 } : none
  }
  const from = Math.max(fromOffset, visibleStart)
  const isSearch = timestamp >= 0 || timestamp === largestTime
  if (!isSearch || from >= logStartOffset) return offsetForTime(partition, timestamp, from)
  const finding = archive.search(partition, timestamp, from)
  if (typeof finding === 'string') return finding
  if (finding.offset < 0) return offsetForTime(partition, timestamp, from)
  const archived = { offset: finding.offset, timestamp: finding.timestamp, isRough: true } as const
  const local = timestamp === largestTime ? offsetForTime(partition, timestamp, from) : none
  return local.timestamp > archived.timestamp ? local : archived
}

/** Skips the records below `fromOffset`. */
export function offsetForTime(partition: Partition, timestamp: number, fromOffset = 0): TimestampOffset {
  if (timestamp === latest) return { offset: partition.highWatermark, timestamp: -1 }
  if (timestamp === latestStable) return { offset: partition.lastStableOffset, timestamp: -1 }
  if (timestamp === earliest) return { offset: partition.visibleStart, timestamp: -1 }
  partition.extents.trimBelow(partition.ring.floorPosition)
  // The log's own start lags behind while deleted records are still being settled.
  const from = Math.max(fromOffset, partition.logStartOffset)
  if (timestamp === largestTime) return withLargestTime(partition, from)
  const found = partition.log.offsetForTimestamp(timestamp, from) ?? inRing(partition, timestamp, from) ?? none
  return found.offset < partition.highWatermark ? found : none
}

/** Returns the first unsettled record at or after `timestamp`. */
function inRing(partition: Partition, timestamp: number, from: number): TimestampOffset | undefined {
  const { extents, highWatermark } = partition
  for (let index = extents.settledCount; index < extents.count; index++) {
    if (extents.endOffsetAt(index) > highWatermark) return undefined
    if (extents.maxTimestampAt(index) < timestamp) continue
    const found = findInBatch(batchAt(partition, index), timestamp, from)
    if (found !== undefined) return found
  }
  return undefined
}

function withLargestTime(partition: Partition, from: number): TimestampOffset {
  const { extents, highWatermark } = partition
  let best = partition.log.largestTimestamp(from)
  if (best !== undefined && best.offset >= highWatermark) {
    const what = `the largest time of ${partition.name} is that of a record that was refused when a write failed`
    throw new StreamBusError('KAFKA_STORAGE_ERROR', `${what}; restart the broker when its disk is in order`)
  }
  for (let index = extents.settledCount; index < extents.count; index++) {
    if (extents.endOffsetAt(index) > highWatermark) break
    if (extents.maxTimestampAt(index) <= (best?.timestamp ?? -1)) continue
    best = newerOf(best, findInBatch(batchAt(partition, index), largestTime, from))
  }
  return best ?? none
}

function batchAt({ ring, extents }: Partition, index: number): RecordBatchView {
  return new RecordBatchView(ring.bytes, ring.indexOf(extents.positionAt(index)))
}
