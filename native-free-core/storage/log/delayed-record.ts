/**
 * What a queue needs to know of a record: whether it is delayed, and the hash of its key. A record with the header
 * `streambus-delay` is due at its timestamp.
 * Runs on: every thread, and browsers. Touches: the bytes it is given.
 */
import { delayHeader } from '#core/wire/protocol/delay-header.js'
import { murmur2 } from './murmur2.js'
import type { RecordReader } from './record-batch.js'
import { VarintCursor } from './varint.js'

export { delayHeader }

const cursor = new VarintCursor()
const noBytes = new Uint8Array(0)

/** Whether the reader's current record has the header, with any value or none. */
export function isDelayed({ bytes, headersStart, headerCount }: RecordReader): boolean {
  if (headerCount === 0) return false
  cursor.over(bytes, headersStart, bytes.length)
  let isFound = false
  for (let index = 0; index < headerCount && !isFound; index++) {
    const nameBytes = cursor.int32()
    const nameStart = cursor.skip(nameBytes)
    isFound = isDelayHeaderAt(bytes, nameStart, nameBytes)
    cursor.skip(Math.max(0, cursor.int32()))
  }
  // The cursor must not keep a large batch alive.
  cursor.bytes = noBytes
  return isFound
}

export function isDelayHeaderAt(bytes: Uint8Array, start: number, nameBytes: number): boolean {
  if (nameBytes !== delayHeader.length) return false
  for (let index = 0; index < delayHeader.length; index++) {
    if (bytes[start + index] !== delayHeader.charCodeAt(index)) return false
  }
  return true
}

/** Returns the unsigned 32-bit hash of the current record's key, or -1 if it has no key. */
export function keyHashOf({ bytes, keyStart, keyEnd }: RecordReader): number {
  return keyStart < 0 ? -1 : murmur2(bytes, keyStart, keyEnd) >>> 0
}
