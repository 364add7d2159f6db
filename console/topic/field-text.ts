/**
 * Renders a key, value or header as JSON, text or hex. None of its content can affect the page.
 * Runs on: browsers. Touches: nothing.
 */
import { visible, visibleInLine } from '#core/base/text/safe-text.js'
import { indented, type Part, partsOf, summarized } from './json-text.js'
import type { Field } from './records.js'

const maxLineCharacters = 400
const maxHexBytes = 4096

/** Returns a field's text, or undefined if it is not UTF-8. */
export function textOf({ bytes, sizeBytes }: Field): string | undefined {
  try {
    // Decode a truncated value as a stream, because it may end inside a character.
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes, {
      stream: bytes.length < sizeBytes,
    })
  } catch {
    return undefined
  }
}

export function isCut({ bytes, sizeBytes }: Field): boolean {
  return bytes.length < sizeBytes
}

export function hexOf(bytes: Uint8Array, separator: string): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join(separator)
}

/** Renders a field for one row. `field` is null if the record has none. */
export function lineOf(field: Field | null): Part[] {
  if (field === null) return [{ text: 'none', kind: 'name' }]
  // Decode only the start that the line shows. Decoding the whole value would take most of the time.
  const start = { bytes: field.bytes.subarray(0, 4 * maxLineCharacters), sizeBytes: field.sizeBytes }
  const text = textOf(start)
  if (text === undefined) return [{ text: hexOf(start.bytes.subarray(0, 64), ' '), kind: 'name' }]
  const parts = partsOf(text, isCut(start))
  const line = parts === undefined ? [{ text, kind: 'mark' } as const] : summarized(parts, maxLineCharacters)
  return line.map((part) => ({ ...part, text: visibleInLine(part.text.slice(0, maxLineCharacters)) }))
}

const bytesPerLine = 8

/** Returns a hex dump, with the position and the characters of each line. */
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

/** Renders all the retained bytes of a field, for the pane. */
export function pageOf(field: Field): { readonly look: 'JSON' | 'text' | 'hex'; readonly parts: Part[] } {
  const text = textOf(field)
  if (text === undefined) {
    return { look: 'hex', parts: [{ text: hexLines(field.bytes), kind: 'mark' }] }
  }
  const parts = partsOf(text, isCut(field))
  if (parts === undefined) return { look: 'text', parts: [{ text: visible(text), kind: 'mark' }] }
  return { look: 'JSON', parts: indented(parts).map((part) => ({ ...part, text: visible(part.text) })) }
}
