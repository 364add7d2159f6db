/**
 * Finds one header of a record without decoding the others.
 * Runs on: main thread of clients. Touches: the bytes it is given (reads).
 */
import { textOfUtf8 } from '#core/base/bytes/utf8.js'
import { VarintCursor } from '#core/storage/log/varint.js'
import type { Platform } from './platform/platform.js'

/** Returns the last value of that name among the `count` headers at `start`, unless it is null. */
export function findHeader(
  bytes: Uint8Array,
  start: number,
  count: number,
  name: string,
  platform: Platform,
): Uint8Array | undefined {
  const cursor = new VarintCursor().over(bytes, start, bytes.length)
  let foundAt = 0
  let foundBytes = -1
  for (let left = count; left > 0; left--) {
    const nameAt = cursor.skip(cursor.int32())
    const isNamed = isText(bytes, nameAt, cursor.position, name)
    const valueBytes = cursor.int32()
    if (isNamed) {
      foundAt = cursor.position
      foundBytes = valueBytes
    }
    if (valueBytes > 0) cursor.skip(valueBytes)
  }
  return foundBytes < 0 ? undefined : platform.viewOf(bytes, foundAt, foundAt + foundBytes)
}

/** Compares without decoding, as long as the bytes are ASCII. */
function isText(bytes: Uint8Array, start: number, end: number, text: string): boolean {
  if (end - start < text.length) return false
  for (let at = start; at < end; at++) {
    if (bytes[at]! >= 0x80) return textOfUtf8(bytes, start, end) === text
    if (at - start === text.length || bytes[at] !== text.charCodeAt(at - start)) return false
  }
  return true
}
