/**
 * Applies what the feeder has found to a window, and moves its cursors.
 * Runs on: shard workers. Touches: one window.
 *
 * A scan of the log and one of the due index may be under way at once. Each delayed record must enter exactly once:
 * - The log scan admits records before the time cursor that it was given, and skips later ones. If the time cursor has
 *   since passed a skipped record, the result is dropped, and the scan is repeated.
 * - The due scan admits records below the log cursor that it was given. It stops at the earliest record that the log
 *   cursor has skipped since, which its index may not have had.
 */
import { hasDelays, topicConfigOf } from '#core/base/config/topic-config.js'
import { cursorsAt, type JobWindow } from './job-window.js'
import type { Locks } from './locks.js'
import { type FoundRange, isBefore, maxRangesPerStep, type ScanResult } from './messages.js'
import { never, type ShareGroup } from './share-group.js'
import type { ShareParts } from './share-parts.js'

export class ScanResults {
  private readonly parts: ShareParts
  private readonly locks: Locks

  constructor(parts: ShareParts, locks: Locks) {
    this.parts = parts
    this.locks = locks
  }

  started(group: ShareGroup, window: JobWindow, { offset }: ScanResult): void {
    window.cursors = cursorsAt(offset, window.cursors.serial)
    window.endOffset = offset
    group.changed(window)
  }

  /** `hadDelays`: the topic had the setting when the scan was ordered, so the feeder knew of it too. */
  ofLog(group: ShareGroup, window: JobWindow, result: ScanResult, hadDelays: boolean): void {
    const { cursors, feed } = window
    const { ranges, offset, logStartOffset, skippedCount, due } = result
    window.endOffset = Math.max(result.endOffset, offset)
    const isTruncated = offset < cursors.offset
    if (!this.expireOutside(group, window, logStartOffset, isTruncated ? offset : never)) return
    const isOvertaken = skippedCount > 0 && isBefore(due, cursors.due)
    if (offset === cursors.offset || isOvertaken || !this.fits(group, window, ranges)) return
    if (logStartOffset > cursors.offset && ranges.length === 0 && offset === logStartOffset) {
      this.locks.countExpired(group, window, { offset: cursors.offset, count: logStartOffset - cursors.offset })
    }
    for (const range of ranges) window.enter(range, this.parts.clock.nowMs)
    // No record lies between the floor and the log cursor yet, so there is no need to ask the index.
    if (cursors.floorOffset >= cursors.offset) feed.nextDueMs = never
    cursors.offset = offset
    cursors.floorOffset = hadDelays ? Math.min(cursors.floorOffset, offset) : offset
    cursors.delayedCount += skippedCount
    group.changed(window)
    if (skippedCount === 0) return
    feed.nextDueMs = Math.min(feed.nextDueMs, due.dueMs)
    if (window.skipped === undefined || isBefore(due, window.skipped)) window.skipped = due
  }

  ofDueIndex(group: ShareGroup, window: JobWindow, result: ScanResult): void {
    const { cursors, feed, skipped } = window
    const due = skipped !== undefined && isBefore(skipped, result.due) ? skipped : result.due
    const ranges = result.ranges.filter(({ timeMs: dueMs, offset }) => isBefore({ dueMs, offset }, due))
    // After a power cut, a topic without flush=commit may have lost what the index was asked about.
    if (!this.fits(group, window, ranges) || result.offset > cursors.offset) return
    for (const range of ranges)
      if (window.runAt(range.offset) === undefined) window.enter(range, this.parts.clock.nowMs)
    cursors.due = due
    cursors.delayedCount = Math.max(0, cursors.delayedCount - ranges.length)
    feed.nextDueMs = Math.min(result.nextDueMs < 0 ? never : result.nextDueMs, skipped?.dueMs ?? never)
    // The index has no more entries, so the rest were deleted from the log before they were due.
    if (feed.nextDueMs === never && cursors.delayedCount > 0) {
      group.totals.expired += cursors.delayedCount
      cursors.delayedCount = 0
    }
    group.changed(window)
  }

  /** Returns false if there was too much for one step. The next scan then goes on. */
  private expireOutside(group: ShareGroup, window: JobWindow, startOffset: number, endOffset: number): boolean {
    const { runs } = window
    let left = maxRangesPerStep
    for (let run = runs.last; run !== undefined && run.endOffset > endOffset; run = runs.last) {
      if (left-- === 0) return false
      this.locks.expire(group, window, run)
    }
    for (let run = runs.first; run !== undefined && run.offset < startOffset;) {
      const nextOffset = run.endOffset
      // A worker already has a locked job, and a dying one still gets a letter.
      if (run.state !== 'locked' && run.state !== 'dying') {
        if (left-- === 0) return false
        this.locks.expire(group, window, window.split(run, startOffset - run.offset))
      }
      run = runs.firstFrom(nextOffset)
    }
    window.tidy()
    return true
  }

  /** The space that a scan was given may be gone: it can wait for half a minute, and many may end at once. */
  private fits(group: ShareGroup, window: JobWindow, ranges: readonly FoundRange[]): boolean {
    const count = ranges.reduce((sum, range) => sum + range.count, 0)
    return count === 0 || window.openCount + count <= group.windowShare(this.parts.budget)
  }

  /**
   * The due index keeps the entries of thinned records. So the time cursor of a window that has read nothing begins
   * after them, and the log cursor admits the earlier records that are left. No scan of the log may be under way.
   */
  passThinned(group: ShareGroup, window: JobWindow): void {
    const { offset, floorOffset, due } = window.cursors
    if (offset < 0 || offset !== floorOffset || due.dueMs !== 0 || !this.hasDelays(window)) return
    const { retentionMs } = topicConfigOf(this.parts.topics.topicById(window.topicId)!.configs)
    const dueMs = Math.floor(this.parts.clock.nowMs) - retentionMs
    if (retentionMs < 0 || dueMs <= 0) return
    window.cursors.due = { dueMs, offset: 0 }
    group.changed(window)
  }

  hasDelays({ topicId }: JobWindow): boolean {
    return hasDelays(this.parts.topics.topicById(topicId)?.configs ?? {})
  }
}
