/**
 * Text as UTF-8 and back.
 * Runs on: every thread, and browsers. Touches: nothing shared.
 */
import { StreamBusError } from '../errors/streambus-error.js'

const encoder = new TextEncoder()
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })
const lenientDecoder = new TextDecoder('utf-8', { ignoreBOM: true })

/** Names and ids are that short, and take a third of the time without TextEncoder and TextDecoder. */
const shortBytes = 64
/** V8 keeps a string in one piece while it grows to this length. */
const tinyBytes = 12

function isAscii(bytes: Uint8Array, start: number, end: number): boolean {
  for (let at = start; at < end; at++) if (bytes[at]! >= 0x80) return false
  return true
}

export function encodeUtf8(text: string): Uint8Array {
  if (text.length > shortBytes) return encoder.encode(text)
  const bytes = new Uint8Array(text.length)
  return writeAscii(text, bytes, 0) ? bytes : encoder.encode(text)
}

/** Writes short ASCII text to `into`, which must have space for it. Returns false for any other text. */
export function writeAscii(text: string, into: Uint8Array, at: number): boolean {
  if (text.length > shortBytes) return false
  for (let index = 0; index < text.length; index++) {
    const code = text.charCodeAt(index)
    if (code >= 0x80) return false
    into[at + index] = code
  }
  return true
}

/** Throws MALFORMED_FRAME for bytes that are not UTF-8. Copies first: decoders refuse shared memory. */
export function decodeUtf8(bytes: Uint8Array, start = 0, end = bytes.length): string {
  if (end - start <= shortBytes && isAscii(bytes, start, end)) {
    if (end - start > tinyBytes)
      return String.fromCharCode.apply(undefined, bytes.subarray(start, end) as unknown as number[])
    let text = ''
    for (let at = start; at < end; at++) text += String.fromCharCode(bytes[at]!)
    return text
  }
  try {
    return decoder.decode(bytes.slice(start, end))
  } catch {
    throw new StreamBusError('MALFORMED_FRAME', `the text at byte ${start} is not UTF-8`)
  }
}

/** Whether bytes[start, end) are UTF-8, for hot paths: nothing is copied, allocated or thrown. */
export function isUtf8(bytes: Uint8Array, start: number, end: number): boolean {
  let at = start
  while (at < end) {
    const first = bytes[at++]!
    if (first < 0x80) continue
    // 0x80 to 0xc1 are continuation bytes or overlong encodings. No character starts with a byte above 0xf4.
    if (first < 0xc2 || first > 0xf4) return false
    const more = first < 0xe0 ? 1 : first < 0xf0 ? 2 : 3
    if (end - at < more) return false
    const second = bytes[at]!
    // Reject overlong encodings, surrogates, and code points beyond U+10FFFF.
    if (first === 0xe0 && second < 0xa0) return false
    if (first === 0xed && second > 0x9f) return false
    if (first === 0xf0 && second < 0x90) return false
    if (first === 0xf4 && second > 0x8f) return false
    for (const last = at + more; at < last; at++) if ((bytes[at]! & 0xc0) !== 0x80) return false
  }
  return true
}

/** Whether UTF-8 would change the text. A regular expression takes 100 ns more. Old browsers can't tell. */
export function hasLoneSurrogate(text: string): boolean {
  return (text as { isWellFormed?(): boolean }).isWellFormed?.() === false
}

/** Decodes records that are already stored: invalid UTF-8 becomes U+FFFD. Copies first, as `decodeUtf8` does. */
export function textOfUtf8(bytes: Uint8Array, start: number, end: number): string {
  return lenientDecoder.decode(bytes.slice(start, end))
}
