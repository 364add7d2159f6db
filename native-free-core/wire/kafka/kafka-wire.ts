/**
 * Kafka's primitive types: `KafkaReader` takes them from bytes, `KafkaWriter` puts them into a buffer that grows.
 * Runs on: every thread. Touches: the bytes it is given.
 *
 * `flexible` selects how lengths are written. Flexible versions use an unsigned varint of length + 1, with 0 for null.
 * Older ones use i16 for strings and i32 for the rest, with -1 for null. Malformed bytes throw MALFORMED_FRAME, and
 * nothing is allocated for a length that exceeds the bytes.
 */
import { writeInt64 } from '#core/base/bytes/int64.js'
import { decodeUtf8, encodeUtf8, textOfUtf8 } from '#core/base/bytes/utf8.js'
import { type Uuid, uuidFromBytes, uuidToBytes } from '#core/base/bytes/uuid.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'

export const zeroUuid: Uuid = '0'.repeat(32)
export const noBytes = new Uint8Array(0)

function malformed(message: string): StreamBusError {
  return new StreamBusError('MALFORMED_FRAME', message)
}

/** Uses no DataView: each record has two readers, and creating their views slows down the loading of a log. */
export class KafkaReader {
  private readonly source: Uint8Array
  private readonly end: number
  /** Position of the next byte. */
  at: number

  constructor(bytes: Uint8Array, start = 0, end = bytes.length) {
    this.source = bytes
    this.at = start
    this.end = end
  }

  bool(): boolean {
    return this.int8() !== 0
  }

  int8(): number {
    return (this.source[this.skip(1)]! << 24) >> 24
  }

  int16(): number {
    const at = this.skip(2)
    return ((this.source[at]! << 24) >> 16) | this.source[at + 1]!
  }

  uint16(): number {
    return this.int16() & 0xffff
  }

  int32(): number {
    const { source } = this
    const at = this.skip(4)
    return (source[at]! << 24) | (source[at + 1]! << 16) | (source[at + 2]! << 8) | source[at + 3]!
  }

  /** Throws CORRUPT_MESSAGE beyond 2^53 - 1. */
  int64(): number {
    const value = this.int32() * 2 ** 32 + (this.int32() >>> 0)
    if (Number.isSafeInteger(value)) return value
    throw new StreamBusError('CORRUPT_MESSAGE', `64-bit value at byte ${this.at - 8} is beyond 2^53 - 1`)
  }

  float64(): number {
    const { buffer, byteOffset } = this.source
    return new DataView(buffer).getFloat64(byteOffset + this.skip(8))
  }

  /** All 64 bits: for hashes. */
  hash64(): bigint {
    return (BigInt(this.int32()) << 32n) | BigInt(this.int32() >>> 0)
  }

  uuid(): Uuid {
    return uuidFromBytes(this.source, this.skip(16))
  }

  uvarint(): number {
    let value = 0
    for (let scale = 1; scale <= 2 ** 28; scale *= 128) {
      const byte = this.source[this.skip(1)]!
      value += (byte & 127) * scale
      if (byte < 128) return value
    }
    throw malformed(`a varint before byte ${this.at} is longer than 5 bytes`)
  }

  string(flexible: boolean): string {
    return notNull(this.nullableString(flexible))
  }

  bytes(flexible: boolean): Uint8Array {
    return notNull(this.nullableBytes(flexible))
  }

  array<Item>(flexible: boolean, read: () => Item): Item[] {
    return notNull(this.nullableArray(flexible, read))
  }

  nullableString(flexible: boolean): string | null {
    const length = flexible ? this.uvarint() - 1 : this.int16()
    if (length < 0) return null
    const start = this.skip(length)
    try {
      return decodeUtf8(this.source, start, start + length)
    } catch {
      // Kafka replaces invalid bytes, so programs with group names and client ids in other encodings work there.
      return textOfUtf8(this.source, start, start + length)
    }
  }

  /** A view, no copy. */
  nullableBytes(flexible: boolean): Uint8Array | null {
    const length = flexible ? this.uvarint() - 1 : this.int32()
    if (length < 0) return null
    const start = this.skip(length)
    return this.source.subarray(start, start + length)
  }

  nullableArray<Item>(flexible: boolean, read: () => Item): Item[] | null {
    const count = flexible ? this.uvarint() - 1 : this.int32()
    if (count < 0) return null
    this.admitItems(count)
    const items: Item[] = []
    for (let index = 0; index < count; index++) items.push(read())
    return items
  }

  /** Every item has at least one byte. */
  protected admitItems(count: number): void {
    this.check(count)
  }

  /** `read` is called with each tag and reads its field; a tag that it does not know is skipped. */
  tags(read: (tag: number) => void): void {
    for (let count = this.uvarint(); count > 0; count--) {
      const tag = this.uvarint()
      const length = this.uvarint()
      this.check(length)
      const end = this.at + length
      read(tag)
      if (this.at > end) throw malformed(`tag ${tag} is longer than the ${length} bytes that it says`)
      this.at = end
    }
  }

  skipTags(): void {
    this.tags(() => undefined)
  }

  expectEnd(what: string): void {
    if (this.at !== this.end) throw malformed(`${what} has ${this.end - this.at} bytes too many`)
  }

  private skip(length: number): number {
    this.check(length)
    this.at += length
    return this.at - length
  }

  private check(length: number): void {
    const left = this.end - this.at
    if (length > left) throw malformed(`${length} bytes or items at byte ${this.at}, but ${left} bytes are left`)
  }
}

/** Reads the frames of other programs, which may be huge or use the whole range of an int64. */
export class ForeignReader extends KafkaReader {
  elementCount = 0
  private readonly maxElements: number

