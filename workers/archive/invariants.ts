/**
 * The archive's invariants. Each is asserted just before a step that can't be undone, and none calls the code that
 * chose the step. They hold whatever a store or another cluster does, so a failure is always our own mistake.
 * Runs on: the archive worker. Touches: nothing.
 */
import { type Catalog, numberOf, type PartitionEntry, type PointHead } from '#core/archive/catalog.js'
import type { PartitionResult } from '#core/archive/next-catalog.js'
import { AssertionError, assert } from '#core/base/errors/assert.js'
import type { ArchivePlan, RegionImage } from '#core/cluster/metadata/archive-image.js'
import type { Cut } from '#core/threads/mailbox/archive-messages.js'
import type { ArchiveHost } from './host.js'

/** Runs assertions. A failure is reported before it is thrown, because the archive's loops catch errors and retry. */
export function checkInvariants(host: ArchiveHost, assertions: () => void): void {
  try {
    assertions()
  } catch (error) {
    if (error instanceof AssertionError) host.reportBug(error)
    throw error
  }
}

/** Call it before a leader offers `after` for the point with this number. */
export function assertUpload(before: PartitionEntry, after: PartitionEntry, cut: Cut, number: number): void {
  // Only synced records are uploaded, because others may be lost and their offsets used again.
  assert(after.end <= Math.max(before.end, cut.start, cut.end), 'an upload ends within the synced records')
  // Readers take all that a chunk holds as committed.
  const decidedEnd = Math.max(before.chunkedEnd, after.start, cut.stable)
  assert(after.chunkedEnd <= decidedEnd, 'chunks end at or below the last stable offset')
  // A diverged log has other records at archived offsets.
  assert(before.state !== 'diverged' || after.end === before.end, 'a diverged partition gains no records')
  // The end moves back only for `backup reset`, or if this point replaces the rows.
  const beginsAgain = before.state === 'reset' || after.rewritten?.number === number
  assert(after.end >= before.end || beginsAgain, "a partition's archived end never moves back")
  // A restore stops at a hole. One that the stored entry had already is not this upload's mistake.
  assert(!hasHole(after) || hasHole(before), "a partition's rows cover all offsets from its start to its end")
}

function hasHole({ start, end, pages, chunks, tail }: PartitionEntry): boolean {
  let offset = start
  for (const rows of [pages, chunks, tail]) {
    for (const { baseOffset, endOffset } of rows) {
      if (baseOffset > offset) return true
      offset = Math.max(offset, endOffset)
    }
  }
  return offset < end
}

/** Call it before `head` is noted. The sweep may then delete all that is below its horizon. */
export function assertHorizon(parent: PointHead, head: PointHead, { region, restore }: ArchivePlan): void {
  // The points below the horizon may be gone already.
  assert(head.horizon >= parent.horizon, 'the horizon never moves back')
  if (head.horizon === parent.horizon) return
  // There is always a whole point to restore. A standby relies on its staged point instead.
  assert(region?.role === 'standby' || head.horizon <= head.lastWhole, 'the newest whole point is kept')
  // A restore reads its point until it ends.
  const isOwnRestore = restore?.point.archiveId === head.archiveId
  assert(!isOwnRestore || head.horizon <= restore.point.number, 'the point of a running restore is kept')
}

/** Returns a check for each object that a sweep from this point is about to delete. */
export function garbageCheckOf({ head, topics }: Catalog): (name: string) => void {
  const named = new Set(Object.values(head.tables ?? {}).map(({ name }) => name))
  for (const { partitions } of topics.values()) {
    for (const { pages, chunks, tail } of partitions) {
      for (const rows of [pages, chunks, tail]) for (const { name } of rows) named.add(name)
    }
  }
  return (name) => {
    // The marks come from the stored documents, and these names from the catalog in memory.
    assert(!named.has(name), 'the sweep deletes nothing that the newest point names')
    // A later number may belong to an upload that is under way.
    assert(numberOf(name) < head.horizon, 'the sweep deletes only objects that are numbered below the horizon')
  }
}

/** Call it before `head` is noted. `results` are what the leaders have reported for it. */
export function assertLastPoint({ region, isWhole }: PointHead, results: readonly PartitionResult[]): void {
  if (region.isLast !== true) return
  // The other region takes over from this point without a leap, so it must have every acknowledged record.
  const hasAll = isWhole && results.every(({ isClosed, isShort }) => isClosed && !isShort)
  assert(region.role === 'fenced' && hasAll, 'the last point of a switch has all records of closed partitions')
}

/** Call it before the metadata is asked to replace the region `before`. */
export function assertRegionChange(before: RegionImage, after: RegionImage): void {
  if (before.role !== 'standby' || after.role !== 'primary') return
  // Of two primaries, the one with the lower term fences itself.
  assert(after.term > before.term, "a region's term rises when it is promoted")
  // Between two staged points, a standby may have only a part of a transaction.
  assert(before.change === 'promote' && before.staged !== undefined, 'a standby is promoted from a staged point')
  // Unless the other region has handed over, it learns only from the claim that it must stop.
  assert(after.fork?.isLossy === false || before.isForced === true, 'a forced promotion begins with its claim')
}
