/**
 * One partition's log on disk: a sequence of segments, of which the last takes appends. The work is done in the files
 * beside this one: log-writer, open-log, retention, truncation, batch-finder, open-files.
 * Runs on: the shard that owns the partition; recovery; jobs. Touches: the files of the partition's folder.
 * `takeSyncWork` lists what must reach the medium, the sync thread syncs it, and the caller reports it with `synced`.
 * Syncs that can't wait for that are done here, such as that of the first segment's name in `roll`.
 *
 *   logStartOffset                                  durablePoint        endOffset
 *        |  sealed  |   sealed    |      sealed    |   active   | written |
 *
 * Invariants: offsets ascend, with gaps where compaction took records; a batch never spans segments; only sealed and
 * synced segments are deleted, below a log start that a recovery point on the medium names.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import type { Uuid } from '#core/base/bytes/uuid.js'
import type { TopicConfig } from '#core/base/config/topic-config.js'
import { assert } from '#core/base/errors/assert.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { partitionMetadataFileName } from '#core/storage/log/index-format.js'
import { formatPartitionMetadata } from '#core/storage/log/partition-metadata.js'
import type { ProducerState } from '#core/storage/log/producer-state.js'
import type { RecordBatchView } from '#core/storage/log/record-batch.js'
import type { TimestampOffset } from '#core/storage/log/time-in-batch.js'
import type { AbortedTransaction } from '#core/storage/transactions/aborted.js'
import type { Disk } from '../disk.js'
import { parseRunName } from '../key-runs/run-name.js'
import type { DurablePoint } from './durable-point.js'
import { LogCompaction } from './log-compaction.js'
import { LogProducers } from './log-producers.js'
import { LogWriter } from './log-writer.js'
import type { SegmentBounds } from './offset-check.js'
import { OpenFiles } from './open-files.js'
import { nothingFound, openSegments } from './open-log.js'
import { syncFile, writeWhole } from './replaced-files.js'
import { deleteFirstSegment, hasSegmentBelow, isExpired, retentionStart } from './retention.js'
import type { Segment } from './segment.js'
import { SegmentList } from './segment-list.js'
import { readBatches } from './sequential-read.js'
import { SyncList, type SyncWork } from './sync-list.js'
import { findByTimestamp, findLargestTimestamp, newerOf } from './timestamp-search.js'
import { truncateSegments } from './truncation.js'
import { UnsyncedTail } from './unsynced-tail.js'

/** The entries of a topic's configuration that its log obeys. */
export type SegmentedLogConfig = Pick<
  TopicConfig,
  'indexIntervalBytes' | 'segmentBytes' | 'segmentIndexBytes' | 'segmentMs' | 'retentionBytes' | 'retentionMs'
> &
  Partial<Pick<TopicConfig, 'hasDelays'>>

/** What a reader on another thread needs to find its way in a segment. */
export type SegmentRange = SegmentBounds

export class SegmentedLog {
  readonly folder: string
  /** True if `create` made the log, in a folder that didn't exist before. */
  isNew = false
  /** What `open` found. */
  recovery = nothingFound
  private readonly disk: Disk
  private readonly syncs = new SyncList()
  private readonly segments: SegmentList
  private readonly logProducers: LogProducers
  private startOffset = 0
  private unproven = new UnsyncedTail()
  /** Segments are missing that the recovery point still counted as part of the log. */
  lacksStart = false
  private durable: DurablePoint = { endOffset: 0, position: 0 }
  private atLastTake: DurablePoint = { endOffset: 0, position: 0 }
  private readonly writer: LogWriter
  private files = new OpenFiles()
  /** The segment that was active at the last `syncRecords`. */
  private syncedSegment: Segment | undefined
  private isMovedAway = false
  /** The runs of the key index that `open` found beyond the log's end. */
  private staleRuns: readonly string[] = []
  private compacting: LogCompaction | undefined

  private constructor(disk: Disk, folder: string, config: SegmentedLogConfig) {
    this.disk = disk
    this.folder = folder
    this.segments = new SegmentList(disk, folder, this.syncs)
    this.logProducers = new LogProducers(this.segments)
    this.writer = new LogWriter(this.segments, this.logProducers, config)
  }

