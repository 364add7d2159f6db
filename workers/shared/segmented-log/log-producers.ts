/**
 * Tracks who wrote a log's records: its producers, their aborted transactions, and its leader epochs.
 * Runs on: the partition's shard; recovery. Touches: snapshots, .aborted files, the leader-epoch-checkpoint.
 */
import { decodeUtf8, encodeUtf8 } from '#core/base/bytes/utf8.js'
import type { BatchScanner } from '#core/storage/log/batch-scanner.js'
import { leaderEpochFileName } from '#core/storage/log/index-format.js'
import { formatLeaderEpochs, LeaderEpochs, parseLeaderEpochs } from '#core/storage/log/leader-epoch-checkpoint.js'
import { ProducerState } from '#core/storage/log/producer-state.js'
import type { RecordBatchView } from '#core/storage/log/record-batch.js'
import type { AbortedTransaction } from '#core/storage/transactions/aborted.js'
import { markerAt } from '#core/storage/transactions/marker.js'
import { systemErrorCode } from '../disk.js'
import { AbortedIndex } from './aborted-index.js'
import { OffsetCheck } from './offset-check.js'
import { ProducerSnapshots } from './producer-snapshots.js'
import { ReplacedFiles, readWhole, replaceNow } from './replaced-files.js'
import type { Segment } from './segment.js'
import type { SegmentList } from './segment-list.js'
import { sharedScanner } from './segment-recovery.js'
import type { SyncWork } from './sync-list.js'

/**
 * A producer snapshot is due after this many bytes, which bounds the headers that an open replays. The settler bounds
 * the total across partitions.
 */
const snapshotIntervalBytes = 32 * 1024 * 1024
/** At a clean stop, fewer bytes than this aren't worth a synced file for each partition. */
const stopSnapshotBytes = 1024 * 1024

export class LogProducers {
  /** The maximum number of producers read from disk. Set it before using `state`. */
  most = 16_384
  /** The bytes whose headers the next open replays, once the requested snapshots exist. */
  bytesSinceSnapshot = 0
  private readonly segments: SegmentList
  private readonly files: ReplacedFiles
  private readonly snapshots: ProducerSnapshots
  private readonly aborted: AbortedIndex
  /** The files of `aborted` that have changed since the newest synced snapshot, each with its last marker's offset. */
  private readonly changedFiles = new Map<string, number>()
  private known: ProducerState | undefined
  private epochs = new LeaderEpochs()

  constructor(segments: SegmentList) {
    const { disk, folder, syncs } = segments
    this.segments = segments
    this.files = new ReplacedFiles(disk, folder, syncs)
    this.aborted = new AbortedIndex(disk, folder)
    this.snapshots = new ProducerSnapshots(disk, folder, this.files, (offset) =>
      segments.all.some((segment) => segment.baseOffset === offset),
    )
  }

  endOfEpoch(epoch: number): number {
    return this.epochs.endOf(epoch)
  }

  /** Initializes the state for a log without records. */
  beginEmpty(): void {
    this.known = new ProducerState()
  }

  /**
   * Call it after an open, with the names of the files that remain. Snapshots above the end describe records that are
   * gone.
   */
  open(names: readonly string[]): void {
    const { disk, endOffset, folder } = this.segments
    this.snapshots.find(names)
    this.aborted.find(names)
    this.snapshots.truncateTo(endOffset)
    if (names.includes(leaderEpochFileName)) {
      this.epochs = new LeaderEpochs(parseLeaderEpochs(decodeUtf8(readWhole(disk, `${folder}/${leaderEpochFileName}`))))
      this.epochs.truncateTo(endOffset)
    }
  }

  /** The state at the log's end, read from disk on first use. */
  get state(): ProducerState {
    if (this.known === undefined) {
      this.known = new ProducerState()
      this.reload(this.known)
    }
    return this.known
  }

