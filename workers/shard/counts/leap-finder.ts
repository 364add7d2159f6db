/**
 * Finds the long gaps of a partition, such as a restore's leap, without reading its records. Two neighbours in an
 * offset index lie far apart only around a leap or a very large batch.
 * Runs on: shard worker. Touches: the journal's memory; segments and their offset indexes, reading.
 */
import { longLeap, markerLeap } from '#core/archive/record-counts.js'
import { offsetEntryBytes, relativeOffsetAt } from '#core/storage/log/index-format.js'
import type { Segment } from '../../shared/segmented-log/segment.js'
import type { Partition } from '../partition.js'
import { type Budget, readCost, segmentsOf, unlessDamaged, walk } from './header-walk.js'

/** With more, as after a migration of a compacted topic, the first ones are kept. */
const maxLeaps = 256
/** No batch has so many records. */
const certainLeap = 1_000_000
/** A few KiB of batches lie between two entries of an index. */
const stretchBudgetBytes = 8 * readCost
const page = new Uint8Array(readCost)
const view = new DataView(page.buffer)

type MinOffsets = typeof markerLeap | typeof certainLeap

interface Progress {
  /** The next entry of the index. */
  entry: number
  /** The segment is searched below this offset. */
  offset: number
}

export class LeapFinder {
  /** The offsets of the leaps that were appended since the partition was opened. */
  appendedOffsets = 0
  private readonly partition: Partition
  /** The ends of the leaps, by their starts. */
  private readonly leaps = new Map<number, number>()
  /** By the least leap that a search looks for, and by segment. */
  private readonly searched = {
    [markerLeap]: new WeakMap<object, Progress>(),
    [certainLeap]: new WeakMap<object, Progress>(),
  }
  /** The journal's memory is searched below this offset. */
  private memoryOffset = 0
  /** The end of the gap with which the local log begins. A restore leaves one for records that stay in the archive. */
  private fillerEnd = 0

  constructor(partition: Partition) {
    this.partition = partition
  }

  /** How many offsets of the range belong to leaps, as far as the budget allows to find them. */
  offsetsIn(fromOffset: number, endOffset: number, budget: Budget): number {
    this.searchMemory()
    for (const segment of segmentsOf(this.partition)) {
      if (segment.endOffset <= fromOffset || segment.baseOffset >= endOffset) continue
      // A long leap would make nonsense of the count, so its search doesn't wait for a budget.
      const search = (minOffsets: MinOffsets, own: Budget): void =>
        unlessDamaged(() => this.searchSegment(segment, minOffsets, own), undefined)
      if (segment.endOffset - segment.baseOffset >= longLeap) search(certainLeap, { bytes: Number.POSITIVE_INFINITY })
      if (budget.bytes > 0) search(markerLeap, budget)
    }
    let sum = 0
    for (const [start, end] of this.leaps) {
      if (end <= this.partition.visibleStart) this.leaps.delete(start)
      const emptyFrom = start < this.fillerEnd ? Math.max(start, this.partition.logStartOffset) : start
      sum += Math.max(0, Math.min(end, endOffset) - Math.max(emptyFrom, fromOffset))
    }
    return sum
  }

  searchMemory(): void {
    const { extents, ring, highWatermark } = this.partition
    extents.trimBelow(ring.floorPosition)
    if (this.memoryOffset >= highWatermark) return
    for (let index = Math.max(0, extents.find(this.memoryOffset)); index < extents.count; index++) {
      const [start, end] = [extents.baseOffsetAt(index), extents.endOffsetAt(index)]
      if (end > highWatermark) break
      if (end - start >= markerLeap) this.appendedOffsets += this.searchStretch(start, end, { bytes: readCost })
    }
    this.memoryOffset = highWatermark
  }

  private searchSegment(segment: Readonly<Segment>, minOffsets: MinOffsets, budget: Budget): void {
    const progress = this.searched[minOffsets].get(segment) ?? { entry: 0, offset: segment.baseOffset }
    this.searched[minOffsets].set(segment, progress)
    const passTo = (offset: number): void => {
      if (offset - progress.offset >= minOffsets) this.searchStretch(progress.offset, offset, budget)
      progress.offset = Math.max(progress.offset, offset)
    }
    while (segment.endOffset - progress.offset >= minOffsets && budget.bytes > 0) {
      budget.bytes -= readCost
      const count = readEntries(segment, progress.entry)
      for (let index = 0; index < count && budget.bytes > 0; index++, progress.entry++) {
        passTo(Math.min(segment.endOffset, segment.baseOffset + relativeOffsetAt(view, index) + 1))
      }
      if (count === 0) passTo(segment.endOffset)
    }
  }

  /** Returns how many offsets its leaps have. It always finishes the stretch, even if that overdraws the budget. */
  private searchStretch(fromOffset: number, endOffset: number, budget: Budget): number {
    const own = { bytes: stretchBudgetBytes }
    let [offset, sum] = [fromOffset, 0]
    const note = (start: number, end: number): void => {
      if (start < end && start <= Math.max(this.fillerEnd, this.partition.logStartOffset))
        this.fillerEnd = Math.max(this.fillerEnd, end)
      if (end - start < markerLeap) return
      sum += end - start
      if (this.leaps.size < maxLeaps && !this.overlaps(start, end)) this.leaps.set(start, end)
    }
    walk(this.partition, fromOffset, endOffset, own, ({ baseOffset, lastOffset, recordCount }) => {
      note(offset, baseOffset)
      if (recordCount === 0) note(baseOffset, lastOffset + 1)
      offset = lastOffset + 1
      return true
    })
    budget.bytes -= stretchBudgetBytes - own.bytes
    return sum
  }

  /** Compaction can turn a known leap into a part of a longer gap. */
  private overlaps(start: number, end: number): boolean {
    return [...this.leaps].some(([otherStart, otherEnd]) => otherStart < end && start < otherEnd)
  }
}

/** Reads entries of the segment's offset index into `page`, and returns how many. */
function readEntries({ disk, indexPath }: Readonly<Segment>, firstEntry: number): number {
  if (!disk.exists(indexPath)) return 0
  const file = disk.open(indexPath, 'read')
  try {
    return Math.floor(disk.read(file, page, firstEntry * offsetEntryBytes) / offsetEntryBytes)
  } finally {
    disk.close(file)
  }
}
