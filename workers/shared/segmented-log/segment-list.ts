/**
 * The segments of one log, oldest first, and what must be synced when one is added or removed.
 * Runs on: the shard that owns the partition; recovery. Touches: the segments' files.
 */
import { assert } from '#core/base/errors/assert.js'
import type { SealedSegment } from '#core/threads/mailbox/compaction-messages.js'
import type { Disk } from '../disk.js'
import { type FoundBatch, findBatch } from './batch-finder.js'
import { Segment } from './segment.js'
import type { SegmentIndex } from './segment-index.js'
import type { SyncList } from './sync-list.js'

/** How many sealed segments' indexes stay in memory after a read. */
const loadedSealedIndexCount = 4

export class SegmentList {
  readonly disk: Disk
  readonly folder: string
  readonly syncs: SyncList
  /** Ascending, never empty once the log is open; the last one takes appends. */
  all: Segment[] = []
  private readonly loadedSealed: Segment[] = []
  private isFirstNameSynced = true

  constructor(disk: Disk, folder: string, syncs: SyncList) {
    this.disk = disk
    this.folder = folder
    this.syncs = syncs
  }

  get active(): Segment {
    return this.all[this.all.length - 1]!
  }

  get baseOffset(): number {
    return this.all[0]!.baseOffset
  }

  get endOffset(): number {
    return this.active.endOffset
  }

  get sizeBytes(): number {
    let total = 0
    for (const segment of this.all) total += segment.sizeBytes
    return total
  }

  // ---- finding

  /** The segment that holds `offset`, which is in the log. */
  holding(offset: number): Segment {
    let low = 0
    let high = this.all.length - 1
    while (low < high) {
      const middle = (low + high + 1) >> 1
      if (this.all[middle]!.baseOffset <= offset) low = middle
      else high = middle - 1
    }
    return this.all[low]!
  }

  /** The batch that holds `offset`, which is in `segment`. */
  findBatch(segment: Segment, offset: number): FoundBatch {
    const wanted = {
      fromPosition: this.indexesOf(segment).positionForOffset(offset - segment.baseOffset),
      start: 'listed' as const,
      offset,
      highWatermark: Number.POSITIVE_INFINITY,
    }
    return segment.withReader((read) => findBatch(this.disk, segment, read, wanted))
  }

  /** Keeps a few sealed segments' indexes in memory, the latest used last. */
  indexesOf(segment: Segment): SegmentIndex {
    if (segment !== this.active) {
      this.unlistIndexes(segment)
      this.loadedSealed.push(segment)
      if (this.loadedSealed.length > loadedSealedIndexCount) this.loadedSealed.shift()!.unloadIndexes()
    }
    return segment.indexes()
  }

  private unlistIndexes(segment: Segment): void {
    const known = this.loadedSealed.indexOf(segment)
    if (known >= 0) this.loadedSealed.splice(known, 1)
  }

  // ---- adding

  /** Adds an empty segment, which becomes the active one. */
  begin(baseOffset: number, nowMs: number): void {
    const segment = new Segment(this.disk, this.folder, baseOffset, nowMs).create()
    this.syncs.mark(segment.path, 'file')
    this.syncs.mark(this.folder, 'folder')
    this.all.push(segment)
  }

  /** Removes all segments and begins with an empty one. */
  restartAt(baseOffset: number, nowMs: number): void {
    this.deleteAfter(-1)
    this.begin(baseOffset, nowMs)
    this.markFirstName()
  }

  markFirstName(): void {
    this.isFirstNameSynced = false
    this.syncs.mark(this.folder, 'folder', () => {
      this.isFirstNameSynced = true
    })
  }

  /**
   * Syncs the first segment's name before a second segment is created. If a power cut lost only the first, the log
   * would seem to begin with the second.
   */
  syncFirstName(): void {
    if (this.isFirstNameSynced) return
    this.disk.syncFolder(this.folder)
    this.isFirstNameSynced = true
  }

  markIndexes(segment: Segment): void {
    for (const path of segment.indexes().paths) if (this.disk.exists(path)) this.syncs.mark(path, 'file')
    // The index files may be new.
    this.syncs.mark(this.folder, 'folder')
  }

  // ---- replacing

  /** The segments that cover exactly this range. */
  sealedBetween(baseOffset: number, endOffset: number): Segment[] {
    const found = this.all.slice(0, -1).filter((one) => one.baseOffset >= baseOffset && one.baseOffset < endOffset)
    assert(found[0]?.baseOffset === baseOffset && found.at(-1)!.endOffset === endOffset, 'a range cuts a segment')
    return found
  }

  /** Call it once one segment has replaced these adjacent ones in the folder. */
  replace(old: readonly Segment[], { baseOffset, endOffset, sizeBytes, maxTimestamp }: SealedSegment): void {
    const index = this.all.indexOf(old[0]!)
    assert(index >= 0, 'a segment was deleted while it was being replaced')
    const segment = new Segment(this.disk, this.folder, baseOffset, 0)
    this.all.splice(index, old.length, Object.assign(segment, { endOffset, sizeBytes, maxTimestamp }))
    for (const one of old) this.release(one)
  }

  private release(segment: Segment): void {
    this.unlistIndexes(segment)
    segment.unloadIndexes()
    segment.closeFile()
  }

  // ---- removing

  /** Takes the oldest segment out of the list; its files stay. */
  takeFirst(): Segment {
    const segment = this.all.shift()!
    this.release(segment)
    return segment
  }

  /** Deletes the files of the oldest segment at once. Use it only when nobody can be reading them. */
  deleteFirst(): void {
    this.deleteFiles(this.takeFirst())
  }

  /** Deletes the segments after the one at `index`, at once. Returns how many. */
  deleteAfter(index: number): number {
    const dropped = this.all.splice(index + 1)
    if (index >= 0) this.unlistIndexes(this.all[index]!)
    for (const segment of dropped) {
      this.release(segment)
      this.deleteFiles(segment)
    }
    return dropped.length
  }

  private deleteFiles(segment: Segment): void {
    for (const path of [segment.path, segment.indexPath, segment.timeIndexPath]) {
      this.syncs.delete(path)
      if (this.disk.exists(path)) this.disk.remove(path)
    }
    this.syncs.mark(this.folder, 'folder')
  }

  close(): void {
    for (const segment of this.all) {
      segment.unloadIndexes()
      segment.closeFile()
    }
  }
}
