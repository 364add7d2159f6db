/**
 * Shows the progress of `consume --until-end` on a terminal.
 * Runs on: main. Touches: stderr.
 */
import { fstatSync } from 'node:fs'
import type { Consumer } from '#src/client/index.js'
import type { Invocation } from '../environment.js'
import { ProgressLine, progressText, showsProgress } from '#src/terminal/progress-line.js'
import { countText, shortCountText } from '#core/base/text/quantities.js'
import type { ConsumeOptions } from './consume-options.js'
import { filterText } from './filter-text.js'
import type { RecordPrinter } from './record-printer.js'

export function isToFile(): boolean {
  return fstatSync(1).isFile()
}

/**
 * A search always gets a progress line. Other reads get one only when the output is a file, because a pipe's reader may
 * use the terminal.
 */
export function outputProgress(
  { isJson }: Invocation,
  options: ConsumeOptions,
  consumer: Pick<Consumer, 'progress'>,
  printer: RecordPrinter,
): ProgressLine | undefined {
  if (options.untilEnd !== true || options.quiet === true || !showsProgress()) return undefined
  // A group's partitions come and go, so its total isn't known.
  const isAlone = options.group === undefined
  if (isAlone && filterText(options) !== undefined) {
    return isToFile() || !isJson ? new ProgressLine(() => searchText(consumer, printer)) : undefined
  }
  if (!isToFile()) return undefined
  return new ProgressLine((seconds) => {
    const total = isAlone ? Math.min(consumer.progress().total, options.maxMessages ?? Infinity) : undefined
    return progressText({ done: printer.printedCount, total, unit: 'records' }, seconds)
  })
}

/** Returns `scanned 3.10 M of 8.00 M, 1,204 found`, or an empty string if nothing is known yet. */
function searchText(consumer: Pick<Consumer, 'progress'>, { printedCount }: RecordPrinter): string {
  const { scanned, total } = consumer.progress()
  if (total === 0) return ''
  return `scanned ${shortCountText(scanned)} of ${shortCountText(total)}, ${countText(printedCount)} found`
}
