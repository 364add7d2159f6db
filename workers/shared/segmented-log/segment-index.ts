/**
 * The two sparse indexes of one segment in memory, and their files, which only ever grow by whole entries.
 * Runs on: shards, recovery, jobs. Touches: the segment's .index and .timeindex.
 *
 * The files are written with each append, but synced only when the segment is sealed. Below the recovery point, an open
 * checks that entries ascend and rebuilds what is missing (segment-recovery).
 */
import {
  lookUpOffset,
  lookUpTimeOffset,
  lookUpTimestamp,
  offsetEntryBytes,
  positionAt,
  relativeOffsetAt,
  validOffsetEntries,
  validTimeEntries,
  timeEntryBytes,
  timeRelativeOffsetAt,
  timestampAt,
} from '#core/storage/log/index-format.js'
import { writeInt64 } from '#core/base/bytes/int64.js'
import type { Disk, FileHandle } from '../disk.js'
import { readWhole } from './replaced-files.js'

const initialEntryCount = 32
const noBytes = new Uint8Array(0)
const noView = new DataView(noBytes.buffer)

/** Entries of one size in growing memory, of which the first `persistedCount` are in the file. */
class EntryFile {
  view: DataView
  count = 0
  readonly path: string
  private readonly entryBytes: number
  private bytes: Uint8Array
  private persistedCount = 0
  /** What the file held when it was loaded. */
  private found = noBytes
  private file: FileHandle | undefined

  constructor(path: string, entryBytes: number) {
    this.path = path
    this.entryBytes = entryBytes
    this.bytes = noBytes
    this.view = noView
  }

  /** Allocates one entry and returns where it starts. */
  reserve(): number {
    const at = this.count * this.entryBytes
    if (at + this.entryBytes > this.bytes.length) {
      const larger = new Uint8Array(Math.max(this.bytes.length * 2, initialEntryCount * this.entryBytes))
      larger.set(this.bytes)
      this.bytes = larger
      this.view = new DataView(larger.buffer)
    }
    this.count++
    return at
  }

  /** Loads as many of the file's entries as `countSound` accepts. */
  load(disk: Disk, countSound: (view: DataView) => number): void {
    if (!disk.exists(this.path)) return
    this.bytes = readWhole(disk, this.path)
    const { length } = this.bytes
    this.view = new DataView(this.bytes.buffer)
    this.found = this.bytes.slice(0, length)
    this.count = countSound(new DataView(this.bytes.buffer, 0, length))
    this.persistedCount = this.count
  }

  /** Keeps `count` entries in memory. `rewrite` then updates the file. */
  cutTo(count: number): void {
    this.count = count
    this.persistedCount = Math.min(this.persistedCount, count)
  }

  /** Rewrites the file from where it first differs from memory. Returns whether it differed. */
  rewrite(disk: Disk): boolean {
    const wanted = this.bytes.subarray(0, this.count * this.entryBytes)
    let same = 0
    while (same < wanted.length && this.found[same] === wanted[same]) same++
    this.persistedCount = this.count
    const differs = same < Math.max(wanted.length, this.found.length)
    if (differs) {
      disk.truncate(this.open(disk), same)
      disk.write(this.open(disk), wanted.subarray(same), same)
    }
    this.found = noBytes
    return differs
  }

  /** Writes all entries, including those already in the file. */
  writeAgain(disk: Disk): void {
    if (this.count === 0) return
    disk.write(this.open(disk), this.bytes.subarray(0, this.count * this.entryBytes), 0)
    this.persistedCount = this.count
  }

  /** Writes the entries that the file lacks. */
  persist(disk: Disk): void {
    if (this.persistedCount === this.count) return
    const start = this.persistedCount * this.entryBytes
    disk.write(this.open(disk), this.bytes.subarray(start, this.count * this.entryBytes), start)
    this.persistedCount = this.count
  }

  open(disk: Disk): FileHandle {
    this.file ??= disk.open(this.path, 'create')
    return this.file
  }

  get isOpen(): boolean {
    return this.file !== undefined
  }

  close(disk: Disk): void {
    if (this.file !== undefined) disk.close(this.file)
    this.file = undefined
  }
}

export class SegmentIndex {
  private readonly disk: Disk
  private readonly offsets: EntryFile
  private readonly times: EntryFile

