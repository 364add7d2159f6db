/**
 * The catalog: what a point of the archive says about topics and their records. Its objects are never mutated.
 * Runs on: the archive worker. Touches: nothing.
 *
 *   start                        chunkedEnd        stable        end
 *     |  pages of chunks  |  chunks  |  tail: decided  |  tail: in or behind an open transaction  |
 *
 * Chunks hold only committed records. The tail is the raw log, with markers and aborted batches, until a chunk
 * replaces it.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import { queueSettingIn } from '#core/base/config/topic-config.js'
import type { PointRef, RegionImage } from '#core/cluster/metadata/archive-image.js'
import { isAuditTopic } from '#core/cluster/metadata/internal-topics.js'
import type { MetadataImage, TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { TableName } from '#core/cluster/metadata/rows.js'
import type { Hold } from '#core/coordinators/common/holds.js'
import type { PointSummary, RecordCount } from './archive-api.js'

/** An object of the store, or a part of a pack. */
export interface BlobRef {
  /** objects/NUMBER-HASH. The number is that of the next point when the upload began. */
  readonly name: string
  /** For a page, the size of its chunks. */
  readonly sizeBytes: number
  /** These two are only for a part of a pack. */
  readonly position?: number
  readonly hash?: string
}

export interface OffsetRange {
  readonly baseOffset: number
  readonly endOffset: number
}

/** The batches of a range of offsets, or a page of such rows. The first batch may begin before the range. */
export interface Row extends BlobRef, OffsetRange {
  /** The largest timestamp of its records, or -1. */
  readonly maxTimeMs: number
  /** The largest timestamp of its markers, if that is later. Absent in rows of 0.18 and earlier. */
  readonly markerMs?: number | undefined
  /** The time of the upload, if some of its records have no timestamp. They expire by it. */
  readonly untimedMs?: number | undefined
  /** When a chunk, or the last chunk of a page, was uploaded. Absent in rows of 0.18 and earlier. */
  readonly uploadedMs?: number | undefined
  /** The chunk, or each chunk of the page, was read back in full at its upload. Absent in rows of 0.26 and earlier. */
  readonly isVerified?: boolean | undefined
  /** How many records its batches have in the range. Absent in rows of 0.18 and earlier. */
  readonly records?: number | undefined
  /** Its first batch begins before `baseOffset`, with deleted records. Absent in rows of 0.18 and earlier. */
  readonly beginsEarly?: boolean | undefined
  /** For a page: the lowest number among its chunks. */
  readonly oldest?: number
  /** In the tail: some of its batches are transactional. */
  readonly hasTransactions?: boolean
}

export interface PartitionEntry {
  readonly start: number
  readonly chunkedEnd: number
  readonly stable: number
  readonly end: number
  /** Only a `current` entry has all that the partition had at the cut. `reset` is the way out of `diverged`. */
  readonly state: 'current' | 'behind' | 'diverged' | 'reset'
  readonly pages: readonly Row[]
  readonly chunks: readonly Row[]
  readonly tail: readonly Row[]
  /** When the tail got its first row. */
  readonly tailSinceMs: number
  /** The log's end when its archiving began. Records below it may have been compacted before that. */
  readonly floor: number
  readonly leaderEpoch: number
  /** The last batch with records, by which a log that has lost its end is recognized. */
  readonly last?: { readonly offset: number; readonly end: number; readonly crc: number } | undefined
  /** Point `number` replaced the rows below `endOffset` by compacted ones, which may lack tombstones. */
  readonly rewritten?: { readonly number: number; readonly endOffset: number } | undefined
  /** The log isn't compacted any more, and is uploaded again. Tiering waits until its chunks reach this offset. */
  readonly uncompactedEnd?: number | undefined
  /** Each chunk has been read back since this time. */
  readonly verifiedMs?: number | undefined
  /** What the scrubber has yet to read in the pass that began at `timeMs`. */
  readonly pass?: (OffsetRange & { readonly timeMs: number }) | undefined
  /** Of a tiered partition: its local segments below this offset have chunks that were read back. */
  readonly verifiedEnd?: number | undefined
  /** Ascending, and absent instead of empty. */
  readonly damaged?: readonly OffsetRange[] | undefined
  /** What compaction or thinning must keep for readers. Without it, a standby keeps everything. */
  readonly hold?: Hold | undefined
}

