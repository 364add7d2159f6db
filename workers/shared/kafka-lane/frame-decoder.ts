/**
 * Cuts a connection's bytes into frames, each of which begins with its length.
 * Runs on: Kafka worker, shards. Touches: the chunks that it is given.
 */
import { ReceivedBytes } from '#core/frontend/connections/received-bytes.js'

const lengthBytes = 4
/** The length and the API key. */
const headBytes = 6

export class FrameDecoder extends ReceivedBytes {
  /** Whether `nextLength` and `nextKey` are known. */
  get hasHead(): boolean {
    return this.sizeBytes >= headBytes
  }

  get nextLength(): number {
    const { bytes, start } = this
    return bytes[start]! * 2 ** 24 + ((bytes[start + 1]! << 16) | (bytes[start + 2]! << 8) | bytes[start + 3]!)
  }

  get nextKey(): number {
    const { bytes, start } = this
    return ((bytes[start + lengthBytes]! << 24) >> 16) | bytes[start + lengthBytes + 1]!
  }

  /** The next frame, without its length, is bytes[nextStart, nextEnd). */
  get nextStart(): number {
    return this.start + lengthBytes
  }

  get nextEnd(): number {
    return this.nextStart + this.nextLength
  }

  /** Returns a copy of the unused bytes. */
  copy(): Uint8Array {
    return new Uint8Array(this.bytes.subarray(this.start, this.start + this.sizeBytes))
  }

  get hasFrame(): boolean {
    return this.sizeBytes >= lengthBytes && this.sizeBytes >= lengthBytes + this.nextLength
  }

  /** Returns the next frame without its length. It is valid until the next `push` or `keep`. */
  takeFrame(): Uint8Array {
    const { nextLength } = this
    this.start += lengthBytes
    return this.take(nextLength)
  }
}
