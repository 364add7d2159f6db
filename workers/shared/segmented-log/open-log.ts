/**
 * Opens a log's segments after a restart: trusts what is below the recovery point, verifies every byte above it, and
 * truncates the log after the last valid batch.
 * Runs on: recovery and shards, when a log is opened. Touches: the files of the partition's folder.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { parseSegmentFileName, partitionMetadataFileName, segmentFileName } from '#core/storage/log/index-format.js'
import { type FoundMarks, findMarks } from './commit-marks.js'
import { type DurablePoint, isSealedAt } from './durable-point.js'
import { checkpointName } from './log-compaction.js'
import type { LogProducers } from './log-producers.js'
import { temporarySuffix } from './replaced-files.js'
import { deletedSuffix } from './retention.js'
import { Segment } from './segment.js'
import type { SegmentList } from './segment-list.js'
import { recoverSegment, type TrustedPart } from './segment-recovery.js'
import { finishSwaps } from './segment-swap.js'
import { rewriteRange, UnsyncedTail } from './unsynced-tail.js'

/** What was found above the recovery point. */
export interface OpenReport {
  readonly verifiedBytes: number
  readonly tornBytes: number
  /** How many segments after the tear were removed. */
  readonly removedSegments: number
  /** What was wrong where the log was cut, if it was. */
  readonly reason: string | undefined
}

export const nothingFound: OpenReport = { verifiedBytes: 0, tornBytes: 0, removedSegments: 0, reason: undefined }

interface OpenedLog {
  /** The names of the files that remain in the folder. */
  readonly names: readonly string[]
  readonly report: OpenReport
  readonly unproven: UnsyncedTail
}

/** Fills `segments` from the folder. Throws SEGMENT_DAMAGED when bytes below the point or a mark are damaged. */
export function openSegments(
  segments: SegmentList,
  producers: LogProducers,
  point: DurablePoint | undefined,
  indexIntervalBytes: number,
  nowMs: number,
): OpenedLog {
  const { disk, folder } = segments
  const logStartOffset = point?.logStartOffset ?? 0
  let names = deleteLeftovers(segments)
  const found = names.map(parseSegmentFileName).filter((name) => name?.kind === 'log')
  segments.all = found.map((name) => new Segment(disk, folder, name!.baseOffset, 0))
  // Segments below the recorded start were being deleted. A crash may have brought back some of them but not others.
  if (segments.all.length > 1 && segments.all[1]!.baseOffset <= logStartOffset) {
    const { baseOffset } = segments.holding(logStartOffset)
    const deleteThem = (): void => {
      while (segments.baseOffset < baseOffset) segments.deleteFirst()
    }
    producers.coverAtOpen(baseOffset, point?.endOffset ?? 0, deleteThem)
    deleteThem()
    names = disk.list(folder)
  }
  const opening = new Opening(segments, point, indexIntervalBytes)
  if (segments.all.length === 0) segments.restartAt(logStartOffset, nowMs)
  else {
    // A small log has no index files, and looking for them is a tenth of its open.
    if (!names.some((name) => name.endsWith('index'))) segments.active.beginIndexes()
    opening.recover()
  }
  if ((point?.endOffset ?? 0) <= logStartOffset) proveNames(segments, names)
  if (point !== undefined && segments.endOffset < point.endOffset) {
    throw new StreamBusError(
      'SEGMENT_DAMAGED',
      `${folder} ends at offset ${segments.endOffset}, but everything below offset ${point.endOffset} was on disk`,
    )
  }
  return { names, report: opening.report, unproven: opening.unproven }
}

/** Deletes what an interrupted removal or replacement left, and indexes without a segment; returns the other names. */
function deleteLeftovers({ disk, folder }: SegmentList): string[] {
  const names = finishSwaps(disk, folder)
  const present = new Set(names)
  return names.filter((name) => {
    const parsed = parseSegmentFileName(name)
    const isOrphan = parsed?.kind.endsWith('index') && !present.has(segmentFileName(parsed.baseOffset, 'log'))
    const isLeftover = name.endsWith(deletedSuffix) || name.endsWith(temporarySuffix) || isOrphan
    if (isLeftover) disk.remove(`${folder}/${name}`)
    return !isLeftover
  })
}

/**
 * Marks the folder's names for syncing. No recovery point relies on anything in it, so they may exist only in the page
 * cache.
 */
