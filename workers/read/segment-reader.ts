/**
 * Finds and reads whole record batches in segment files, with the sparse offset index beside each.
 * Runs on: read worker. Touches: segment and index files, read only; keeps descriptors open while they are used and the
 * files are there: the space of a removed file is free only when nobody has it open.
 */
import type { ReadAt } from '#core/storage/log/batch-scanner.js'
import { parseSegmentFileName } from '#core/storage/log/index-format.js'
import type { Disk, FileHandle } from '../shared/disk.js'
import { findBatch, type WantedBatch, wholeBatches } from '../shared/segmented-log/batch-finder.js'
import { indexedPosition } from '../shared/segmented-log/index-search.js'
import type { SegmentBounds } from '../shared/segmented-log/offset-check.js'

/** The range to read from a segment. The file may extend past the high watermark: see WantedBatch. */
export interface WantedRange extends Pick<WantedBatch, 'offset' | 'highWatermark'> {
  /** How far the file is written, and the offset there. That is 0 if it isn't known. */
  readonly endPosition: number
  readonly endOffset: number
  /** At least one batch is read, whatever its size. */
  readonly maxBytes: number
}

export interface FoundRange {
  readonly segment: OpenSegment
  readonly bounds: SegmentBounds
  readonly partitionId: number
  readonly position: number
  /** Covers at least the first batch. The last batch may be cut off. */
  readonly lengthBytes: number
  readonly highWatermark: number
}

export interface OpenSegment {
  readonly path: string
  readonly file: FileHandle
  readonly read: ReadAt
  readonly baseOffset: number
  /**
   * The positions where reads ended, keyed by the next offset. Most readers continue there and need no index lookup.
   */
  readonly ends: Map<number, number>
  /** True if it was read since the last `tidy` pass. */
  isUsed: boolean
}

/** The limit on open segments, briefly exceeded by one. */
export const maxOpenSegments = 64
/** How many readers' positions are remembered per segment. */
const maxEnds = 32
const tidyIntervalMs = 2000

export class SegmentReader {
  private readonly disk: Disk
  /** Least recently used first. */
  private readonly open = new Map<string, OpenSegment>()
  private nextTidyMs = Number.POSITIVE_INFINITY

  constructor(disk: Disk) {
    this.disk = disk
  }

  /**
   * Finds the first wanted batch of the segment at `path`. Throws SEGMENT_DAMAGED if the batch headers don't form a
   * chain. `rewrites` distinguishes the files that compaction writes under the same name.
   */
  find(path: string, partitionId: number, wanted: WantedRange, rewrites = 0): FoundRange {
    const { endPosition, endOffset, highWatermark, maxBytes, offset } = wanted
    const segment = this.segment(path, partitionId, rewrites)
    const fromPosition =
      segment.ends.get(offset) ?? indexedPosition(this.disk, path, offset - segment.baseOffset, endPosition)
    const start = segment.ends.delete(offset) ? offset : 'listed'
    const bounds = { path, baseOffset: segment.baseOffset, endOffset, sizeBytes: endPosition }
    const { position, sizeBytes } = findBatch(this.disk, bounds, segment.read, {
      fromPosition,
      start,
      offset,
      highWatermark,
    })
    const lengthBytes = Math.min(Math.max(sizeBytes, maxBytes), endPosition - position)
    return { segment, bounds, partitionId, position, lengthBytes, highWatermark }
  }

  /**
   * Reads a range into `view` at `at`, and returns the length of the whole batches in it. Returns 0 if the file ends
   * before the first batch does.
   */
  read({ segment, bounds, position, lengthBytes, highWatermark }: FoundRange, view: DataView, at: number): number {
    const into = new Uint8Array(view.buffer, view.byteOffset + at, lengthBytes)
    const count = this.disk.read(segment.file, into, position)
    const whole = wholeBatches(this.disk, bounds, segment.read, {
      view,
      at,
      position,
      lengthBytes: count,
      highWatermark,
    })
    if (whole.lengthBytes > 0) rememberEnd(segment, whole.endOffset, position + whole.lengthBytes)
    return whole.lengthBytes
  }

  /**
   * A topic that is deleted and recreated has the same paths, so the key includes the partition id, which is never
   * reused.
   */
  private segment(path: string, partitionId: number, rewrites: number): OpenSegment {
    const key = `${partitionId}:${rewrites}:${path}`
    const known = this.open.get(key)
    if (known !== undefined) {
      this.open.delete(key)
      this.open.set(key, known)
      known.isUsed = true
      return known
    }
    const file = this.disk.open(path, 'read')
    const read: ReadAt = (into, position) => this.disk.read(file, into, position)
    const segment = { path, file, read, baseOffset: baseOffsetOf(path), ends: new Map<number, number>(), isUsed: true }
    this.open.set(key, segment)
    if (this.open.size > maxOpenSegments) this.closeOldest()
    return segment
  }

  private closeOldest(): void {
    const oldest = this.open.entries().next().value
    if (oldest !== undefined) this.close(...oldest)
  }

  private close(key: string, { file }: OpenSegment): void {
    this.open.delete(key)
    try {
      this.disk.close(file)
    } catch {
      // The file was read-only, so a failed close loses nothing.
    }
  }

  /**
   * Every two seconds, closes the segments that were removed or not read since the last pass. Returns the ms until the
   * next pass, or infinity if nothing is open.
   */
  tidy(nowMs: number): number {
    if (this.open.size === 0) this.nextTidyMs = Number.POSITIVE_INFINITY
    else if (this.nextTidyMs === Number.POSITIVE_INFINITY) this.nextTidyMs = nowMs + tidyIntervalMs
    else if (nowMs >= this.nextTidyMs) {
      this.nextTidyMs = nowMs + tidyIntervalMs
      this.closeUnneeded()
    }
    return this.open.size === 0 ? Number.POSITIVE_INFINITY : Math.max(1, this.nextTidyMs - nowMs)
  }

  private closeUnneeded(): void {
    for (const [key, segment] of this.open) {
      if (!segment.isUsed || !this.disk.exists(segment.path)) this.close(key, segment)
      segment.isUsed = false
    }
  }
}

function rememberEnd({ ends }: OpenSegment, nextOffset: number, position: number): void {
  if (ends.size === maxEnds) ends.delete(ends.keys().next().value!)
  ends.set(nextOffset, position)
}

/** A chunk of the archive's cache is not named after its offsets, so it counts as beginning at 0. */
function baseOffsetOf(path: string): number {
  return parseSegmentFileName(path.slice(path.lastIndexOf('/') + 1))?.baseOffset ?? 0
}
