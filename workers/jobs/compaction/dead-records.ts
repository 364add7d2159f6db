/**
 * Finds the records that a pass removes: sorts all records by key, and then the dead ones by offset.
 * Runs on: job workers. Touches: segments (reads), temporary files.
 *
 * | topic     | a record is dead if                                                              |
 * |-----------|----------------------------------------------------------------------------------|
 * | compacted | a later record has its key                                                       |
 * | streams   | a later batch with its key ends the stream, or begins a new one                  |
 * | delays    | it is older than retention.ms; keys play no part                                 |
 * | keyed     | it is the last of its key, a tombstone, and below the plan's limit for those     |
 * | all       | its transaction is aborted, or it is a marker below the limit for tombstones     |
 */
import { type RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import type { SourceSegment } from '#core/threads/mailbox/compaction-messages.js'
import { keptFromOffset } from '#core/coordinators/streams/stream-record.js'
import {
  bufferOf,
  countBelow,
  type EntryCursor,
  isTombstone,
  markOf,
  nameOfKey,
  offsetOf,
} from '../../shared/key-runs/entry.js'
import type { MergedEntries } from '../../shared/key-runs/merge.js'
import { unpack } from '../../shared/unpack.js'
import { AbortedBatches } from './aborted-batches.js'
import { entriesPerStep, KeySorter, OffsetSorter, stepBytes } from './sorters.js'
import type { Work, Workspace } from './workspace.js'

export interface CountedSegment extends SourceSegment {
  recordCount: number
  deadCount: number
  /** Whether it has unneeded empty batches, or batches that are still marked as transactional. */
  hasLeftovers: boolean
}

export interface DeadRecords {
  readonly segments: readonly CountedSegment[]
  /** Ascending. */
  readonly offsets: EntryCursor
  /** The offset of the first tombstone or marker that this pass keeps, or -1 if there is none. */
  readonly tombstoneOffset: number
}

/** Takes the first of `segments`, and as many more as the disk has room to sort. */
export function* findDeadRecords(space: Workspace, segments: readonly SourceSegment[]): Work<DeadRecords> {
  const search = new Search(space)
  for (const segment of segments) {
    yield* search.read(segment)
    if (search.isCrowded) break
  }
  return yield* search.findDead()
}

class Search {
  private readonly segments: CountedSegment[] = []
  private readonly space: Workspace
  private readonly records = new RecordReader()
  private readonly keys: KeySorter
  private readonly outcomes: AbortedBatches
  private dead: OffsetSorter | undefined
  private markerOffset = -1
  /** For streams only: for each key, the offset below which its records are dead. */
  private readonly cuts: KeySorter | undefined

  constructor(space: Workspace) {
    const { plan, memoryBytes } = space
    this.space = space
    this.outcomes = new AbortedBatches(space.disk, plan)
    this.keys = new KeySorter(space, memoryBytes)
    this.cuts = plan.config.kind === 'streams' ? new KeySorter(space, memoryBytes / 4) : undefined
  }

  /** Merging the runs takes as much again as they have, and the next segment adds to them. */
  get isCrowded(): boolean {
    const { diskBytes } = this.keys
    return diskBytes > 0 && 2 * diskBytes > this.space.roomBytes
  }

  *read(source: SourceSegment): Work {
    const segment = { ...source, recordCount: 0, deadCount: 0, hasLeftovers: false }
    this.segments.push(segment)
    for (const batch of this.space.batchesOf(segment)) {
      segment.recordCount += batch.recordCount
      const isAborted = this.outcomes.isAborted(batch)
      if (isAborted) segment.deadCount += batch.recordCount
      if (batch.isControl) this.addMarker(batch, segment)
      if (isAborted || batch.isControl) yield batch.sizeBytes
      else if (batch.recordCount > 0 && this.space.plan.config.hasDelays) yield* this.addExpired(batch, segment)
      else if (batch.recordCount > 0) yield* this.addRecords(batch)
      else segment.hasLeftovers ||= !this.space.mustStay(batch, segment.endOffset)
      segment.hasLeftovers ||= batch.isTransactional && !batch.isControl
    }
    this.space.closeSources()
  }

  private addMarker(marker: RecordBatchView, segment: CountedSegment): void {
    if (this.space.mustStay(marker, segment.endOffset)) return
    if (marker.baseOffset < this.space.plan.tombstoneLimit) segment.deadCount++
    else if (this.markerOffset < 0) this.markerOffset = marker.baseOffset
  }

  private *addRecords(batch: RecordBatchView): Work {
    const { keys, cuts } = this
    const records = this.records.over(batch, unpack)
    const bytes = bufferOf(records.bytes)
    let name = ''
    while (records.next()) {
      // A record without a key was written before the topic became compacted, and nothing replaces it.
      if (records.keyStart < 0) continue
      name = nameOfKey(bytes, records.keyStart, records.keyEnd)
      if (keys.add(name, markOf(records.offset, records.valueStart < 0))) yield* keys.spill()
    }
    if (cuts !== undefined) {
      const cut = keptFromOffset(records.headers)
      if (cut >= batch.baseOffset && cut <= batch.lastOffset && cuts.add(name, cut)) yield* cuts.spill()
    }
    yield batch.codec === 0 ? batch.sizeBytes : bytes.length
  }

  private *addExpired(batch: RecordBatchView, segment: CountedSegment): Work {
    const { space } = this
    if (space.isExpired(batch.maxTimestamp, segment)) {
      segment.deadCount += batch.recordCount
      yield batch.sizeBytes
      return
    }
    const records = this.records.over(batch, unpack)
    while (records.next()) {
      // A record without a timestamp ages with its batch.
      if (records.timestamp < 0 || !space.isExpired(records.timestamp, segment)) continue
      segment.deadCount++
      if (this.deadOffsets.add(records.offset)) yield* this.deadOffsets.spill()
    }
    yield batch.codec === 0 ? batch.sizeBytes : records.bytes.length
  }

  private get deadOffsets(): OffsetSorter {
    return (this.dead ??= new OffsetSorter(this.space, this.space.memoryBytes / 2))
  }

  *findDead(): Work<DeadRecords> {
    const { segments, space } = this
    const dead = this.deadOffsets
    const entries = this.keys.sorted()
    const cutOf = this.cuts && lastMarks(this.cuts.sorted())
    let tombstoneOffset = this.markerOffset
    for (let count = 1; entries.next(); count++) {
      if (count % entriesPerStep === 0) yield stepBytes
      const { name, mark, isLatest } = entries
      const offset = offsetOf(mark)
      const isReplaced = cutOf === undefined ? !isLatest : offset < cutOf(name)
      const isFinal = isLatest && isTombstone(mark)
      if (isReplaced || (isFinal && offset < space.plan.tombstoneLimit)) {
        segments[countBelow(segments.length, (index) => segments[index]!.endOffset <= offset)]!.deadCount++
        if (dead.add(offset)) yield* dead.spill()
      } else if (isFinal && (tombstoneOffset < 0 || offset < tombstoneOffset)) tombstoneOffset = offset
    }
    this.keys.clear()
    this.cuts?.clear()
    return { segments, offsets: dead.sorted(), tombstoneOffset }
  }
}

/** Returns a function that gives the last mark of a name, or 0. Call it with names in order. */
function lastMarks(entries: MergedEntries): (name: string) => number {
  let hasEntry = entries.next()
  return (name) => {
    while (hasEntry && (entries.name < name || !entries.isLatest)) hasEntry = entries.next()
    return hasEntry && entries.name === name ? entries.mark : 0
  }
}
