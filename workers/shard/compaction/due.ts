/**
 * Decides whether a partition is to be compacted, and how far.
 * Runs on: shard worker. Touches: segments (reads). `nowMs` is minus infinity while the clock isn't trusted.
 *
 *   |  clean: compacted before  |  dirty  |  younger than the minimum lag, or active  |
 */
import type { TopicConfig } from '#core/base/config/topic-config.js'
import type { Segment } from '../../shared/segmented-log/segment.js'
import type { Partition } from '../partition.js'
import { isHeld, isOldEnough, isThinned, isTimeToRepeat, needsSealingToThin } from './thinning.js'

export interface Backlog {
  /** Where a pass would end. */
  readonly endOffset: number
  readonly dirtyBytes: number
  readonly dirtyRatio: number
  readonly isDue: boolean
}

/** On a full disk, this much is worth a pass. A coordinator that writes on would otherwise cause one at every check. */
export const rescueBytes = 1 << 20

export function isCompactable(config: TopicConfig): boolean {
  return config.isCompacted || config.kind === 'streams' || isThinned(config)
}

/** Deleting a large stream writes little, so the dirty ratio alone might never free its space. */
function maxLagMs({ kind, maxCompactionLagMs, segmentMs }: TopicConfig): number {
  return kind === 'streams' ? Math.min(maxCompactionLagMs, segmentMs) : maxCompactionLagMs
}

const bytesOf = (segments: readonly Readonly<Segment>[]): number =>
  segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)

export function backlogOf(partition: Partition, tombstoneLimit: number, nowMs: number, endLimit = Infinity): Backlog {
  const { config, log } = partition
  const { segments, checkpoint } = log.compaction
  const { cleanOffset, wantedOffset, tombstoneOffset } = checkpoint
  const count = segments.findIndex(
    (segment) => segment === segments.at(-1) || segment.endOffset > endLimit || !isReady(partition, segment, nowMs),
  )
  const taken = segments.slice(0, count)
  const dirty = taken.filter(({ endOffset }) => endOffset > cleanOffset)
  const dirtyBytes = bytesOf(dirty)
  const dirtyRatio = dirtyBytes / Math.max(1, bytesOf(taken))
  const backlog = { endOffset: segments[count]!.baseOffset, dirtyBytes, dirtyRatio }
  if (config.hasDelays) {
    if (!isHeld(partition, taken, nowMs)) return { ...backlog, dirtyBytes: 0, isDue: false }
    const isDirty = dirty.length > 0 && (wantedOffset > cleanOffset || dirtyRatio >= config.minDirtyRatio)
    return { ...backlog, isDue: isDirty || isTimeToRepeat(partition, nowMs) }
  }
  if (count > 0 && tombstoneOffset >= 0 && tombstoneOffset < tombstoneLimit) return { ...backlog, isDue: true }
  if (dirty[0] === undefined) return { ...backlog, isDue: false }
  const wasInterrupted = wantedOffset > cleanOffset
  const isDue = wasInterrupted || dirtyRatio >= config.minDirtyRatio || isOverdue(partition, dirty[0], nowMs)
  return { ...backlog, isDue }
}

function isReady(partition: Partition, segment: Readonly<Segment>, nowMs: number): boolean {
  const { config, log, lastStableOffset } = partition
  if (segment.endOffset <= log.compaction.checkpoint.cleanOffset) return true
  if (config.hasDelays) return segment.endOffset <= lastStableOffset && isOldEnough(partition, segment, nowMs)
  const { minCompactionLagMs } = config
  return (
    segment.endOffset <= lastStableOffset &&
    (minCompactionLagMs === 0 || segment.isOlderThan(nowMs - minCompactionLagMs + 1))
  )
}

function isOverdue({ config }: Partition, segment: Readonly<Segment>, nowMs: number): boolean {
  return maxLagMs(config) <= nowMs && nowMs - segment.startMs > maxLagMs(config)
}

/** Only sealed segments are compacted, and on a quiet broker records stay in the journal indefinitely. */
export function needsSettling(partition: Partition, nowMs: number): boolean {
  const { config, extents, log, isSettled, sizeBytes } = partition
  if (isSettled) return false
  if (log.endPosition + sizeBytes - log.sizeBytes > config.segmentBytes) return true
  // Records without a timestamp start to age only once they are in a segment.
  const timestamp = extents.maxTimestampAt(extents.settledCount)
  return timestamp < 0 || nowMs - timestamp > Math.min(config.segmentMs, maxLagMs(config))
}

/** An old active segment is sealed without waiting for the next record, if that makes a pass due. */
export function needsSealing(partition: Partition, nowMs: number): boolean {
  const { config, log } = partition
  const { segments, checkpoint } = log.compaction
  const active = segments.at(-1)!
  if (active.sizeBytes === 0) return false
  if (config.hasDelays) return needsSealingToThin(partition, nowMs)
  if (isOverdue(partition, active, nowMs)) return true
  if (nowMs - active.startMs <= config.segmentMs) return false
  const dirtyBytes = bytesOf(segments.filter(({ endOffset }) => endOffset > checkpoint.cleanOffset))
  return dirtyBytes / log.sizeBytes >= config.minDirtyRatio
}
