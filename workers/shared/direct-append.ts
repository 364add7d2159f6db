/**
 * Appends to files with direct I/O. Whole blocks bypass the page cache, and the partial blocks at both ends go through
 * it, into pages of their own.
 * Runs on: the shard that writes segments. Touches: files, by the calls that it is given; memory of its own.
 *
 *        position                                            end
 *   |.......####|########|########|########|########|####......|     blocks of 4 KiB
 *          cache|              past it              |cache
 *
 * It syncs nothing. docs/internals/decisions/0018 has the reasons and the figures.
 */
import { pageAlignedMemory } from '#core/base/bytes/page-aligned-memory.js'
import { adviseHugePages, hugePageBytes } from './huge-pages.js'

/** No drive or file system requires a larger alignment for direct I/O. */
export const directAlignment = 4096
/**
 * Below this size the page cache is cheaper, even with new pages: a direct call costs 0.1 ms (0018), a cache page up to
 * 8 µs.
 */
export const minDirectBytes = 32 * 1024
const stagingBytes = 2 * 1024 * 1024

/** A single write that isn't continued after a short count. Returns the number of bytes written. */
type WriteOnce = (bytes: Uint8Array, position: number) => number

export interface AppendCalls {
  /** Bypasses the page cache. Position and length must be multiples of `directAlignment`. */
  readonly direct: WriteOnce
  /** Writes all of the bytes through the page cache. */
  cached(bytes: Uint8Array, position: number): void
}

export class DirectAppend {
  private staging: Buffer | undefined

  /** Page-aligned staging memory, which all files use in turn. */
  get memory(): Buffer {
    if (this.staging === undefined) {
      // Wherever the memory begins, its middle lies in whole huge pages.
      const padded = Buffer.from(pageAlignedMemory(stagingBytes + 2 * hugePageBytes))
      adviseHugePages(padded)
      this.staging = padded.subarray(hugePageBytes, hugePageBytes + stagingBytes)
    }
    return this.staging
  }

  /** Writes all views one after the other from `position` on. */
  append(views: readonly Uint8Array[], position: number, calls: AppendCalls): void {
    // Staged bytes have the same alignment in memory as in their first block.
    let start = position % directAlignment
    let filled = start
    let from = position
    for (const view of views) {
      for (let taken = 0; taken < view.length;) {
        const count = Math.min(view.length - taken, stagingBytes - filled)
        // `set` copies shared memory byte by byte unless both sides are aligned alike: 256 KiB take 200 µs, not 25.
        this.memory.fill(view.subarray(taken, taken + count), filled, filled + count)
        taken += count
        filled += count
        if (filled < stagingBytes) continue
        this.write(start, filled, from, calls)
        from += filled - start
        start = filled = 0
      }
    }
    this.write(start, filled, from, calls)
  }

  /** Writes memory[start, end) at `position`. */
  private write(start: number, end: number, position: number, calls: AppendCalls): void {
    const { memory } = this
    const firstBlock = Math.min(end, Math.ceil(start / directAlignment) * directAlignment)
    const lastBlock = Math.max(firstBlock, Math.floor(end / directAlignment) * directAlignment)
    if (start < firstBlock) calls.cached(memory.subarray(start, firstBlock), position)
    let at = firstBlock
    while (at < lastBlock) {
      const count = calls.direct(memory.subarray(at, lastBlock), position + at - start)
      const blocks = Math.floor(count / directAlignment) * directAlignment
      // A write that stopped inside a block can't be continued with direct I/O.
      if (blocks === 0) break
      at += blocks
    }
    if (at < end) calls.cached(memory.subarray(at, end), position + at - start)
  }
}
