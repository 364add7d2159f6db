/**
 * A summary of the backups and the region. The page lists their problems above it.
 * Runs on: browsers. Touches: nothing.
 */
import type { ComponentChildren } from 'preact'
import type { ArchiveStatus } from '#core/archive/archive-api.js'
import { archiveAgeMs, isBacklogKnown, verificationText } from '#core/archive/archive-summary.js'
import { Meter } from '../parts/table.js'
import { capital, countOf, dayText, exactText, none, percentText, sizeText, spanText, timeText } from '../words.js'

export function Backups({ archive, heading }: { archive: ArchiveStatus; heading: ComponentChildren }) {
  const { url, oldestMs, restore, region, partitions } = archive
  const ageMs = archiveAgeMs(archive)
  const age = ageMs === undefined ? undefined : spanText(ageMs)
  const verification = verificationText(archive)
  const restoredShare = restore && restore.totalBytes > 0 ? restore.doneBytes / restore.totalBytes : 0
  return (
    <section class="backups">
      <h2>{heading}</h2>
      <dl class="pairs">
        {(region.peerUrl !== '' || region.role !== 'primary') && (
          <>
            <dt>Role</dt>
            <dd class={region.role === 'fenced' ? 'warn' : ''}>
              {capital(region.role)}
              {region.role !== 'primary' && ', takes no writes'}
              {region.change && `; ${region.change} in progress`}
            </dd>
          </>
        )}
        {region.role === 'standby' && (
          <>
            <dt>Behind the primary</dt>
            <dd>{age ?? 'Not caught up yet'}</dd>
          </>
        )}
        {region.peer && (
          <>
            <dt>Other region</dt>
            <dd>
              {capital(region.peer.role)}, last seen {spanText(Math.max(0, archive.nowMs - region.peer.seenMs))} ago
            </dd>
          </>
        )}
        {region.role === 'primary' && (
          <>
            <dt>Last whole point</dt>
            <dd>{age === undefined ? 'None yet' : `${age} ago`}</dd>
          </>
        )}
        <dt>Oldest point</dt>
        <dd>{oldestMs === undefined ? none : `${dayText(oldestMs)} ${timeText(oldestMs, 'm')}`}</dd>
        <dt>Stored</dt>
        <dd>
          {sizeText(archive.storedBytes)} in {url}
          {archive.isEncrypted && ', encrypted'}
        </dd>
        <dt>Backlog</dt>
        <dd>
          {isBacklogKnown(archive) ? sizeText(archive.backlogBytes) : 'Not known while backups fail'}
          {partitions.behind > 0 && `, ${countOf(partitions.behind, 'partition')} behind`}
          {partitions.diverged > 0 && <span class="bad">, {countOf(partitions.diverged, 'partition')} diverged</span>}
        </dd>
        {verification !== undefined && (
          <>
            <dt>Verified</dt>
            <dd>{capital(verification)}</dd>
          </>
        )}
        {restore && (
          <>
            <dt>Restoring</dt>
            <dd>
              <Meter share={restoredShare} /> {percentText(restoredShare)} of {sizeText(restore.totalBytes)},{' '}
              {exactText(restore.donePartitions)} of {countOf(restore.partitions, 'partition')}
            </dd>
          </>
        )}
      </dl>
    </section>
  )
}
