/**
 * Says whether the backup would keep all records of a topic that is deleted now.
 * Runs on: the archivist. Touches: the store, through a round.
 */
import type { TopicCoverage } from '#core/archive/archive-api.js'
import { type Catalog, isArchived, storedTopicOf } from '#core/archive/catalog.js'
import { countOfTopic } from '#core/archive/record-counts.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { MetadataImage, TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { isDamaged } from './found-damage.js'
import type { ArchiveHost } from './host.js'
import { maxDeletionWaitMs, type Rounds } from './rounds.js'
import { within } from './tasks.js'

/**
 * Continues "Topic orders", and ends with the records in question. A `patient` deletion waits for its point, however
 * long that takes.
 */
export function gapOf(
  image: MetadataImage,
  topic: TopicImage,
  newest: Catalog | undefined,
  deletion: 'patient' | 'usual',
): string | undefined {
  if (!isArchived(topic)) return 'has backup.enable=false, so no backup has its newest records'
  const states = storedTopicOf(newest, image, topic)?.partitions.map(({ state }) => state)
  if (states?.includes('diverged') === true) return 'has diverged, so no backup has its newest records'
  if (deletion === 'patient' || states?.every((state) => state === 'current') === true) return undefined
  return 'is not fully backed up yet, so no backup has its newest records'
}

export async function coverageOf(host: ArchiveHost, rounds: Rounds, name: string): Promise<TopicCoverage> {
  const round = rounds.error === undefined ? rounds.request({}) : Promise.reject(rounds.error)
  const failure = await within(
    host.clock,
    maxDeletionWaitMs,
    round.then(
      () => '',
      (error: unknown) => `backups have stopped (${StreamBusError.from(error).message})`,
    ),
  )
  const [image, newest] = [host.image(), rounds.outcome?.catalog]
  const topic = image.topicByName(name)
  if (topic === undefined) return {}
  const stored = storedTopicOf(newest, image, topic)
  if (stored !== undefined && isDamaged(stored)) return { gap: 'has a damaged backup, which lacks some of its records' }
  const left = newest?.deleted.findLast(({ topicId }) => topicId === topic.topicId)
  const last = stored
    ? { point: newest!.head.number, ...countOfTopic(stored) }
    : left?.count && { point: left.point, ...left.count }
  if (failure === '' || !isArchived(topic)) return { gap: gapOf(image, topic, newest, 'usual'), last }
  return {
    gap: `is in no current backup, because ${failure ?? 'a point takes too long'}, so none has its newest records`,
    last,
  }
}
