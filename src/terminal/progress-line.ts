/**
 * Shows a command's progress in one line at the bottom of the terminal. Prints nothing unless stderr is a terminal.
 * Runs on: main. Touches: stderr.
 */
import { countText } from '#core/base/text/quantities.js'

const intervalMs = 200
const clearLine = '\r\u001b[K'
let isShown = false

export function showsProgress(): boolean {
  return process.stderr.isTTY === true && process.env['TERM'] !== 'dumb'
}

/** Call this before other output to the terminal. The line reappears automatically. */
export function hideProgress(): void {
  if (isShown) process.stderr.write(clearLine)
  isShown = false
}

export class ProgressLine {
  private readonly timer: NodeJS.Timeout | undefined
  private readonly startMs = performance.now()

  /** `textOf` gets the seconds since the start. */
  constructor(textOf: (seconds: number) => string) {
    if (showsProgress()) this.timer = setInterval(() => show(textOf(this.seconds)), intervalMs).unref()
  }

  private get seconds(): number {
    return (performance.now() - this.startMs) / 1000
  }

  end(): void {
    clearInterval(this.timer)
    hideProgress()
  }
}

function show(text: string): void {
  // A line that wraps could not be erased.
  process.stderr.write(`${clearLine}${text.slice(0, (process.stderr.columns || 80) - 1)}`)
  isShown = true
}

export interface Count {
  readonly done: number
  /** Undefined if unknown. */
  readonly total: number | undefined
  /** In the plural. */
  readonly unit: string
}

/** `120 of 400 records (30 %), 30/s`. */
export function progressText({ done, total, unit }: Count, seconds: number): string {
  const rate = done / seconds
  const speed = `${rate < 9.95 ? rate.toFixed(1) : countText(rate)}/s`
  if (total === undefined || total === 0) return `${countText(done)} ${unit}, ${speed}`
  const all = Math.max(total, done)
  const share = Math.floor((100 * done) / all)
  return `${countText(done)} of ${countText(all)} ${unit} (${share} %), ${speed}`
}
