/**
 * Protobuf's wire format, for the messages with records. The library would make several objects for each record.
 * Runs on: main. Touches: the bytes it is given.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'

export const WireType = { varint: 0, fixed64: 1, bytes: 2, fixed32: 5 } as const

export const varintTag = (field: number): number => (field << 3) | WireType.varint
export const bytesTag = (field: number): number => (field << 3) | WireType.bytes

export function malformed(why: string): StreamBusError {
  const remedy = "Generate your client from the broker's streambus.proto."
  return new StreamBusError('MALFORMED_FRAME', `the message can't be parsed: ${why}`, { remedy })
}

export function tooMany(what: string, most: number): StreamBusError {
  const remedy = 'Send less in each message.'
  return new StreamBusError('MESSAGE_TOO_LARGE', `the message has more than ${most} ${what}`, { remedy })
}

export interface Memory {
  readonly bytes: Uint8Array
  readonly view: DataView
  readonly buffer: ArrayBufferLike
  readonly byteOffset: number
}

export function memoryOf({ buffer, byteOffset, length }: Uint8Array): Memory {
  return {
    bytes: new Uint8Array(buffer, byteOffset, length),
    view: new DataView(buffer, byteOffset, length),
    buffer,
    byteOffset,
  }
}

/** Returns the position after the copy. The loop takes 6 ns for 8 bytes; `set` takes 37, or 55 with `subarray`. */
export function copyRange(from: Memory, start: number, end: number, into: Memory, position: number): number {
  if (end - start > 32) {
    into.bytes.set(new Uint8Array(from.buffer, from.byteOffset + start, end - start), position)
    return position + end - start
  }
  const source = from.view
  const target = into.view
  let at = position
  let next = start
  for (; next + 4 <= end; next += 4, at += 4) target.setInt32(at, source.getInt32(next, true), true)
  while (next < end) target.setUint8(at++, source.getUint8(next++))
  return at
}

/** Every method takes the end of the enclosing message, and throws rather than read past it. */
export class ProtobufReader {
  readonly bytes: Uint8Array
  at = 0
  private readonly maxFields: number
  private fieldCount = 0

  constructor(bytes: Uint8Array, maxFields: number) {
    this.bytes = bytes
    this.maxFields = maxFields
  }

  count(fields: number): void {
    this.fieldCount += fields
    if (this.fieldCount > this.maxFields) throw tooMany('fields', this.maxFields)
  }

  tag(end: number): number {
    this.count(1)
    const byte = this.at < end ? this.bytes[this.at]! : 0
    if (byte < 8 || byte > 127) return this.longTag(end)
    this.at++
    return byte
  }

  private longTag(end: number): number {
    const start = this.at
    const tag = this.varint(end)
    if (tag < 8 || tag > 0xffff_ffff || this.at - start > 5) throw malformed(`byte ${start} is not a field's tag`)
    return tag
  }

  /** The result is exact below 2^53. Negative numbers come out above that. */
  varint(end: number): number {
    return this.at < end && this.bytes[this.at]! < 128 ? this.bytes[this.at++]! : this.longVarint(end)
  }

  private longVarint(end: number): number {
    const { bytes } = this
    const last = Math.min(end, this.at + 10)
    for (let value = 0, factor = 1; this.at < last; factor *= 128) {
      const byte = bytes[this.at++]!
      value += (byte & 127) * factor
      if (byte < 128) return value
    }
    throw malformed(`the number before byte ${this.at} doesn't end`)
  }

  /** Reads a length, and returns where that field ends. */
  fieldEnd(end: number): number {
    return this.after(this.varint(end), end)
  }

  /** Steps over a field of bytes, and returns its length. */
  pass(end: number): number {
    const sizeBytes = this.fieldEnd(end) - this.at
    this.at += sizeBytes
    return sizeBytes
  }

