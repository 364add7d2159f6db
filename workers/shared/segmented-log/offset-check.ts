/**
 * Checks the base offsets of a segment's batches, which no CRC covers.
 * Runs on: every thread that reads segments. Touches: the segment's file and its offset index, reading.
 *
 * The CRC does cover how many offsets a batch has. So a batch with a damaged base offset overlaps a neighbour, unless
 * it has moved within a gap. The index has an entry for every batch beside a gap (see Segment.note), which shows that.
 * In a log without gaps, the index is needed only where a walk begins.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { BatchScanner } from '#core/storage/log/batch-scanner.js'
import { batchHeaderBytes, describeProblem } from '#core/storage/log/record-batch.js'
import type { Disk } from '../disk.js'
import { IndexCursor } from './index-cursor.js'

export interface SegmentBounds {
  readonly path: string
  readonly baseOffset: number
  /** The offset at `sizeBytes`, or 0 if it isn't known. */
  readonly endOffset: number
  readonly sizeBytes: number
}

/**
 * What is known of a walk's first batch: the offset at which the batch before it ends, that the index has given its
 * position, or that it has been checked already.
 */
export type WalkStart = number | 'listed' | 'checked'

export const damagedOffset = 'has a damaged base offset'

export class OffsetCheck {
  /** Whether the last batch was refused. */
  hasRefused = false
  private readonly disk: Disk
  private readonly segment: SegmentBounds
  private previousEnd: WalkStart
  private index: IndexCursor | undefined

  constructor(disk: Disk, segment: SegmentBounds, start: WalkStart = segment.baseOffset) {
    this.disk = disk
    this.segment = segment
    this.previousEnd = start
  }

  /** After a refusal of a 'listed' batch, the position of the index entry before it. */
  get earlierPosition(): number {
    return this.index?.previousPosition ?? 0
  }

  /** Like `scan.advance`, but also stops at a batch with a damaged base offset. */
  advance(scan: BatchScanner): boolean {
    if (!scan.advance()) return false
    return this.accepts(scan.position, scan.batch.baseOffset, scan.batch.lastOffset + 1, scan.nextBaseOffset())
  }

  /** Call it for each batch in turn. `nextOffset` is the next batch's base offset, or undefined after the last one. */
  accepts(position: number, baseOffset: number, endOffset: number, nextOffset: number | undefined): boolean {
    this.hasRefused = !this.fits(position, baseOffset, endOffset, nextOffset)
    this.previousEnd = endOffset
    return !this.hasRefused
  }

  /** Why `advance` stopped before the end, if it did. */
  problemOf(scan: BatchScanner): string | undefined {
    if (this.hasRefused) return damagedOffset
    return scan.problem === 'ok' ? undefined : describeProblem(scan.problem)
  }

  /** Call it when `advance` has returned false. Throws SEGMENT_DAMAGED unless the scan is at its end. */
  requireEnd(scan: BatchScanner): void {
    if (this.hasRefused || scan.problem !== 'ok') throw this.errorAt(scan.position)
  }

  errorAt(position: number): StreamBusError {
    const { path } = this.segment
    if (!this.hasRefused) return damagedSegment(path, position)
    return new StreamBusError('SEGMENT_DAMAGED', `${path}: the record batch at byte ${position} ${damagedOffset}`)
  }

  private fits(position: number, baseOffset: number, endOffset: number, nextOffset: number | undefined): boolean {
    const { segment } = this
    const previousEnd = position === 0 ? segment.baseOffset : this.previousEnd
    if (typeof previousEnd === 'number' && baseOffset < previousEnd) return false
    const follows = previousEnd === baseOffset || previousEnd === 'checked'
    // Compaction keeps the last batch of each segment.
    if (nextOffset === undefined && segment.endOffset > 0 && !follows) return endOffset === segment.endOffset
    const limitOffset = nextOffset ?? (segment.endOffset || endOffset)
    // If such a batch overlaps the next one, that one is damaged.
    if (follows && endOffset >= limitOffset) return true
    this.index ??= new IndexCursor(this.disk, segment.path)
    const listed = this.index.relativeOffsetOf(position)
    return listed < 0 ? endOffset <= limitOffset : segment.baseOffset + listed + 1 === endOffset
  }
}

/** The error for an unreadable header in the middle of a segment. */
function damagedSegment(path: string, position: number): StreamBusError {
  return new StreamBusError(
    'SEGMENT_DAMAGED',
    `${path}: no record batch of at least ${batchHeaderBytes} sound bytes starts at byte ${position}`,
  )
}
