/**
 * A journal: a ring in memory mirrored position for position by a preallocated file, written in commits.
 * Runs on: the shard or metadata worker that owns it. Touches: its memory, its file, the shared floor.
 *
 *   head                    committed = start of the open commit        cursor
 *    |  unsettled commits           |  entries not yet written            |  free, up to head + capacity
 *
 * Invariants: one commit at a time; a commit that returned is on disk; head <= committed <= cursor <= head + capacity;
 * the floor is raised before memory below it is overwritten, and never passes the head.
 *
 * A lap may end before the capacity. Only an entry that can't fit otherwise goes past the lap's end, so the rest uses
 * neither memory nor disk space until a large batch arrives.
 */
import type { JournalShape } from '#core/base/config/batch-limits.js'
import { assert } from '#core/base/errors/assert.js'
import { BodyCrc } from '#core/storage/journal/body-crc.js'
import {
  commitAlignment,
  commitHeaderBytes,
  type Crc32c,
  type RunId,
  roundUpToCommit,
  writeCommitHeader,
} from '#core/storage/journal/commit-format.js'
import { floorIndex, floorUnitBytes } from '#core/storage/journal/journal-reader.js'
import {
  ringFilePosition,
  type Superblock,
  superblockBytes,
  writeSuperblock,
} from '#core/storage/journal/superblock.js'
import type { Disk, FileHandle } from './disk.js'

/** How far the floor is raised at a time, to save atomic operations. */
const floorStepBytes = 256 * 1024

/** Where a journal's commits go. A memory-only ring has no store. */
export interface JournalStore {
  readonly disk: Disk
  readonly path: string
  /** The superblock in the file, which is new or was emptied by recovery. */
  readonly superblock: Superblock
  /** This run's random id. */
  readonly runId: RunId
  /** Commits bypass the page cache where the system supports it (docs/internals/decisions/0014). */
  readonly isDirect?: boolean
}

export interface JournalOptions {
  /** Undefined for topics that don't ask for synced writes. A commit is then only a boundary. */
  readonly store: JournalStore | undefined
  readonly crc: Crc32c
  /** The ring's memory; its size is the capacity. */
  readonly memory: SharedArrayBuffer | ArrayBuffer
  /** Shared positions for readers on other threads; a journal that nobody else reads needs none. */
  readonly positions: SharedArrayBuffer | undefined
  /** Without it, laps use all the memory, and an entry may take a quarter. */
  readonly shape?: JournalShape | undefined
}

/** The durable side of a journal: its file and the current superblock. */
class JournalWriter {
  superblock: Superblock
  /** The head in the older copy, which recovery uses if the newest one is damaged. */
  otherHeadPosition: number
  readonly path: string
  readonly file: FileHandle
  /** The direct I/O handle, or undefined if commits go through the page cache. */
  private readonly directFile: FileHandle | undefined
  private readonly disk: Disk
  private readonly crc: Crc32c

  constructor({ disk, path, superblock, runId, isDirect = false }: JournalStore, memory: Uint8Array, crc: Crc32c) {
    this.disk = disk
    this.path = path
    this.crc = crc
    this.superblock = superblock
    this.otherHeadPosition = superblock.headPosition
    this.file = disk.open(path, 'durable-write')
    this.directFile = isDirect ? disk.openDirect(path, memory, 'durable-write') : undefined
    this.beginRun(runId)
  }

  /**
   * Writes the run's id to both copies before its first commit. Commits of another run are never accepted, so a copy
   * that still said "clean" or named the previous run would hide this run's commits if the other copy were damaged.
   */
  private beginRun(runId: RunId): void {
    assert(runId !== this.superblock.runId, 'a run needs an id of its own')
    const next = { ...this.superblock, runId, previousCrc: 0, clean: false }
    this.writeSuperblock(next)
    this.writeSuperblock(next)
  }

  writeSuperblock(next: Superblock): void {
    const { headPosition } = this.superblock
    this.superblock = { ...next, sequence: this.superblock.sequence + 1 }
    const copy = this.superblock.sequence % 2
    this.disk.write(this.file, writeSuperblock(this.superblock, this.crc), copy * superblockBytes)
    this.otherHeadPosition = headPosition
  }

