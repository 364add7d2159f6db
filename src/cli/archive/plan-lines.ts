/**
 * Prints the plan of a restore.
 * Runs on: main. Touches: stdout.
 */
import type { PlannedAccess, PlannedTopic, RestorePlan } from '#core/archive/archive-api.js'
import { lifeText, plannedFacts, replacedText } from '#core/archive/plan-texts.js'
import { bytesText, countText } from '#core/base/text/quantities.js'
import type { Invocation } from '../environment.js'
import { printFacts, printLine, printTable } from '../output.js'
import { pointText, printSentences, timeText } from './archive-lines.js'

export const accessText = 'users, ACLs, quotas and settings'
/** More topics than this get a row each. */
const maxDetailedTopics = 3

export function printPlan(invocation: Invocation, plan: RestorePlan): void {
  const { role, topics, access, notes, warningCount } = plan
  if (role === 'standby') printLine('This cluster comes back as the standby, and copies the other region again.\n')
  else if (topics.length > 0) printTopics(plan)
  if (access !== undefined) printAccess(access)
  // Warnings come last, just above the question.
  const warnings = notes.slice(0, warningCount).map((note) => `warning: ${note}`)
  if (notes.length > 0) printSentences(invocation, [...notes.slice(warningCount), ...warnings, ''])
}

export function pointsText({ point, topics }: RestorePlan): string {
  const count = new Set(topics.map((topic) => topic.point.number)).size
  return count > 1 ? `${count} points` : pointText(point)
}

function printAccess({ point, tables }: PlannedAccess): void {
  printLine(`Restore ${accessText} from ${pointText(point)}:\n`)
  const rows = tables.map(({ table, added, changed, deleted }) => [table, added, changed, deleted])
  printTable(['TABLE', 'ADDED', 'CHANGED', 'DELETED'], rows)
  printLine('')
}

function printTopics(plan: RestorePlan): void {
  const { topics } = plan
  printLine(`Restore from ${pointsText(plan)}:\n`)
  if (topics.length <= maxDetailedTopics) for (const topic of topics) printDetails(topic)
  else printRows(topics)
  const changes = topics.flatMap(({ as, changes: some }) =>
    some.map(({ name, from, to }) => [as, name, from || 'the default', to || 'the default']),
  )
  if (changes.length > 0) printTable(['TOPIC', 'CHANGED SETTING', 'FROM', 'TO'], changes)
  else printLine('No setting changes.')
  printLine('')
}

function printDetails(topic: PlannedTopic): void {
  printFacts(plannedFacts(topic, timeText))
  printLine('')
}

function printRows(topics: readonly PlannedTopic[]): void {
  const isOnePoint = new Set(topics.map(({ point }) => point.number)).size === 1
  const columns: Readonly<Record<string, (topic: PlannedTopic) => string | number>> = {
    TOPIC: ({ name }) => name,
    WHICH: (topic) =>
      topic.life?.deletedMs === undefined && (topic.life?.count ?? 1) === 1 ? '' : lifeText(topic, timeText),
    POINT: ({ point }) => (isOnePoint ? '' : point.number),
    RECORDS: ({ count }) => `${count.isExact ? '' : 'up to '}${countText(count.records)}`,
    'MORE IN': ({ fullerPoints }) => (fullerPoints.length === 0 ? '' : `point ${fullerPoints.join(', ')}`),
    PARTITIONS: ({ partitions }) => partitions,
    COPIES: ({ replicationFactor }) => replicationFactor,
    DOWNLOAD: ({ sizeBytes }) => bytesText(sizeBytes),
    'SKIPPED OFFSETS': ({ leap }) => (leap === 0 ? '' : countText(leap)),
    'EXISTING TOPIC': (topic) => (topic.isReplacing ? replacedText(topic) : ''),
  }
  const used = Object.entries(columns).filter(([, cellOf]) => topics.some((topic) => cellOf(topic) !== ''))
  printTable(
    used.map(([head]) => head),
    topics.map((topic) => used.map(([, cellOf]) => cellOf(topic))),
  )
  printLine('')
}