export interface CatalogTopic {
  readonly topicId: Uuid
  readonly name: string
  /** Tells the topic from one with the same id in another cluster, or from a later copy. See `homeOf`. */
  readonly home: string
  readonly lineage: Uuid
  readonly losses: number
  readonly configs: Readonly<Record<string, string>>
  readonly replicationFactor: number
  /** Its cluster was too small for the usual three copies. */
  readonly isInSmallCluster: boolean
  readonly isInternal: boolean
  /** See TopicImage. */
  readonly hasQueues?: boolean
  /** `closed`: it is about to be deleted, and gets no more records. */
  readonly state: 'open' | 'restoring' | 'closed'
  /** An earlier point that has more records, because some were deleted or have expired since. It may not be kept. */
  readonly fuller?: (RecordCount & { readonly point: number; readonly isWhole: boolean }) | undefined
  /** If it isn't whole in the point `wholeTopics`: the last one in which it was, or -1. See whole-topics.ts. */
  readonly lastWhole?: number
  /** It may have had a part in a transaction since the last whole point. */
  readonly hasTransacted?: boolean
  readonly partitions: readonly PartitionEntry[]
}

export interface DeletedTopicEntry {
  readonly name: string
  readonly topicId: Uuid
  readonly deletedMs: number
  /** The last point that has the topic, and the last whole one up to that, or -1. */
  readonly point: number
  readonly wholePoint: number
  /** What the last point has of it. Absent in entries of 0.18 and earlier. */
  readonly count?: RecordCount
  readonly sizeBytes?: number
  /** Whether the last point can be restored without `rough`. */
  readonly isComplete?: boolean
  /** The topic was not deleted at that time, but got backup.enable=false. */
  readonly isLeftOut?: boolean
}

export interface HeadRegion extends Pick<RegionImage, 'role' | 'term' | 'peerId' | 'fork'> {
  /** The last point before a switch: the standby takes over from it. */
  readonly isLast?: boolean | undefined
  /** A standby that could be promoted. */
  readonly isReady?: boolean | undefined
  /** A standby that is about to become the primary by force. The other region is to stop taking writes. */
  readonly isPromoting?: boolean | undefined
  /** It is fenced for a switch, which it may still call off. */
  readonly isSwitching?: boolean | undefined
  /** Whether the cluster has `peerArchiveUrl`, and if so, whether it has no topics. Absent in 0.18 and earlier. */
  readonly hasPeer?: boolean | undefined
  readonly isEmpty?: boolean | undefined
  /** It has `peerArchiveUrl`, but has never seen a point there. */
  readonly isUnpaired?: boolean | undefined
}

/** The users, ACLs, quotas, settings or schemas of a point. */
export interface StoredTable {
  readonly count: number
  readonly digest: string
  /** The object with the table's entries. An empty table has none. */
  readonly name?: string
}

/** A table is absent if the cluster couldn't have such entries, which is not the same as having none. */
export type StoredTables = Readonly<Partial<Record<TableName | 'schemas', StoredTable>>>

export interface PointHead extends Omit<PointRef, 'name'> {
  readonly clusterId: Uuid
  /** The first point of each era. A takeover begins an era. */
  readonly eras: readonly number[]
  /** The object of the previous point, or empty. */
  readonly parent: string
  /** The newest point up to this one that is stored in full. The others hold only their changes. */
  readonly base: number
  /** The newest whole point up to this one, or -1. */
  readonly lastWhole: number
  /** If this point isn't whole: the newest one up to it in which the topics without `lastWhole` are. */
  readonly wholeTopics?: number | undefined
  /** The oldest point that is kept, its time, and the time up to which points may be given up. */
  readonly horizon: number
  readonly oldestMs: number
  readonly horizonMs: number
  /** Points that are kept by name. */
  readonly pins: Readonly<Record<string, number>>
  readonly sweptMs: number
  readonly nextProducerId: number
  readonly region: HeadRegion
  /** Absent before feature level 6. */
  readonly tables?: StoredTables | undefined
  readonly rekey?: Rekey | undefined
  readonly reservations?: readonly Reservation[] | undefined
}

/** A restored or promoted topic may have given out offsets from `ends` on. See reservations.ts. */
export interface Reservation extends Pick<CatalogTopic, 'name' | 'lineage' | 'losses'> {
  /** By partition. */
  readonly ends: readonly number[]
  readonly timeMs: number
  /** The cluster and the revision of the promotion that made it. A restore is known by the topic's lineage. */
  readonly promotion?: string
}

/** `backup rekey`: objects numbered from `number` on have the key with this id, and older ones are replaced. */
export interface Rekey {
  readonly keyId: string
  readonly number: number
  /** The points from this one on name no older object. */
  readonly done?: { readonly number: number; readonly timeMs: number } | undefined
}

/** A point as it is published. */
export interface PointLink extends PointHead, PointRef {
  /** The cluster has not changed from `timeMs` until this time. */
  readonly currentMs: number
  readonly intervalMs: number
}

export interface Catalog {
  readonly head: PointHead
  readonly topics: ReadonlyMap<Uuid, CatalogTopic>
  /** Oldest first. */
  readonly deleted: readonly DeletedTopicEntry[]
}

export interface StoredCatalog extends Catalog {
  /** The key of its point's object. */
  readonly name: string
}

export const groupsTopicName = '__consumer_offsets'

