/**
 * Formats the commands that errors and warnings suggest, quoted so that a shell passes each name on unchanged.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */

/** `command` has the fixed words, such as `group describe`. `name` is its argument. */
export function commandText(command: string, name: string, options: readonly string[]): string {
  // A name that starts with a dash goes after `--`, or it would be parsed as an option.
  const words = name.startsWith('-') ? [...options, '--', name] : [name, ...options]
  return `streambus ${command} ${words.map(quoted).join(' ')}`
}

function quoted(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", String.raw`'\''`)}'`
}
