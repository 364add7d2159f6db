/**
 * Collects output bytes in one reusable buffer.
 * Runs on: main. Touches: its buffer.
 */

const firstBytes = 64 * 1024
const [quote, backslash] = [0x22, 0x5c]

export class ByteSink {
  private buffer = Buffer.allocUnsafe(firstBytes)
  lengthBytes = 0

  append(bytes: Uint8Array, start = 0, end = bytes.length): void {
    const count = end - start
    this.reserve(count)
    // Most pieces are small, and for those a loop is faster than `set` with a new view.
    if (count < 32) for (let at = 0; at < count; at++) this.buffer[this.lengthBytes + at] = bytes[start + at]!
    else this.buffer.set(bytes.subarray(start, end), this.lengthBytes)
    this.lengthBytes += count
  }

  /** Writes the bytes as a JSON string. If any isn't printable ASCII, it writes nothing and returns false. */
  asciiString(bytes: Uint8Array, start: number, end: number): boolean {
    this.reserve(2 * (end - start) + 2)
    const { buffer } = this
    let into = this.lengthBytes
    buffer[into++] = quote
    for (let at = start; at < end; at++) {
      const byte = bytes[at]!
      if (byte < 32 || byte > 126) return false
      if (byte === quote || byte === backslash) buffer[into++] = backslash
      buffer[into++] = byte
    }
    buffer[into++] = quote
    this.lengthBytes = into
    return true
  }

  text(text: string): void {
    // A UTF-16 unit is at most three bytes of UTF-8.
    this.reserve(text.length * 3)
    this.lengthBytes += this.buffer.write(text, this.lengthBytes)
  }

  byte(value: number): void {
    this.reserve(1)
    this.buffer[this.lengthBytes++] = value
  }

  /** Valid until the next change. */
  view(): Uint8Array {
    return this.buffer.subarray(0, this.lengthBytes)
  }

  reset(): void {
    this.lengthBytes = 0
  }

  private reserve(count: number): void {
    const needed = this.lengthBytes + count
    if (needed <= this.buffer.length) return
    const larger = Buffer.allocUnsafe(Math.max(needed, this.buffer.length * 2))
    larger.set(this.buffer.subarray(0, this.lengthBytes))
    this.buffer = larger
  }
}
