/**
 * The job's side of one pass over a partition: finds the dead records, then stages segments without them.
 * Runs on: job workers. Touches: segments (reads), temporary files.
 *
 * Segments are replaced oldest first, and a record is removed only in favour of a later one that stays. So wherever the
 * pass stops, the log has the latest record of every key.
 *
 * Where the disk is short of room, the pass sorts a few segments at a time, and leaves out those that it can't write.
 * It then fails at its end, so that no checkpoint counts on it: tombstones and markers expire only after a whole pass.
 *
 * Aborted batches are removed, and committed ones become ordinary batches. A marker then matters only to a replica that
 * still has the original transaction, so it expires like a tombstone.
 */
import { assert } from '#core/base/errors/assert.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { RecordBatchView } from '#core/storage/log/record-batch.js'
import type { CompactionPlan, CompactionResult, StagedSegment } from '#core/threads/mailbox/compaction-messages.js'
import type { Disk } from '../../shared/disk.js'
import { BatchFilter, emptied } from './batch-filter.js'
import { type CountedSegment, findDeadRecords } from './dead-records.js'
import { groupsOf, liveBytesOf } from './segment-groups.js'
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
    for (let left = plan.segments; left.length > 0; space.clear()) {
      const { segments, offsets, tombstoneOffset } = yield* findDeadRecords(space, left)
      const filter = new BatchFilter(offsets, plan.config.maxMessageBytes)
      const hasAll = yield* replaceAll(space, segments, filter)
      if (hasAll && segments.length === plan.segments.length) {
        const uniqueOffset = Math.min(segments.at(-1)!.endOffset, filter.stuckOffset)
        return { uniqueOffset, tombstoneOffset, removedRecords: filter.removedRecords }
      }
      left = left.slice(segments.length)
    }
    throw space.lackOfRoom()
  } finally {
    space.clear()
  }
}

/** Returns false if a segment was left out for lack of room. */
function* replaceAll(
  space: Workspace,
  segments: readonly CountedSegment[],
  filter: BatchFilter,
): Generator<number | StagedSegment, boolean, boolean> {
  const outcomes = new AbortedBatches(space.disk, space.plan)
  let hasAll = true
  for (const group of groupsOf(segments, space.plan.config, space.roomBytes)) {
    const fits = group.reduce((sum, segment) => sum + liveBytesOf(segment), 0) <= space.roomBytes
    const staged = fits ? yield* rewrite(space, group, filter, outcomes) : undefined
    if (staged === undefined) {
      hasAll = false
      filter.skipTo(group.at(-1)!.endOffset)
    } else if (!(yield staged)) throw new Error('the shard has cancelled the pass')
    // Close only after the swap, because the last thread to close a removed file waits while its blocks are freed.
    space.closeSources()
  }
  return hasAll
}

/** A segment's largest timestamp should come from a record, if it has one. */
function timeOfEmpty(batch: RecordBatchView, { maxTimestamp }: SegmentStage, endOffset: number): number {
  if (maxTimestamp > 0) return maxTimestamp
  return batch.lastOffset + 1 === endOffset ? batch.maxTimestamp : Math.min(0, batch.maxTimestamp)
}

/** Returns undefined if the disk has no room for the result. */
function* rewrite(
  space: Workspace,
  group: readonly CountedSegment[],
  filter: BatchFilter,
  outcomes: AbortedBatches,
): Work<StagedSegment | undefined> {
  const { endOffset } = group.at(-1)!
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
        else if (space.mustStay(batch, endOffset)) stage.add(emptied(batch, timeOfEmpty(batch, stage, endOffset)))
        yield filter.handledBytes + (left?.sizeBytes ?? 0)
      }
    }
    const staged = stage.finish(Math.max(...group.map(({ writtenMs }) => writtenMs)))
    assert(staged.endOffset === endOffset, 'a compacted segment ends before the next one begins')
    return staged
  } catch (error) {
    if (!StreamBusError.is(error) || error.name !== 'DISK_RESERVE_REACHED') throw error
    stage.discard()
    return undefined
  } finally {
    stage.close()
  }
}