  constructor(frame: Uint8Array, start: number, maxElements: number) {
    super(frame, start)
    this.maxElements = maxElements
  }

  /** Java sends 2^63 - 1 for "no limit", and some file systems report it as free. No offset or time reaches 2^53. */
  override int64(): number {
    const value = this.int32() * 2 ** 32 + (this.int32() >>> 0)
    return Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, value))
  }

  protected override admitItems(count: number): void {
    super.admitItems(count)
    this.elementCount += count
    if (this.elementCount <= this.maxElements) return
    throw new StreamBusError('FRAME_TOO_LARGE', `the frame has over ${this.maxElements} elements`)
  }
}

function notNull<Value>(value: Value | null): Value {
  if (value === null) throw malformed("null in a field that can't be null in this version")
  return value
}

export class KafkaWriter {
  protected buffer: Uint8Array<ArrayBuffer>
  private view: DataView
  private tagCount = 0
  /** Bytes written. */
  at = 0

  constructor(capacityBytes = 4096) {
    this.buffer = new Uint8Array(capacityBytes)
    this.view = new DataView(this.buffer.buffer)
  }

  /** Returns a copy of what was written, and empties the writer. */
  take(): Uint8Array {
    const bytes = this.buffer.slice(0, this.at)
    this.at = 0
    return bytes
  }

  bool(value: boolean): void {
    this.int8(value ? 1 : 0)
  }

  int8(value: number): void {
    const at = this.claim(1)
    this.view.setInt8(at, value)
  }

  int16(value: number): void {
    const at = this.claim(2)
    this.view.setInt16(at, value)
  }

  uint16(value: number): void {
    this.int16(value)
  }

  int32(value: number): void {
    const at = this.claim(4)
    this.view.setInt32(at, value)
  }

  int64(value: number): void {
    const at = this.claim(8)
    writeInt64(this.view, at, value)
  }

  float64(value: number): void {
    const at = this.claim(8)
    this.view.setFloat64(at, value)
  }

  hash64(value: bigint): void {
    const at = this.claim(8)
    this.view.setBigInt64(at, value)
  }

  uuid(value: Uuid): void {
    const at = this.claim(16)
    uuidToBytes(value, this.buffer, at)
  }

  uvarint(value: number): void {
    let rest = value
    for (; rest >= 128; rest = Math.floor(rest / 128)) this.int8((rest % 128) | 128)
    this.int8(rest)
  }

  string(value: string | null, flexible: boolean): void {
    if (value !== null && value.length < 64 && this.shortString(value, flexible)) return
    const bytes = value === null ? null : encodeUtf8(value)
    const length = bytes?.length ?? -1
    if (flexible) this.uvarint(length + 1)
    else if (length <= 0x7fff) this.int16(length)
    else throw new StreamBusError('INVALID_REQUEST', `a text of ${length} bytes is too long; at most 32767`)
    if (bytes !== null) this.put(bytes)
  }

  /**
   * Writes ASCII in a tenth of the time that a TextEncoder takes. For any other text, it writes nothing and returns
   * false.
   */
  private shortString(value: string, flexible: boolean): boolean {
    const { length } = value
    const start = this.at
    if (flexible) this.int8(length + 1)
    else this.int16(length)
    const at = this.claim(length)
    for (let index = 0; index < length; index++) {
      const code = value.charCodeAt(index)
      if (code >= 128) {
        this.at = start
        return false
      }
      this.buffer[at + index] = code
    }
    return true
  }

  bytes(value: Uint8Array | null, flexible: boolean): void {
    this.length(value, flexible)
    if (value !== null) this.put(value)
  }

  array<Item>(value: readonly Item[] | null, flexible: boolean, write: (item: Item) => void): void {
    this.length(value, flexible)
    if (value !== null) for (const item of value) write(item)
  }

  /** `write` calls `tag` for each field to be written, in ascending order of tags. */
  tags(write: () => void): void {
    const outerCount = this.tagCount
    this.tagCount = 0
    const at = this.claim(1)
    write()
    this.setLength(at, this.tagCount)
    this.tagCount = outerCount
  }

  tag(tag: number, write: () => void): void {
    this.tagCount++
    this.uvarint(tag)
    const at = this.claim(1)
    write()
    this.setLength(at, this.at - at - 1)
  }

  private put(bytes: Uint8Array): void {
    const at = this.claim(bytes.length)
    this.buffer.set(bytes, at)
  }

  protected length(value: { readonly length: number } | null, flexible: boolean): void {
    if (flexible) this.uvarint(value === null ? 0 : value.length + 1)
    else this.int32(value === null ? -1 : value.length)
  }

  /** Writes a varint where one byte was left for it; what follows moves if it needs more. */
  private setLength(at: number, value: number): void {
    if (value < 128) {
      this.buffer[at] = value
      return
    }
    const end = this.at
    const more = value < 2 ** 14 ? 1 : value < 2 ** 21 ? 2 : value < 2 ** 28 ? 3 : 4
    this.claim(more)
    this.buffer.copyWithin(at + 1 + more, at + 1, end)
    this.at = at
    this.uvarint(value)
    this.at = end + more
  }

  /** Moves on by `length` bytes, and returns where they begin. */
  private claim(length: number): number {
    const start = this.at
    this.at += length
    if (this.at > this.buffer.length) {
      const larger = new Uint8Array(Math.max(this.at, 2 * this.buffer.length))
      larger.set(this.buffer)
      this.buffer = larger
      this.view = new DataView(larger.buffer)
    }
    return start
  }
}
