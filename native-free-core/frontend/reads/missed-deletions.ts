/**
 * Decides whether compaction has removed a tombstone that a reader still needs.
 * Runs on: front-end threads. Touches: nothing.
 *
 * A reader needs a tombstone that is ahead of it, if it has read the value before. Tombstones below the partition's
 * `compactedOffset` have no values left, so a reader keeps the `compactedOffset` from when it began, and presents it
 * when it continues. That tells a new reader in the middle of the log from an old one, without a clock.
 */
import { withReason } from '#core/base/errors/error-reasons.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { keepsTombstonesForGroups } from '#core/base/config/topic-config.js'
import { ReaderHistory } from '#core/client/subscription.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { PartitionState } from '../shards/shard-queries.js'

export interface ReaderPlace {
  readonly partition: number
  readonly offset: number
  /** The one that the reader was given, or a ReaderHistory. */
  readonly compactedOffset: number
}

const remedy =
  'If you keep values by key, discard them and read again from the earliest offset. ' +
  "To let readers stay away longer, raise the topic's delete.retention.ms."

export function hasMissedDeletions(state: PartitionState, offset: number, compactedOffset: number): boolean {
  return offset > state.logStartOffset && Math.max(offset, compactedOffset) < state.removedOffset
}

/** Returns the compacted offset that the reader must keep from now on. Throws OFFSET_OUT_OF_RANGE. */
export function checkDeletions(topic: TopicImage, state: PartitionState, reader: ReaderPlace): number {
  const { partition, offset, compactedOffset } = reader
  const isHeld = compactedOffset === ReaderHistory.committed && keepsTombstonesForGroups(topic.configs)
  if (compactedOffset === ReaderHistory.none || isHeld || offset <= state.logStartOffset) return state.compactedOffset
  // This copy may still have values that the reader's previous copy had removed.
  const kept = Math.max(0, Math.min(compactedOffset, state.compactedOffset))
  if (!hasMissedDeletions(state, offset, kept)) return kept
  const message =
    `a reader at offset ${offset} of ${topic.name}-${partition} may have missed deletions, ` +
    `because compaction has removed tombstones below offset ${state.removedOffset}`
  throw withReason(new StreamBusError('OFFSET_OUT_OF_RANGE', message, { remedy }), { reason: 'DELETIONS_MISSED' })
}
