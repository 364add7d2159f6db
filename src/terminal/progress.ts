/**
 * Shows the progress of long work as a bar on stderr. Prints nothing unless stderr is a terminal.
 * Runs on: main. Touches: stderr.
 */
import { coloursFor, drawsBlocks } from './colours.js'
import { countText } from '#core/base/text/quantities.js'

export interface Progress {
  /** Sets how much of the total is done. `note` is shown after the figures. */
  update(done: number, note?: string): void
  /** Removes the bar from the terminal, so that other output can follow. */
  end(): void
}

export interface ProgressOptions {
  /** What is being done, in a word or two. */
  readonly title: string
  readonly total: number
  /** Shown after the numbers, such as `records`. Without it, only the percentage is shown. */
  readonly unit?: string
}

const barColumns = 24
const none: Progress = { update: () => {}, end: () => {} }

/** Loads the progress bar library only if there is a terminal. */
export async function startProgress({ title, total, unit }: ProgressOptions): Promise<Progress> {
  if (process.stderr.isTTY !== true || process.env['TERM'] === 'dumb') return none
  const { default: cliProgress } = await import('cli-progress')
  const colours = coloursFor(process.stderr)
  const withBlocks = drawsBlocks()
  const numbers = unit === undefined ? '' : '  {value} of {total} {unit}'
  const bar = new cliProgress.SingleBar({
    format: `${title} ${colours.cyan('{bar}')} {percentage} %${numbers}{note}`,
    formatValue: (value, _options, type) => (type === 'percentage' ? String(value).padStart(3) : countText(value)),
    stream: process.stderr,
    barsize: barColumns,
    barCompleteChar: withBlocks ? '█' : '#',
    barIncompleteChar: withBlocks ? '░' : '.',
    fps: 10,
    clearOnComplete: true,
    // Change no terminal settings, so that nothing needs restoring however the process ends.
    hideCursor: null,
    linewrap: null,
    gracefulExit: false,
  })
  bar.start(total, 0, { unit, note: '' })
  return {
    update: (done, note) => bar.update(Math.min(done, total), { note: note === undefined ? '' : `  ${note}` }),
    end: () => bar.stop(),
  }
}
