/**
 * Sums up ArchiveStatus for people, so that the command line and the console agree on what needs attention.
 * Runs on: the command line, browsers. Touches: nothing.
 */
import { bytesText, spanText } from '#core/base/text/quantities.js'
import type { ArchiveProblem, ArchiveStatus, KeyStatus } from './archive-api.js'

const minLateMs = 5 * 60_000
const lateIntervals = 10
/** A cluster that runs writes to its archive in each interval. */
const [silentIntervals, minSilentMs] = [6, 10_000]

/** The age of the last whole point, or a standby's lag. Undefined if there is none yet, or the cluster is fenced. */
export function archiveAgeMs({ nowMs, wholeMs, region }: ArchiveStatus): number | undefined {
  const timeMs = { primary: wholeMs, standby: region.followedMs, fenced: undefined }[region.role]
  return timeMs === undefined ? undefined : Math.max(0, nowMs - timeMs)
}

/** Such as `the last whole point is 4 s old`, or `standby, 12 s behind the primary`. */
export function archiveStateText(archive: ArchiveStatus): string {
  const { role, peerUrl, change } = archive.region
  const ageMs = archiveAgeMs(archive)
  const age = ageMs === undefined ? undefined : spanText(ageMs)
  const state = {
    primary: age === undefined ? 'there is no whole point yet' : `the last whole point is ${age} old`,
    standby: age === undefined ? 'not caught up yet' : `${age} behind the primary`,
    fenced: 'takes no writes',
  }[role]
  const parts = role === 'primary' && peerUrl === '' ? [state] : [role, state]
  return [...parts, ...(change === undefined ? [] : [`${change} in progress`])].join(', ')
}

/** Such as `everything, within the last 3 d`. Undefined if the broker doesn't say. */
export function verificationText({ verification, nowMs }: ArchiveStatus): string | undefined {
  if (verification === undefined) return undefined
  const { sinceMs, leftBytes, damagedPartitions } = verification
  const within = sinceMs === undefined ? 'at its upload' : `within the last ${spanText(Math.max(0, nowMs - sinceMs))}`
  const progress = leftBytes > 0 ? `under way, ${bytesText(leftBytes)} to go` : `everything, ${within}`
  return damagedPartitions === 0 ? progress : `${progress}; damaged partitions: ${damagedPartitions}`
}

/** Whole sentences. */
export function keysText({ state, leftBytes = 0, beforeMs, names = [] }: KeyStatus): string {
  if (state === 'mixed')
    return 'Older objects need an older key. `streambus backup rekey` encrypts them with the first.'
  if (state === 'rekeying') return `Encrypting with the first key: ${bytesText(leftBytes)} to go.`
  if (state === 'done')
    return 'This archive needs only the first key. Remove the others, unless the other region needs them.'
  const commands = [
    ...(beforeMs === undefined ? [] : [`--before ${new Date(beforeMs).toISOString()}`]),
    ...names.slice(0, 3),
  ].map((words) => `\`streambus backup forget ${words}\``)
  return `Earlier points keep their old key, if any. Let them expire, or give them up: ${commands.join(', ')}.`
}

/** Whether this region has handed over to one that has neither taken over nor written anything for a while. */
export function isSwitchStuck({ region: { role, peer, change }, nowMs, intervalMs }: ArchiveStatus): boolean {
  return role === 'standby' && change === undefined && peer?.role === 'standby' && nowMs - peer.seenMs > 3 * intervalMs
}

function roleProblemsOf(archive: ArchiveStatus): ArchiveProblem[] {
  const { role, term, peer, change, conflict } = archive.region
  const warning = (what: string, remedy: string): ArchiveProblem[] => [
    { code: 'OTHER', severity: 'warning', what, remedy },
  ]
  if (isSwitchStuck(archive)) {
    const what = 'Neither region takes writes: the other one is silent, and has not taken over.'
    return [
      {
        code: 'OTHER',
        severity: 'error',
        what,
        remedy: 'Start its brokers, or run `streambus region promote --force` here.',
      },
    ]
  }
  if (role === 'fenced' && change === undefined && archive.problems.length === 0)
    return warning(
      'The other region was promoted, and this one does not follow it.',
      'Make it follow with `streambus region rejoin`.',
    )
  const silentMs = peer === undefined || archive.problems.length > 0 ? 0 : archive.nowMs - peer.seenMs
  if (silentMs > Math.max(minSilentMs, silentIntervals * archive.intervalMs) && change === undefined) {
    const what = `The ${peer!.role} has written nothing to its archive for ${spanText(silentMs)}.`
    if (role === 'standby' && peer!.role === 'primary')
      return warning(what, 'Check its brokers and its store. If it is gone, run `streambus region promote --force`.')
    if (role === 'primary' && peer!.role === 'standby')
      return warning(what, 'Start its brokers, with empty disks if those are lost. Its status names the next step.')
  }
  if (role !== 'primary' || peer === undefined || peer.role === 'standby' || conflict !== undefined) return []
  if (peer.isEmpty === true && peer.term === 0) {
    const remedy = 'To make that one the standby, run `streambus --server OTHER_REGION region follow`.'
    return warning(
      `The other region has no topics, and is ${peer.role === 'fenced' ? 'new' : 'a primary too'}.`,
      remedy,
    )
  }
  if (peer.role === 'primary' && peer.term >= term) {
    const remedy = 'If this cluster is meant to be its standby, run `streambus region follow`.'
    return warning('The other region is a primary too.', remedy)
  }
  return warning(
    'The other region does not follow this one, so there is no standby.',
    'Once its brokers run, use `streambus --server OTHER_REGION region rejoin`. If its disks are lost, start it with ' +
      'empty ones, and its status names the next step.',
  )
}

/** The broker's problems, errors first, and a warning if the archive is late. */
export function archiveProblemsOf(archive: ArchiveStatus, uptimeMs: number): ArchiveProblem[] {
  const problems = [...archive.problems, ...roleProblemsOf(archive)]
  problems.sort((a, b) => Number(b.severity === 'error') - Number(a.severity === 'error'))
  const { role } = archive.region
  const ageMs = archiveAgeMs(archive)
  // A first backup counts from the broker's start. A standby's first copy shows its progress instead.
  const lateMs = ageMs ?? (role === 'primary' && archive.restore === undefined ? uptimeMs : 0)
  if (!(lateMs > Math.max(minLateMs, lateIntervals * archive.intervalMs))) return problems
  const span = spanText(lateMs)
  const what =
    role === 'standby'
      ? `This standby is ${span} behind the primary.`
      : `The archive has had no whole point for ${span}, so newer records may have no backup.`
  const remedy =
    role === 'standby'
      ? "Check the primary's backups, and that this region can read peerArchiveUrl."
      : 'Check the store, and that all partitions have a leader. For a large backlog, raise archiveBytesPerSecond.'
  return [...problems, { code: 'OTHER', severity: 'warning', what, remedy }]
}

/** A round that fails measures nothing, so an empty backlog may date from before the failure. */
export function isBacklogKnown({ backlogBytes, partitions, problems }: ArchiveStatus): boolean {
  const isEmpty = backlogBytes === 0 && partitions.behind === 0 && partitions.diverged === 0
  return !isEmpty || problems.every(({ severity }) => severity !== 'error')
}
