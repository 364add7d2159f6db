/**
 * Quotes text as one word of a command line.
 * Runs on: browsers. Touches: nothing.
 */

/** For a POSIX shell. */
export function quoted(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", String.raw`'\''`)}'`
}
