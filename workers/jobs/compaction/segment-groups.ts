/**
 * Decides which segments are rewritten, and which neighbours become one.
 * Runs on: job workers. Touches: nothing.
 */
import type { TopicConfig } from '#core/base/config/topic-config.js'
import type { CountedSegment } from './dead-records.js'

/** Each segment of a group stays open until the swap, and the shard removes all their files in one turn. */
const maxSegments = 32
/** The size after compaction is only an estimate, and a segment can't exceed 2 GiB. */
const maxSourceBytes = 2 ** 30
const maxOffsets = 2 ** 31

const isChanged = ({ deadCount, hasLeftovers }: CountedSegment): boolean => deadCount > 0 || hasLeftovers

export const liveBytesOf = ({ sizeBytes, deadCount, recordCount }: CountedSegment): number =>
  sizeBytes * (1 - deadCount / Math.max(1, recordCount))

/** Returns the groups in offset order. Merging takes at most half of the disk's `roomBytes`. */
export function groupsOf(
  segments: readonly CountedSegment[],
  config: TopicConfig,
  roomBytes: number,
): CountedSegment[][] {
  const maxLiveBytes = Math.min(config.segmentBytes, roomBytes / 2)
  const groups: CountedSegment[][] = []
  for (const segment of segments) {
    const last = groups.at(-1)
    if (last !== undefined && canMerge([...last, segment], config, maxLiveBytes)) last.push(segment)
    else groups.push([segment])
  }
  return groups.filter((group) => group.length > 1 || group.some(isChanged))
}

function canMerge(group: readonly CountedSegment[], config: TopicConfig, maxLiveBytes: number): boolean {
  const sum = (of: (segment: CountedSegment) => number) => group.reduce((total, segment) => total + of(segment), 0)
  const [first, last] = [group[0]!, group.at(-1)!]
  if (group.length > maxSegments || last.endOffset - first.baseOffset > maxOffsets) return false
  if (sum(liveBytesOf) > maxLiveBytes || sum(({ sizeBytes }) => sizeBytes) > maxSourceBytes) return false
  const isWorthIt = group.every((segment) => isChanged(segment) || segment.sizeBytes <= config.segmentBytes / 4)
  return isWorthIt && periodOf(first, config) === periodOf(last, config)
}

/**
 * A segment expires with its newest record, so old records that kept being merged with newer ones would never expire.
 * Thinning removes them one by one.
 */
function periodOf({ maxTimestamp, writtenMs }: CountedSegment, { retentionMs, hasDelays }: TopicConfig): number {
  if (hasDelays || retentionMs < 0) return 0
  return Math.floor(Math.max(maxTimestamp, writtenMs) / Math.max(1, retentionMs / 8))
}
