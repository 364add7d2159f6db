/**
 * Who wrote the records of a log: its producers, their aborted transactions, and its leader epochs.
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
import { damagedSegment } from './batch-finder.js'
import { ProducerSnapshots } from './producer-snapshots.js'
import { ReplacedFiles, readWhole, replaceNow } from './replaced-files.js'
import type { Segment } from './segment.js'
import type { SegmentList } from './segment-list.js'
import { sharedScanner } from './segment-recovery.js'
import type { SyncWork } from './sync-list.js'

/**
 * After so many bytes a snapshot of the producers is due, so that an open replays no more headers than these hold. What
 * many partitions add up to is the settler's to bound.
 */
const snapshotIntervalBytes = 32 * 1024 * 1024
/** At a clean stop fewer bytes than these are not worth a synced file for each partition. */
const stopSnapshotBytes = 1024 * 1024

export class LogProducers {
  /** The most producers that are read from disk; to be set before `state` is used. */
  most = 16_384
  /** The next open replays the headers of so many bytes, once the snapshots that were asked for are there. */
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

  /** Of a log without records. */
  beginEmpty(): void {
    this.known = new ProducerState()
  }

  /** After an open that left files of these names. Snapshots above the end describe records that are gone. */
  open(names: readonly string[]): void {
    const { disk, endOffset, folder } = this.segments
    this.snapshots.find(names)
    this.aborted.find(names)
    this.snapshots.truncateTo(endOffset)
    const path = `${folder}/${leaderEpochFileName}`
    if (disk.exists(path)) {
      this.epochs = new LeaderEpochs(parseLeaderEpochs(decodeUtf8(readWhole(disk, path))))
      this.epochs.truncateTo(endOffset)
    }
  }

  /** As of the log's end; read from disk at the first use. */
  get state(): ProducerState {
    if (this.known === undefined) {
      this.known = new ProducerState()
      this.reload(this.known)
    }
    return this.known
  }

  /** From the newest snapshot and the headers after it. */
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
      this.noteHeaders(scan, fromOffset, producers)
      this.bytesSinceSnapshot += scan.soundEnd - start
      if (scan.problem !== 'ok') throw damagedSegment(segment.path, scan.position)
    })
  }

  private noteHeaders(scan: BatchScanner, fromOffset: number, producers: ProducerState): void {
    while (scan.advance()) {
      if (scan.batch.baseOffset < fromOffset) continue
      this.noteIn(producers, scan.batch)
      if (producers.producerCount > 2 * this.most) producers.keepNewest(this.most)
    }
  }

  /** Takes in a batch that was appended; returns whether its leader epoch is a new one. */
  note(batch: RecordBatchView): boolean {
    // Those not read from disk yet will be read with this batch.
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
        // Not the record count: compaction lowers that.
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

  /** Those whose markers lie at or after `offset`. Throws SEGMENT_DAMAGED. */
  abortedFrom(offset: number): Iterable<AbortedTransaction> {
    const { abortedCount, lastAbortedOffset } = this.state
    return offset > lastAbortedOffset ? [] : this.aborted.from(offset, abortedCount)
  }

  /** The log holds no aborted record below `offset` any more. */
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

  /** So that the next open replays no headers below the log's end. The log does it now and then. */
  snapshot(): void {
    if (this.known === undefined) return
    this.writeSnapshot(this.known)
    this.bytesSinceSnapshot = 0
  }

  snapshotIfDue(): void {
    if (this.bytesSinceSnapshot >= snapshotIntervalBytes) this.snapshot()
  }

  /** Before a clean stop: the next open then replays next to nothing. */
  snapshotForStop(): void {
    if (this.bytesSinceSnapshot >= stopSnapshotBytes) this.snapshot()
  }

  /**
   * Returns up to where a synced snapshot knows the producers: only segments below that may go. If that is short of
   * `offset`, this adds the sync work after which it is not.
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

  /** Like `cover`, at once: for an open, which then deletes the segments below the one that begins at `offset`. */
  coverAtOpen(offset: number, recoveryOffset: number, makeRoom: () => void): void {
    const { disk, folder } = this.segments
    const { snapshots } = this
    snapshots.find(disk.list(folder))
    // Recovery may cut the log at its point, and the snapshots above it go then.
    const newest = Math.max(-1, ...snapshots.offsets.filter((at) => at <= recoveryOffset))
    if (newest < offset) {
      const bytes = this.stateBelow(offset, newest).encodeSnapshot()
      try {
        replaceNow(disk, snapshots.pathOf(offset), bytes)
      } catch (error) {
        if (systemErrorCode(error) !== 'ENOSPC') throw error
        makeRoom()
        replaceNow(disk, snapshots.pathOf(offset), bytes)
      }
    }
    disk.syncFolder(folder)
  }

  /** As far as the segments can be read: their records are deleted, so damage in them must not stop a start. */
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
    // Nobody reads what was aborted down there, so the index gets no entries for it.
    producers.abortedCount = abortedCount
    return producers
  }

  /** The snapshot at the start of a segment is deleted with it. */
  segmentDeleted(baseOffset: number): void {
    this.snapshots.unlist(baseOffset)
  }

  /** The log begins further up. */
  truncateFrom(logStartOffset: number): void {
    this.known?.trimTransactions(logStartOffset)
    if (this.epochs.truncateFrom(logStartOffset)) this.writeEpochs()
  }

  /** The log was cut. */
  truncateTo(endOffset: number): void {
    if (this.epochs.truncateTo(endOffset)) this.writeEpochs()
    this.snapshots.truncateTo(endOffset)
    if (this.known?.truncateTo(endOffset) === false) this.reload(this.known)
  }
}
