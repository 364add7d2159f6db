/**
 * What the runs of one thread share: a few descriptors, recently read blocks, and the first entries of blocks.
 * Runs on: workers. Touches: the files of runs (reads).
 */
import type { Disk, FileHandle } from '../disk.js'
import { blockBytes, type RunBlock } from './run-format.js'

export const maxOpenRuns = 64

/** A cache with two generations. A block that isn't used while the newer one fills up is evicted. */
class RecentBlocks {
  private readonly maxBytes: number
  private newer = new Map<number, RunBlock>()
  private older = new Map<number, RunBlock>()
  private newerBytes = 0

  constructor(maxBytes: number) {
    this.maxBytes = maxBytes
  }

  has(id: number): boolean {
    return this.newer.has(id) || this.older.has(id)
  }

  get(id: number, read: () => RunBlock): RunBlock {
    const known = this.newer.get(id)
    if (known !== undefined) return known
    const block = this.older.get(id) ?? read()
    if (this.newerBytes > this.maxBytes / 2) {
      this.older = this.newer
      this.newer = new Map()
      this.newerBytes = 0
    }
    this.newer.set(id, block)
    this.newerBytes += block.sizeBytes
    return block
  }
}

export class RunCache {
  readonly disk: Disk
  readonly blocks = new RecentBlocks(4 << 20)
  readonly firstEntries = new RecentBlocks(20 << 20)
  /** By path, the least recently used first. */
  private readonly files = new Map<string, FileHandle>()
  private readonly block = Buffer.alloc(blockBytes)
  private nextId = 0

  constructor(disk: Disk) {
    this.disk = disk
  }

  /** Returns the first of `count` ids for the blocks of a run. */
  takeIds(count: number): number {
    this.nextId += count
    return this.nextId - count
  }

  /** The bytes are valid until the next call. */
  read(path: string, number: number): Buffer {
    const file = this.files.get(path) ?? this.open(path)
    this.files.delete(path)
    this.files.set(path, file)
    const sizeBytes = this.disk.read(file, this.block, number * blockBytes)
    return sizeBytes === blockBytes ? this.block : this.block.fill(0, sizeBytes)
  }

  close(path: string): void {
    const file = this.files.get(path)
    this.files.delete(path)
    if (file !== undefined) this.disk.close(file)
  }

  private open(path: string): FileHandle {
    if (this.files.size === maxOpenRuns) this.close(this.files.keys().next().value!)
    return this.disk.open(path, 'read')
  }
}
