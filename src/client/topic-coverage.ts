/**
 * Finds out whether the backup would bring a topic back, before it is deleted.
 * Runs on: main, browsers. Touches: the client's connection.
 */
import type { ArchiveStatus, TopicCoverage } from '#core/archive/archive-api.js'
import type { Client } from './client.js'
import { manageArchive } from './manage-requests.js'
import { visibleStatus } from './visible-status.js'

/** Rejects if the user may not see the status. */
export async function backupOf(client: Client, name: string): Promise<TopicCoverage | 'off' | 'unknown'> {
  const status = await visibleStatus(client)
  const archive = status['archive'] as ArchiveStatus | undefined
  if (archive === undefined) return 'uptimeMs' in status ? 'off' : 'unknown'
  if (archive.region.role !== 'primary') return 'unknown'
  // Without the right to ask, the status of the last round has to do.
  return manageArchive(client, 'coverage', { topic: name }).catch(async () => {
    if ((await client.admin().describeTopic(name)).configs['backup.enable'] === 'false')
      return { gap: 'has backup.enable=false, so no backup has its newest records' }
    const isFailing = archive.newest === undefined || archive.problems.some(({ severity }) => severity === 'error')
    return isFailing
      ? { gap: 'is in no current backup, because backups have a problem, so none may have its newest records' }
      : {}
  })
}
