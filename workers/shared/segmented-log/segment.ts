/**
 * One segment of a partition's log: its file, its figures, its indexes.
 * Runs on: shards, recovery, jobs. Touches: the segment's files.
 *
 * Figures change only after the bytes are written, so that a failed write leaves the segment as it was. The next write
 * overwrites whatever the failed one left behind.
 */
import { assert } from '#core/base/errors/assert.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { ReadAt } from '#core/storage/log/batch-scanner.js'
import { segmentFileName, timeEntryBytes } from '#core/storage/log/index-format.js'
import { batchHeaderBytes, batchMaxTimestamp, type RecordBatchView } from '#core/storage/log/record-batch.js'
import { readInt64 } from '#core/base/bytes/int64.js'
import type { Disk, FileHandle } from '../disk.js'
import { SegmentIndex } from './segment-index.js'

const maxRelativeOffset = 0x7fffffff

export class Segment {
  readonly baseOffset: number
  readonly path: string
  readonly indexPath: string
  readonly timeIndexPath: string
  /** One above the last offset. */
  endOffset: number
  sizeBytes = 0
  /** The largest timestamp of its records, or -1 if it has no record with a timestamp. */
  maxTimestamp = -1
  /** The last offset of the first batch with `maxTimestamp`. */
  maxTimestampOffset: number
  /** Undefined until it is read. */
  private firstBatchTimestamp: number | undefined
  /** 0 until it is read. */
  private createdMs: number
  readonly disk: Disk
  private index: SegmentIndex | undefined
  private file: FileHandle | undefined
  private bytesSinceIndexEntry = 0
  /** The position of the last batch that was noted, or -1. */
  private notedPosition = -1

  /**
   * `nowMs` is 0 unless the segment is being created. `suffix` is appended to its file names while compaction writes
   * them.
   */
  constructor(disk: Disk, folder: string, baseOffset: number, nowMs: number, suffix = '') {
    this.disk = disk
    this.baseOffset = baseOffset
    this.endOffset = baseOffset
    this.maxTimestampOffset = baseOffset
    this.createdMs = nowMs
    this.path = `${folder}/${segmentFileName(baseOffset, 'log')}${suffix}`
    this.indexPath = `${folder}/${segmentFileName(baseOffset, 'index')}${suffix}`
    this.timeIndexPath = `${folder}/${segmentFileName(baseOffset, 'timeindex')}${suffix}`
  }

  /** The largest timestamp of its first batch. */
  get firstTimestamp(): number {
    if (this.sizeBytes === 0) return -1
    try {
      return (this.firstBatchTimestamp ??= this.readFirstTimestamp())
    } catch (error) {
      // A damaged segment must still expire.
      if (StreamBusError.is(error)) return this.maxTimestamp
      throw error
    }
  }

  private readFirstTimestamp(): number {
    const header = new Uint8Array(batchHeaderBytes)
    this.withReader((read) => read(header, 0))
    return batchMaxTimestamp(new DataView(header.buffer), 0)
  }

  /** The time that segment.ms and max.compaction.lag.ms count from. */
  get startMs(): number {
    const { firstTimestamp } = this
    return firstTimestamp >= 0 ? firstTimestamp : this.fileCreatedMs
  }

  get fileCreatedMs(): number {
    return (this.createdMs ||= this.disk.timesOf(this.path).createdMs)
  }

  /** When its last record was written. Compaction keeps that time. */
  get writtenMs(): number {
    return this.disk.timesOf(this.path).modifiedMs
  }

  /** Whether all of its records date from before `timeMs`, and were written before it. False if it is empty. */
  isOlderThan(timeMs: number): boolean {
    return this.sizeBytes > 0 && this.maxTimestamp < timeMs && this.writtenMs < timeMs
  }

  /** Creates the file, emptying any leftover with the same name. */
  create(): this {
    this.file = this.disk.open(this.path, 'create')
    if (this.disk.size(this.file) > 0) this.disk.truncate(this.file, 0)
    for (const path of [this.indexPath, this.timeIndexPath]) if (this.disk.exists(path)) this.disk.remove(path)
    this.beginIndexes()
    return this
  }

  /** Call it only if the segment has no index files. */
  beginIndexes(): void {
    this.index = new SegmentIndex(this.disk, this.indexPath, this.timeIndexPath)
  }

  /** The indexes, loaded on first use. */
  indexes(): SegmentIndex {
    this.index ??= new SegmentIndex(this.disk, this.indexPath, this.timeIndexPath).load()
    return this.index
  }

  /** Frees the memory of the indexes; they are loaded again when needed. */
  unloadIndexes(): void {
    this.index?.close()
    this.index = undefined
  }

  openFile(): FileHandle {
    this.file ??= this.disk.open(this.path, 'read-write')
    return this.file
  }

  /** The log file counts as two, because large writes use a second descriptor for direct I/O. */
  get openFileCount(): number {
    return (this.file === undefined ? 0 : 2) + (this.index?.openFileCount ?? 0)
  }

  closeIndexFiles(): void {
    this.index?.close()
  }

