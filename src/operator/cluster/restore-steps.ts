/**
 * The rules of `nextStep` that fill a new cluster from a backup, and wait for backups. They never replace a topic.
 * Runs on: the operator. Touches: nothing.
 */
import { bytesText } from '#core/base/text/quantities.js'
import type { RestoreStatus } from '../resources.js'
import { trustedView, reasonToWait } from './stability.js'
import type { Observation, Step } from './observation.js'
import { inSpecTerms } from './settings.js'

function isAsked({ cluster: { spec, status } }: Observation): boolean {
  return spec.restore !== undefined && (status?.restore?.phase ?? 'Requested') === 'Requested'
}

/**
 * Topics, users and settings wait meanwhile, because they would be in the way of those in the backup. A new cluster
 * also waits until the archive is its own, so that spec.restore can still be added.
 */
export function awaitsRestore(observation: Observation): boolean {
  const { archive, topics } = observation.view ?? {}
  return isAsked(observation) || (topics === 0 && archive !== undefined && archive.newest === undefined)
}

export function restoreStep(observation: Observation): Step | undefined {
  const { archive, topics = 0 } = trustedView(observation) ?? {}
  if (archive === undefined) return undefined
  if (archive.restore !== undefined) {
    const { doneBytes, totalBytes } = archive.restore
    return { reason: 'Restoring', message: `Restored ${bytesText(doneBytes)} of ${bytesText(totalBytes)}.` }
  }
  const { spec, status } = observation.cluster
  const ownsArchive = archive.newest !== undefined
  const isTakeOver = spec.restore?.from === undefined
  if (!isAsked(observation) || (!ownsArchive && !isTakeOver)) return undefined

  const requested = status?.restore
  if (ownsArchive && requested !== undefined && topics >= (requested.topics ?? 0)) {
    return finished({ ...requested, phase: 'Done' }, `Restored the backup of ${requested.pointTime}.`)
  }
  if (ownsArchive && requested === undefined && topics > 0) {
    return finished({ phase: 'Skipped' }, 'The volumes hold topics already, so nothing is restored.')
  }
  if (ownsArchive && isTakeOver) {
    const message =
      `${archive.url} held no backup of another cluster. To start empty, remove spec.restore. Otherwise delete the ` +
      'cluster and its claims, and apply it with the right spec.backup.'
    return { reason: 'NoBackup', message, isWarning: true }
  }
  const message = `Restoring from ${spec.restore?.from ?? archive.url}.`
  return reasonToWait(observation) ?? { reason: 'Restoring', message, action: { type: 'restore' } }
}

function finished(restore: RestoreStatus, message: string): Step {
  return { reason: `Restore${restore.phase}`, message, action: { type: 'record', status: { restore } } }
}

export function backupStep(observation: Observation): Step | undefined {
  const archive = trustedView(observation)?.archive
  // During a roll, the broker that should write the points may not have the setting yet.
  const isChanging =
    observation.pods.some(({ isOutdated }) => isOutdated) ||
    (reasonToWait(observation) ?? restoreStep(observation)) !== undefined
  if (archive === undefined || isChanging) return undefined
  const problem = archive.problems.find(({ severity }) => severity === 'error' || archive.newest === undefined)
  if (problem === undefined) {
    return archive.wholeMs ? undefined : { reason: 'WaitingForBackup', message: 'Waiting for the first backup.' }
  }
  const isForeign = problem.code === 'FOREIGN_ARCHIVE'
  const remedy = isForeign
    ? 'To restore that cluster, set spec.restore to {}. Otherwise choose another place in spec.backup.'
    : inSpecTerms(problem.remedy)
  return { reason: 'BackupFailing', message: `${problem.what} ${remedy}`, isWarning: true }
}
