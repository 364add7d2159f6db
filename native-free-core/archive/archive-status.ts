/**
 * The archive's status and metrics on any broker, from the metadata and the archivist's last report.
 * Runs on: main. Touches: nothing.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { regionOf } from '#core/cluster/metadata/archive-image.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import type { ScrapedSample } from '#core/threads/metrics/prometheus.js'
import type { ArchiveProblem, ArchiveStatus, PeerStatus, RegionStatus } from './archive-api.js'
import { summaryOf } from './catalog.js'
import { claimsWrites } from './region-ranks.js'
import type { ArchiveCounters, ArchiveReport } from './worker-messages.js'

export interface ReportState {
  readonly report?: ArchiveReport
  readonly receivedMs?: number
  readonly startedMs: number
  readonly nowMs: number
}

export const maxProblems = 20
/** The archivist reports once a second. */
const silenceMs = 15_000
const silence: ArchiveProblem = {
  code: 'OTHER',
  severity: 'error',
  what: 'No broker writes points.',
  remedy: 'The cluster needs a majority, and every broker needs archiveUrl. See `streambus cluster status`.',
}
const conflicts: Readonly<Record<NonNullable<RegionStatus['conflict']>, ArchiveProblem>> = {
  unfenced: {
    code: 'OTHER',
    severity: 'error',
    what: 'Both regions take writes. This one is the primary, but the other has not fenced itself.',
    remedy: "Stop the other region's brokers, or give them this release and this region's archive as peerArchiveUrl.",
  },
  undecided: {
    code: 'OTHER',
    severity: 'error',
    what: 'Both regions are primaries with topics of their own, and neither has followed the other.',
    remedy:
      'Choose the region that gives way, and run `streambus region rejoin` there. It keeps its records in a named ' +
      'point. If the two clusters are unrelated, remove peerArchiveUrl.',
  },
}

/** The archivist reports an ousted cluster. */
function fenceProblemOf(image: MetadataImage, peer: PeerStatus | undefined): ArchiveProblem | undefined {
  const { role, change, cause } = regionOf(image)
  const hasPoint = image.archive?.point !== undefined
  const error = (what: string, remedy: string): ArchiveProblem => ({ code: 'OTHER', severity: 'error', what, remedy })
  if (role !== 'fenced' || change !== undefined) return undefined
  if (cause === 'new') {
    return error(
      'This cluster is new, and takes no writes, because it could be a second primary.',
      hasPoint
        ? 'Make it the standby with `streambus region follow`.'
        : 'Give it the role of the lost cluster with `streambus restore --all --take-over`.',
    )
  }
  if (peer !== undefined && !claimsWrites(peer) && cause === undefined) {
    const remedy = 'Make this one the primary again with `streambus region promote --force`.'
    return error('Neither region takes writes: this one is fenced, and the other is not a primary.', remedy)
  }
  if (cause === 'ousted') return error('This cluster was replaced, and takes no writes.', 'Use its successor.')
  const what = 'The other region is the primary, so this one takes no writes.'
  return error(what, 'Run `streambus region rejoin` to make it the standby.')
}

