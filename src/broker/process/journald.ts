/**
 * Prefixes log lines with their priority, as journald expects when standard error is connected to it.
 * Runs on: main. Touches: the descriptor of standard error (looks at it).
 */
import { fstatSync } from 'node:fs'

export type Level = 'debug' | 'info' | 'warn' | 'error'

/** The syslog priorities, which journald reads from the start of a line. */
const priorities: Readonly<Record<Level, number>> = { debug: 7, info: 6, warn: 4, error: 3 }

/** Returns the device and inode of standard error, in the format of JOURNAL_STREAM. */
export function standardErrorStream(): string {
  const { dev, ino } = fstatSync(2)
  return `${dev}:${ino}`
}

/** JOURNAL_STREAM identifies the stream to journald. Compare it with standard error, which may have been redirected. */
export function isJournal(
  environment: Readonly<Record<string, string | undefined>> = process.env,
  stream: () => string = standardErrorStream,
): boolean {
  const journal = environment['JOURNAL_STREAM']
  return journal !== undefined && journal === stream()
}

/** journald makes an entry of each line, so every line of a message gets the priority. */
export function journaldLines(level: Level, message: string): string {
  const prefix = `<${priorities[level]}>`
  return message.replace(/^(?!$)/gm, prefix)
}