  /** Returns when the bytes are on disk. */
  write(bytes: Uint8Array, ringPosition: number): void {
    this.disk.write(this.directFile ?? this.file, bytes, ringFilePosition + ringPosition)
  }

  close(): void {
    if (this.directFile !== undefined) this.disk.close(this.directFile)
    this.disk.close(this.file)
  }
}

export class Journal {
  readonly capacityBytes: number
  /** Where laps usually end. */
  readonly lapBytes: number
  /** The largest entry that always fits once the journal is settled. */
  readonly largestEntryBytes: number
  /** The ring as bytes; `reserve` returns positions in it. */
  readonly bytes: Uint8Array
  readonly view: DataView
  private readonly writer: JournalWriter | undefined
  private readonly crc: Crc32c
  private readonly bodyCrc: BodyCrc
  private readonly floorWord: Int32Array
  private readonly boundaries: BoundaryQueue
  private floor: number
  private head: number
  private committed: number
  private cursor: number
  /** The start of the newest lap, and the bytes beyond `lapBytes` that the previous lap skipped. */
  private skipEnd = 0
  private skippedBytes = 0
  private entryCount = 0
  private number: number
  /** Reused for all commits, because an object per commit would make up a tenth of the shard's garbage. */
  private readonly header = {
    position: 0,
    number: 0,
    runId: '',
    totalBytes: 0,
    usedBytes: 0,
    nextPosition: 0,
    entryCount: 0,
    previousCrc: 0,
    bodyCrc: 0,
  }
  private previousCrc = 0
  /** The size of the last commit, for metrics. */
  lastCommitBytes = 0

  constructor(options: JournalOptions) {
    const { store } = options
    this.crc = options.crc
    this.bodyCrc = new BodyCrc(options.crc)
    this.capacityBytes = options.memory.byteLength
    this.lapBytes = options.shape?.lapBytes ?? this.capacityBytes
    this.largestEntryBytes = options.shape?.largestEntryBytes ?? this.capacityBytes / 4
    this.bytes = new Uint8Array(options.memory)
    this.view = new DataView(options.memory)
    this.floorWord = new Int32Array(options.positions ?? new SharedArrayBuffer(4))
    assert(
      (store?.superblock.capacityBytes ?? this.capacityBytes) === this.capacityBytes,
      'journal memory and file differ in size',
    )
    this.head = this.committed = this.cursor = store?.superblock.headPosition ?? 0
    this.floor = this.head
    Atomics.store(this.floorWord, floorIndex, (this.floor / floorUnitBytes) | 0)
    this.number = store?.superblock.headCommitNumber ?? 1
    this.boundaries = new BoundaryQueue(this.capacityBytes / commitAlignment + 2)
    this.writer = store === undefined ? undefined : new JournalWriter(store, this.bytes, options.crc)
  }

  /** Random, and different at each start. Only a journal with a file has one. */
  get runId(): RunId {
    return this.writer!.superblock.runId
  }

  get headPosition(): number {
    return this.head
  }

  /** No start replays anything below this position, even if one copy of the superblock is damaged. */
  get reclaimedPosition(): number {
    return this.writer?.otherHeadPosition ?? this.head
  }

  /** Everything below is on disk. */
  get committedPosition(): number {
    return this.committed
  }

  get usedBytes(): number {
    return this.unsettledBytes + this.openBytes
  }

  /** The size of the commits since the head. */
  get unsettledBytes(): number {
    return this.committed - this.head - (this.head < this.skipEnd ? this.skippedBytes : 0)
  }

  /** Returns the position `sizeBytes` after the head, counting only used bytes. */
  positionAfterHead(sizeBytes: number): number {
    const { head, skipEnd, skippedBytes } = this
    return head + sizeBytes + (head < skipEnd && head + sizeBytes >= skipEnd - skippedBytes ? skippedBytes : 0)
  }

  get hasOpenCommit(): boolean {
    return this.cursor > this.committed
  }

  get openBytes(): number {
    return this.cursor - this.committed
  }

