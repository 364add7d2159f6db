/**
 * Builds the topics of the next point from the metadata, the last point, and what the partitions' leaders report.
 * Runs on: the archivist. Touches: nothing.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import type { MetadataImage, TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { defaultFactor } from '#core/cluster/placement/copy-rules.js'
import { factorOf, homeOf as placeOf } from '#core/cluster/placement/partition-load.js'
import {
  archivedTopicsOf,
  type Catalog,
  type CatalogTopic,
  type DeletedTopicEntry,
  emptyEntry,
  homeOf,
  isArchived,
  isKept,
  lineageOf,
  type PartitionEntry,
  type PointHead,
  storedTopicOf,
  userTopicsOf,
} from './catalog.js'
import { type EntryPatch, patchedEntry } from './point-format.js'
import { bytesOfTopic, countOfTopic } from './record-counts.js'
import { isRestorable } from './whole-topics.js'

/** What the leader of a partition reports after its upload. */
export interface PartitionResult {
  readonly partitionId: number
  readonly patch?: EntryPatch | undefined
  /** Where a tiered partition should begin, if the metadata says otherwise. */
  readonly start?: number | undefined
  readonly backlogBytes: number
  readonly isClosed: boolean
  /** Records that are not synced yet were left out. */
  readonly isShort: boolean
  /** Forks were not held back until its cut. */
  readonly isUnheld: boolean
  /** The upload has batches of transactions. Brokers of 0.26 and earlier don't say. */
  readonly hasTransactions?: boolean
}

export type Results = ReadonlyMap<number, PartitionResult>

/** `topic undelete` finds this many. Older ones can still be restored by time. */
export const maxDeletedTopics = 10_000

/** `source` is the point of the running restore, if that is in this archive. */
export function nextTopics(
  image: MetadataImage,
  parent: Catalog | undefined,
  results: Results,
  source: Catalog | undefined,
): Map<Uuid, CatalogTopic> {
  const topics = new Map<Uuid, CatalogTopic>()
  for (const topic of archivedTopicsOf(image)) {
    const stored = storedTopicOf(parent, image, topic)
    const adopts = stored === undefined && topic.archive?.isAdopting === true
    const adopted = adopts ? source?.topics.get(topic.archive.sourceId!)?.partitions.map(adoptedEntry) : undefined
    if (adopts && adopted === undefined) continue
    const partitions = topic.partitions.map(({ partition, partitionId }) =>
      nextEntry((adopted ?? stored?.partitions)?.[partition] ?? emptyEntry, results.get(partitionId)),
    )
    const fuller = stored && fullerOf(parent!.head, stored, partitions)
    topics.set(topic.topicId, { ...factsOf(image, topic, results), ...(fuller && { fuller }), partitions })
  }
  return topics
}

/** Remembers the last point before records went. It gives way to a later one that has nearly as many. */
function fullerOf(parent: PointHead, stored: CatalogTopic, next: readonly PartitionEntry[]): CatalogTopic['fuller'] {
  const known = stored.fuller && isKept(parent, stored.fuller.point) ? stored.fuller : undefined
  if (stored.partitions.every(({ start }, partition) => next[partition]!.start <= start)) return known
  const count = countOfTopic(stored)
  if (count.records === 0 || count.records < 0.9 * (known?.records ?? 0)) return known
  return { point: parent.number, isWhole: isRestorable(parent, stored), ...count }
}

function factsOf(image: MetadataImage, topic: TopicImage, results: Results): Omit<CatalogTopic, 'partitions'> {
  const { topicId, name, configs, archive, partitions, wantedFactor } = topic
  const isClosed = partitions.every(({ partitionId }) => {
    const result = results.get(partitionId)
    return result?.isClosed === true && !result.isShort
  })
  return {
    topicId,
    name,
    home: homeOf(image, topic),
    lineage: lineageOf(topic),
    losses: archive?.losses ?? 0,
    configs,
    replicationFactor: wantedFactor ?? factorOf(image.cluster, placeOf(partitions[0]!)),
    isInSmallCluster: defaultFactor(image) === 1,
    isInternal: topic.isInternal === true,
    ...(topic.hasQueues && { hasQueues: true }),
    state: archive?.state === 'restoring' ? 'restoring' : archive?.state === 'deleting' && isClosed ? 'closed' : 'open',
  }
}

/** A restored topic shares the chunks of its source. Its tail is uploaded again, because the log has other batches. */
function adoptedEntry({ start, chunkedEnd, pages, chunks, tailSinceMs }: PartitionEntry): PartitionEntry {
  return { ...emptyEntry, start, chunkedEnd, stable: chunkedEnd, end: chunkedEnd, pages, chunks, tailSinceMs }
}

function nextEntry(entry: PartitionEntry, result: PartitionResult | undefined): PartitionEntry {
  if (result === undefined) return entry.state === 'current' ? { ...entry, state: 'behind' } : entry
  return result.patch === undefined ? entry : patchedEntry(entry, result.patch)
}

/** Adds the topics that `topics` lacks to the deleted ones, and drops those whose last point is not kept. */
export function nextDeleted(
  image: MetadataImage,
  parent: Catalog | undefined,
  topics: Catalog['topics'],
  head: PointHead,
): readonly DeletedTopicEntry[] {
  if (parent === undefined) return []
  const { number: point, lastWhole: wholePoint } = parent.head
  const added = userTopicsOf(parent).flatMap((topic): DeletedTopicEntry[] => {
    const { name, topicId, home } = topic
    const live = image.topicById(topicId)
    const exists = live !== undefined && homeOf(image, live) === home
    if (topics.get(topicId)?.home === home || (exists && isArchived(live))) return []
    const size = { count: countOfTopic(topic), sizeBytes: bytesOfTopic(topic) }
    const facts = { ...size, isComplete: isRestorable(parent.head, topic), ...(exists && { isLeftOut: true }) }
    return [{ name, topicId, deletedMs: head.timeMs, point, wholePoint, ...facts }]
  })
  const isBack = ({ topicId, isLeftOut }: DeletedTopicEntry): boolean => isLeftOut === true && topics.has(topicId)
  return [...parent.deleted, ...added].filter((one) => isKept(head, one.point) && !isBack(one)).slice(-maxDeletedTopics)
}
