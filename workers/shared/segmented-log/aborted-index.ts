/**
 * The aborted transactions of a log, in the order of their markers. They stay on disk, so they take no memory however
 * many there are.
 * Runs on: the shard that owns the partition; jobs (reads). Touches: the partition's .aborted files. Big-endian.
 *
 *   entry: producer id i64 | first offset i64 | marker's offset i64 | last stable offset i64 | CRC-32C u32
 *
 * Entries are numbered, and a file is named after its first entry. The producer snapshot holds their count, and appears
 * only once they are synced. Later entries are written again when the log's headers are replayed.
 */
import { readInt64, writeInt64 } from '#core/base/bytes/int64.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { crc32cOf } from '#core/storage/log/crc32c.js'
import { type AbortedTransaction, countAbortedBelow } from '#core/storage/transactions/aborted.js'
import type { Disk, FileHandle } from '../disk.js'

const entryBytes = 36
const crcAt = 32
const entriesPerFile = 32_768
const entriesPerRead = 128
const namePattern = /^(\d{20})\.aborted$/

const remedy =
  "Stop the broker, and delete the partition's .aborted and .snapshot files. The next start rebuilds them from the log."

export class AbortedIndex {
  private readonly disk: Disk
  private readonly folder: string
  /** The number of the oldest entry that is kept. */
  private first = 0

  constructor(disk: Disk, folder: string) {
    this.disk = disk
    this.folder = folder
  }

  /** Finds the index's files among the folder's names. */
  find(names: readonly string[]): this {
    const starts = names.flatMap((name) => namePattern.exec(name)?.[1] ?? []).map(Number)
    // Deleted files may come back after a power cut, with gaps between them.
    let first = starts.pop() ?? 0
    while (starts.at(-1) === first - entriesPerFile) first = starts.pop()!
    this.first = first
    return this
  }

  /** Deletes the files that hold none of the first `count` entries. */
  truncate(count: number): void {
    if (count === 0 && this.first === 0 && !this.disk.exists(this.pathOf(0))) return
    for (const name of this.disk.list(this.folder)) {
      if (Number(namePattern.exec(name)?.[1] ?? -1) >= count) this.disk.remove(`${this.folder}/${name}`)
    }
    this.find(this.disk.list(this.folder))
  }

  /** Writes the entry with this number, unsynced. Returns the path of its file. */
  write(number: number, aborted: AbortedTransaction): string {
    const bytes = new Uint8Array(entryBytes)
    const view = new DataView(bytes.buffer)
    const { producerId, firstOffset, markerOffset, stableOffset } = aborted
    for (const [at, value] of [producerId, firstOffset, markerOffset, stableOffset].entries()) {
      writeInt64(view, 8 * at, value)
    }
    view.setUint32(crcAt, crc32cOf(bytes, 0, crcAt))
    const path = this.pathOf(number)
    this.withFile(path, 'create', (file) => this.disk.write(file, bytes, (number % entriesPerFile) * entryBytes))
    return path
  }

  /** Yields those of the first `count` entries whose markers are at or after `offset`. Throws SEGMENT_DAMAGED. */
  *from(offset: number, count: number): Generator<AbortedTransaction> {
    const first = Math.min(this.first, Math.max(0, count - 1))
    const at = (index: number): AbortedTransaction => this.read(first + index, 1)[0]!
    for (let number = first + countAbortedBelow({ length: count - first, at }, offset); number < count;) {
      const entries = this.read(number, Math.min(entriesPerRead, count - number))
      yield* entries
      number += entries.length
    }
  }

  /** Deletes the files whose markers are all below `offset`, except the file with the newest of the `count` entries. */
  trim(offset: number, count: number): void {
    while (this.first + entriesPerFile < count && this.endsBelow(this.first + entriesPerFile - 1, offset)) {
      this.disk.remove(this.pathOf(this.first))
      this.first += entriesPerFile
    }
  }

  private endsBelow(number: number, offset: number): boolean {
    try {
      return this.read(number, 1)[0]!.markerOffset < offset
    } catch (error) {
      // Readers report the damage. It must not stop the shard's writes.
      if (StreamBusError.is(error) && error.name === 'SEGMENT_DAMAGED') return false
      throw error
    }
  }

  /** Stops at the end of the file. */
  private read(number: number, most: number): AbortedTransaction[] {
    const path = this.pathOf(number)
    const inFile = number % entriesPerFile
    const bytes = new Uint8Array(Math.min(most, entriesPerFile - inFile) * entryBytes)
    if (!this.disk.exists(path)) throw new StreamBusError('SEGMENT_DAMAGED', `${path} is missing`, { remedy })
    this.withFile(path, 'read', (file) => this.disk.read(file, bytes, inFile * entryBytes))
    const view = new DataView(bytes.buffer)
    return Array.from({ length: bytes.length / entryBytes }, (_, index) => {
      const at = index * entryBytes
      if (crc32cOf(bytes, at, at + crcAt) !== view.getUint32(at + crcAt)) {
        throw new StreamBusError('SEGMENT_DAMAGED', `entry ${inFile + index} of ${path} fails its CRC-32C`, { remedy })
      }
      return {
        producerId: readInt64(view, at),
        firstOffset: readInt64(view, at + 8),
        markerOffset: readInt64(view, at + 16),
        stableOffset: readInt64(view, at + 24),
      }
    })
  }

  private withFile(path: string, mode: 'create' | 'read', act: (file: FileHandle) => unknown): void {
    const file = this.disk.open(path, mode)
    try {
      act(file)
    } finally {
      this.disk.close(file)
    }
  }

  private pathOf(number: number): string {
    return `${this.folder}/${String(number - (number % entriesPerFile)).padStart(20, '0')}.aborted`
  }
}