  syncIfOpen(): void {
    if (this.file !== undefined) this.disk.sync(this.file)
  }

  closeFile(): void {
    if (this.file !== undefined) this.disk.close(this.file)
    this.file = undefined
  }

  /** Calls `use` with a reader of the file. If the file wasn't open before, it is closed afterwards. */
  withReader<T>(use: (read: ReadAt) => T): T {
    const { disk } = this
    if (this.file !== undefined) {
      const { file } = this
      return use((into, position) => disk.read(file, into, position))
    }
    const file = disk.open(this.path, 'read')
    try {
      return use((into, position) => disk.read(file, into, position))
    } finally {
      disk.close(file)
    }
  }

  fileBytes(): number {
    return this.file === undefined ? this.disk.sizeOf(this.path) : this.disk.size(this.file)
  }

  /** Truncates the file after the last batch that the figures include. */
  cutFile(): void {
    this.disk.truncate(this.openFile(), this.sizeBytes)
  }

  /** Writes batches at the end. The caller then updates the figures by calling `note` for each batch. */
  write(views: readonly Uint8Array[]): void {
    this.disk.append(this.openFile(), views, this.sizeBytes)
  }

  /**
   * Adds the batch that is in the file at `sizeBytes` to the figures and the indexes. The batches on both sides of a
   * gap always get an offset entry, because nothing else vouches for their offsets; see OffsetCheck.
   */
  note(batch: RecordBatchView, indexIntervalBytes: number): void {
    const { lastOffset, sizeBytes: batchBytes, maxTimestamp: timestamp } = batch
    if (batch.baseOffset > this.endOffset) {
      if (this.notedPosition >= 0) this.indexes().addOffset(this.endOffset - 1 - this.baseOffset, this.notedPosition)
      this.indexes().addOffset(lastOffset - this.baseOffset, this.sizeBytes)
    }
    this.notedPosition = this.sizeBytes
    if (this.sizeBytes === 0) this.firstBatchTimestamp = timestamp
    if (timestamp > this.maxTimestamp) {
      this.maxTimestamp = timestamp
      this.maxTimestampOffset = lastOffset
    }
    if (this.bytesSinceIndexEntry > indexIntervalBytes) {
      const index = this.indexes()
      index.addOffset(lastOffset - this.baseOffset, this.sizeBytes)
      index.addTime(this.maxTimestamp, this.maxTimestampOffset - this.baseOffset)
      this.bytesSinceIndexEntry = 0
    }
    this.bytesSinceIndexEntry += batchBytes
    this.sizeBytes += batchBytes
    this.endOffset = lastOffset + 1
  }

  /** Whether offsets up to this one can be written relative to the base. */
  canHold(lastOffset: number): boolean {
    return lastOffset - this.baseOffset <= maxRelativeOffset
  }

  /** Completes the indexes with the largest timestamp, as Kafka does. The segment takes no more appends. */
  seal(): void {
    const index = this.indexes()
    index.addTime(this.maxTimestamp, this.maxTimestampOffset - this.baseOffset)
    index.persistBoth()
  }

  /**
   * Resets the figures to just before the batch of index entry `entry`, whose position and offset are kept. With -1,
   * resets them to those of an empty segment. Later index entries are dropped from memory.
   */
  rewindTo(entry: number): void {
    const index = this.indexes()
    index.cutTo(entry + 1)
    this.maxTimestamp = index.lastTimestamp
    this.maxTimestampOffset = this.baseOffset + Math.max(index.lastTimeRelativeOffset, 0)
    this.firstBatchTimestamp = undefined
    this.bytesSinceIndexEntry = 0
    this.notedPosition = -1
    this.endOffset = this.baseOffset
    this.sizeBytes = entry < 0 ? 0 : index.offsetEntry(entry).position
  }

  /**
   * Reads a sealed segment's figures from the end of its time index, without reading the rest. Returns false if it has
   * no usable index.
   */
  readSealedFigures(endOffset: number): boolean {
    const { disk } = this
    if (!disk.exists(this.indexPath) || !disk.exists(this.timeIndexPath)) return false
    if (disk.sizeOf(this.indexPath) % 8 !== 0) return false
    const file = disk.open(this.timeIndexPath, 'read')
    try {
      const size = disk.size(file)
      if (size % timeEntryBytes !== 0) return false
      return size === 0 || this.takeLastTimeEntry(file, size - timeEntryBytes, endOffset)
    } finally {
      disk.close(file)
    }
  }

  private takeLastTimeEntry(file: FileHandle, position: number, endOffset: number): boolean {
    const entry = new Uint8Array(timeEntryBytes)
    assert(this.disk.read(file, entry, position) === timeEntryBytes, 'a file is shorter than its size')
    const view = new DataView(entry.buffer)
    const high = view.getInt32(0)
    const offset = this.baseOffset + view.getInt32(8)
    if (high < 0 || high >= 0x20_0000 || offset < this.baseOffset || offset >= endOffset) return false
    this.maxTimestamp = readInt64(view, 0)
    this.maxTimestampOffset = offset
    return true
  }
}
