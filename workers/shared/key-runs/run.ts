/**
 * Reads a run. A search bisects the file by the first entries of its blocks; once those are cached, it takes one read.
 * Runs on: workers. Touches: the run's file, through the cache.
 */
import { systemErrorCode } from '../disk.js'
import { countBelow, type EntryCursor, type SortedEntries } from './entry.js'
import type { RunCache } from './run-cache.js'
import { blockBytes, BlockLayout, isSealed, markBelowIn, readEntries, type RunBlock, runFormat } from './run-format.js'

/** The constructor and every search may throw it. */
export class DamagedRun extends Error {
  readonly path: string

  constructor(path: string, cause: unknown) {
    super(`${path} is damaged: ${cause instanceof Error ? cause.message : String(cause)}`, { cause })
    this.path = path
  }
}

type Entry = Omit<EntryCursor, 'next'>

/** A block is decoded and cached after this many searches in a row, because more will probably follow. */
const maxSearchesInPlace = 4
const noEntries: RunBlock = { names: [], marks: [], sizeBytes: 0 }

export class Run implements SortedEntries {
  readonly path: string
  readonly sizeBytes: number
  readonly note: Uint8Array
  private readonly cache: RunCache
  /** Excludes the last block. */
  private readonly blockCount: number
  private readonly salt: number
  private readonly firstId: number
  private searchedNumber = -1
  private searchCount = 0

  constructor(cache: RunCache, path: string) {
    this.cache = cache
    this.path = path
    try {
      this.sizeBytes = cache.disk.sizeOf(path)
      this.blockCount = Math.max(0, Math.floor(this.sizeBytes / blockBytes) - 1)
      const last = cache.read(path, this.blockCount)
      const { saltAt, countAt, formatAt, noteAt, noteLengthAt } = BlockLayout
      this.salt = last.readUInt32BE(saltAt)
      const isLast = last.readUInt16BE(countAt) === 0 && last.readUInt16BE(formatAt) === runFormat
      if (!isLast || !isSealed(last, this.salt, this.blockCount)) throw new Error('its last block is missing')
      this.note = new Uint8Array(last.subarray(noteAt, noteAt + last.readUInt16BE(noteLengthAt)))
    } catch (error) {
      throw this.failure(error)
    }
    this.firstId = cache.takeIds(this.blockCount)
  }

  nameFrom(name: string): string | undefined {
    return this.entryFrom(name, 0)?.name
  }

  markFrom(name: string, mark: number): number | undefined {
    const from = this.entryFrom(name, mark)
    return from?.name === name ? from.mark : undefined
  }

  markBelow(name: string, mark: number): number | undefined {
    const number = this.blocksBelow(name, mark) - 1
    if (number < 0) return undefined
    this.searchCount = number === this.searchedNumber ? this.searchCount + 1 : 1
    this.searchedNumber = number
    if (this.searchCount <= maxSearchesInPlace && !this.cache.blocks.has(this.firstId + number)) {
      return this.withBytes(number, (bytes) => markBelowIn(bytes, name, mark))
    }
    const block = this.decoded(number)
    const index = entriesBelow(block, name, mark) - 1
    return block.names[index] === name ? block.marks[index] : undefined
  }

  /** Bypasses the block cache. */
  cursor(): EntryCursor {
    return this.cursorAt(0, noEntries, 0, (number) => this.read(number))
  }

  /** Begins at the name `first`, and uses the block cache. */
  cursorFrom(first: string): EntryCursor {
    const number = this.blocksBelow(first, 0)
    const block = number === 0 ? noEntries : this.decoded(number - 1)
    return this.cursorAt(number, block, entriesBelow(block, first, 0), (next) => this.decoded(next))
  }

  /** Begins within `start`, and continues with the block `nextNumber`. */
  private cursorAt(
    nextNumber: number,
    start: RunBlock,
    startIndex: number,
    read: (number: number) => RunBlock,
  ): EntryCursor {
    let block = start
    let number = nextNumber
    let index = startIndex
    const next = (): boolean => {
      if (index === block.names.length) {
        if (number === this.blockCount) return false
        block = read(number++)
        index = 0
      }
      cursor.name = block.names[index]!
      cursor.mark = block.marks[index++]!
      return true
    }
    const cursor = { name: '', mark: 0, next }
    return cursor
  }

  close(): void {
    this.cache.close(this.path)
  }

  /** Returns the first entry that is not below the given one. */
  private entryFrom(name: string, mark: number): Entry | undefined {
    const next = this.blocksBelow(name, mark)
    const first = next < this.blockCount ? entryAt(this.firstEntry(next), 0) : undefined
    if (next === 0) return first
    const block = this.decoded(next - 1)
    return entryAt(block, entriesBelow(block, name, mark)) ?? first
  }

  /** Counts the blocks that begin below the given entry. */
  private blocksBelow(name: string, mark: number): number {
    return countBelow(this.blockCount, (number) => isBelow(this.firstEntry(number), 0, name, mark))
  }

  private decoded(number: number): RunBlock {
    return this.cache.blocks.get(this.firstId + number, () => this.read(number))
  }

  private firstEntry(number: number): RunBlock {
    return this.cache.firstEntries.get(this.firstId + number, () => this.read(number, 1))
  }

  private read(number: number, maxEntries = blockBytes): RunBlock {
    return this.withBytes(number, (bytes) => readEntries(bytes, maxEntries))
  }

  private withBytes<Result>(number: number, use: (block: Buffer) => Result): Result {
    try {
      const block = this.cache.read(this.path, number)
      if (!isSealed(block, this.salt, number)) throw new Error(`block ${number} fails its check`)
      return use(block)
    } catch (error) {
      throw this.failure(error)
    }
  }

  /** Running out of descriptors doesn't mean that the file is damaged. */
  private failure(error: unknown): unknown {
    this.close()
    const code = systemErrorCode(error)
    return code === 'EMFILE' || code === 'ENFILE' ? error : new DamagedRun(this.path, error)
  }
}

function isBelow({ names, marks }: RunBlock, index: number, name: string, mark: number): boolean {
  return names[index]! < name || (names[index] === name && marks[index]! < mark)
}

function entriesBelow(block: RunBlock, name: string, mark: number): number {
  return countBelow(block.names.length, (index) => isBelow(block, index, name, mark))
}

function entryAt({ names, marks }: RunBlock, index: number): Entry | undefined {
  return index < names.length ? { name: names[index]!, mark: marks[index]! } : undefined
}