function proveNames(segments: SegmentList, names: readonly string[]): void {
  const { disk, folder, syncs } = segments
  const path = `${folder}/${partitionMetadataFileName}`
  // Rewrite the file too, because after a failed sync no later sync writes the cached data to disk.
  if (names.includes(partitionMetadataFileName)) rewriteRange(disk, path, 0, disk.sizeOf(path))
  syncs.mark(path, 'file')
  segments.markFirstName()
  syncs.mark(folder.slice(0, Math.max(folder.lastIndexOf('/'), 1)), 'folder')
}

/** For a segment that wasn't sealed when the point was taken. */
function trustedPartOf(segment: Segment, point: DurablePoint): TrustedPart {
  const { endOffset, position: sizeBytes } = point
  if (sizeBytes > 0 && segment.baseOffset < endOffset) return { sizeBytes, endOffset }
  return { sizeBytes: 0, endOffset: segment.baseOffset }
}

class Opening {
  readonly unproven = new UnsyncedTail()
  report = nothingFound
  private readonly segments: SegmentList
  private readonly point: DurablePoint | undefined
  private readonly indexIntervalBytes: number
  /** By segment, for those above the point. */
  private readonly marks = new Map<Segment, FoundMarks>()

  constructor(segments: SegmentList, point: DurablePoint | undefined, indexIntervalBytes: number) {
    this.segments = segments
    this.point = point
    this.indexIntervalBytes = indexIntervalBytes
  }

  recover(): void {
    const { point } = this
    const { all } = this.segments
    const first = all.findIndex(
      (_, index) => !(point && all[index + 1] && isSealedAt(point, all[index + 1]!.baseOffset)),
    )
    for (let index = 0; index < first; index++) this.trustSealed(all[index]!, all[index + 1]!.baseOffset)
    if (point?.markKey !== undefined) {
      for (const segment of all.slice(first)) {
        this.marks.set(segment, findMarks(segment, trustedPartOf(segment, point).sizeBytes, point.markKey))
      }
    }
    for (let index = first; index < all.length; index++) this.verify(index)
  }

  private verify(index: number): void {
    const { segments } = this
    const segment = segments.all[index]!
    const next = segments.all[index + 1]
    const trusted = this.point === undefined ? this.untrusted(segment, next) : trustedPartOf(segment, this.point)
    const syncedOffset = Math.max(0, ...Array.from(this.marks.values(), (one) => one.syncedOffset))
    const markedOffset = Math.min(syncedOffset, next?.baseOffset ?? syncedOffset)
    const found = recoverSegment(segment, { ...trusted, markedOffset }, this.indexIntervalBytes)
    if (segment.sizeBytes > trusted.sizeBytes || next !== undefined) this.unproven.add(segment, trusted.sizeBytes)
    // The page cache may hold data that the medium doesn't, so what was accepted here is synced before it is relied on.
    segments.syncs.mark(segment.path, 'file')
    if (found.indexesChanged) segments.markIndexes(segment)
    const isWhole = found.reason === undefined && (next === undefined || next.baseOffset === segment.endOffset)
    const usedBytes = this.marks.get(segment)?.usedBytes
    this.report = {
      verifiedBytes: this.report.verifiedBytes + found.verifiedBytes,
      tornBytes: usedBytes === undefined ? found.tornBytes : Math.max(0, usedBytes - segment.sizeBytes),
      removedSegments: isWhole ? 0 : segments.deleteAfter(index),
      reason: found.reason ?? (isWhole ? undefined : `is followed by a segment at ${next?.baseOffset}`),
    }
    if (index < segments.all.length - 1) this.finishSealed(segment)
  }

  /** Without a recovery point, gaps may be anywhere but in the last segment of a log that was never compacted. */
  private untrusted({ baseOffset }: Segment, next: Segment | undefined): TrustedPart {
    if (next !== undefined) return { sizeBytes: 0, endOffset: undefined, limitOffset: next.baseOffset }
    const { disk, folder } = this.segments
    return { sizeBytes: 0, endOffset: disk.exists(`${folder}/${checkpointName}`) ? undefined : baseOffset }
  }

  private trustSealed(segment: Segment, endOffset: number): void {
    if (segment.readSealedFigures(endOffset)) {
      segment.sizeBytes = segment.fileBytes()
      segment.endOffset = endOffset
      return
    }
    // Indexes are derived data, so missing or truncated ones are rebuilt from the segment.
    segment.unloadIndexes()
    recoverSegment(segment, { sizeBytes: segment.fileBytes(), endOffset }, this.indexIntervalBytes)
    this.finishSealed(segment)
  }

  private finishSealed(segment: Segment): void {
    segment.seal()
    this.segments.markIndexes(segment)
    segment.unloadIndexes()
    segment.closeFile()
  }
}
