/**
 * Runs one of Node's decoders, gzip or zstd, into memory that the caller owns. Its public calls make a new decoder and
 * new memory each time, which takes as long as unpacking 16 KiB, and causes full garbage collections.
 * Runs on: front-end threads. Touches: the private fields of its stream.
 */

type Span = [bytes: Uint8Array, start: number, length: number]

interface PrivateFields {
  readonly _handle: {
    onerror: () => void
    reset(): void
    writeSync(...args: [flush: number, ...input: Span, ...output: Span]): void
  }
  /** The bytes that the last write left unused: of the output, and of the input. */
  readonly _writeState: Uint32Array
}

export class ZlibDecoder {
  private readonly stream: PrivateFields
  private hasFailed = false

  /** No type declares the stream's fields. quick-unpackers.test.ts fails on a release of Node.js without them. */
  constructor(stream: object) {
    this.stream = stream as PrivateFields
    this.stream['_handle'].onerror = () => void (this.hasFailed = true)
  }

  /**
   * Writes with the flush `step` until the input is used up, and ends with `finish`. Returns the size in `output`, or
   * -1 if the bytes are damaged, fill the output, or need more than `maxSteps`.
   */
  unpack(packed: Uint8Array, output: Uint8Array, step: number, finish: number, maxSteps: number): number {
    const { _handle: handle, _writeState: unused } = this.stream
    let [leftBytes, roomBytes] = [packed.length, output.length]
    this.hasFailed = false
    handle.reset()
    for (let count = 0; count < maxSteps; count++) {
      const flush = leftBytes > 0 ? step : finish
      handle.writeSync(
        flush,
        packed,
        packed.length - leftBytes,
        leftBytes,
        output,
        output.length - roomBytes,
        roomBytes,
      )
      roomBytes = unused[0]!
      leftBytes = unused[1]!
      if (this.hasFailed || roomBytes === 0) return -1
      if (flush === finish) return leftBytes === 0 ? output.length - roomBytes : -1
    }
    return -1
  }
}