  /** The first position after the head that the head may move to, or the head itself if nothing is committed. */
  get nextBoundaryPosition(): number {
    return this.boundaries.firstPosition ?? this.head
  }

  /** Memory from here on is intact. */
  get floorPosition(): number {
    return this.floor
  }

  /** False for a memory-only ring. */
  get isDurable(): boolean {
    return this.writer !== undefined
  }

  /** For messages. */
  get path(): string {
    return this.writer?.path ?? 'memory'
  }

  /** The descriptor, for filling the file ahead of the tail. */
  get fileHandle(): FileHandle {
    assert(this.writer !== undefined, 'a ring of memory alone has no file')
    return this.writer.file
  }

  /**
   * Reserves space for an entry of `lengthBytes` (a multiple of 8) in the open commit. Returns its absolute position,
   * or -1 if the journal is full until more is settled. May write a commit at the end of a lap.
   */
  reserve(lengthBytes: number): number {
    assert(lengthBytes <= this.largestEntryBytes, 'journal entry larger than the journal allows')
    const start = this.hasOpenCommit ? this.cursor : this.committed + commitHeaderBytes
    const lapEnd = this.lapEndOf(this.committed)
    const startIndex = start - (lapEnd - this.capacityBytes)
    if (startIndex + lengthBytes > this.lapBytes && !this.mayPassLapEnd(startIndex, lengthBytes)) {
      return this.reserveInNextLap(lapEnd, lengthBytes)
    }
    if (!this.hasSpaceUpTo(start + lengthBytes)) return -1
    return this.take(start, lengthBytes)
  }

  /** An entry may pass the lap's end only if it wouldn't fit before its current position, where the head may stop. */
  private mayPassLapEnd(startIndex: number, lengthBytes: number): boolean {
    const fitsBefore = roundUpToCommit(commitHeaderBytes + lengthBytes) <= startIndex
    return !fitsBefore && startIndex + lengthBytes <= this.capacityBytes
  }

  private reserveInNextLap(lapEnd: number, lengthBytes: number): number {
    if (!this.hasSpaceUpTo(lapEnd + commitHeaderBytes + lengthBytes)) return -1
    if (!this.hasOpenCommit) this.openCommit()
    const unusedBytes = Math.min(lapEnd - roundUpToCommit(this.cursor), this.capacityBytes - this.lapBytes)
    this.writeOpenCommit(lapEnd)
    this.skipEnd = lapEnd
    this.skippedBytes = unusedBytes
    return this.take(lapEnd + commitHeaderBytes, lengthBytes)
  }

  private take(start: number, lengthBytes: number): number {
    if (!this.hasOpenCommit) this.openCommit()
    const end = start + lengthBytes
    this.raiseFloor(end)
    this.cursor = end
    this.entryCount++
    return start
  }

  private openCommit(): void {
    this.raiseFloor(this.committed + commitHeaderBytes)
    this.cursor = this.committed + commitHeaderBytes
    this.entryCount = 0
  }

  private lapEndOf(position: number): number {
    return (Math.floor(position / this.capacityBytes) + 1) * this.capacityBytes
  }

  private hasSpaceUpTo(end: number): boolean {
    return roundUpToCommit(end) - this.head <= this.capacityBytes
  }

  /**
   * Readers must see the raised floor before the memory below it is overwritten. A read-modify-write orders the two.
   */
  private raiseFloor(end: number): void {
    const needed = roundUpToCommit(end) - this.capacityBytes
    if (needed <= this.floor) return
    const target = Math.min(needed + floorStepBytes, this.head)
    // The floor never passes the head, because unsettled bytes exist nowhere else.
    assert(target >= needed, 'journal would overwrite unsettled entries')
    const units = Math.ceil(target / floorUnitBytes)
    Atomics.add(this.floorWord, floorIndex, (units - this.floor / floorUnitBytes) | 0)
    this.floor = units * floorUnitBytes
  }

  /** Index of an absolute position in `bytes`. */
  indexOf(position: number): number {
    return position % this.capacityBytes
  }

