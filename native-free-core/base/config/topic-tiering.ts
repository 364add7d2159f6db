/**
 * What `remote.storage.enable: true` means for the other settings of a topic.
 * Runs on: every thread. Touches: nothing.
 */
import { StreamBusError } from '../errors/streambus-error.js'
import { hasCompactPolicy, isBackedUp, isOn, isTiered, keyIndexModeOf } from './topic-config.js'
import { holdsStreams } from './topic-kind.js'

type Entries = Readonly<Record<string, string>>

function obstacleOf(entries: Entries): string | undefined {
  if (holdsStreams(entries)) return 'it holds streams, which are read through an index on the disk'
  if (hasCompactPolicy(entries)) return 'it is compacted, and compaction needs all records on the disk'
  if (keyIndexModeOf(entries) !== 'none') return 'it has a key index, which needs all records on the disk'
  return isBackedUp(entries) ? undefined : 'backup.enable is false, which keeps it out of the archive'
}

/** Throws INVALID_CONFIG. `before` holds the topic's current entries, if it exists. */
export function checkTiering(topic: string, entries: Entries, before = entries): void {
  const obstacle = isTiered(entries) ? obstacleOf(entries) : undefined
  if (obstacle !== undefined) {
    throw new StreamBusError('INVALID_CONFIG', `topic ${topic} can't have remote.storage.enable=true: ${obstacle}`)
  }
  if (!isTiered(before) || isTiered(entries) || isOn(entries['remote.log.delete.on.disable'])) return
  throw new StreamBusError(
    'INVALID_CONFIG',
    `without remote.storage.enable, topic ${topic} would lose the records that are only in the archive; set ` +
      'remote.log.delete.on.disable=true to accept that, or remote.log.copy.disable=true to keep them',
  )
}
