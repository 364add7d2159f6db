/**
 * Reusable buffers for bytes on their way to or from sockets. Each has space for a header in front.
 * Runs on: front-end threads, clients. Touches: its own memory, the timer that it is given.
 */
import { assert } from '../errors/assert.js'

/** Space before the batches, for the header of the message that carries them. */
export const headroomBytes = 64
const smallestBytes = 1024
/** This many free blocks stay for good. */
const keptBytes = 8 << 20
/** What a burst needs beyond that. As new memory, every 30 MiB or so would cause a full garbage collection. */
const spareBytes = 64 << 20
/** Room for a few of the largest batches. */
const largeSpareBytes = 160 << 20
const largestUsualBytes = 4 << 20
/** A spare block goes when it has been unused for a whole period. */
const trimMs = 2000

/** Batches in bytes[start, end). */
export interface Block {
  readonly bytes: Uint8Array
  readonly view: DataView
  readonly start: number
  end: number
  /** The free list that takes the block back, if it isn't the pool's own. */
  readonly home?: Block[]
  isFree?: boolean
}

interface FreeList {
  /** The oldest come first. */
  readonly blocks: Block[]
  /** The fewest that it has had in this period. */
  unusedCount: number
}

type StartTimer = (task: () => void, delayMs: number) => { unref(): unknown }

export class BlockPool {
  /** Without a timer, the pool keeps no spare blocks. */
  startTimer: StartTimer | undefined
  /** By size. */
  private readonly lists = new Map<number, FreeList>()
  private freeBytes = 0
  private isTrimDue = false

  /** A block for `lengthBytes`; give it back with `release`. */
  take(lengthBytes: number, size = sizeFor(lengthBytes + headroomBytes)): Block {
    const list = this.lists.get(size)
    const block = list?.blocks.pop()
    if (block === undefined) return newBlock(size, lengthBytes)
    list!.unusedCount = Math.min(list!.unusedCount, list!.blocks.length)
    this.freeBytes -= size
    block.isFree = false
    block.end = headroomBytes + lengthBytes
    return block
  }

  release(block: Block): void {
    assert(!(block.home?.includes(block) ?? block.isFree), 'a block is released twice')
    if (block.home !== undefined) return void block.home.push(block)
    const size = block.bytes.length
    const moreBytes = this.startTimer === undefined ? 0 : size > largestUsualBytes ? largeSpareBytes : spareBytes
    const maxBytes = keptBytes + moreBytes - size
    if (this.freeBytes > maxBytes) this.dropUnused(maxBytes)
    if (this.freeBytes > maxBytes) return
    block.isFree = true
    const list = this.lists.get(size)
    if (list === undefined) this.lists.set(size, { blocks: [block], unusedCount: 0 })
    else list.blocks.push(block)
    this.freeBytes += size
    this.trimLater()
  }

  private trimLater(): void {
    if (this.isTrimDue || this.freeBytes <= keptBytes) return
    this.isTrimDue = true
    this.startTimer!(() => this.trim(), trimMs).unref()
  }

  /** Stops when at most `maxBytes` are free. */
  private dropUnused(maxBytes: number): void {
    for (const [size, list] of this.lists) {
      const count = Math.min(list.unusedCount, Math.ceil((this.freeBytes - maxBytes) / size))
      if (count <= 0) continue
      list.blocks.splice(0, count)
      list.unusedCount -= count
      this.freeBytes -= size * count
    }
  }

  private trim(): void {
    this.dropUnused(keptBytes)
    for (const list of this.lists.values()) list.unusedCount = list.blocks.length
    this.isTrimDue = false
    this.trimLater()
  }
}

/** One pool serves a whole thread, so that what one part has released can go to another. */
export const threadBlocks = new BlockPool()

function newBlock(size: number, lengthBytes: number): Block {
  const bytes = new Uint8Array(size)
  const view = new DataView(bytes.buffer)
  return { bytes, view, start: headroomBytes, end: headroomBytes + lengthBytes, isFree: false }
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
