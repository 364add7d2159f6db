/**
 * Splits a socket's bytes into frames. The socket reads straight into this buffer where Node.js allows it.
 * Runs on: peer worker, shards with links. Touches: its buffer.
 */
import { peerLimits } from '#core/base/config/peer-limits.js'
import { wireBytesOf, wireHeadBytes } from './wire.js'

const minBytes = 4096
/** If reads keep filling the buffer, it grows up to this size. */
const busyBytes = 1 << 20
/** A larger buffer is released after its frame. */
const keptBytes = 10 << 20

export class FrameReader {
  maxBodyBytes: number = peerLimits.handshakeFrameBytes
  private buffer = Buffer.allocUnsafeSlow(minBytes)
  private end = 0
  private readonly onFrame: (kind: number, body: Buffer) => void

  /** A body is valid only during the call of `onFrame`. */
  constructor(onFrame: (kind: number, body: Buffer) => void) {
    this.onFrame = onFrame
  }

  /** Returns the space for the next read, which is never empty. */
  space(): Buffer {
    return this.end === 0 ? this.buffer : this.buffer.subarray(this.end)
  }

  /**
   * Processes `count` bytes that were read into `space()`. Returns false if a frame is too long, after which nothing
   * more can be read.
   */
  filled(count: number): boolean {
    const { buffer } = this
    const end = this.end + count
    let at = 0
    let neededBytes = 0
    this.end = 0
    while (end - at >= wireHeadBytes) {
      const bodyBytes = buffer.readUInt32LE(at)
      if (bodyBytes > this.maxBodyBytes) return false
      const frameBytes = wireBytesOf(bodyBytes)
      if (at + frameBytes > end) {
        neededBytes = frameBytes
        break
      }
      this.onFrame(buffer.readUInt32LE(at + 4), buffer.subarray(at + wireHeadBytes, at + wireHeadBytes + bodyBytes))
      at += frameBytes
    }
    this.keep(at, end, neededBytes)
    return true
  }

  /** Like `filled`, for bytes that were read into another buffer. */
  push(chunk: Buffer): boolean {
    for (let at = 0; at < chunk.length;) {
      const count = chunk.copy(this.buffer, this.end, at)
      if (!this.filled(count)) return false
      at += count
    }
    return true
  }

  /** Moves a partial frame to the start of a buffer that can hold the whole frame. */
  private keep(start: number, end: number, neededBytes: number): void {
    const old = this.buffer
    if (neededBytes > old.length) this.buffer = Buffer.allocUnsafeSlow(neededBytes + (neededBytes >> 3))
    else if (end === old.length && end < busyBytes) this.buffer = Buffer.allocUnsafeSlow(2 * end)
    else if (old.length > keptBytes && start === end) this.buffer = Buffer.allocUnsafeSlow(minBytes)
    if (start < end && (start > 0 || this.buffer !== old)) old.copy(this.buffer, 0, start, end)
    this.end = end - start
  }
}
