/**
 * The words that `backup`, `restore` and `region` share, and how they ask before they destroy something.
 * Runs on: main. Touches: stdout, stderr; asks on a terminal.
 */
import type { ArchiveProblem, PointSummary, RestoreProgress } from '#core/archive/archive-api.js'
import { bytesText, countText, percentText } from '#core/base/text/quantities.js'
import { visibleInLine } from '#core/base/text/safe-text.js'
import { coloursFor } from '#src/terminal/colours.js'
import { problemLines } from '../cluster/cluster-lines.js'
import { withTyped } from '../command-line-remedies.js'
import { canAsk, confirm } from '../confirm.js'
import { needsYes } from '../needs-yes.js'
import type { Invocation } from '../environment.js'
import { countOf, printJson, printLine } from '../output.js'

/** Local time with its zone, in a form that --at accepts: `2027-01-08 09:14:03 +01:00`. */
export function timeText(timeMs: number): string {
  const aheadMs = -60_000 * new Date(timeMs).getTimezoneOffset()
  const local = new Date(timeMs + aheadMs).toISOString().slice(0, 19).replace('T', ' ')
  const zone = `${aheadMs < 0 ? '-' : '+'}${new Date(Math.abs(aheadMs)).toISOString().slice(11, 16)}`
  return `${local} ${aheadMs === 0 ? 'UTC' : zone}`
}

export function pointText({ number, timeMs, isWhole }: PointSummary): string {
  return `point ${number} of ${timeText(timeMs)}${isWhole ? '' : ' (not whole)'}`
}

export function bytesDoneText({ doneBytes, totalBytes }: { doneBytes: number; totalBytes: number }): string {
  const share = totalBytes > 0 ? ` (${percentText(Math.min(1, doneBytes / totalBytes))})` : ''
  return `${bytesText(doneBytes)} of ${bytesText(totalBytes)}${share}`
}

export function restoreText(restore: RestoreProgress): string {
  const { donePartitions, partitions } = restore
  return `${bytesDoneText(restore)}, ${countText(donePartitions)} of ${countOf(partitions, 'partition')}`
}

export function namesText(names: readonly string[], maxNames = 5): string {
  const more = names.length > maxNames ? ` and ${countText(names.length - maxNames)} more` : ''
  return `${names.slice(0, maxNames).join(', ')}${more}`
}

export function printProblems({ typed }: Invocation, problems: readonly ArchiveProblem[]): void {
  const colours = coloursFor(process.stdout)
  for (const problem of problems) {
    const remedy = withTyped(problem.remedy, typed)
    for (const line of ['', ...problemLines({ ...problem, remedy }, colours)]) printLine(line)
  }
}

/** Prints lines for people. With --json it prints nothing, because standard output holds one document. */
export function printSentences({ isJson, typed }: Invocation, sentences: readonly string[]): void {
  if (!isJson) for (const sentence of sentences) printLine(visibleInLine(withTyped(sentence, typed)))
}

export interface Approval {
  readonly yes?: boolean
}

/** Throws USAGE without --yes or a yes on a terminal. A script that uses --json then gets `plan`. */
export async function approve(
  invocation: Invocation,
  { yes }: Approval,
  question: string,
  plan: object,
): Promise<void> {
  if (yes) return
  if (canAsk() && !invocation.isJson) return confirm(question)
  if (invocation.isJson) printJson({ ...plan, done: false })
  throw needsYes(question)
}