  /** A new, empty log in a new folder. Its sync work includes the folder above. */
  static create(
    disk: Disk,
    folder: string,
    topicId: Uuid,
    config: SegmentedLogConfig,
    baseOffset = 0,
    nowMs = 0,
  ): SegmentedLog {
    disk.makeFolder(folder)
    const log = new SegmentedLog(disk, folder, config)
    log.isNew = true
    log.logProducers.beginEmpty()
    const metadataPath = `${folder}/${partitionMetadataFileName}`
    writeWhole(disk, metadataPath, encodeUtf8(formatPartitionMetadata(topicId)))
    log.syncs.mark(metadataPath, 'file')
    log.syncs.mark(parentOf(folder), 'folder')
    log.segments.restartAt(baseOffset, nowMs)
    log.startOffset = baseOffset
    log.durable = log.atLastTake = { endOffset: baseOffset, position: 0 }
    return log
  }

  /**
   * Opens the log in the folder: trusts what is below the recovery point, verifies every byte above it, and truncates
   * after the last valid batch. Without a recovery point everything is verified. Throws SEGMENT_DAMAGED if bytes below
   * the recovery point are missing or damaged.
   */
  static open(
    disk: Disk,
    folder: string,
    config: SegmentedLogConfig,
    recoveryPoint: DurablePoint | undefined,
    nowMs = 0,
  ): SegmentedLog {
    const log = new SegmentedLog(disk, folder, config)
    const { names, report, unproven } = openSegments(
      log.segments,
      log.logProducers,
      recoveryPoint,
      config.indexIntervalBytes,
      nowMs,
    )
    log.recovery = report
    log.unproven = unproven
    log.markKey = recoveryPoint?.markKey ?? 0
    log.lacksStart = (recoveryPoint?.logStartOffset ?? Number.POSITIVE_INFINITY) < log.baseOffset
    log.startOffset = Math.max(log.baseOffset, Math.min(recoveryPoint?.logStartOffset ?? 0, log.endOffset))
    log.durable = log.atLastTake = recoveryPoint ?? { endOffset: log.baseOffset, position: 0 }
    log.logProducers.open(names)
    log.staleRuns = names.filter((name) => parseRunName(name).endOffset > log.endOffset)
    return log
  }

  get endOffset(): number {
    return this.segments.endOffset
  }

  /** The base offset of the first segment. */
  get baseOffset(): number {
    return this.segments.baseOffset
  }

  /** The lowest offset that may be read. */
  get logStartOffset(): number {
    return this.startOffset
  }

  /** The position of the log's end in the active segment's file. */
  get endPosition(): number {
    return this.segments.active.sizeBytes
  }

  /** The largest timestamp in the oldest segment, by which retention deletes it, or -1 if it has none. */
  get oldestTimestamp(): number {
    return this.segments.all[0]!.maxTimestamp
  }

  get sizeBytes(): number {
    return this.segments.sizeBytes
  }

  get segmentCount(): number {
    return this.segments.all.length
  }

  /** Everything below this point is on the medium, according to the syncs reported to `synced`. */
  get durablePoint(): DurablePoint {
    return this.durable
  }

  configure(config: SegmentedLogConfig): void {
    this.writer.config = config
  }

  /** Reads its checkpoint at the first use. */
  get compaction(): LogCompaction {
    return (this.compacting ??= new LogCompaction(this.segments, this.logProducers))
  }

  // ---- its files

  /** Lets `files` decide when this log closes files. */
  shareFiles(files: OpenFiles): void {
    this.files = files
    files.used(this)
  }

  /** Counts only the active segment's files, because a sealed segment keeps its file open only until it is synced. */
  get openFileCount(): number {
    return this.segments.active.openFileCount
  }

