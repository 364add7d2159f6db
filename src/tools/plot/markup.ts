/**
 * Markup that can't be built from untrusted text by mistake: every value in a template is escaped unless it is itself
 * markup.
 * Runs on: main. Touches: nothing.
 */

export class Markup {
  readonly text: string

  /** Pass only text that this program generated. */
  constructor(text: string) {
    this.text = text
  }
}

export type Part = Markup | string | number | undefined | readonly Part[]

/**
 * Escapes strings and numbers, concatenates lists, and omits undefined. Safe for text and attributes in HTML and SVG.
 */
export function html(pieces: TemplateStringsArray, ...parts: readonly Part[]): Markup {
  let text = pieces[0]!
  for (const [index, part] of parts.entries()) text += textOf(part) + pieces[index + 1]!
  return new Markup(text)
}

function textOf(part: Part): string {
  if (part === undefined) return ''
  if (part instanceof Markup) return part.text
  if (typeof part === 'string') return escapeXml(part)
  if (typeof part === 'number') return Number.isFinite(part) ? String(Math.round(part * 100) / 100) : ''
  return part.map(textOf).join('')
}

/** XML 1.0 has no way to write most control characters, nor halves of surrogate pairs. */
const notXml = /[^\t\n\r\u0020-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/gu
const entities: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  "'": '&#39;',
  '\n': '&#10;',
  '\r': '&#13;',
  '\t': '&#9;',
}

/** For text and for attributes, of XML and of HTML. */
export function escapeXml(text: string): string {
  return text.replace(notXml, '\ufffd').replace(/[&<>"'\n\r\t]/g, (character) => entities[character]!)
}