  /** Saves the commit from reading bytes[start, end) of the newest entry, whose CRC the caller has verified. */
  knowCrc(start: number, end: number, crc: number): void {
    if (this.writer !== undefined) this.bodyCrc.know(start, end, crc)
  }

  /** Writes the open commit and returns when it is on disk; everything reserved before is then durable. */
  commit(): void {
    if (!this.hasOpenCommit) return
    const end = roundUpToCommit(this.cursor)
    this.writeOpenCommit(end)
  }

  private writeOpenCommit(nextPosition: number): void {
    const totalBytes = roundUpToCommit(this.cursor - this.committed)
    if (this.writer !== undefined) this.writeCommit(this.writer, nextPosition, totalBytes)
    this.number++
    this.committed = this.cursor = nextPosition
    this.entryCount = 0
    this.lastCommitBytes = totalBytes
    this.boundaries.push(nextPosition, this.number, this.previousCrc)
  }

  private writeCommit(writer: JournalWriter, nextPosition: number, totalBytes: number): void {
    const position = this.committed
    const usedBytes = this.cursor - position
    const at = this.indexOf(position)
    this.bytes.fill(0, at + usedBytes, at + totalBytes)
    const { header } = this
    header.position = position
    header.number = this.number
    header.runId = writer.superblock.runId
    header.totalBytes = totalBytes
    header.usedBytes = usedBytes
    header.nextPosition = nextPosition
    header.entryCount = this.entryCount
    header.previousCrc = this.previousCrc
    header.bodyCrc = this.bodyCrc.take(this.bytes, at + commitHeaderBytes, at + usedBytes)
    this.previousCrc = writeCommitHeader(this.bytes, this.view, at, header, this.crc)
    writer.write(this.bytes.subarray(at, at + totalBytes), at)
  }

  /**
   * Moves the head to the last commit boundary at or below `settledPosition` and syncs the superblock that says so.
   * Call only when everything below is settled and synced, recovery point included.
   */
  advanceHead(settledPosition: number): void {
    assert(settledPosition <= this.committed, 'journal head passes what is committed')
    const boundary = this.boundaries.takeUpTo(settledPosition)
    if (boundary === undefined) return
    this.writer?.writeSuperblock({
      ...this.writer.superblock,
      headPosition: boundary.position,
      headCommitNumber: boundary.number,
      previousCrc: boundary.previousCrc,
      clean: false,
    })
    this.head = boundary.position
  }

  /** Writes the head into the other copy of the superblock as well; returns when it is on disk. */
  repeatHead(): void {
    this.writer?.writeSuperblock(this.writer.superblock)
  }

  /** The last step of a clean stop: records that there is nothing to recover. The head must have reached the end. */
  close(): void {
    assert(!this.hasOpenCommit, 'journal closed with an open commit')
    if (this.writer === undefined) return
    if (this.head === this.committed) this.writer.writeSuperblock({ ...this.writer.superblock, clean: true })
    this.writer.close()
  }
}

/** Where the commits since the head end: the places that the head may move to. */
class BoundaryQueue {
  private readonly positions: Float64Array
  private readonly numbers: Float64Array
  private readonly crcs: Uint32Array
  private first = 0
  private count = 0

  constructor(size: number) {
    this.positions = new Float64Array(size)
    this.numbers = new Float64Array(size)
    this.crcs = new Uint32Array(size)
  }

  get firstPosition(): number | undefined {
    return this.count === 0 ? undefined : this.positions[this.first]!
  }

  push(position: number, number: number, previousCrc: number): void {
    assert(this.count < this.positions.length, 'more commits in the journal than fit into it')
    const index = (this.first + this.count) % this.positions.length
    this.positions[index] = position
    this.numbers[index] = number
    this.crcs[index] = previousCrc
    this.count++
  }

  takeUpTo(position: number): { position: number; number: number; previousCrc: number } | undefined {
    let taken = -1
    while (this.count > 0 && this.positions[this.first]! <= position) {
      taken = this.first
      this.first = (this.first + 1) % this.positions.length
      this.count--
    }
    if (taken < 0) return undefined
    return { position: this.positions[taken]!, number: this.numbers[taken]!, previousCrc: this.crcs[taken]! }
  }
}
