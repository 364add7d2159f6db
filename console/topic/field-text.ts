/**
 * What a key, a value or a header looks like: JSON, text, or bytes in hex. None of it can act on the page.
 * Runs on: browsers. Touches: nothing.
 */
import { visible, visibleInLine } from '#core/base/text/safe-text.js'
import { indented, type Part, partsOf, summarized } from './json-text.js'
import type { Field } from './records.js'

const maxLineCharacters = 400
const maxHexBytes = 4096

/** The text of a field; undefined: it is not UTF-8. */
export function textOf({ bytes, sizeBytes }: Field): string | undefined {
  try {
    // A stream may end within a character, as a value that is cut does.
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes, { stream: bytes.length < sizeBytes })
  } catch {
    return undefined
  }
}

export function isCut({ bytes, sizeBytes }: Field): boolean {
  return bytes.length < sizeBytes
}

function hexOf(bytes: Uint8Array, separator: string): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join(separator)
}

/** For one row; null: the record has none. */
export function lineOf(field: Field | null): Part[] {
  if (field === null) return [{ text: 'none', kind: 'name' }]
  // Decoding all of a value for a line that shows its beginning would cost most of the time.
  const start = { bytes: field.bytes.subarray(0, 4 * maxLineCharacters), sizeBytes: field.sizeBytes }
  const text = textOf(start)
  if (text === undefined) return [{ text: hexOf(start.bytes.subarray(0, 64), ' '), kind: 'name' }]
  const parts = partsOf(text, isCut(start))
  const line = parts === undefined ? [{ text, kind: 'mark' } as const] : summarized(parts, maxLineCharacters)
  return line.map((part) => ({ ...part, text: visibleInLine(part.text.slice(0, maxLineCharacters)) }))
}

const bytesPerLine = 8

/** With the position and the characters of each line. */
export function hexLines(bytes: Uint8Array): string {
  const lines: string[] = []
  for (let at = 0; at < Math.min(maxHexBytes, bytes.length); at += bytesPerLine) {
    const part = bytes.subarray(at, at + bytesPerLine)
    const characters = Array.from(part, (byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '·'))
    const hex = hexOf(part, ' ').padEnd(3 * bytesPerLine - 1)
    lines.push(`${at.toString(16).padStart(4, '0')}  ${hex}  ${characters.join('')}`)
  }
  return lines.join('\n')
}

/** For the pane: all that is kept. */
export function pageOf(field: Field): { readonly look: 'JSON' | 'text' | 'hex'; readonly parts: Part[] } {
  const text = textOf(field)
  if (text === undefined) {
    return { look: 'hex', parts: [{ text: hexLines(field.bytes), kind: 'mark' }] }
  }
  const parts = partsOf(text, isCut(field))
  if (parts === undefined) return { look: 'text', parts: [{ text: visible(text), kind: 'mark' }] }
  return { look: 'JSON', parts: indented(parts).map((part) => ({ ...part, text: visible(part.text) })) }
}
