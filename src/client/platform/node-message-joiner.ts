/**
 * Joins a socket's chunks into whole messages. It never reuses memory, because consumers keep what is delivered.
 * Runs on: main thread of clients. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { maxFrameBytes } from '../link.js'

export class MessageJoiner {
  private chunks: Buffer[] = []
  private sizeBytes = 0
  /** The size of the first message, or of its length field while that is incomplete. */
  private neededBytes = 4

  /** Returns the messages that are now whole, if any. Throws MALFORMED_FRAME. */
  push(chunk: Buffer): Buffer | undefined {
    this.chunks.push(chunk)
    this.sizeBytes += chunk.length
    if (this.sizeBytes < this.neededBytes) return undefined
    const bytes = this.chunks.length === 1 ? chunk : Buffer.concat(this.chunks)
    const sizeAt = (at: number): number => (bytes.length - at < 4 ? 4 : 4 + bytes.readUInt32BE(at))
    let end = 0
    while (end + sizeAt(end) <= bytes.length) end += sizeAt(end)
    this.neededBytes = sizeAt(end)
    if (this.neededBytes > maxFrameBytes)
      throw new StreamBusError('MALFORMED_FRAME', `a message of ${this.neededBytes} bytes`)
    this.sizeBytes = bytes.length - end
    this.chunks = this.sizeBytes === 0 ? [] : [bytes.subarray(end)]
    return end === 0 ? undefined : bytes.subarray(0, end)
  }
}
