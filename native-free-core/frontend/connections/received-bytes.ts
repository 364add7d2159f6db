/**
 * The bytes that a connection has received and not yet used. They stay in the socket's buffer for as long as possible,
 * and only the rest of a read is copied. Memory grows with what has arrived, unless the caller asks for room.
 * Runs on: front-end threads. Touches: the chunks that it is given, a pool of its thread.
 */
import { type Block, threadBlocks } from '#core/base/bytes/block-pool.js'

/** A smaller rest would waste most of the smallest block. */
const pooledFromBytes = 512
const nothing = new Uint8Array(0)

export class ReceivedBytes {
  /** The unused bytes are bytes[start, end). Views of them are valid until the next `push` or `keep`. */
  bytes: Uint8Array = nothing
  start = 0
  protected end = 0
  private isBorrowed = false
  private block: Block | undefined

  get sizeBytes(): number {
    return this.end - this.start
  }

  /** Call `keep` before the chunk is overwritten. */
  push(chunk: Uint8Array): void {
    if (this.sizeBytes === 0) return this.replace(chunk, chunk.length, undefined, true)
    if (this.isBorrowed || this.end + chunk.length > this.bytes.length) this.move(this.sizeBytes + chunk.length)
    this.bytes.set(chunk, this.end)
    this.end += chunk.length
  }

  /** Uses up the next bytes, and returns a view of them. */
  take(lengthBytes: number): Uint8Array {
    const { buffer, byteOffset } = this.bytes
    const taken = new Uint8Array(buffer, byteOffset + this.start, lengthBytes)
    this.start += lengthBytes
    return taken
  }

  /** Copies what is left of a chunk, and gives up memory that is mostly unused. `roomBytes` saves growing in steps. */
  keep(roomBytes = 0): void {
    const neededBytes = Math.max(this.sizeBytes, roomBytes)
    if (this.sizeBytes === 0) this.replace(nothing, 0, undefined, false)
    else if (this.isBorrowed || 4 * neededBytes < this.bytes.length) this.move(neededBytes)
    else if (this.start + neededBytes > this.bytes.length) this.move(neededBytes)
  }

  /** A view may still be in use, so the memory doesn't return to the pool. */
  clear(): void {
    this.block = undefined
    this.replace(nothing, 0, undefined, false)
  }

  private move(neededBytes: number): void {
    const block = neededBytes < pooledFromBytes ? undefined : threadBlocks.take(neededBytes)
    const bytes = block?.bytes ?? new Uint8Array(2 * neededBytes)
    bytes.set(this.bytes.subarray(this.start, this.end))
    this.replace(bytes, this.sizeBytes, block, false)
  }

  private replace(bytes: Uint8Array, end: number, block: Block | undefined, isBorrowed: boolean): void {
    if (this.block !== undefined) threadBlocks.release(this.block)
    this.block = block
    this.bytes = bytes
    this.start = 0
    this.end = end
    this.isBorrowed = isBorrowed
  }
}
