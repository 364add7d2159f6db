/**
 * Retention: which whole segments are too old or too many, and how segments below the log start are deleted.
 * Runs on: the shard that owns the partition. Touches: the files of deleted segments.
 *
 * The shard moves the log start to `retentionStart`, as DeleteRecords does, and deletes files once a recovery point on
 * disk names that start.
 */
import { segmentFileName } from '#core/storage/log/index-format.js'
import type { TopicConfig } from '#core/base/config/topic-config.js'
import { type DurablePoint, isSealedAt } from './durable-point.js'
import type { Segment } from './segment.js'
import type { SegmentList } from './segment-list.js'

/** The suffix of files that the next open deletes if a crash leaves them behind. */
export const deletedSuffix = '.deleted'

export function isExpired(segment: Segment, { retentionMs }: Pick<TopicConfig, 'retentionMs'>, nowMs: number): boolean {
  return retentionMs >= 0 && segment.isOlderThan(nowMs - retentionMs)
}

export interface RetentionLimits {
  readonly config: Pick<TopicConfig, 'retentionMs' | 'retentionBytes'>
  readonly logStartOffset: number
  /** Nothing above it is deleted. */
  readonly endLimit: number
  readonly durable: DurablePoint
  readonly nowMs: number
}

/**
 * Returns the log start that retention calls for. It skips whole, deletable segments, oldest first, that are older than
 * retention.ms or exceed retention.bytes.
 */
export function retentionStart(segments: SegmentList, limits: RetentionLimits): number {
  const { config, durable, endLimit, nowMs } = limits
  let excessBytes = config.retentionBytes < 0 ? -1 : segments.sizeBytes - config.retentionBytes
  let start = limits.logStartOffset
  for (const [index, segment] of segments.all.entries()) {
    const isDue = segment.endOffset <= start || excessBytes >= segment.sizeBytes || isExpired(segment, config, nowMs)
    if (!isDue || !isDeletable(segments, index, durable) || segment.endOffset > endLimit) break
    excessBytes -= segment.sizeBytes
    start = Math.max(start, segment.endOffset)
  }
  return start
}

/** Whether the oldest segment lies below `offset` and may be deleted. */
export function hasSegmentBelow(segments: SegmentList, offset: number, durable: DurablePoint): boolean {
  return segments.all[0]!.endOffset <= offset && isDeletable(segments, 0, durable)
}

/**
 * Only a sealed and synced segment may be deleted, because the journal still holds the rest, and recovery would look
 * for it in this segment. The next segment must survive a power cut that brings this one back, because its name marks
 * where this one ends.
 */
function isDeletable(segments: SegmentList, index: number, durable: DurablePoint): boolean {
  const next = segments.all[index + 1]
  return next !== undefined && isSealedAt(durable, next.baseOffset)
}

/**
 * Deletes the oldest segment: renames its files, waits until the folder is synced, then removes them. A crash in
 * between leaves names that an open clears away.
 */
export function deleteFirstSegment(segments: SegmentList): Segment {
  const { disk, folder, syncs } = segments
  const segment = segments.takeFirst()
  const snapshotPath = `${folder}/${segmentFileName(segment.baseOffset, 'snapshot')}`
  const renamed: string[] = []
  for (const path of [segment.path, segment.indexPath, segment.timeIndexPath, snapshotPath]) {
    syncs.delete(path)
    if (!disk.exists(path)) continue
    disk.rename(path, path + deletedSuffix)
    renamed.push(path + deletedSuffix)
  }
  syncs.mark(folder, 'folder', () => {
    for (const path of renamed) if (disk.exists(path)) disk.remove(path)
  })
  return segment
}
