/**
 * What the steps of a migration print for people.
 * Runs on: main. Touches: nothing.
 */
import type { AccessReport } from '#src/tools/migrate/access-copier.js'
import type { GroupProgress } from '#src/tools/migrate/group-copier.js'
import type { Preview } from '#src/tools/migrate/preview.js'
import { type Problem, type Progress, someOf } from '#src/tools/migrate/progress.js'
import type { Route } from '#src/tools/migrate/route.js'
import type { TopicVerdict } from '#src/tools/migrate/verify.js'
import { tableLines } from '#src/terminal/columns.js'
import { countOf } from '../output.js'
import { bytesText, countText, spanText } from '#core/base/text/quantities.js'

export interface Rates {
  readonly bytesPerSecond: number
  /** How fast the backlog shrinks. */
  readonly gainPerSecond: number
}

/** A copy that follows live producers is often this far behind for a moment. */
const fewRecords = 1000

export function problemText({ subjects, message, remedy }: Problem): string {
  return `${subjects.length === 0 ? '' : `${someOf(subjects)}: `}${message}.${remedy === '' ? '' : ` ${remedy}`}`
}

export function previewTable({ topics }: Preview): string[] {
  const rows = topics.map(({ topic, state, partitions, targetCopies, offsets, sizeBytes }) => [
    topic,
    partitions ?? '-',
    targetCopies ?? '-',
    offsets ?? '-',
    sizeBytes === undefined ? '-' : bytesText(sizeBytes),
    state,
  ])
  return tableLines(['TOPIC', 'PARTITIONS', 'COPIES', 'OFFSETS', 'SIZE', 'STATE'], rows)
}

export function previewLines(
  { source, target, keepsOffsets }: Route,
  { topics, groups, access, notes, warnings, problems }: Preview,
): string[] {
  const open = topics.filter(({ state }) => ['new', 'returning', 'copying'].includes(state))
  const sizeBytes = open.reduce((sum, topic) => sum + (topic.sizeBytes ?? Number.NaN), 0)
  const size = sizeBytes > 0 ? ` (${bytesText(sizeBytes)})` : ''
  const offsets = keepsOffsets
    ? 'Records keep their offsets.'
    : "Records get new offsets, and the groups' offsets are translated."
  const what = `${countOf(open.length, 'topic')}${size} and ${countOf(groups.length, 'group')}`
  const section = (title: string, items: readonly string[]) =>
    items.length === 0 ? [] : ['', title, ...items.map((item) => `  - ${item}`)]
  return [
    `${what} to move from ${source.name} to ${target.name}. ${offsets}`,
    ...accessLines(access, (counts) => `${counts} to copy; "migrate plan --json" lists them.`),
    ...section(`Different on ${target.name}:`, notes),
    ...section('Watch out:', warnings),
    ...section('In the way:', problems.map(problemText)),
  ]
}

/** Returns no line if there is nothing to count. */
export function accessLines({ acls, quotas }: AccessReport, lineOf: (counts: string) => string): string[] {
  const counts = Object.entries({ ACL: acls, quota: quotas }).flatMap(([noun, { length }]) =>
    length === 0 ? [] : countOf(length, noun),
  )
  return counts.length === 0 ? [] : [lineOf(counts.join(' and '))]
}

export function behindOf({ topics }: Progress): number {
  return topics.reduce((sum, { behind }) => sum + behind, 0)
}

/** Lists what still uses the source, or otherwise keeps the migration from being ready. */
export function usesOf({ source, target }: Route, { topics, groups }: Progress): string[] {
  const topicsThat = (field: 'isWritten' | 'hasOpenTransaction') =>
    topics.filter((one) => one[field]).map(({ name }) => name)
  const groupsThat = (test: (group: GroupProgress) => boolean) => groups.filter(test).map(({ name }) => name)
  const uses = [
    [`Producers write to ${source.name}`, topicsThat('isWritten')],
    [`Transactions are open on ${source.name}`, topicsThat('hasOpenTransaction')],
    [`Groups run on ${source.name}`, groupsThat(({ isActiveOnSource }) => isActiveOnSource)],
    [
      `Groups run on ${target.name} but are further on ${source.name}; stop them to get their offsets`,
      groupsThat(({ state }) => state === 'early'),
    ],
  ] as const
  return uses.flatMap(([what, names]) => (names.length === 0 ? [] : [`${what}: ${someOf(names)}`]))
}

