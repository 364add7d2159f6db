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
