/**
 * Sums up ArchiveStatus for people, so that the command line and the console agree on what needs attention.
 * Runs on: the command line, browsers. Touches: nothing.
 */
import { spanText } from '#core/base/text/quantities.js'
import type { ArchiveProblem, ArchiveStatus } from './archive-api.js'

const minLateMs = 5 * 60_000
const lateIntervals = 10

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

/** Whether this region has handed over to one that has neither taken over nor written anything for a while. */
export function isSwitchStuck({ region: { role, peer, change }, nowMs, intervalMs }: ArchiveStatus): boolean {
  return role === 'standby' && change === undefined && peer?.role === 'standby' && nowMs - peer.seenMs > 3 * intervalMs
}

function roleProblemsOf(archive: ArchiveStatus): ArchiveProblem[] {
  const { role, peer, change } = archive.region
  if (isSwitchStuck(archive)) {
    const what = 'Neither region takes writes: the other one is silent, and has not taken over.'
    return [{ severity: 'error', what, remedy: 'Start its brokers, or run `streambus region promote --force` here.' }]
  }
  if (role === 'fenced' && change === undefined) {
    const what = 'The other region was promoted, and this one does not follow it.'
    return [{ severity: 'warning', what, remedy: 'Run `streambus region rejoin`.' }]
  }
  if (role !== 'primary' || peer === undefined || peer.role === 'standby' || peer.term >= archive.region.term) return []
  const what = 'The other region does not follow this one, so there is no standby.'
  return [{ severity: 'warning', what, remedy: 'Run `region rejoin` in that region once its brokers run.' }]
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
      : `The archive has had no whole point for ${span}, so newer records have no backup.`
  const remedy =
    role === 'standby'
      ? "Check the primary's backups, and that this region can read peerArchiveUrl."
      : 'Check the store, and that all partitions have a leader. For a large backlog, raise archiveBytesPerSecond.'
  return [...problems, { severity: 'warning', what, remedy }]
}
