/**
 * Moves the starts of tiered partitions in the metadata.
 * Runs on: the archivist. Touches: the metadata.
 */
import type { Results } from '#core/archive/next-catalog.js'
import type { Uuid } from '#core/base/bytes/uuid.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { revisionOf } from './cluster-calls.js'
import type { ArchiveHost } from './host.js'
import { eachOf } from './tasks.js'

/** This many fit into one command. */
const startsPerCommand = 2000

/** `starts` has pairs of a partition number and an offset. */
export async function proposeStarts(
  host: ArchiveHost,
  topicId: Uuid,
  starts: readonly (readonly number[])[],
): Promise<void> {
  for (let at = 0; at < starts.length; at += startsPerCommand) {
    const some = { starts: starts.slice(at, at + startsPerCommand) }
    await host.change({ type: 'moveArchiveStarts', version: 1, archiveRevision: revisionOf(host), topicId, ...some })
  }
}

/** Proposes what the leaders have asked for in a round. If that fails, the next round retries. */
export function moveStarts(host: ArchiveHost, results: Results): Promise<void> {
  return eachOf(host.image().topics, 8, async (topic) => {
    const starts = topic.partitions.flatMap(({ partition, partitionId }) => {
      const start = results.get(partitionId)?.start
      return start === undefined ? [] : [[partition, start]]
    })
    await proposeStarts(host, topic.topicId, starts).catch((error: unknown) => {
      const { name, message, retriable } = StreamBusError.from(error)
      if (retriable || name === 'UNKNOWN_TOPIC_ID') return
      host.log('warn', `archive: retention of ${topic.name} waits, because its start can't be moved: ${message}`)
    })
  })
}
