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
    const start = this.at
    const tag = this.varint(end)
    if (tag < 8 || tag > 0xffff_ffff || this.at - start > 5) throw malformed(`byte ${start} is not a field's tag`)
    return tag
  }

  /** The result is exact below 2^53. Negative numbers come out above that. */
  varint(end: number): number {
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

  view(end: number): Uint8Array {
    const fieldEnd = this.fieldEnd(end)
    return this.bytes.subarray(this.at, (this.at = fieldEnd))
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
    if (sizeBytes <= end - this.at) return this.at + sizeBytes
    throw malformed(`the field at byte ${this.at} has ${sizeBytes} bytes, but only ${end - this.at} are left`)
  }
}

export function wrongType(tag: number): StreamBusError {
  return malformed(`field ${tag >>> 3} has wire type ${tag & 7}`)
}

export function varintBytes(value: number): number {
  if (value < 0) return 10
  let size = 1
  for (let limit = 128; value >= limit; limit *= 128) size++
  return size
}

/** The size of a field with this much content, and a number below 16. */
export function fieldBytes(contentBytes: number): number {
  return 1 + varintBytes(contentBytes) + contentBytes
}

/** The caller reserves space first. */
export class ProtobufWriter {
  bytes: Buffer
  at = 0

  constructor(sizeBytes: number) {
    this.bytes = Buffer.allocUnsafe(sizeBytes)
  }

  reserve(sizeBytes: number): void {
    if (this.at + sizeBytes <= this.bytes.length) return
    const larger = Buffer.allocUnsafe(2 * this.at + sizeBytes)
    this.bytes.copy(larger, 0, 0, this.at)
    this.bytes = larger
  }

  varint(value: number): void {
    if (value < 0) return this.negative(value)
    const { bytes } = this
    let { at } = this
    let rest = value
    for (; rest > 0x7fff_ffff; rest = Math.floor(rest / 128)) bytes[at++] = rest | 128
    for (; rest > 127; rest >>>= 7) bytes[at++] = rest | 128
    bytes[at] = rest
    this.at = at + 1
  }

  /** Writes a number, or the length of a field whose content follows. */
  field(tag: number, value: number): void {
    this.bytes[this.at++] = tag
    this.varint(value)
  }

  copy(tag: number, from: Uint8Array, start = 0, end = from.length): void {
    this.field(tag, end - start)
    const { bytes, at } = this
    // For a short key, the loop is cheaper than the view.
    if (end - start > 24) bytes.set(from.subarray(start, end), at)
    else for (let index = start; index < end; index++) bytes[at + index - start] = from[index]!
    this.at += end - start
  }

  private negative(value: number): void {
    for (let rest = BigInt(value), count = 0; count < 9; count++, rest >>= 7n)
      this.bytes[this.at++] = Number(rest & 127n) | 128
    this.bytes[this.at++] = 1
  }
}
