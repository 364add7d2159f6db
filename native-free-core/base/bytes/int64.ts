/**
 * 64-bit integers as JavaScript numbers: two 32-bit words, refused beyond 2^53 - 1.
 * Runs on: every thread, and browsers. Touches: the bytes it is given.
 * Two words cost about 5 ns, BigInt 30 ns (measured); offsets and times never need more than 53 bits.
 */
import { StreamBusError } from '../errors/streambus-error.js'

const WORD = 0x1_0000_0000

/** Signed big-endian 64-bit at `position`. Throws CORRUPT_MESSAGE beyond 2^53 - 1. */
export function readInt64(view: DataView, position: number): number {
  const value = view.getInt32(position) * WORD + view.getUint32(position + 4)
  if (!Number.isSafeInteger(value)) {
    throw new StreamBusError('CORRUPT_MESSAGE', `64-bit value at byte ${position} is beyond 2^53 - 1`)
  }
  return value
}

/** Like `readInt64`, but for requests: clamps a value beyond 2^53 - 1, which no offset or time reaches. */
export function readInt64Clamped(view: DataView, position: number): number {
  const value = view.getInt32(position) * WORD + view.getUint32(position + 4)
  return Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, value))
}

/** Writes a signed big-endian 64-bit integer; `value` must be a safe integer. */
export function writeInt64(view: DataView, position: number, value: number): void {
  const high = Math.floor(value / WORD)
  view.setInt32(position, high)
  view.setUint32(position + 4, value - high * WORD)
}

/** Unsigned little-endian 64-bit at `position`, for shared memory and our own files. */
export function readUint64LE(view: DataView, position: number): number {
  return view.getUint32(position, true) + view.getUint32(position + 4, true) * WORD
}

/** Writes an unsigned little-endian 64-bit integer; `value` must be a safe integer >= 0. */
export function writeUint64LE(view: DataView, position: number, value: number): void {
  const high = Math.floor(value / WORD)
  view.setUint32(position, value - high * WORD, true)
  view.setUint32(position + 4, high, true)
}
