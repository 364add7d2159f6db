/**
 * Text of unknown origin for a terminal or a log: shows control characters instead of sending them.
 * Runs on: every thread. Touches: nothing.
 *
 * Records and requests may hold anything. Printed raw, an escape sequence could repaint the screen, set its title or
 * type input. A change of text direction could disguise the words, and a line break could forge a log line.
 */

/** C0 and C1 controls, DEL, and the marks that change direction; line feed and tab only in `unsafeInLine`. */
const unsafe = /(?![\n\t])[\p{Cc}\u200e\u200f\u202a-\u202e\u2066-\u2069\ufeff]/gu
const unsafeInLine = /[\p{Cc}\u200e\u200f\u202a-\u202e\u2066-\u2069\u2028\u2029\ufeff]/gu

/** Keeps line feeds and tabs, which multi-line values need. */
export function visible(text: string): string {
  return text.replace(unsafe, escapeOf)
}

/** For one line, as in a table or a message. */
export function visibleInLine(text: string): string {
  return text.replace(unsafeInLine, escapeOf)
}

const beforeStackFrame = /\n(?= {4}at )/

/** For a log: keeps the text on one line, except for stack frames, which can't be mistaken for another entry. */
export function visibleInLog(text: string): string {
  return text.split(beforeStackFrame).map(visibleInLine).join('\n')
}

const named: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' }

function escapeOf(character: string): string {
  const code = character.charCodeAt(0)
  const hex = code.toString(16)
  return named[character] ?? (code < 0x100 ? `\\x${hex.padStart(2, '0')}` : `\\u${hex.padStart(4, '0')}`)
}

export function jsonText(value: unknown, indent?: number): string {
  return jsonSafe(JSON.stringify(value, undefined, indent))
}

/**
 * Replaces characters that would control a terminal with JSON escapes, which keeps the meaning. In JSON such characters
 * occur only inside strings, and raw line feeds and tabs only between tokens.
 */
export function jsonSafe(json: string): string {
  return json.replace(unsafe, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`)
}
