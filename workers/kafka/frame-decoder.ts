/**
 * Cuts a connection's bytes into frames, each of which begins with its length. Memory grows with what has arrived,
 * never with what a length announces.
 * Runs on: Kafka worker. Touches: the chunks that it is given, which it never changes.
 */

const lengthBytes = 4
/** The length and the API key. */
const headBytes = 6
/** Smaller chunks are joined: each costs a few hundred bytes, and a client can send one byte at a time. */
const smallChunkBytes = 1024

export class FrameDecoder {
  sizeBytes = 0
  private readonly chunks: Buffer[] = []

  push(chunk: Buffer): void {
    const { chunks } = this
    const isAfterSmall = chunks.length > 0 && chunks.at(-1)!.length < smallChunkBytes
    chunks.push(isAfterSmall ? joined([chunks.pop()!, chunk]) : chunk)
    this.sizeBytes += chunk.length
  }

  /** Whether `nextLength` and `nextKey` are known. */
  get hasHead(): boolean {
    return this.sizeBytes >= headBytes
  }

  get nextLength(): number {
    return this.chunks[0]!.readUInt32BE(0)
  }

  get nextKey(): number {
    return this.chunks[0]!.readInt16BE(lengthBytes)
  }

  get hasFrame(): boolean {
    return this.sizeBytes >= lengthBytes && this.sizeBytes >= lengthBytes + this.nextLength
  }

  /** Returns the next frame without its length. It isn't a Buffer, because a Buffer's `slice` doesn't copy. */
  take(): Uint8Array {
    const { chunks, nextLength } = this
    let left = lengthBytes + nextLength
    this.sizeBytes -= left
    let count = 0
    while (left > 0 && chunks[count]!.length <= left) left -= chunks[count++]!.length
    const parts = chunks.splice(0, count)
    if (left > 0) {
      parts.push(chunks[0]!.subarray(0, left))
      chunks[0] = chunks[0]!.subarray(left)
      if (chunks[0].length < headBytes && chunks.length > 1) chunks.unshift(joined(chunks.splice(0, 2)))
    }
    const { buffer, byteOffset } = parts.length === 1 ? parts[0]! : joined(parts)
    return new Uint8Array(buffer, byteOffset + lengthBytes, nextLength)
  }

  clear(): void {
    this.chunks.length = 0
    this.sizeBytes = 0
  }
}

/** Avoids Node's buffer pool, where a small buffer keeps 8 KiB alive. */
function joined(parts: readonly Buffer[]): Buffer {
  const all = Buffer.allocUnsafeSlow(parts.reduce((sum, { length }) => sum + length, 0))
  let at = 0
  for (const part of parts) {
    all.set(part, at)
    at += part.length
  }
  return all
}
