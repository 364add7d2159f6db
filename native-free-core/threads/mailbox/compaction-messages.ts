/**
 * The messages between a shard and its compaction job, which go through main. A shard has one job at a time.
 * Runs on: shards, main, job workers. Touches: types only.
 *
 *   shard: compact -> (job: staged -> shard: swapped)* -> job: compacted or compactionFailed
 */
import type { TopicConfig } from '#core/base/config/topic-config.js'

export interface SealedSegment {
  readonly baseOffset: number
  readonly endOffset: number
  readonly sizeBytes: number
  readonly maxTimestamp: number
}

export interface SourceSegment extends SealedSegment {
  /** When its last record was written. */
  readonly writtenMs: number
}

export interface CompactionPlan {
  readonly partitionId: number
  readonly folder: string
  readonly config: TopicConfig
  /**
   * Starts with the log's first segment. They are agreed, synced and in no journal, and none is deleted while the job
   * runs.
   */
  readonly segments: readonly SourceSegment[]
  /** Tombstones below it may go. */
  readonly tombstoneLimit: number
  /** On a topic with delays, records from before this time go, and keys play no part. */
  readonly expiredMs: number
  /** The base offset of each known producer's last batch, and of its last marker. */
  readonly producerOffsets: readonly number[]
  /** Entries of the log's index of aborted transactions. Every transaction in the segments has ended. */
  readonly abortedCount: number
  /** What must stay free on the disk. */
  readonly reserveBytes: number
}

/** Synced files that can replace the segments of their range. */
export interface StagedSegment extends SealedSegment {
  /** Part of their names, and never used again. */
  readonly id: string
}

export interface CompactionResult {
  /** No record below it is replaced or deleted by another record below it. */
  readonly uniqueOffset: number
  /** The offset of the first tombstone or marker that has yet to expire, or -1 if there is none. */
  readonly tombstoneOffset: number
  readonly removedRecords: number
}

export type ToCompaction =
  | { readonly kind: 'compact'; readonly plan: CompactionPlan }
  /** If `isDone` is false, the shard refused the swap and the job must end. */
  | { readonly kind: 'swapped'; readonly isDone: boolean }

export type FromCompaction =
  | { readonly kind: 'staged'; readonly segment: StagedSegment }
  | { readonly kind: 'compacted'; readonly result: CompactionResult }
  | { readonly kind: 'compactionFailed'; readonly message: string }
