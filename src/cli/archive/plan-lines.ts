/**
 * Prints the plan of a restore. Brokers of 0.18 and earlier send fewer facts, and those are left out.
 * Runs on: main. Touches: stdout.
 */
import type { PlannedAccess, PlannedTopic, RestorePlan } from '#core/archive/archive-api.js'
import { recordsText } from '#core/archive/record-counts.js'
import { bytesText, countText } from '#core/base/text/quantities.js'
import type { Invocation } from '../environment.js'
import { countOf, printFacts, printLine, printTable } from '../output.js'
import { pointText, printSentences, timeText } from './archive-lines.js'

export const accessText = 'users, ACLs, quotas and settings'
/** More topics than this get a row each. */
const maxDetailedTopics = 3

export function printPlan(invocation: Invocation, plan: RestorePlan): void {
  const { role, topics, access, notes, warningCount = 0 } = plan
  if (role === 'standby') printLine('This cluster comes back as the standby, and copies the other region again.\n')
  else if (topics.length > 0) printTopics(plan)
  if (access !== undefined) printAccess(access)
  // Warnings come last, just above the question.
  const warnings = notes.slice(0, warningCount).map((note) => `warning: ${note}`)
  if (notes.length > 0) printSentences(invocation, [...notes.slice(warningCount), ...warnings, ''])
}

/** The broker plans again when the restore starts, and may have a newer point by then. */
export function laterWarnings(shown: RestorePlan, { notes, warningCount = 0 }: RestorePlan): string[] {
  return notes.slice(0, warningCount).flatMap((note) => (shown.notes.includes(note) ? [] : `warning: ${note}`))
}

export function pointsText({ point, topics }: RestorePlan): string {
  const count = new Set(topics.map((topic) => topic.point?.number)).size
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
  const changes = topics.flatMap(({ as, changes: some = [] }) =>
    some.map(({ name, from, to }) => [as, name, from || 'the default', to || 'the default']),
  )
  if (changes.length > 0) printTable(['TOPIC', 'CHANGED SETTING', 'FROM', 'TO'], changes)
  else if (topics[0]!.changes !== undefined) printLine('No setting changes.')
  printLine('')
}

function printDetails(topic: PlannedTopic): void {
  const { name, as, point, count, partitions, replicationFactor, sizeBytes, leap } = topic
  const copies = `${replicationFactor} ${replicationFactor === 1 ? 'copy' : 'copies'}`
  const facts: [string, string | undefined][] = [
    ['topic', as === name ? name : `${name}, as ${as}`],
    ['which', topic.life && lifeText(topic)],
    ['from', point && pointText(point)],
    ['size', [...(count ? [recordsText(count)] : []), countOf(partitions, 'partition'), copies].join(', ')],
    ['download', bytesText(sizeBytes)],
    ['offsets', leap > 0 ? `${countText(leap)} are skipped after the highest one so far` : undefined],
    ['existing', topic.isReplacing ? replacedText(topic) : undefined],
  ]
  printFacts(facts.filter((fact): fact is [string, string] => fact[1] !== undefined))
  printLine('')
}

function printRows(topics: readonly PlannedTopic[]): void {
  const isOnePoint = new Set(topics.map(({ point }) => point?.number)).size === 1
  const columns: Readonly<Record<string, (topic: PlannedTopic) => string | number>> = {
    TOPIC: ({ name }) => name,
    WHICH: (topic) => (topic.life?.deletedMs === undefined && (topic.life?.count ?? 1) === 1 ? '' : lifeText(topic)),
    POINT: ({ point }) => (isOnePoint ? '' : point!.number),
    RECORDS: ({ count }) => (count ? `${count.isExact ? '' : 'up to '}${countText(count.records)}` : ''),
    'MORE IN': ({ fullerPoints = [] }) => (fullerPoints.length === 0 ? '' : `point ${fullerPoints.join(', ')}`),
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

function lifeText({ life }: PlannedTopic): string {
  const { number, count, deletedMs } = life!
  const state = deletedMs === undefined ? 'the latest' : `gone since ${timeText(deletedMs)}`
  return count > 1
    ? `${state}, number ${number} of ${count} with this name`
    : deletedMs === undefined
      ? 'the only one with this name'
      : state
}

function replacedText({ count, replaced }: PlannedTopic): string {
  if (count === undefined) return 'is deleted'
  if (replaced === undefined) return 'is deleted for good'
  return `is deleted; a point keeps its ${replaced.records === 0 ? 'records' : recordsText(replaced)}`
}
