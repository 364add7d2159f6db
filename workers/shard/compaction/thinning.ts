/**
 * Decides when a topic with delays is thinned. A job that is due in a year keeps its segment and all later ones from
 * expiring, so a pass removes the records in them that are older than retention.ms.
 * Runs on: shard worker. Touches: the times of files. `nowMs` is minus infinity while the clock isn't trusted.
 *
 *   |  clean: thinned before  |  dirty: written more than retention.ms ago  |  younger, or active  |
 */
import type { TopicConfig } from '#core/base/config/topic-config.js'
import type { Segment } from '../../shared/segmented-log/segment.js'
import type { Partition } from '../partition.js'

export function isThinned({ hasDelays, retentionMs }: TopicConfig): boolean {
  return hasDelays && retentionMs >= 0
}

/** A pass would be wasted on segments that retention deletes soon. */
export function isHeld({ config }: Partition, segments: readonly Readonly<Segment>[], nowMs: number): boolean {
  return Number.isFinite(nowMs) && segments.some(({ maxTimestamp }) => maxTimestamp > nowMs - config.retentionMs / 2)
}

/** Every record stays for retention.ms after it was written, whatever its timestamp. */
export function isOldEnough({ config }: Partition, segment: Readonly<Segment>, nowMs: number): boolean {
  return segment.writtenMs < nowMs - config.retentionMs
}

/** The jobs that a pass has kept expire later, even if nothing is written any more. */
export function isTimeToRepeat({ config, log }: Partition, nowMs: number): boolean {
  return nowMs - log.compaction.storedMs > Math.max(config.retentionMs, config.segmentMs)
}

export function needsSealingToThin(partition: Partition, nowMs: number): boolean {
  const { config, log } = partition
  const { segments } = log.compaction
  if (nowMs - segments.at(-1)!.fileCreatedMs <= config.segmentMs) return false
  return isHeld(partition, segments, nowMs)
}