/** The first line says whether to switch; the others say why. */
export function verdictLines(
  route: Route,
  progress: Progress,
  rates: Rates | undefined,
  finishCommand?: string,
): string[] {
  const { phase, topics, problems } = progress
  const { source, target } = route
  const indented = (lines: readonly string[]) => lines.map((line) => `  ${line}`)
  if (phase === 'finished') return [`Finished: the topics belong to ${target.name} now.`]
  if (phase === 'ready') {
    const state = `everything is copied, and nobody uses ${source.name}.`
    return finishCommand === undefined
      ? [`Switching: ${state}`]
      : [`Ready to switch: ${state} Run:`, `  ${finishCommand}`]
  }
  if (phase === 'caught-up') {
    const uses = usesOf(route, progress)
    const waiting = uses.length > 0 ? uses : [`Watching whether ${source.name} stays unused`]
    return [`Caught up. To switch, stop the producers and consumers that use ${source.name}.`, ...indented(waiting)]
  }
  const behind = behindOf(progress)
  const furthest = topics.filter((topic) => topic.behind > 0).sort((one, other) => other.behind - one.behind)
  const rate = rates === undefined || rates.bytesPerSecond === 0 ? '' : `, ${bytesText(rates.bytesPerSecond)}/s`
  const outlook = rates === undefined || behind === 0 ? '' : outlookOf(behind, rates.gainPerSecond)
  const isCounted = topics.every((topic) => topic.isCounted)
  const unknown = problems.length > 0 ? 'Waiting.' : 'Checking where the copy stands.'
  const rest = problems.length > 0 ? 'Waiting.' : 'The records are copied; checking groups and settings.'
  const known = behind === 0 ? rest : `Copying: ${countOf(behind, 'record')} to go${rate}${outlook}.`
  const state = topics.length === 0 || !isCounted ? unknown : known
  // `migrate finish` does the switch itself, once it is safe.
  const advice = finishCommand === undefined ? '' : "Don't switch yet. "
  return [
    `${advice}${phase === 'blocked' ? 'A problem needs you.' : state}`,
    ...indented(problems.slice(0, 3).map(problemText)),
    ...indented(
      furthest.length < 2 || !isCounted
        ? []
        : [`Behind: ${someOf(furthest.map((topic) => `${topic.name} (${countText(topic.behind)})`))}`],
    ),
  ]
}

function outlookOf(behind: number, gainPerSecond: number): string {
  if (gainPerSecond > 0) return `, about ${spanText(Math.max(1000, (behind / gainPerSecond) * 1000))} left`
  return behind < fewRecords ? '' : ', not catching up'
}

export function verdictTable({ source, target }: Route, verdicts: readonly TopicVerdict[]): string[] {
  const rows = verdicts.map(
    ({ topic, records, sourceChecksum, targetChecksum, differences, compacted, behind, deleted }) => {
      const remarks = [
        [compacted, 'compacted on one side'],
        [behind, 'not copied yet'],
        [deleted, `deleted on ${target.name}`],
      ] as const
      const rest = remarks.flatMap(([count, what]) => (count === 0 ? [] : [`${countText(count)} ${what}`]))
      const result = differences.length > 0 ? 'DIFFERENT' : ['equal', ...rest].join('; ')
      // Checksums cover only the records that both sides have, so they may be equal despite a difference.
      const isMisleading = differences.length > 0 && sourceChecksum === targetChecksum
      const checksums = [sourceChecksum, targetChecksum].map((checksum) => (isMisleading ? '-' : checksum.slice(0, 16)))
      return [topic, records, ...checksums, result]
    },
  )
  return tableLines(['TOPIC', 'RECORDS', source.name.toUpperCase(), target.name.toUpperCase(), 'RESULT'], rows)
}