export const emptyEntry: PartitionEntry = {
  start: 0,
  chunkedEnd: 0,
  stable: 0,
  end: 0,
  state: 'behind',
  pages: [],
  chunks: [],
  tail: [],
  tailSinceMs: 0,
  floor: 0,
  leaderEpoch: -1,
}

/** Transactional ids start afresh after a restore, and the console's history is not worth keeping. */
export function isArchived({ name, isInternal, configs }: TopicImage): boolean {
  return isInternal === true ? name === groupsTopicName : configs['backup.enable'] !== 'false'
}

/** The topics of a point. */
export function archivedTopicsOf(image: MetadataImage): TopicImage[] {
  return image.topics.filter((topic) => isArchived(topic) || isAuditTopic(topic))
}

/** The name of a topic's copy if the operator gives none. Audit entries stay apart from this cluster's own. */
export function restoredNameOf(topic: CatalogTopic): string {
  return isAuditTopic(topic) ? `${topic.name}-${topic.home.slice(0, 8)}` : topic.name
}

/** A cluster never uses a partition id twice. */
export function homeOf({ clusterId }: MetadataImage, { partitions }: TopicImage): string {
  return `${clusterId}:${partitions[0]!.partitionId}`
}

export function lineageOf({ topicId, archive }: TopicImage): Uuid {
  return archive?.lineage ?? topicId
}

/** Returns what the catalog has of a topic of this cluster. */
export function storedTopicOf(
  catalog: Catalog | undefined,
  image: MetadataImage,
  topic: TopicImage,
): CatalogTopic | undefined {
  const stored = catalog?.topics.get(topic.topicId)
  return stored?.home === homeOf(image, topic) ? stored : undefined
}

/** The topics of users that can be restored from the point. */
export function userTopicsOf({ topics }: Catalog): CatalogTopic[] {
  return [...topics.values()].filter(({ isInternal, state }) => !isInternal && state !== 'restoring')
}

/** Whether the point has queues, or a topic's setting for them. */
export function usesQueues({ topics }: Catalog): boolean {
  return [...topics.values()].some(({ hasQueues, configs }) => hasQueues || queueSettingIn(configs) !== undefined)
}

/** Drops the rows below `start`. */
export function trimmed(entry: PartitionEntry, start: number): PartitionEntry {
  if (start <= entry.start) return entry
  const kept = (rows: readonly Row[]): Row[] => rows.filter(({ endOffset }) => endOffset > start)
  return {
    ...entry,
    start,
    chunkedEnd: Math.max(entry.chunkedEnd, start),
    stable: Math.max(entry.stable, start),
    end: Math.max(entry.end, start),
    pages: kept(entry.pages),
    chunks: kept(entry.chunks),
    tail: kept(entry.tail),
  }
}

export function bytesOf(rows: readonly Row[]): number {
  return rows.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
}

/** Roughly the size of the records from `offset` on. */
export function bytesFrom({ pages, chunks, tail }: PartitionEntry, offset = 0): number {
  let sizeBytes = 0
  for (const row of [...pages, ...chunks, ...tail]) {
    sizeBytes += row.sizeBytes * Math.max(0, Math.min(1, (row.endOffset - offset) / (row.endOffset - row.baseOffset)))
  }
  return Math.round(sizeBytes)
}

/** The time by which the row's records expire. It is infinite if that is unknown. */
export function expiryTimeOf({ maxTimeMs, untimedMs, records }: Row): number {
  if (untimedMs !== undefined) return Math.max(maxTimeMs, untimedMs)
  return maxTimeMs < 0 && records === undefined ? Infinity : maxTimeMs
}

/** Whether the point has every record that the topic ever got. */
export function isFinal({ state, partitions }: CatalogTopic): boolean {
  return state === 'closed' && partitions.every((entry) => entry.state === 'current')
}

export function tableObjectsOf({ tables = {} }: PointHead): string[] {
  return Object.values(tables).flatMap(({ name }) => name ?? [])
}

export function numberOf(objectName: string): number {
  return Number.parseInt(objectName.slice(objectName.lastIndexOf('/') + 1), 10)
}

/** Whether the row's object, or one in its page, was uploaded before point `number`. */
export function isBefore({ name, oldest = Infinity }: Pick<Row, 'name' | 'oldest'>, number: number): boolean {
  // A pack that is being written has no name yet.
  return name !== '' && Math.min(numberOf(name), oldest) < number
}

export function summaryOf({ number, timeMs, isWhole }: PointSummary): PointSummary {
  return { number, timeMs, isWhole }
}

export function refOf({ name, head }: StoredCatalog): PointRef {
  const { archiveId, regionId, era, number, timeMs, isWhole, wholeMs } = head
  return { archiveId, regionId, era, number, name, timeMs, isWhole, wholeMs }
}

export function isKept({ horizon, pins, number: newest }: PointHead, number: number): boolean {
  return (number >= horizon && number <= newest) || Object.values(pins).includes(number)
}