  constructor(disk: Disk, offsetPath: string, timePath: string) {
    this.disk = disk
    this.offsets = new EntryFile(offsetPath, offsetEntryBytes)
    this.times = new EntryFile(timePath, timeEntryBytes)
  }

  /** Loads the entries from the files, as far as they ascend. */
  load(): this {
    this.offsets.load(this.disk, validOffsetEntries)
    this.times.load(this.disk, validTimeEntries)
    return this
  }

  get paths(): readonly [string, string] {
    return [this.offsets.path, this.times.path]
  }

  get offsetEntryCount(): number {
    return this.offsets.count
  }

  isFull(maxBytes: number): boolean {
    // One time entry is kept free for the seal.
    return (this.offsets.count + 1) * offsetEntryBytes > maxBytes || (this.times.count + 2) * timeEntryBytes > maxBytes
  }

  /** Does nothing if the batch has an entry already. */
  addOffset(relativeOffset: number, position: number): void {
    const { view, count } = this.offsets
    if (count > 0 && positionAt(view, count - 1) >= position) return
    const at = this.offsets.reserve()
    this.offsets.view.setInt32(at, relativeOffset)
    this.offsets.view.setInt32(at + 4, position)
  }

  /** Adds the largest timestamp so far, unless the last entry already covers it. */
  addTime(timestamp: number, relativeOffset: number): void {
    if (timestamp < 0 || timestamp <= this.lastTimestamp) return
    const at = this.times.reserve()
    writeInt64(this.times.view, at, timestamp)
    this.times.view.setInt32(at + 8, relativeOffset)
  }

  /** -1 if there is no time entry. */
  get lastTimestamp(): number {
    return this.times.count === 0 ? -1 : timestampAt(this.times.view, this.times.count - 1)
  }

  get lastTimeRelativeOffset(): number {
    return this.times.count === 0 ? -1 : timeRelativeOffsetAt(this.times.view, this.times.count - 1)
  }

  offsetEntry(index: number): { relativeOffset: number; position: number } {
    const { view } = this.offsets
    return { relativeOffset: relativeOffsetAt(view, index), position: positionAt(view, index) }
  }

  /** Where to start looking for the batch that holds an offset. */
  positionForOffset(relativeOffset: number): number {
    const entry = lookUpOffset(this.offsets.view, this.offsets.count, relativeOffset)
    return entry < 0 ? 0 : positionAt(this.offsets.view, entry)
  }

  offsetEntryFor(relativeOffset: number): number {
    return lookUpOffset(this.offsets.view, this.offsets.count, relativeOffset)
  }

  /** Returns the first offset at which records may be as new as `timestamp`. */
  relativeOffsetForTimestamp(timestamp: number): number {
    const entry = lookUpTimestamp(this.times.view, this.times.count, timestamp)
    return entry < 0 ? 0 : timeRelativeOffsetAt(this.times.view, entry)
  }

  /** Keeps in memory the first `offsetCount` offset entries and the time entries that were made by then. */
  cutTo(offsetCount: number): void {
    const lastOffset = offsetCount === 0 ? -1 : relativeOffsetAt(this.offsets.view, offsetCount - 1)
    this.offsets.cutTo(offsetCount)
    this.times.cutTo(lookUpTimeOffset(this.times.view, this.times.count, lastOffset) + 1)
  }

  /** Updates the files to match memory, after `cutTo` and the walk that follows it. Returns whether they changed. */
  rewrite(): boolean {
    const offsetsDiffer = this.offsets.rewrite(this.disk)
    return this.times.rewrite(this.disk) || offsetsDiffer
  }

  /** Rewrites both files in full, because after a failed sync no later sync writes the cached data to disk. */
  writeAgain(): void {
    this.offsets.writeAgain(this.disk)
    this.times.writeAgain(this.disk)
  }

  /** Writes what the files lack. */
  persist(): void {
    this.offsets.persist(this.disk)
    this.times.persist(this.disk)
  }

  /** Like `persist`, but also creates both files even if they are empty. */
  persistBoth(): void {
    this.offsets.open(this.disk)
    this.times.open(this.disk)
    this.persist()
  }

  get openFileCount(): number {
    return Number(this.offsets.isOpen) + Number(this.times.isOpen)
  }

  /** The entries stay in memory; the next write opens the files again. */
  close(): void {
    this.offsets.close(this.disk)
    this.times.close(this.disk)
  }
}