  /**
   * The segment's file stays open while it has unsynced records: Linux reports a failed write-back to whoever syncs
   * next, as long as the file stays open somewhere.
   */
  closeFiles(): void {
    const { active } = this.segments
    active.closeIndexFiles()
    if (active.sizeBytes === 0 || !this.syncs.includes(active.path)) active.closeFile()
  }

  get activePath(): string {
    return this.segments.active.path
  }

  syncActiveFile(): void {
    if (this.syncs.includes(this.activePath)) this.segments.active.syncIfOpen()
  }

  closeAllFiles(): void {
    this.segments.active.closeIndexFiles()
    this.segments.active.closeFile()
  }

  /**
   * Call it when the partition is deleted. Another one may take the folder's name, so nothing is opened there any more.
   */
  movedAway(): void {
    this.isMovedAway = true
  }

  // ---- appending

  /**
   * Writes whole batches, in order, with their final offsets, and starts new segments as configured. Nothing is synced.
   * After a failed write, the log ends with the last batch that was written. `nowMs` determines the age of segments
   * whose records have no timestamps.
   */
  append(views: readonly Uint8Array[], nowMs = 0): void {
    assert(!this.isMovedAway, 'a deleted partition is written')
    this.writer.append(views, nowMs)
    this.files.used(this)
  }

  /** Seals the active segment and starts the next. Does nothing if the active segment is empty. */
  roll(nowMs = 0): void {
    this.writer.roll(nowMs)
    this.files.used(this)
  }

  // ---- producers

  /** The maximum number of producers read from disk. Set it before using `producers`. */
  set maxProducers(most: number) {
    this.logProducers.most = most
  }

  /**
   * The producers as of `endOffset`. The shard's own state, which includes the journal's tail, starts as a copy of
   * this. It is read from disk on first use, because recovery opens many logs at once, replays batches from any number
   * of producers, and needs none of their state.
   */
  get producers(): ProducerState {
    return this.logProducers.state
  }

  /** Where the records of later leader epochs begin, or Infinity. */
  endOfEpoch(epoch: number): number {
    return this.logProducers.endOfEpoch(epoch)
  }

  /** The aborted transactions whose markers lie at or after `offset`. Throws SEGMENT_DAMAGED. */
  abortedFrom(offset: number): Iterable<AbortedTransaction> {
    return this.logProducers.abortedFrom(offset)
  }

  /** The bytes whose headers the next open replays, once the requested snapshots exist. */
  get replayBytes(): number {
    return this.logProducers.bytesSinceSnapshot
  }

  /**
   * Writes a snapshot, so that the next open replays no headers below `endOffset`. The log also does this periodically.
   */
  snapshotProducers(): void {
    this.logProducers.snapshot()
  }

  /** Call it before a clean stop, so that the next open replays almost nothing. */
  snapshotForStop(): void {
    this.logProducers.snapshotForStop()
  }

  // ---- syncing

  /** Something waits for `takeSyncWork`. */
  get hasSyncWork(): boolean {
    return this.syncs.hasDirty
  }

  /**
   * Returns what must be synced for everything written so far to be durable. Report each element with `synced` once its
   * sync has succeeded. That may create new work (a rename needs its folder synced), so repeat until none is left.
   */
  takeSyncWork(): SyncWork[] {
    this.logProducers.snapshotIfDue()
    this.atLastTake = { endOffset: this.endOffset, position: this.endPosition }
    return this.syncs.take()
  }

  synced(work: SyncWork): void {
    this.syncs.synced(work)
    if (!this.syncs.hasOutstanding) this.durable = this.atLastTake
  }

  /**
   * Returns once every record survives a power cut. It syncs no more than an open needs, which rebuilds the rest, so
   * the sync work stays listed. The log's own folder must already be on the medium.
   */
  syncRecords(): void {
    const { disk, segments, syncs } = this
    if (segments.active !== this.syncedSegment) {
      for (const sealed of segments.all.slice(0, -1)) if (syncs.includes(sealed.path)) sealed.syncIfOpen()
      disk.syncFolder(this.folder)
      this.syncedSegment = segments.active
    }
    segments.active.syncIfOpen()
    // A broker that took over the folder meanwhile may have missed these records.
    disk.fence?.()
  }