  /** Rebuilds the state from the newest snapshot and the headers after it. */
  private reload(producers: ProducerState): void {
    const { baseOffset, endOffset, all } = this.segments
    const snapshot = this.snapshots.loadNewest(endOffset, this.most)
    this.bytesSinceSnapshot = 0
    if (snapshot === undefined) producers.clear()
    else producers.copyFrom(snapshot.state)
    this.aborted.truncate(producers.abortedCount)
    const from = Math.max(snapshot?.offset ?? 0, baseOffset)
    for (const segment of all) if (segment.endOffset > from) this.replayHeaders(segment, from, producers)
    producers.keepNewest(this.most)
  }

  private replayHeaders(segment: Segment, fromOffset: number, producers: ProducerState): void {
    const start = this.segments.indexesOf(segment).positionForOffset(fromOffset - segment.baseOffset)
    segment.withReader((read) => {
      const scan = sharedScanner().over(read, start, segment.sizeBytes, 'headers')
      const check = new OffsetCheck(segment.disk, segment, 'checked')
      this.noteHeaders(scan, fromOffset, producers, check)
      this.bytesSinceSnapshot += scan.soundEnd - start
      check.requireEnd(scan)
    })
  }

  private noteHeaders(scan: BatchScanner, fromOffset: number, producers: ProducerState, check?: OffsetCheck): void {
    while (check?.advance(scan) ?? scan.advance()) {
      if (scan.batch.baseOffset < fromOffset) continue
      this.noteIn(producers, scan.batch)
      if (producers.producerCount > 2 * this.most) producers.keepNewest(this.most)
    }
  }

  /** Records an appended batch. Returns whether its leader epoch is new. */
  note(batch: RecordBatchView): boolean {
    // If the state isn't loaded yet, loading it later will include this batch.
    return this.known !== undefined && this.noteIn(this.known, batch)
  }

  private noteIn(producers: ProducerState, batch: RecordBatchView): boolean {
    const marker = markerAt(batch.view, batch.position)
    if (marker !== undefined) {
      const aborted = producers.endTransaction(marker, batch.baseOffset)
      if (aborted !== undefined && producers === this.known) this.store(aborted, producers.abortedCount)
    } else if (!batch.isControl) {
      producers.append(
        batch.producerId,
        batch.producerEpoch,
        batch.baseSequence,
        // Don't use the record count, because compaction lowers it.
        batch.lastOffsetDelta + 1,
        batch.baseOffset,
        batch.maxTimestamp,
      )
      if (batch.isTransactional) producers.joinTransaction(batch.producerId, batch.baseOffset)
    }
    const epoch = batch.partitionLeaderEpoch
    return epoch > this.epochs.latestEpoch && this.epochs.assign(epoch, batch.baseOffset)
  }

  private store(aborted: AbortedTransaction, count: number): void {
    this.changedFiles.set(this.aborted.write(count - 1, aborted), aborted.markerOffset)
  }

  /** Returns the aborted transactions whose markers are at or after `offset`. Throws SEGMENT_DAMAGED. */
  abortedFrom(offset: number): Iterable<AbortedTransaction> {
    const { abortedCount, lastAbortedOffset } = this.state
    return offset > lastAbortedOffset ? [] : this.aborted.from(offset, abortedCount)
  }

  /** Call it once the log holds no aborted records below `offset`. */
  trimAborted(offset: number): void {
    const { snapshots, known } = this
    // A replay from an older snapshot would write into the deleted files.
    if (known !== undefined) this.aborted.trim(Math.min(offset, snapshots.syncedOffset), known.abortedCount)
  }

  private writeSnapshot(state: ProducerState): void {
    const { changedFiles, snapshots, segments } = this
    for (const [path, offset] of changedFiles) if (offset < snapshots.syncedOffset) changedFiles.delete(path)
    const needs = Array.from(changedFiles.keys(), (path): SyncWork => ({ path, kind: 'file' }))
    if (needs.length > 0) needs.push({ path: segments.folder, kind: 'folder' })
    snapshots.write(state, segments.endOffset, needs)
  }

