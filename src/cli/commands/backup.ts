/**
 * `backup status | list | now | verify`.
 * Runs on: main. Touches: the client, stdout.
 */
import type { ArchiveStatus, PointChoice, PointSummary } from '#core/archive/archive-api.js'
import {
  archiveProblemsOf,
  archiveStateText,
  keysText,
  isBacklogKnown,
  verificationText,
} from '#core/archive/archive-summary.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { bytesText, countText, spanText } from '#core/base/text/quantities.js'
import {
  bytesDoneText,
  namesText,
  pointText,
  printProblems,
  printSentences,
  restoreText,
  timeText,
} from '../archive/archive-lines.js'
import { clock, withArchive } from '../archive/archive-session.js'
import type { Invocation } from '../environment.js'
import { countOf, printFacts, printJson, printLine, printOutcome, printStderr, printTable } from '../output.js'

/** Each attempt syncs all topics and writes a point. */
const attemptEveryMs = 1000
const stallMs = 60_000

/** Returns false if the archive has an error. */
export async function backupStatus(invocation: Invocation): Promise<boolean> {
  const { archive, uptimeMs } = await withArchive(invocation, (session) => session.read())
  const problems = archiveProblemsOf(archive, uptimeMs)
  if (invocation.isJson) printJson({ ...archive, problems })
  else {
    printFacts(factsOf(archive))
    const notes = [...(archive.keys === undefined ? [] : [keysText(archive.keys)]), ...(archive.undeleted ?? [])]
    if (notes.length > 0) printSentences(invocation, ['', ...notes])
    printProblems(invocation, problems)
  }
  return problems.every(({ severity }) => severity !== 'error')
}

function factsOf(archive: ArchiveStatus): [string, string][] {
  const { newest, oldestMs, restore, missingObjects } = archive
  const partitions = Object.entries(archive.partitions).filter(([state, count]) => count > 0 || state === 'current')
  const isKnown = isBacklogKnown(archive)
  const facts: [string, string | undefined][] = [
    ['backups', archiveStateText(archive)],
    ['archive', `${archive.url}${archive.isEncrypted ? ', encrypted' : ''}`],
    ['points', `every ${spanText(archive.intervalMs)}, kept for ${spanText(archive.retentionMs)}`],
    ['newest', newest && pointText(newest)],
    ['oldest', oldestMs === undefined ? undefined : timeText(oldestMs)],
    ['stored', bytesText(archive.storedBytes)],
    ['backlog', isKnown ? bytesText(archive.backlogBytes) : 'not known while backups fail'],
    ['partitions', isKnown ? partitions.map(([state, count]) => `${countText(count)} ${state}`).join(', ') : undefined],
    ['verified', verificationText(archive)],
    ['missing', missingObjects > 0 ? countOf(missingObjects, 'object') : undefined],
    ['restoring', restore && `${namesText(restore.topics)}: ${restoreText(restore)}`],
  ]
  return facts.filter((fact): fact is [string, string] => fact[1] !== undefined)
}

export async function listBackups(invocation: Invocation, { from }: { from?: string }): Promise<void> {
  const list = await withArchive(invocation, (session) => session.ask('list', { from }))
  if (invocation.isJson) return printJson(list)
  if (list.count === 0) return printStderr('the archive has no points yet')
  const rowOf = ({ number, timeMs, isWhole }: PointSummary) => [
    String(number),
    timeText(timeMs),
    isWhole ? 'yes' : 'no',
  ]
  printTable(['POINT', 'TIME', 'WHOLE'], list.points.map(rowOf))
  if (list.named.length > 0) {
    printLine('')
    printTable(
      ['KEPT AS', 'POINT', 'TIME', 'WHOLE'],
      list.named.map((point) => [point.name, ...rowOf(point)]),
    )
  }
  for (const [head, topics] of Object.entries({
    'DELETED TOPIC': list.deleted,
    'REPLACED TOPIC': list.replaced,
    'TOPIC LEFT OUT': list.leftOut,
  })) {
    if (topics.length === 0) continue
    printLine('')
    printTable(
      [head, 'POINT', topics === list.leftOut ? 'SINCE' : 'DELETED', 'RECORDS', 'SIZE'],
      topics.map(({ name, point, deletedMs, count, sizeBytes }) => [
        name,
        String(point),
        timeText(deletedMs),
        count === undefined ? '-' : `${count.isExact ? '' : 'up to '}${countText(count.records)}`,
        sizeBytes === undefined ? '-' : bytesText(sizeBytes),
      ]),
    )
  }
  if (list.count <= list.points.length) return
  printStderr(`\nThese are ${list.points.length} of ${countOf(list.count, 'point')}. --at TIME finds the others.`)
}

export function backUpNow(invocation: Invocation): Promise<void> {
  return withArchive(invocation, async (session) => {
    let point!: PointSummary
    let least = { bytes: Infinity, partitions: Infinity, sinceMs: 0 }
    await session.repeat(async () => {
      point = await session.ask('now', {})
      if (point.isWhole) return undefined
      const archive = await session.status()
      const [bytes, partitions] = [archive.backlogBytes, archive.partitions.behind]
      // A standby's points are never whole.
      if (archive.region.role === 'standby' && bytes === 0 && partitions === 0) return undefined
      if (bytes < least.bytes || partitions < least.partitions) {
        const sinceMs = clock.nowMs()
        least = { bytes: Math.min(bytes, least.bytes), partitions: Math.min(partitions, least.partitions), sinceMs }
      }
      const backlog = `${bytesText(bytes)} to upload, ${countOf(partitions, 'partition')} behind`
      const hasError = archive.problems.some(({ severity }) => severity === 'error')
      if (!hasError && clock.nowMs() - least.sinceMs < stallMs) return backlog
      const problems = archive.problems.map(({ what, remedy }) => `${what} ${remedy}`).join('\n  ')
      const why = hasError ? '' : `: no progress for ${spanText(stallMs)}, with ${backlog}`
      throw new StreamBusError('ARCHIVE_UNAVAILABLE', `the cluster can't write a whole point${why}`, {
        remedy: problems || 'Raise archiveBytesPerSecond, or check `streambus cluster status`.',
      })
    }, attemptEveryMs)
    const what = point.isWhole ? 'everything' : 'what this standby has copied'
    printOutcome(invocation, `backed up ${what} as ${pointText(point)}`, { ...point })
  })
}

/** Returns false if the point has faults. */
export function verifyBackup(invocation: Invocation, { at }: { at?: PointChoice }): Promise<boolean> {
  return withArchive(invocation, async (session) => {
    let check = await session.ask('verify', { at })
    await session.repeat(async () => {
      if (!check.isDone) check = await session.ask('verify', { id: check.id })
      return check.isDone ? undefined : `verifying point ${check.point.number}: ${bytesDoneText(check)}`
    })
    const { point, faults, records, totalBytes, repairable = [] } = check
    const verdict =
      faults.length === 0
        ? `is intact: ${countOf(records, 'record')}, ${bytesText(totalBytes)}`
        : `is damaged: ${countOf(faults.length, 'fault')}`
    const remedy = 'Put those objects back from a copy. Otherwise, verify earlier points with --at POINT.'
    const repairs = repairable.map((name) => `The brokers still have ${name}, and are uploading it again.`)
    printSentences(invocation, faults.length === 0 ? [] : [...faults, remedy, ...repairs])
    printOutcome(invocation, `${pointText(point)} ${verdict}`, { ...check })
    return faults.length === 0
  })
}
