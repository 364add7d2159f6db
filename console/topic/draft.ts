/**
 * A key, value or header as a form shows it. The text and the format together determine every byte that is sent.
 * Runs on: browsers. Touches: nothing.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { hexOf, textOf } from './field-text.js'
import type { Field } from './records.js'

export interface Draft {
  /** `CRLF` is text whose lines end that way, which a browser's field can't hold. */
  readonly format: 'text' | 'CRLF' | 'hex' | 'none'
  readonly text: string
}

export const noDraft: Draft = { format: 'none', text: '' }

/** `field` must be whole. What a field of the form would hide or alter is shown in hex. */
export function draftOf(field: Field | null, room: 'line' | 'lines'): Draft {
  if (field === null) return noDraft
  const stored = textOf(field)
  const text = stored?.replaceAll('\r\n', '\n')
  const format = text === stored ? 'text' : 'CRLF'
  const hidden = room === 'line' ? /[^\P{Cc}\t]/u : /[^\P{Cc}\t\n]/u
  if (text !== undefined && !hidden.test(text) && textIn({ format, text }) === stored) return { format, text }
  return { format: 'hex', text: hexOf(field.bytes, ' ') }
}

function textIn({ format, text }: Draft): string {
  return format === 'CRLF' ? text.replaceAll('\n', '\r\n') : text
}

/** Throws USAGE for wrong hex. `what` names the field. */
export function bytesOf(draft: Draft, what: string): Uint8Array | null {
  if (draft.format === 'none') return null
  if (draft.format !== 'hex') return encodeUtf8(textIn(draft))
  return Uint8Array.from(draft.text.match(/\S\S?/g) ?? [], (pair) => {
    if (/^[\da-f]{2}$/i.test(pair)) return Number.parseInt(pair, 16)
    const remedy = 'Write two digits for each byte, such as 00 ff. Nothing was sent.'
    throw new StreamBusError('USAGE', `“${pair}” in ${what} is not hex`, { remedy })
  })
}