  /** Groups are refused, because proto3 has none. */
  skip(tag: number, end: number): void {
    const type = tag & 7
    if (type === WireType.varint) this.varint(end)
    else if (type === WireType.bytes) this.at = this.fieldEnd(end)
    else if (type === WireType.fixed64) this.at = this.after(8, end)
    else if (type === WireType.fixed32) this.at = this.after(4, end)
    else throw wrongType(tag)
  }

  /** Skips a field from a newer client. One up to `lastKnown` only gets here with the wrong type, and would be lost. */
  skipUnknown(tag: number, end: number, lastKnown: number): void {
    if (tag >>> 3 <= lastKnown) throw wrongType(tag)
    this.skip(tag, end)
  }

  private after(sizeBytes: number, end: number): number {
    if (sizeBytes <= end - this.at) return (this.at + sizeBytes) | 0
    throw this.tooShort(sizeBytes, end)
  }

  private tooShort(sizeBytes: number, end: number): StreamBusError {
    return malformed(`the field at byte ${this.at} has ${sizeBytes} bytes, but only ${end - this.at} are left`)
  }
}

export function wrongType(tag: number): StreamBusError {
  return malformed(`field ${tag >>> 3} has wire type ${tag & 7}`)
}

export function varintBytes(value: number): number {
  if (value < 128) return value < 0 ? 10 : 1
  return value < 16_384 ? 2 : longVarintBytes(value)
}

function longVarintBytes(value: number): number {
  let sizeBytes = 3
  for (let limit = 2 ** 21; value >= limit; limit *= 128) sizeBytes++
  return sizeBytes
}

/** Writes a number from 0 to 2^31 - 1, and returns the position after it. */
export function putVarint(bytes: Uint8Array, position: number, value: number): number {
  let at = position
  let rest = value
  for (; rest > 127; rest >>= 7) bytes[at++] = rest | 128
  bytes[at] = rest
  return at + 1
}

/** The size of a field with this much content, and a number below 16. */
export function fieldBytes(contentBytes: number): number {
  return 1 + varintBytes(contentBytes) + contentBytes
}

/** The caller reserves space first. */
export class ProtobufWriter {
  memory: Memory
  at = 0

  constructor(bytes: Uint8Array) {
    this.memory = memoryOf(bytes)
  }

  reserve(sizeBytes: number): void {
    const { bytes } = this.memory
    if (this.at + sizeBytes <= bytes.length) return
    this.memory = memoryOf(Buffer.allocUnsafe(2 * this.at + sizeBytes))
    this.memory.bytes.set(bytes.subarray(0, this.at))
  }

  varint(value: number): void {
    if (value < 0) return this.negative(value)
    const { bytes } = this.memory
    let { at } = this
    let rest = value | 0
    if (rest !== value) {
      for (let shift = 0; shift < 28; shift += 7) bytes[at++] = (rest >> shift) | 128
      rest = (value / 2 ** 28) | 0
    }
    for (; rest > 127; rest >>= 7) bytes[at++] = rest | 128
    bytes[at] = rest
    this.at = at + 1
  }

  packed(values: readonly number[]): void {
    const { bytes } = this.memory
    for (let index = 0; index < values.length; index++) {
      const value = values[index]!
      if (value >= 0 && value < 2 ** 31) this.at = putVarint(bytes, this.at, value | 0)
      else this.varint(value)
    }
  }

  /** Writes a number, or the length of a field whose content follows. */
  field(tag: number, value: number): void {
    this.memory.bytes[this.at++] = tag
    this.varint(value)
  }

  copy(tag: number, from: Memory, start = 0, end = from.bytes.length): void {
    this.field(tag, end - start)
    this.at = copyRange(from, start, end, this.memory, this.at)
  }

  private negative(value: number): void {
    const { bytes } = this.memory
    for (let shift = 0n; shift < 63n; shift += 7n) bytes[this.at++] = Number((BigInt(value) >> shift) & 127n) | 128
    bytes[this.at++] = 1
  }
}
