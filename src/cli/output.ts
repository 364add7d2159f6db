/**
 * What commands print: data on stdout, everything else on stderr.
 * Runs on: main. Touches: stdout, stderr.
 */
import { once } from 'node:events'
import { watchForRepeat } from '#src/client/platform/node-signals.js'
import { type Cell, type TableOptions, tableLines } from '#src/terminal/columns.js'
import type { Invocation } from './environment.js'
import { jsonText, visible, visibleInLine } from '#core/base/text/safe-text.js'
import { coloursFor } from '#src/terminal/colours.js'
import { hideProgress } from '#src/terminal/progress-line.js'
import { countText } from '#core/base/text/quantities.js'
import { padEnd, widthOf } from '#src/terminal/text-width.js'

/** Prints a line for people, never on stdout. It may quote untrusted text. */
export function printStderr(line: string): void {
  hideProgress()
  process.stderr.write(`${visible(line)}\n`)
}

/** Prints an event during a command: a line, or with --json an object with `notice`. */
export function notice({ isJson }: Pick<Invocation, 'isJson'>, message: string): void {
  printStderr(isJson ? jsonText({ notice: { message } }) : message)
}

/** Prints a command's summary: a line, or with --json an object with `summary`. */
export function summary({ isJson }: Invocation, text: string, facts: Readonly<Record<string, unknown>>): void {
  printStderr(isJson ? jsonText({ summary: facts }) : text)
}

let isGuarded = false

/** Exits successfully if the reader closes the pipe early, as `| head` does. */
function endWithReader(): void {
  if (isGuarded) return
  isGuarded = true
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') throw error
    process.exit(0)
  })
}

/** Prints the text unchanged. */
export function printText(text: string): void {
  endWithReader()
  process.stdout.write(text)
}

export function printLine(line: string): void {
  printText(`${line}\n`)
}

export function printJson(value: unknown): void {
  printLine(jsonText(value, 2))
}

/** Prints the result of a command that changes something: a line, or with --json an object. */
export function printOutcome({ isJson }: Invocation, line: string, facts: Readonly<Record<string, unknown>>): void {
  if (isJson) printJson(facts)
  else printLine(line)
}

/** Prints a table with right-aligned numbers, truncated to the terminal's width. */
export function printTable(
  heads: readonly string[],
  rows: readonly (readonly Cell[])[],
  options: Pick<TableOptions, 'isAllNumbers'> = {},
): void {
  const { bold } = coloursFor(process.stdout)
  const widthColumns = process.stdout.isTTY ? process.stdout.columns : undefined
  for (const line of tableLines(heads, rows, { ...options, widthColumns, styleHead: bold })) printLine(line)
}

/** Prints names and values, one pair per line. */
export function printFacts(facts: readonly (readonly [string, Cell])[]): void {
  const width = Math.max(...facts.map(([name]) => widthOf(name)))
  for (const [name, value] of facts) printLine(`${padEnd(name, width)}  ${visibleInLine(String(value))}`)
}

export function printHeading(text: string): void {
  printLine(coloursFor(process.stdout).bold(text))
}

/** Writes to stdout with backpressure, and detects when the reader is gone. */
export class DataOutput {
  /** True once the reader has closed the pipe. */
  isClosed = false
  private readonly onClosed: () => void

  constructor(onClosed: () => void) {
    this.onClosed = onClosed
    process.stdout.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code !== 'EPIPE') throw error
      this.isClosed = true
      this.onClosed()
    })
  }

  /** Resolves when more may be written. */
  async write(bytes: Uint8Array): Promise<void> {
    if (this.isClosed || process.stdout.write(bytes)) return
    // An error that ends the stream ends the wait as well.
    await once(process.stdout, 'drain').catch(() => {})
  }

  /** Resolves once the system has taken the bytes, so that their buffer can be reused. */
  async writeThrough(bytes: Uint8Array): Promise<void> {
    if (this.isClosed || bytes.length === 0) return
    await new Promise<void>((resolve) => process.stdout.write(bytes, () => resolve()))
  }
}

/** Calls `interrupt` on Ctrl-C or SIGTERM. A second one calls `again`, or ends the process in the default way. */
export function onInterrupt(interrupt: () => void, again?: () => void): () => void {
  let isRepeat: (() => boolean) | undefined
  const forget = (): void => void process.off('SIGINT', onSignal).off('SIGTERM', onSignal)
  const onSignal = (signal: NodeJS.Signals): void => {
    if (isRepeat?.()) return
    // The terminal prints ^C at the cursor, so start a new line for the next message.
    if (signal === 'SIGINT' && process.stderr.isTTY) process.stderr.write('\n')
    if (isRepeat === undefined) {
      isRepeat = watchForRepeat()
      return interrupt()
    }
    if (again !== undefined) return again()
    forget()
    process.kill(process.pid, signal)
  }
  process.on('SIGINT', onSignal).on('SIGTERM', onSignal)
  // The repeat of this Ctrl-C must not end a command that is still closing.
  return () => (isRepeat?.() ? void setTimeout(forget, 1000).unref() : forget())
}

export function countOf(count: number, what: string): string {
  return `${countText(count)} ${what}${count === 1 ? '' : 's'}`
}
