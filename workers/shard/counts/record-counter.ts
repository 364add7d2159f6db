/**
 * Counts the records in a range of one partition's offsets. Most partitions have a record at each offset, and need only
 * a subtraction. The others are counted from the headers of their batches, or get an upper bound without their leaps.
 * Runs on: shard worker. Touches: the journal's memory; segments and their indexes, reading.
 */
import type { RecordCount } from '#core/archive/archive-api.js'
import { ledgerTopic } from '#core/base/config/migration-limits.js'
import type { MetadataImage, TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { RewriteCounter } from '#core/threads/mailbox/rewrite-counter.js'
import { indexedPosition } from '../../shared/segmented-log/index-search.js'
import type { Segment } from '../../shared/segmented-log/segment.js'
import { isCompactable } from '../compaction/due.js'
import type { Partition } from '../partition.js'
import { type Budget, isInMemory, readCost, segmentsOf, unlessDamaged, walkData } from './header-walk.js'
import { LeapFinder } from './leap-finder.js'
import type { UnreadTime } from './time-of-unread.js'

/** Which gaps the records that a partition had when it was opened may have, besides those of compaction. */
export type OldGaps = 'none' | 'markers' | 'copied'

export function oldGapsOf(image: MetadataImage, topic: TopicImage): OldGaps {
  if (topic.archive?.lineage !== undefined || image.topicByName(ledgerTopic) !== undefined) return 'copied'
  return image.topicByName('__transaction_state') === undefined ? 'none' : 'markers'
}

/** What is known of the offsets from some offset on. */
export interface Tally {
  /** The records are counted below this offset. No transaction is open there. */
  endOffset: number
  records: number
  /** The time of the first record, once it is known. */
  first?: UnreadTime
}

/** One for the partition's own count, and a few for groups that stand still. */
const maxTallies = 8
/** A count that would pass more in segments isn't worth the reads. */
const maxWalkBytes = 8 << 20

const counters = new WeakMap<Partition, RecordCounter>()

/** Call it when the partition is opened, because the counter judges the records that it has then. */
export function beginCounting(partition: Partition, rewrites: RewriteCounter, oldGaps: OldGaps): void {
  counters.set(partition, new RecordCounter(partition, rewrites, oldGaps))
}

export function counterOf(partition: Partition): RecordCounter {
  return counters.get(partition)!
}

class RecordCounter {
  private readonly partition: Partition
  private readonly rewrites: RewriteCounter
  private oldGaps: OldGaps
  /** From here on, only markers and compaction make gaps. Infinity while batches with gaps may be appended. */
  private plainFrom = Number.POSITIVE_INFINITY
  private wasCompacted: boolean | undefined
  /** By the offset at which they begin, the least recently used first. */
  private tallies: Map<number, Tally> | undefined
  private talliedRewrites = 0
  private leaps: LeapFinder | undefined

  constructor(partition: Partition, rewrites: RewriteCounter, oldGaps: OldGaps) {
    const { log, config } = partition
    this.partition = partition
    this.rewrites = rewrites
    const isSparse = log.endOffset - log.baseOffset > log.sizeBytes
    this.oldGaps = isSparse || config.takesCopies ? 'copied' : oldGaps
  }

  /** How many of the offsets that were appended since the partition was opened are markers and leaps. */
  get appendedGaps(): number {
    if (this.oldGaps === 'copied') this.leapFinder.searchMemory()
    return this.partition.replica.markerCount + (this.leaps?.appendedOffsets ?? 0)
  }

  /** Counts what a reader of committed records gets, and the records of open transactions. */
  count(fromOffset: number, toOffset: number, budget: Budget): RecordCount {
    const { visibleStart, highWatermark, logStartOffset } = this.partition
    const [start, end] = [Math.max(fromOffset, visibleStart), Math.min(toOffset, highWatermark)]
    const denseFrom = this.denseFrom()
    if (start >= end || start >= denseFrom) return { records: Math.max(0, end - start), isExact: true }
    if (start >= logStartOffset) return this.countLocal(start, end, denseFrom, budget)
    // The archive has the first records.
    const archivedEnd = Math.min(end, logStartOffset)
    const archived = archivedEnd - start - (this.leaps?.offsetsIn(start, archivedEnd, budget) ?? 0)
    return { records: archived + this.count(archivedEnd, end, budget).records, isExact: false }
  }

  /** Returns what is known from this offset on, and keeps it for the next calls. */
  tallyFrom(offset: number): Tally {
    const tallies = (this.tallies ??= new Map())
    const rewrites = this.rewrites.of(this.partition.identity.partitionId)
    if (rewrites !== this.talliedRewrites) tallies.clear()
    this.talliedRewrites = rewrites
    const tally = tallies.get(offset) ?? { endOffset: offset, records: 0 }
    tallies.delete(offset)
    tallies.set(offset, tally)
    if (tallies.size > maxTallies) tallies.delete(tallies.keys().next().value!)
    return tally
  }

  /** Every offset from here on has a record. */
  private denseFrom(): number {
    const { partition } = this
    const { config, log, replica } = partition
    if (config.takesCopies) this.oldGaps = 'copied'
    if (isCompactable(config)) this.wasCompacted = true
    this.wasCompacted ??= log.segmentCount > 1 && log.compaction.hasBegun
    const mayHaveCopies = this.oldGaps === 'copied' || this.wasCompacted
    // A copy that catches up receives its leader's gaps as empty batches.
    if (config.takesCopies || (mayHaveCopies && partition.servingEpoch < 0)) this.plainFrom = Number.POSITIVE_INFINITY
    else if (this.plainFrom === Number.POSITIVE_INFINITY)
      this.plainFrom = mayHaveCopies || this.oldGaps === 'markers' ? partition.highWatermark : 0
    const compactedEnd = this.wasCompacted ? segmentsOf(partition).at(-1)!.baseOffset : 0
    return Math.max(this.plainFrom, replica.lastMarkerOffset + 1, compactedEnd)
  }

  private countLocal(start: number, end: number, denseFrom: number, budget: Budget): RecordCount {
    const { partition } = this
    const kept = this.tallyFrom(start)
    const tally = kept.endOffset <= end ? kept : { endOffset: start, records: 0 }
    let { endOffset: offset, records } = tally
    let isExact = true
    const passTo = (nextOffset: number, count: number): void => {
      offset = nextOffset
      records += count
      if (!isExact || offset > partition.lastStableOffset) return
      tally.endOffset = offset
      tally.records = records
    }
    const range = { fromOffset: offset, endOffset: Math.min(end, denseFrom) }
    const isWalked =
      (budget.bytes > 0 || range.fromOffset >= range.endOffset) &&
      this.bytesOnDisk(range.fromOffset, range.endOffset, budget) <= maxWalkBytes &&
      walkData(partition, range, budget, ({ baseOffset, lastOffset, recordCount }, isData) => {
        const nextOffset = Math.min(lastOffset + 1, end)
        const offsets = nextOffset - Math.max(baseOffset, offset)
        const batchOffsets = lastOffset + 1 - baseOffset
        // A header doesn't say which of its offsets have lost their records.
        if (isData && offsets < batchOffsets && recordCount < batchOffsets) isExact = false
        passTo(nextOffset, isData ? Math.min(offsets, recordCount) : 0)
        return true
      })
    if (!isWalked) {
      const leapOffsets = this.oldGaps === 'copied' ? this.leapFinder.offsetsIn(offset, range.endOffset, budget) : 0
      const bound = records + end - offset - leapOffsets
      return { records: bound, isExact: bound === 0 }
    }
    offset = Math.max(offset, range.endOffset)
    passTo(end, end - offset)
    return { records, isExact }
  }

  private get leapFinder(): LeapFinder {
    return (this.leaps ??= new LeapFinder(this.partition))
  }

  /** Estimates what a walk would pass in segments. */
  private bytesOnDisk(fromOffset: number, toOffset: number, budget: Budget): number {
    const { partition } = this
    if (fromOffset >= toOffset || isInMemory(partition, fromOffset)) return 0
    budget.bytes -= readCost
    let bytes = 0
    for (const segment of segmentsOf(partition)) {
      if (segment.endOffset <= fromOffset || segment.baseOffset >= toOffset) continue
      const end = toOffset < segment.endOffset ? positionOf(segment, toOffset) : segment.sizeBytes
      bytes += end - positionOf(segment, fromOffset)
      if (bytes > maxWalkBytes) break
    }
    return bytes
  }
}

/** Roughly where the offset is in the segment's file. Small segments aren't worth a search. */
function positionOf({ disk, path, baseOffset, sizeBytes }: Readonly<Segment>, offset: number): number {
  if (offset <= baseOffset || sizeBytes < maxWalkBytes / 8) return 0
  return unlessDamaged(() => indexedPosition(disk, path, offset - baseOffset, sizeBytes), 0)
}
