/**
 * Bytes as base64, with padding.
 * Runs on: every thread. Touches: nothing.
 */
import { decodeUtf8, encodeUtf8 } from './utf8.js'

const digits = encodeUtf8('ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/')
const padding = 0x3d

export function encodeBase64(bytes: Uint8Array): string {
  const text = new Uint8Array(4 * Math.ceil(bytes.length / 3))
  for (let from = 0, to = 0; from < bytes.length; from += 3) {
    const bits = (bytes[from]! << 16) | ((bytes[from + 1] ?? 0) << 8) | (bytes[from + 2] ?? 0)
    for (let shift = 18; shift >= 0; shift -= 6) text[to++] = digits[(bits >> shift) & 63]!
  }
  return decodeUtf8(text.fill(padding, Math.ceil((4 * bytes.length) / 3)))
}

/** Returns undefined for a character that isn't a digit of base64. Padding is optional. */
export function decodeBase64(text: string): Uint8Array | undefined {
  const length = text.length - (text.endsWith('==') ? 2 : text.endsWith('=') ? 1 : 0)
  const bytes = new Uint8Array(Math.floor((3 * length) / 4))
  for (let from = 0, to = 0, bits = 0; from < length; from++) {
    const digit = digits.indexOf(text.charCodeAt(from))
    if (digit < 0) return undefined
    bits = (bits << 6) | digit
    if (from % 4 !== 0) bytes[to++] = bits >> (6 - 2 * (from % 4))
  }
  return bytes
}
