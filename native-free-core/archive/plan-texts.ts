/**
 * Words the plan of a restore, so that the command line and the console show the same one and start what they showed.
 * Runs on: the command line, browsers. Touches: nothing.
 */
import { bytesText, countText } from '#core/base/text/quantities.js'
import type { PlannedTopic, PointChoice, RestorePlan, RestoreRequest } from './archive-api.js'
import { recordsText } from './record-counts.js'

type TimeText = (timeMs: number) => string

export function plannedFacts(topic: PlannedTopic, timeText: TimeText): [name: string, text: string][] {
  const { name, as, point, count, partitions, replicationFactor, sizeBytes, leap } = topic
  const size = [
    recordsText(count),
    `${countText(partitions)} ${partitions === 1 ? 'partition' : 'partitions'}`,
    `${replicationFactor} ${replicationFactor === 1 ? 'copy' : 'copies'}`,
  ]
  const facts: [string, string | undefined][] = [
    ['topic', as === name ? name : `${name}, as ${as}`],
    ['which', topic.life && lifeText(topic, timeText)],
    ['from', `point ${point.number} of ${timeText(point.timeMs)}${point.isWhole ? '' : ' (not whole)'}`],
    ['size', size.join(', ')],
    ['download', bytesText(sizeBytes)],
    ['offsets', leap > 0 ? `${countText(leap)} are skipped after the highest one so far` : undefined],
    ['existing', topic.isReplacing ? replacedText(topic) : undefined],
  ]
  return facts.filter((fact): fact is [string, string] => fact[1] !== undefined)
}

export function lifeText({ life }: PlannedTopic, timeText: TimeText): string {
  const { number, count, deletedMs } = life!
  const state = deletedMs === undefined ? 'the latest' : `gone since ${timeText(deletedMs)}`
  return count > 1
    ? `${state}, number ${number} of ${count} with this name`
    : deletedMs === undefined
      ? 'the only one with this name'
      : state
}

export function replacedText({ replaced }: PlannedTopic): string {
  if (replaced === undefined) return 'is deleted for good'
  return `is deleted; a point keeps its ${replaced.records === 0 ? 'records' : recordsText(replaced)}`
}

/** The broker plans again when the restore starts, and may have a newer point by then. */
export function laterWarnings(shown: RestorePlan, { notes, warningCount }: RestorePlan): string[] {
  return notes.slice(0, warningCount).flatMap((note) => (shown.notes.includes(note) ? [] : `warning: ${note}`))
}

/** There may be a newer point by now than the one that was shown. Only a takeover should use it. */
export function shownPointOf(
  { at, takeOver }: RestoreRequest,
  { point, topics }: RestorePlan,
): PointChoice | undefined {
  const isOnePoint = topics.every((topic) => topic.point.number === point.number)
  const isSettled = at === undefined ? takeOver === true || !isOnePoint : !('timeMs' in at)
  return isSettled ? at : { number: point.number }
}
