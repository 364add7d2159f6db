/**
 * Writes a command's error to stderr. Under systemd, it adds the priority that journald sorts lines by.
 * Runs on: main. Touches: stderr.
 */
import { isJournal, journaldLines } from '#src/broker/process/journald.js'

/** `text` must consist of whole lines. */
export function writeError(text: string): void {
  const { isTTY, columns } = process.stderr
  process.stderr.write(isJournal() ? journaldLines('error', text) : isTTY ? fitted(text, columns) : text)
}

const command = /(?<=: )(?:npm start|npx --no -- streambus|streambus)\b.*/

/** Breaks long lines between words. A command gets a line of its own, in one piece, so that it can be copied. */
export function fitted(text: string, columns: number): string {
  const piece = new RegExp(`(.{1,${Math.max(20, columns - 2)}})(?: |$)`, 'g')
  const lines = text.split('\n').map((line) => {
    // Stack traces and configuration excerpts keep their own line breaks.
    if (line.length <= columns || !/^(error: | {2}\S)/.test(line)) return line
    const toType = command.exec(line)?.[0]
    const words = toType === undefined ? line : line.slice(0, -toType.length - 1)
    const broken = words.trimStart().replace(piece, '$1\n  ').trimEnd()
    return (line.startsWith(' ') ? '  ' : '') + broken + (toType === undefined ? '' : `\n    ${toType}`)
  })
  return lines.join('\n')
}
