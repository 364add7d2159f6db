/**
 * Blocks of the thread's pool that one piece of work uses, and returns together.
 * Runs on: front-end threads. Touches: the thread's pool.
 */
import { type Block, threadBlocks } from './block-pool.js'

export class Lease {
  private readonly blocks: Block[] = []

  /** The bytes hold whatever their last user left. */
  take(lengthBytes: number): Uint8Array {
    return this.keep(threadBlocks.take(lengthBytes))
  }

  keep(block: Block): Uint8Array {
    const bytes = block.bytes.subarray(block.start, block.end)
    if (block.home === undefined) {
      this.blocks.push(block)
      return bytes
    }
    // The read thread has only a few blocks, and waits for them.
    const copy = this.take(bytes.length)
    copy.set(bytes)
    threadBlocks.release(block)
    return copy
  }

  /** Don't call it after a failure: a read or write that has missed its deadline may still use the bytes. */
  end(): void {
    for (const block of this.blocks.splice(0)) threadBlocks.release(block)
  }
}
