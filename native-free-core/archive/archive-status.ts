/**
 * The archive's status and metrics on any broker, from the metadata and the archivist's last report.
 * Runs on: main. Touches: nothing.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { regionOf } from '#core/cluster/metadata/archive-image.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import type { ScrapedSample } from '#core/threads/metrics/prometheus.js'
import type { ArchiveProblem, ArchiveStatus } from './archive-api.js'
import { summaryOf } from './catalog.js'
import type { ArchiveCounters, ArchiveReport } from './worker-messages.js'

export interface ReportState {
  readonly report?: ArchiveReport
  readonly receivedMs?: number
  readonly startedMs: number
  readonly nowMs: number
}

/** The archivist reports once a second. */
const silenceMs = 15_000
const silence: ArchiveProblem = {
  severity: 'error',
  what: 'No broker writes points.',
  remedy: 'The cluster needs a majority, and every broker needs archiveUrl. See `streambus cluster status`.',
}
const fenced: ArchiveProblem = {
  severity: 'error',
  what: 'The other region was promoted, so this one takes no writes.',
  remedy: 'Run `streambus region rejoin` to make it the standby.',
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
    problems: [
      ...(role === 'fenced' && change === undefined ? [fenced] : []),
      ...(isSilent ? [silence] : (report?.problems ?? [])),
    ],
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
