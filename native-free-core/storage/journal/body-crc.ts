/**
 * The CRC-32C of a commit's body. Large batches were checked on arrival, so their CRCs are joined in, and their bytes
 * aren't read again. That takes 1 µs a batch, where reading 256 KiB takes 90.
 * Runs on: the thread that writes the journal. Touches: the bytes that it is given.
 */
import type { Crc32c } from './commit-format.js'

const minKnownBytes = 8192
/** A CRC is a polynomial over GF(2), whose constant term is the highest bit. */
const polynomial = 0x82f63b78
const xToThe0 = 1 << 31
const xToThe8 = 0x0080_0000
/** Element n is x^(8 * 2^n). Multiplying a CRC by it accounts for 2^n bytes that follow. */
const shifts = new Int32Array(31)
for (let n = 0; n < shifts.length; n++) shifts[n] = n === 0 ? xToThe8 : multiply(shifts[n - 1]!, shifts[n - 1]!)

function multiply(one: number, other: number): number {
  let product = 0
  for (let terms = one, factor = other; terms !== 0; terms <<= 1) {
    product ^= factor & (terms >> 31)
    factor = (factor >>> 1) ^ (polynomial & -(factor & 1))
  }
  return product
}

/** Element 256 * n + digit accounts for digit * 256^n bytes. It is 0 until it is first needed. */
const digitShifts = new Int32Array(4 * 256)

function shiftFor(digit: number, n: number): number {
  let product = xToThe0
  for (let bit = 0; bit < 8; bit++) if (((digit >> bit) & 1) === 1) product = multiply(shifts[8 * n + bit]!, product)
  return product
}

/** Returns the CRC of two runs of bytes, one after the other, from the CRC of each. */
export function joinCrcs(first: number, second: number, secondBytes: number): number {
  let crc = first | 0
  for (let n = 0, rest = secondBytes; rest !== 0; n++, rest >>>= 8) {
    const digit = rest & 255
    if (digit !== 0) crc = multiply((digitShifts[256 * n + digit] ||= shiftFor(digit, n)), crc)
  }
  return (crc ^ second) >>> 0
}

export class BodyCrc {
  private readonly crc: Crc32c
  /** The start, the end and the CRC of each known part, in ascending order. */
  private readonly parts: number[] = []
  private count = 0

  constructor(crc: Crc32c) {
    this.crc = crc
  }

  /** Notes that bytes[start, end) of the next body have this CRC. They must not change until `take`. */
  know(start: number, end: number, crc: number): void {
    if (end - start < minKnownBytes) return
    this.parts[this.count++] = start
    this.parts[this.count++] = end
    this.parts[this.count++] = crc | 0
  }

  /** Returns the CRC of bytes[start, end), and forgets the known parts. */
  take(bytes: Uint8Array, start: number, end: number): number {
    const { parts, count } = this
    if (count === 0) return this.crc(bytes, start, end)
    this.count = 0
    let crc = 0
    let at = start
    for (let index = 0; index < count; index += 3) {
      const partStart = parts[index]!
      crc = joinCrcs(crc, this.crc(bytes, at, partStart), partStart - at)
      at = parts[index + 1]!
      crc = joinCrcs(crc, parts[index + 2]!, at - partStart)
    }
    return joinCrcs(crc, this.crc(bytes, at, end), end - at)
  }
}
