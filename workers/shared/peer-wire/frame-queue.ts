/**
 * The bytes that wait for one socket between brokers. They gather in one buffer while the socket writes the other.
 * Runs on: peer worker, shards with links. Touches: its buffers.
 */
import { copyBytes } from '#core/base/bytes/copy-bytes.js'
import { peerLimits } from '#core/base/config/peer-limits.js'
import { noBytes, wireBytesOf, wireHeadBytes } from './wire.js'

export class FrameQueue {
  sizeBytes = 0
  private filling: Buffer = noBytes
  private writing: Buffer = noBytes

  /** Adds one frame, whose body is the parts in a row. */
  add(kind: number, parts: readonly Uint8Array[]): void {
    let bodyBytes = 0
    for (const part of parts) bodyBytes += part.length
    let at = this.reserve(wireBytesOf(bodyBytes))
    const { filling } = this
    // Zero the padding first. The body then overwrites most of these bytes.
    filling.writeDoubleLE(0, this.sizeBytes - 8)
    filling.writeUInt32LE(bodyBytes, at)
    filling.writeUInt32LE(kind, at + 4)
    at += wireHeadBytes
    for (const part of parts) {
      copyBytes(part, filling, at)
      at += part.length
    }
  }

  addBytes(bytes: Uint8Array): void {
    const at = this.reserve(bytes.length)
    this.filling.set(bytes, at)
  }

  /** Empties the queue. The socket must be done with the last result, unless nothing more will be added. */
  take(): Buffer {
    const { filling, writing, sizeBytes } = this
    if (writing.length > peerLimits.queueBytes / 2) this.writing = noBytes
    if (sizeBytes === 0) return noBytes
    this.filling = this.writing
    this.writing = filling
    this.sizeBytes = 0
    return filling.subarray(0, sizeBytes)
  }

  private reserve(lengthBytes: number): number {
    const at = this.sizeBytes
    const end = (this.sizeBytes += lengthBytes)
    if (end <= this.filling.length) return at
    const larger = Buffer.allocUnsafeSlow(Math.max(end + (end >> 3), Math.min(2 * end, peerLimits.queueBytes)))
    this.filling.copy(larger, 0, 0, at)
    this.filling = larger
    return at
  }
}
