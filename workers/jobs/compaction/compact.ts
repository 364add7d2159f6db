/**
 * The job's side of one pass over a partition: finds the dead records, then stages segments without them.
 * Runs on: job workers. Touches: segments (reads), temporary files.
 *
 * Segments are replaced oldest first, and a record is removed only in favour of a later one that stays. So wherever the
 * pass stops, the log has the latest record of every key.
 *
 * Aborted batches are removed, and committed ones become ordinary batches. A marker then matters only to a replica that
 * still has the original transaction, so it expires like a tombstone.
 */
import { assert } from '#core/base/errors/assert.js'
import type { RecordBatchView } from '#core/storage/log/record-batch.js'
import type {
  CompactionPlan,
  CompactionResult,
  SourceSegment,
  StagedSegment,
} from '#core/threads/mailbox/compaction-messages.js'
import type { Disk } from '../../shared/disk.js'
import { BatchFilter, emptied } from './batch-filter.js'
import { findDeadRecords } from './dead-records.js'
import { groupsOf } from './segment-groups.js'
import { AbortedBatches } from './aborted-batches.js'
import { SegmentStage } from './segment-stage.js'
import { type Work, Workspace } from './workspace.js'

/**
 * Yields byte counts like any Work, and also staged segments. Resume it with whether the shard has swapped the segment
 * in.
 */
export type Compaction = Generator<number | StagedSegment, CompactionResult, boolean>

const sortMemoryBytes = 8 << 20

export function* compact(disk: Disk, plan: CompactionPlan, memoryBytes = sortMemoryBytes): Compaction {
  const space = new Workspace(disk, plan, memoryBytes)
  space.clear()
  try {
    const { segments, offsets, tombstoneOffset } = yield* findDeadRecords(space)
    const filter = new BatchFilter(offsets, plan.config.maxMessageBytes)
    const outcomes = new AbortedBatches(disk, plan)
    for (const group of groupsOf(segments, plan.config)) {
      const staged = yield* rewrite(space, group, filter, outcomes)
      if (!(yield staged)) throw new Error('the shard has cancelled the pass')
      // Close only after the swap, because the last thread to close a removed file waits while its blocks are freed.
      space.closeSources()
    }
    const uniqueOffset = Math.min(segments.at(-1)!.endOffset, filter.stuckOffset)
    return { uniqueOffset, tombstoneOffset, removedRecords: filter.removedRecords }
  } finally {
    space.clear()
  }
}

/**
 * A segment's largest timestamp should come from a record. But a segment without any timestamp would start ageing again
 * from this pass.
 */
function timeOfEmpty(batch: RecordBatchView, { maxTimestamp }: SegmentStage, endOffset: number): number {
  if (maxTimestamp > 0) return maxTimestamp
  return batch.lastOffset + 1 === endOffset ? batch.maxTimestamp : Math.min(0, batch.maxTimestamp)
}

function* rewrite(
  space: Workspace,
  group: readonly SourceSegment[],
  filter: BatchFilter,
  outcomes: AbortedBatches,
): Work<StagedSegment> {
  const { endOffset } = group.at(-1)!
  const writeMs = Math.max(...group.map(({ untimedWriteMs }) => untimedWriteMs))
  const stage = new SegmentStage(space, group[0]!.baseOffset)
  try {
    for (const segment of group) {
      for (const batch of space.batchesOf(segment)) {
        if (batch.isControl) {
          if (batch.baseOffset >= space.plan.tombstoneLimit || space.mustStay(batch, endOffset)) stage.add(batch)
          yield batch.sizeBytes
          continue
        }
        const isDead = outcomes.isAborted(batch) || space.isExpired(batch.maxTimestamp, segment)
        const left = isDead ? filter.drop(batch) : filter.filter(batch)
        if (left !== undefined) stage.add(left)
        // A segment ages by its file's modification time only if its first batch has no timestamp.
        else if (space.mustStay(batch, endOffset) || (writeMs >= 0 && stage.isEmpty)) {
          stage.add(emptied(batch, writeMs < 0 ? timeOfEmpty(batch, stage, endOffset) : -1))
        }
        yield filter.handledBytes + (left?.sizeBytes ?? 0)
      }
    }
    const staged = stage.finish(writeMs)
    assert(staged.endOffset === endOffset, 'a compacted segment ends before the next one begins')
    return staged
  } finally {
    stage.close()
  }
}
