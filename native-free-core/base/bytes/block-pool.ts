/**
 * Reusable buffers for bytes on their way to or from sockets. Each has space for a header in front.
 * Runs on: front-end threads, clients. Touches: its own memory.
 */
import { assert } from '../errors/assert.js'

/** Space before the batches, for the header of the message that carries them. */
export const headroomBytes = 64
const smallestBytes = 16 * 1024
const keptBytes = 8 << 20
const spareBytes = 24 << 20
/** Room for a few of the largest batches. As new memory, every third would cause a full garbage collection. */
const largeSpareBytes = 96 << 20
const largestUsualBytes = 4 << 20

/** Batches in bytes[start, end). */
export interface Block {
  readonly bytes: Uint8Array
  readonly view: DataView
  readonly start: number
  end: number
  /** The free list that takes the block back, if it isn't the pool's own. */
  readonly home?: Block[]
}

export class BlockPool {
  private readonly kept = new FreeBlocks(keptBytes)
  /** What a burst needs beyond that. The next full garbage collection takes it away. */
  private readonly spares = new Map<number, WeakRef<FreeBlocks>>()

  /** A block for `lengthBytes`; give it back with `release`. */
  take(lengthBytes: number, size = sizeFor(lengthBytes + headroomBytes)): Block {
    const block = this.kept.take(size) ?? this.spares.get(spareBytesFor(size))?.deref()?.take(size)
    if (block === undefined) return newBlock(size, lengthBytes)
    block.end = headroomBytes + lengthBytes
    return block
  }

  release(block: Block): void {
    if (block.home !== undefined) return addOnce(block.home, block)
    if (this.kept.add(block)) return
    const maxBytes = spareBytesFor(block.bytes.length)
    let spare = this.spares.get(maxBytes)?.deref()
    if (spare === undefined) this.spares.set(maxBytes, new WeakRef((spare = new FreeBlocks(maxBytes))))
    spare.add(block)
  }
}

class FreeBlocks {
  private readonly bySize = new Map<number, Block[]>()
  private leftBytes: number

  constructor(maxBytes: number) {
    this.leftBytes = maxBytes
  }

  take(size: number): Block | undefined {
    const block = this.bySize.get(size)?.pop()
    if (block !== undefined) this.leftBytes += size
    return block
  }

  /** Returns false if there are too many. */
  add(block: Block): boolean {
    const size = block.bytes.length
    if (size > this.leftBytes) return false
    const blocks = this.bySize.get(size)
    if (blocks === undefined) this.bySize.set(size, [block])
    else addOnce(blocks, block)
    this.leftBytes -= size
    return true
  }
}

function addOnce(free: Block[], block: Block): void {
  assert(!free.includes(block), 'a block is released twice')
  free.push(block)
}

function spareBytesFor(size: number): number {
  return size > largestUsualBytes ? largeSpareBytes : spareBytes
}

function newBlock(size: number, lengthBytes: number): Block {
  const bytes = new Uint8Array(size)
  return { bytes, view: new DataView(bytes.buffer), start: headroomBytes, end: headroomBytes + lengthBytes }
}

/** For bytes that count against a budget: returns a size of block that is at most a quarter larger than they need. */
export function snugSizeFor(lengthBytes: number): number {
  const step = sizeFor(lengthBytes + headroomBytes) / 8
  return step * Math.ceil((lengthBytes + headroomBytes) / step)
}

/** Rounds up to a power of two, so that blocks can be reused. */
function sizeFor(bytes: number): number {
  let size = smallestBytes
  while (size < bytes) size *= 2
  return size
}
