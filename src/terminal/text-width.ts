/**
 * Measures the width of text in terminal columns, and fits text to a width.
 * Runs on: main. Touches: nothing.
 * Text is laid out first and coloured afterwards, so these functions never receive escape sequences.
 */
import { createRequire } from 'node:module'

const oneColumnOnly = /^[\x20-\x7e\u2500-\u259f\u00b7]*$/
const controls = /[\p{Cc}\u2028\u2029\u200e\u200f\u202a-\u202e\u2066-\u2069]/gu

/** Both load Unicode tables, which would take a quarter of a short command's time. Few texts need them. */
let graphemes: Intl.Segmenter | undefined
let stringWidth: ((text: string) => number) | undefined

/** Returns the width in columns. Wide characters (CJK, emoji) take two. */
export function widthOf(text: string): number {
  // Nearly all text is of this kind, and string-width takes a hundred times longer.
  if (oneColumnOnly.test(text)) return text.length
  stringWidth ??= createRequire(import.meta.url)('string-width').default as (text: string) => number
  return stringWidth(text)
}

/** Replaces the characters in untrusted text that would move the cursor or change the terminal. */
export function printable(text: string): string {
  return text.replace(controls, '\ufffd')
}

/** Truncates text to at most `columns`, and marks the cut with an ellipsis. */
export function cut(text: string, columns: number, ellipsis = '…'): string {
  if (widthOf(text) <= columns) return text
  if (columns <= 0) return ''
  let kept = ''
  let left = columns - 1
  graphemes ??= new Intl.Segmenter()
  for (const { segment } of graphemes.segment(text)) {
    left -= widthOf(segment)
    if (left < 0) break
    kept += segment
  }
  return kept + ellipsis
}

export function padEnd(text: string, columns: number): string {
  return text + spaces(columns - widthOf(text))
}

export function padStart(text: string, columns: number): string {
  return spaces(columns - widthOf(text)) + text
}

/** Wraps text at spaces into lines of at most `columns`. A longer word gets its own line. */
export function wrap(text: string, columns: number): string[] {
  const lines: string[] = []
  let line = ''
  for (const word of text.split(' ')) {
    if (line !== '' && widthOf(line) + 1 + widthOf(word) > columns) {
      lines.push(line)
      line = word
    } else line += line === '' ? word : ` ${word}`
  }
  return [...lines, line]
}

/** Pads or truncates text to exactly `columns`. */
export function fit(text: string, columns: number, side: 'left' | 'right' = 'left'): string {
  const short = cut(text, columns)
  return side === 'left' ? padEnd(short, columns) : padStart(short, columns)
}

function spaces(count: number): string {
  return count > 0 ? ' '.repeat(count) : ''
}