  /** A recovery point on disk must have the key before the first mark is written. See CommitMarks. */
  get markKey(): number {
    return this.writer.marks.key
  }

  set markKey(key: number) {
    this.writer.marks.key = key
  }

  /** Call it after `syncRecords`, before the records are acknowledged. */
  markSynced(): void {
    this.writer.marks.markSynced(this.writer.config.segmentBytes)
  }

  /** See CommitMarks.trim. */
  trimMarks(endOffset: number): boolean {
    const isTrimmed = this.writer.marks.trim(endOffset)
    this.files.used(this)
    return isTrimmed
  }

  /** Does one piece of sync work on this thread. A path that is gone needs no sync. */
  syncHere(work: SyncWork): void {
    const { disk } = this
    if (disk.exists(work.path)) {
      if (work.kind === 'folder') disk.syncFolder(work.path)
      else syncFile(disk, work.path)
    }
    this.synced(work)
  }

  /** Does all sync work on this thread. Use it only when nothing else is running. */
  syncAll(): void {
    for (let works = this.takeSyncWork(); works.length > 0; works = this.takeSyncWork()) {
      for (const work of works) this.syncHere(work)
    }
  }

  /** Something was found above the recovery point, and `writeAgain` was not called yet. */
  get isUnproven(): boolean {
    return !this.unproven.isEmpty
  }

  /** Call it before the first sync after an open, which must not rely on what the page cache considers written. */
  writeAgain(): void {
    this.unproven.writeAgain(this.disk)
    this.files.used(this)
  }

  /**
   * Call it before the first append. Once other records have the offsets that a power cut took, nothing shows that the
   * key index describes the lost ones. Recovery doesn't call it, because the journal brings the same records back.
   */
  deleteStaleRuns(): void {
    const { disk, folder, staleRuns } = this
    if (staleRuns.length === 0) return
    for (const name of staleRuns) disk.remove(`${folder}/${name}`)
    disk.syncFolder(folder)
    this.staleRuns = []
  }

  // ---- reading

  /** The segment that holds `offset`, for a reader that finds the batch itself; undefined outside of the log. */
  segmentFor(offset: number): SegmentRange | undefined {
    if (offset < this.startOffset || offset >= this.endOffset) return undefined
    const { path, baseOffset, endOffset, sizeBytes } = this.segments.holding(offset)
    return { path, baseOffset, endOffset, sizeBytes }
  }

  /**
   * Returns `lengthBytes` bytes from the batch that begins at `offset`, or fewer at the segment's end. Returns 'absent'
   * below the log's first segment, and undefined if no batch begins at that offset.
   */
  readBatch(offset: number, lengthBytes: number): Uint8Array | 'absent' | undefined {
    if (offset < this.baseOffset) return 'absent'
    if (offset >= this.endOffset) return undefined
    const segment = this.segments.holding(offset)
    const found = this.segments.findBatch(segment, offset)
    if (found.baseOffset !== offset) return undefined
    const bytes = new Uint8Array(Math.min(lengthBytes, segment.sizeBytes - found.position))
    return bytes.subarray(
      0,
      segment.withReader((read) => read(bytes, found.position)),
    )
  }

  /** See readBatches. */
  readFrom(offset: number, take: (batch: RecordBatchView) => boolean): void {
    readBatches(this.segments, offset, take)
  }

  /**
   * Returns the first record at or after `fromOffset` that isn't older than `timestamp`, or undefined if there is none.
   */
  offsetForTimestamp(timestamp: number, fromOffset = this.startOffset): TimestampOffset | undefined {
    for (const segment of this.segments.all) {
      if (segment.maxTimestamp < timestamp || segment.endOffset <= fromOffset) continue
      this.segments.indexesOf(segment)
      const found = findByTimestamp(segment, timestamp, fromOffset)
      if (found !== undefined) return found
    }
    return undefined
  }