export function archiveStatusOf(config: BrokerConfig, image: MetadataImage, state: ReportState): ArchiveStatus {
  const { report, nowMs, receivedMs = state.startedMs } = state
  const { point, restore: job } = image.archive ?? {}
  const { role, term, change } = regionOf(image)
  const isSilent = nowMs - receivedMs > silenceMs
  const counts = { partitions: 0, donePartitions: 0, totalBytes: 0, doneBytes: 0 }
  const reported =
    report?.restore?.point.number === job?.point.number || role === 'standby' ? report?.restore : undefined
  const wholeMs = Math.max(point?.wholeMs ?? 0, point === undefined ? 0 : (report?.wholeMs ?? 0))
  // A takeover has solved the problems of a report from before it.
  const ofRounds = report?.isBeforeFirstPoint === true && point !== undefined ? [] : (report?.problems ?? [])
  const ofFill = job !== undefined || role === 'standby' ? (report?.fillProblems ?? []) : []
  const problems = [...ofRounds, ...ofFill].slice(0, maxProblems)
  const conflict = role === 'primary' ? report?.conflict : undefined
  const ofRole = conflict === undefined ? fenceProblemOf(image, report?.peer) : conflicts[conflict]
  return {
    url: config.archiveUrl,
    isEncrypted: config.archiveKeyFile !== '',
    intervalMs: config.archiveIntervalMs,
    retentionMs: config.backupRetentionMs,
    nowMs,
    newest: point && summaryOf(point),
    wholeMs: wholeMs > 0 ? wholeMs : undefined,
    oldestMs: report?.oldestMs,
    storedBytes: report?.storedBytes ?? 0,
    backlogBytes: report?.backlogBytes ?? 0,
    partitions: report?.partitions ?? { current: 0, behind: 0, diverged: 0 },
    holdMs: report?.holdMs ?? 0,
    missingObjects: report?.missingObjects ?? 0,
    verification: report?.verification,
    undeleted: report?.undeleted,
    keys: report?.keys,
    problems: [...(ofRole === undefined ? [] : [ofRole]), ...(isSilent ? [silence] : problems)],
    restore:
      reported ??
      (job && {
        point: summaryOf(job.point),
        topics: job.as === undefined ? (job.topics ?? []).slice(0, 100) : [job.as],
        ...counts,
      }),
    region: {
      role,
      term,
      change,
      peerUrl: config.peerArchiveUrl,
      peer: report?.peer,
      conflict,
      followedMs: role === 'standby' ? report?.followedMs : undefined,
    },
  }
}

/** Until there is a whole point, ages count from `startedMs`, so that their alerts fire. */
export function archiveSamples(
  status: ArchiveStatus,
  counters: ArchiveCounters | undefined,
  startedMs: number,
): ScrapedSample[] {
  const { nowMs, wholeMs, region } = status
  const ageOf = (timeMs = startedMs): number => Math.max(0, nowMs - timeMs) / 1000
  const labelled = (name: ScrapedSample['name'], label: string, values: object = {}): ScrapedSample[] =>
    Object.entries(values).map(([text, value]) => ({ name, labels: { [label]: text }, value: value as number }))
  const samples: ScrapedSample[] = [
    { name: 'streambus_archive_backlog_bytes', value: status.backlogBytes },
    { name: 'streambus_archive_stored_bytes', value: status.storedBytes },
    { name: 'streambus_archive_hold_seconds', value: status.holdMs / 1000 },
    { name: 'streambus_archive_missing_objects', value: status.missingObjects },
    { name: 'streambus_archive_damaged_partitions', value: status.verification?.damagedPartitions ?? 0 },
    { name: 'streambus_archive_verification_age_seconds', value: ageOf(status.verification?.sinceMs ?? nowMs) },
    { name: 'streambus_archive_two_primaries', value: Number(region.conflict !== undefined) },
    { name: 'streambus_archive_fenced', value: Number(region.role === 'fenced' && region.change === undefined) },
    { name: 'streambus_archive_request_seconds_total', value: (counters?.requestMs ?? 0) / 1000 },
    ...labelled('streambus_archive_partitions', 'state', status.partitions),
    ...labelled('streambus_archive_bytes_total', 'direction', counters?.bytes),
    ...labelled('streambus_archive_cache_reads_total', 'outcome', counters?.cacheReads),
  ]
  for (const [key, value] of Object.entries(counters?.requests ?? {})) {
    const [method = '', outcome = ''] = key.split(' ')
    samples.push({ name: 'streambus_archive_requests_total', labels: { method, outcome }, value })
  }
  if (region.role === 'primary')
    samples.push({ name: 'streambus_archive_whole_point_age_seconds', value: ageOf(wholeMs) })
  else samples.push({ name: 'streambus_archive_standby_lag_seconds', value: ageOf(region.followedMs) })
  return samples
}
