/**
 * Says what the backup has of a topic, before and after a deletion.
 * Runs on: main. Touches: the terminal.
 */
import type { TopicCoverage } from '#core/archive/archive-api.js'
import { recordsText } from '#core/archive/record-counts.js'
import { copyNameOf, restoreWords } from '#core/archive/restore-request.js'
import { quoted } from '../command-line.js'
import type { Invocation } from '../environment.js'
import { printStderr } from '../output.js'

export function warningOf(name: string, { gap, last }: TopicCoverage): string {
  const older = last === undefined ? '' : ` Point ${last.point} has ${recordsText(last)} of it.`
  return `warning: topic ${name} ${gap}. Deleting it loses them for good.${older}`
}

export function printWayBack({ typed }: Invocation, name: string, { gap, last }: TopicCoverage): void {
  if (gap !== undefined && (last?.records ?? 0) === 0) return
  const what = gap === undefined ? 'it' : `only ${recordsText(last!, 'older')}`
  printStderr(`to get ${what} back from the backup: ${typed} topic undelete ${quoted(name)}`)
}

export function printWayToRecords({ typed }: Invocation, name: string, { last }: TopicCoverage): void {
  if (last === undefined || last.records === 0) return
  const request = { topics: [name], at: { number: last.point }, as: copyNameOf(name, `at-${last.point}`) }
  printStderr(`to get a copy with ${recordsText(last)} from the backup: ${typed} restore ${restoreWords(request)}`)
}