  /**
   * Returns the first record with the largest timestamp at or after `fromOffset`, or undefined if none has a timestamp.
   */
  largestTimestamp(fromOffset = this.startOffset): TimestampOffset | undefined {
    const left = this.segments.all.filter(({ endOffset }) => endOffset > fromOffset)
    let best: TimestampOffset | undefined
    for (const segment of left.sort((one, other) => other.maxTimestamp - one.maxTimestamp)) {
      if (segment.maxTimestamp < (best?.timestamp ?? 0)) break
      if (segment.maxTimestamp === best?.timestamp && segment.baseOffset > best.offset) continue
      this.segments.indexesOf(segment)
      best = newerOf(best, findLargestTimestamp(segment, fromOffset))
    }
    return best
  }

  // ---- deleting

  /**
   * Returns the log start that retention calls for (see retention.ts). If the active segment has expired too, it is
   * sealed first.
   */
  retentionStart(nowMs: number, endLimit: number): number {
    const { segments } = this
    const { config } = this.writer
    const isAllExpired = segments.all.every((segment) => isExpired(segment, config, nowMs))
    if (isAllExpired && this.endOffset <= endLimit) this.roll(nowMs)
    const { durable, startOffset: logStartOffset } = this
    return retentionStart(segments, { config, logStartOffset, endLimit, durable, nowMs })
  }

  /** Whether there is a segment that `deleteRecordsUpTo` would delete. */
  hasSegmentBelow(offset: number): boolean {
    return this.compacting?.isRunning !== true && hasSegmentBelow(this.segments, offset, this.durable)
  }

  /**
   * Returns how far towards `offset` records can be deleted without losing what is known of their producers. For the
   * rest, do the sync work and ask again.
   */
  prepareToDelete(offset: number): number {
    if (!this.hasSegmentBelow(offset)) return offset
    const { baseOffset } = this.segments.holding(offset)
    const coveredOffset = this.logProducers.cover(baseOffset)
    return coveredOffset >= baseOffset ? offset : coveredOffset
  }

  /** Moves the log's start up to `offset`; no file is touched. Throws OFFSET_OUT_OF_RANGE above the end. */
  moveStartTo(offset: number): void {
    if (offset > this.endOffset) {
      throw new StreamBusError(
        'OFFSET_OUT_OF_RANGE',
        `offset ${offset} is not in the log; it has offsets ${this.startOffset} to ${this.endOffset}`,
      )
    }
    this.startOffset = Math.max(this.startOffset, offset)
  }

  /**
   * Moves the log start up to `offset`, deletes the sealed and synced segments below it, and returns how many. A
   * recovery point on the medium must already name that start, because a power cut may bring some of them back, with
   * gaps in between.
   */
  deleteRecordsUpTo(offset: number): number {
    this.moveStartTo(offset)
    let count = 0
    for (; this.hasSegmentBelow(offset); count++) {
      this.logProducers.segmentDeleted(deleteFirstSegment(this.segments).baseOffset)
    }
    this.logProducers.truncateFrom(this.startOffset)
    if (count > 0) this.logProducers.trimAborted(this.baseOffset)
    return count
  }

  /**
   * Truncates the log at the start of the batch that holds `offset`, and returns the new end. The recovery point on
   * disk must already be at or below `offset`.
   */
  truncateTo(offset: number, nowMs = 0): number {
    if (offset >= this.endOffset) return this.endOffset
    truncateSegments(this.segments, offset, this.writer.config.indexIntervalBytes, nowMs)
    this.startOffset = Math.min(this.startOffset, this.endOffset)
    const bound = { endOffset: this.endOffset, position: this.endPosition }
    this.unproven.cutTo(this.segments.all)
    if (this.durable.endOffset > bound.endOffset) this.durable = bound
    if (this.atLastTake.endOffset > bound.endOffset) this.atLastTake = bound
    this.logProducers.truncateTo(this.endOffset)
    return this.endOffset
  }

  /** Closes all files. What is unsynced stays so. */
  close(): void {
    this.segments.close()
    this.files.ended(this)
  }
}

function parentOf(path: string): string {
  return path.slice(0, Math.max(path.lastIndexOf('/'), 1))
}
