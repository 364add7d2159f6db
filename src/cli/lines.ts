/**
 * Cuts a stream of bytes into lines.
 * Runs on: main. Touches: the bytes it is given.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'

const lineFeed = 10

/** Yields lines without their terminators, across chunk boundaries. An unterminated last line counts too. */
export class LineSplitter {
  private readonly maxBytes: number
  /** The start of a line that is not complete yet. */
  private pieces: Buffer[] = []
  private piecesBytes = 0
  private lineCount = 0

  constructor(maxBytes = Number.POSITIVE_INFINITY) {
    this.maxBytes = maxBytes
  }

  /**
   * Yields the lines that the chunk completes, as views that are valid while the chunk is unchanged. Throws if a line
   * is too long.
   */
  *push(chunk: Buffer): Generator<Buffer> {
    let start = 0
    for (let end = chunk.indexOf(lineFeed); end >= 0; end = chunk.indexOf(lineFeed, start)) {
      yield this.take(chunk.subarray(start, end))
      start = end + 1
    }
    if (start < chunk.length) this.keep(chunk.subarray(start))
  }

  /** Whether an incomplete line is buffered. */
  get isInsideLine(): boolean {
    return this.piecesBytes > 0
  }

  *finish(): Generator<Buffer> {
    if (this.piecesBytes > 0) yield this.take(Buffer.alloc(0))
  }

  private take(last: Buffer): Buffer {
    this.lineCount++
    if (this.piecesBytes === 0) return last
    const line = Buffer.concat([...this.pieces, last])
    this.pieces = []
    this.piecesBytes = 0
    return line
  }

  private keep(piece: Buffer): void {
    this.pieces.push(piece)
    this.piecesBytes += piece.length
    if (this.piecesBytes <= this.maxBytes) return
    throw new StreamBusError('MESSAGE_TOO_LARGE', `line ${this.lineCount + 1} is longer than ${this.maxBytes} bytes`, {
      remedy: 'Check that the input has lines; --raw sends all of it as one record.',
    })
  }
}