  writeEpochs(): void {
    this.files.replace(leaderEpochFileName, encodeUtf8(formatLeaderEpochs(this.epochs.all)))
  }

  /**
   * Writes a snapshot, so that the next open replays no headers below the log's end. The log calls this periodically.
   */
  snapshot(): void {
    if (this.known === undefined) return
    this.writeSnapshot(this.known)
    this.bytesSinceSnapshot = 0
  }

  snapshotIfDue(): void {
    if (this.bytesSinceSnapshot >= snapshotIntervalBytes) this.snapshot()
  }

  /** Call it before a clean stop, so that the next open replays almost nothing. */
  snapshotForStop(): void {
    if (this.bytesSinceSnapshot >= stopSnapshotBytes) this.snapshot()
  }

  /**
   * Returns the offset up to which a synced snapshot covers the producers. Only segments below it may be deleted. If it
   * is short of `offset`, this adds the sync work that closes the gap.
   */
  cover(offset: number): number {
    const { snapshots, state } = this
    if (snapshots.syncedOffset >= offset) return snapshots.syncedOffset
    const { syncs, folder } = this.segments
    const { lastOffset } = snapshots
    if (lastOffset >= offset) syncs.mark(folder, 'folder', () => snapshots.noteSynced(lastOffset))
    else this.writeSnapshot(state)
    return snapshots.syncedOffset
  }

  /**
   * Like `cover`, but synchronous. For an open, which then deletes the segments below the one that begins at `offset`.
   */
  coverAtOpen(offset: number, recoveryOffset: number, makeSpace: () => void): void {
    const { disk, folder } = this.segments
    const { snapshots } = this
    snapshots.find(disk.list(folder))
    // Recovery may truncate the log at its point, which deletes the snapshots above it.
    const newest = Math.max(-1, ...snapshots.offsets.filter((at) => at <= recoveryOffset))
    if (newest < offset) {
      const bytes = this.stateBelow(offset, newest).encodeSnapshot()
      try {
        replaceNow(disk, snapshots.pathOf(offset), bytes)
      } catch (error) {
        if (systemErrorCode(error) !== 'ENOSPC') throw error
        makeSpace()
        replaceNow(disk, snapshots.pathOf(offset), bytes)
      }
    }
    disk.syncFolder(folder)
  }

  /** Reads the segments as far as possible. Their records are deleted, so damage in them must not stop a start. */
  private stateBelow(offset: number, snapshotOffset: number): ProducerState {
    const { all } = this.segments
    const snapshot = snapshotOffset < 0 ? undefined : this.snapshots.parse(snapshotOffset, this.most)
    const producers = snapshot ?? new ProducerState()
    const from = snapshot === undefined ? 0 : snapshotOffset
    const { abortedCount } = producers
    for (const [index, segment] of all.entries()) {
      if (segment.baseOffset >= offset || all[index + 1]!.baseOffset <= from) continue
      try {
        segment.withReader((read) =>
          this.noteHeaders(sharedScanner().over(read, 0, segment.fileBytes(), 'headers'), from, producers),
        )
      } catch (error) {
        if (systemErrorCode(error) !== 'EIO') throw error
      }
    }
    // Nobody reads the aborted records in that range, so the index gets no entries for them.
    producers.abortedCount = abortedCount
    return producers
  }

  /** The snapshot at the start of a segment is deleted with it. */
  segmentDeleted(baseOffset: number): void {
    this.snapshots.unlist(baseOffset)
  }

  /** Call it when the log start has moved up. */
  truncateFrom(logStartOffset: number): void {
    this.known?.trimTransactions(logStartOffset)
    if (this.epochs.truncateFrom(logStartOffset)) this.writeEpochs()
  }

  /** Call it when the log was truncated. */
  truncateTo(endOffset: number): void {
    if (this.epochs.truncateTo(endOffset)) this.writeEpochs()
    this.snapshots.truncateTo(endOffset)
    if (this.known?.truncateTo(endOffset) === false) this.reload(this.known)
  }
}
