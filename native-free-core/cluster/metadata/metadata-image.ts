/**
 * The metadata image: everything a thread knows about brokers, topics and partitions. Each thread has its own and
 * applies changes to it in order. The objects in an image are replaced, never mutated, so a caller may hold on to a
 * topic.
 * Runs on: every thread, and browsers. Touches: the bytes it is given.
 *
 * An image is encoded as UTF-8 JSON whose first field is the format. A topic may have 10,000 partitions, so each is a
 * row [partitionId, leader, leaderEpoch, replicas, isr] whose index is the partition number. Format 2 has internal
 * topics. An image without them is written as format 1, which releases up to 0.5 read. Format 3 is for clusters: a row
 * may have a sixth field. Format 4 is written once the archive has left anything in the image, and format 5 once it
 * has had a user, an ACL, a quota or a setting. Format 6 is for an image with queues, or with a topic's setting for
 * them.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import { queueSettingIn } from '#core/base/config/topic-config.js'
import type { ClusterImage, PartitionMove } from '../placement/cluster-image.js'
import { assert } from '#core/base/errors/assert.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { ArchiveImage, TopicArchive } from './archive-image.js'
import type { MetadataChange } from './metadata-change.js'
import { type EncodedRows, RowTables } from './row-tables.js'

export const imageFormat = 6
const formatWithoutQueues = 5
const formatWithoutRows = 4
const formatWithoutArchive = 3
const formatWithoutCluster = 2
const formatWithoutInternalTopics = 1

export interface BrokerImage {
  readonly brokerId: number
  /** Where clients reach it. */
  readonly host: string
  readonly port: number
  /** A random id of the process that registered last. */
  readonly incarnation: string
  /** The following fields apply only to brokers in a cluster. */
  readonly peerAddress?: string
  readonly rack?: string
  /** Empty, with `raftId` 0, if the broker's data folder was given up as lost. */
  readonly storageId?: string
  /** The broker's id in the metadata quorum. The remaining fields are described in broker-commands.ts. */
  readonly raftId?: number
  readonly generation?: number
  readonly release?: string
  readonly featureLevel?: number
  readonly clearedVersion?: number
  readonly isDraining?: boolean
}

/**
 * Where a partition lives in a cluster. A partition in a set has no leader or replicas in the image: it uses its set's.
 */
export interface PartitionHome {
  /** Absent if the partition has a single copy, on the broker `leader`. */
  readonly setId?: number
  readonly move?: PartitionMove
  /** The partition's only copy was on a lost disk. It stays offline until an operator accepts the loss. */
  readonly isLost?: boolean
  /** The brokers to which an operator has assigned the partition. The balancer leaves it there. */
  readonly assigned?: readonly number[]
  /** The target brokers of a reassignment in progress. */
  readonly wanted?: readonly number[]
}

export interface PartitionImage extends PartitionHome {
  /** The number within the topic, from 0. */
  readonly partition: number
  /** A uint32 that is unique within the cluster and never reused. */
  readonly partitionId: number
  /** -1 if the partition has no leader. */
  readonly leader: number
  readonly leaderEpoch: number
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
}

export interface TopicImage {
  readonly topicId: Uuid
  readonly name: string
  /** Entries that differ from the defaults. */
  readonly configs: Readonly<Record<string, string>>
  /** Sorted by partition number. */
  readonly partitions: readonly PartitionImage[]
  /** The broker created it for itself: clients may only read it. */
  readonly isInternal?: boolean
  /** The number of copies that an operator last asked for. The planner moves partitions until they have it. */
  readonly wantedFactor?: number
  readonly archive?: TopicArchive
  /** Only on `__consumer_offsets`: it may hold the records of queues. */
  readonly hasQueues?: boolean
}

export interface DeletedTopic {
  readonly topicId: Uuid
  /** The version of the first image without the topic. */
  readonly version: number
}

export interface ImageContent {
  /** The raft index of the last command that changed anything. */
  readonly version: number
  readonly clusterId: Uuid
  /** Undefined for a standalone broker. */
  readonly cluster?: ClusterImage | undefined
  readonly archive?: ArchiveImage | undefined
  /** Sorted by broker id. */
  readonly brokers: readonly BrokerImage[]
  /** In order of creation. */
  readonly topics: readonly TopicImage[]
  readonly nextPartitionId: number
  readonly nextProducerId: number
  /**
   * In order of deletion. Recovery uses these to distinguish a deleted topic from an unknown one. Each is kept until no
   * journal or folder refers to it (`forgetDeletedTopics`).
   */
  readonly deletedTopics: readonly DeletedTopic[]
}

type PartitionRow = readonly [number, number, number, readonly number[], readonly number[], PartitionHome?]

export interface EncodedTopic extends Omit<TopicImage, 'partitions'> {
  readonly partitions: readonly PartitionRow[]
}

interface EncodedImage extends Omit<ImageContent, 'topics' | 'deletedTopics'> {
  readonly format: number
  readonly rows?: EncodedRows | undefined
  readonly topics: readonly EncodedTopic[]
  readonly deletedTopics: readonly (readonly [Uuid, number])[]
}

export interface PartitionPlace {
  readonly topic: TopicImage
  readonly partition: PartitionImage
}

export class MetadataImage implements ImageContent {
  readonly clusterId: Uuid
  readonly rows: RowTables
  private clusterPart: ClusterImage | undefined
  private archivePart: ArchiveImage | undefined
  private newestVersion: number
  private partitionIdLimit: number
  private producerIdLimit: number
  private brokerList: readonly BrokerImage[]
  private readonly byId: Map<Uuid, TopicImage>
  private readonly deletions: DeletedTopic[]
  // Built on first use and kept up to date from then on, because not every thread needs each of them.
  private topicList: readonly TopicImage[] | undefined
  private byName: Map<string, TopicImage> | undefined
  private byPartitionId: Map<number, PartitionPlace> | undefined
  private deleted: Set<Uuid> | undefined

  /** A copy of another image has no rows: copies serve to try out changes of topics, and must be cheap. */
  constructor(content: ImageContent, rows?: EncodedRows) {
    this.rows = new RowTables(rows)
    this.clusterId = content.clusterId
    this.clusterPart = content.cluster
    this.archivePart = content.archive
    this.newestVersion = content.version
    this.partitionIdLimit = content.nextPartitionId
    this.producerIdLimit = content.nextProducerId
    this.brokerList = content.brokers
    this.byId = new Map(content.topics.map((topic) => [topic.topicId, topic]))
    this.deletions = [...content.deletedTopics]
  }

  get cluster(): ClusterImage | undefined {
    return this.clusterPart
  }

  get archive(): ArchiveImage | undefined {
    return this.archivePart
  }

  get version(): number {
    return this.newestVersion
  }

  get nextPartitionId(): number {
    return this.partitionIdLimit
  }

  get nextProducerId(): number {
    return this.producerIdLimit
  }

  get brokers(): readonly BrokerImage[] {
    return this.brokerList
  }

  get topics(): readonly TopicImage[] {
    return (this.topicList ??= [...this.byId.values()])
  }

  get deletedTopics(): readonly DeletedTopic[] {
    return this.deletions
  }

  /** What a new cluster starts with. */
  static empty(clusterId: Uuid): MetadataImage {
    const nothing = { brokers: [], topics: [], deletedTopics: [] }
    return new MetadataImage({ version: 0, clusterId, ...nothing, nextPartitionId: 0, nextProducerId: 0 })
  }

  /** Copies shared memory first. Throws DATA_FORMAT_TOO_NEW, or INVALID_REQUEST if the bytes aren't an image. */
  static parse(bytes: Uint8Array): MetadataImage {
    const { topics, deletedTopics, rows, ...rest } = readEncoded(bytes)
    return new MetadataImage(
      {
        ...rest,
        topics: topics.map(decodeTopic),
        deletedTopics: deletedTopics.map(([topicId, version]) => ({ topicId, version })),
      },
      rows,
    )
  }

  /** Equal images have equal bytes. */
  encode(): Uint8Array<ArrayBuffer> {
    const topics = Array.from(this.byId.values(), encodeTopic)
    const hasInternal = topics.some(({ isInternal }) => isInternal === true)
    const formatAlone = hasInternal ? formatWithoutCluster : formatWithoutInternalTopics
    const hasArchive = this.archive !== undefined || topics.some(({ archive }) => archive !== undefined)
    const olderFormat = hasArchive ? formatWithoutRows : this.cluster === undefined ? formatAlone : formatWithoutArchive
    const rows = this.rows.encode()
    const usesQueues = topics.some(({ hasQueues, configs }) => hasQueues || queueSettingIn(configs) !== undefined)
    const encoded: EncodedImage = {
      format: usesQueues ? imageFormat : rows === undefined ? olderFormat : formatWithoutQueues,
      version: this.version,
      clusterId: this.clusterId,
      nextPartitionId: this.nextPartitionId,
      nextProducerId: this.nextProducerId,
      cluster: this.cluster,
      archive: this.archive,
      brokers: this.brokers,
      topics,
      deletedTopics: this.deletedTopics.map(({ topicId, version }) => [topicId, version]),
      rows,
    }
    return new TextEncoder().encode(JSON.stringify(encoded))
  }

  /** Encodes the image into shared memory, for other threads. */
  share(): SharedArrayBuffer {
    const bytes = this.encode()
    const shared = new SharedArrayBuffer(bytes.length)
    new Uint8Array(shared).set(bytes)
    return shared
  }

  /** Takes time proportional to the change, not to the image. The caller must not skip any change. */
  apply(change: MetadataChange): void {
    assert(change.previousVersion === this.newestVersion, 'a change of metadata was left out')
    this.newestVersion = change.version
    this.partitionIdLimit = change.nextPartitionId ?? this.partitionIdLimit
    this.producerIdLimit = change.nextProducerId ?? this.producerIdLimit
    this.clusterPart = change.cluster ?? this.clusterPart
    this.archivePart = change.archive ?? this.archivePart
    for (const row of change.rows ?? []) this.rows.apply(row, change.version)
    for (const { topicId, partitions } of change.moved ?? []) this.putPartitions(topicId, partitions)
    if (change.broker !== undefined) this.putBroker(change.broker)
    if (change.removedBroker !== undefined) this.removeBroker(change.removedBroker)
    if (change.topic !== undefined) this.putTopic(change.topic)
    if (change.deletedTopic !== undefined) this.deleteTopic(change.deletedTopic)
    if (change.forgottenVersion !== undefined) this.forgetTopics(change.forgottenVersion)
  }

  private putBroker(broker: BrokerImage): void {
    const others = this.brokerList.filter(({ brokerId }) => brokerId !== broker.brokerId)
    this.brokerList = [...others, broker].sort((a, b) => a.brokerId - b.brokerId)
  }

  private removeBroker(removed: number): void {
    this.brokerList = this.brokerList.filter(({ brokerId }) => brokerId !== removed)
  }

  private putTopic(topic: TopicImage): void {
    this.byId.set(topic.topicId, topic)
    this.topicList = undefined
    this.byName?.set(topic.name, topic)
    if (this.byPartitionId === undefined) return
    for (const partition of topic.partitions) this.byPartitionId.set(partition.partitionId, { topic, partition })
  }

  private putPartitions(topicId: Uuid, changed: readonly PartitionImage[]): void {
    const topic = this.byId.get(topicId)!
    const partitions = [...topic.partitions]
    for (const one of changed) partitions[one.partition] = one
    this.putTopic({ ...topic, partitions })
  }

  private deleteTopic(topicId: Uuid): void {
    const topic = this.byId.get(topicId)
    assert(topic !== undefined, 'a topic is deleted that does not exist')
    this.byId.delete(topicId)
    this.topicList = undefined
    this.byName?.delete(topic.name)
    for (const { partitionId } of topic.partitions) this.byPartitionId?.delete(partitionId)
    this.deletions.push({ topicId, version: this.newestVersion })
    this.deleted?.add(topicId)
  }

  private forgetTopics(upToVersion: number): void {
    const kept = this.deletions.findIndex(({ version }) => version > upToVersion)
    const forgotten = this.deletions.splice(0, kept < 0 ? this.deletions.length : kept)
    for (const { topicId } of forgotten) this.deleted?.delete(topicId)
  }

  topicByName(name: string): TopicImage | undefined {
    this.byName ??= new Map(this.topics.map((topic) => [topic.name, topic]))
    return this.byName.get(name)
  }

  topicById(topicId: Uuid): TopicImage | undefined {
    return this.byId.get(topicId)
  }

  partitionById(partitionId: number): PartitionPlace | undefined {
    this.byPartitionId ??= new Map(
      this.topics.flatMap((topic) =>
        topic.partitions.map((partition) => [partition.partitionId, { topic, partition }] as const),
      ),
    )
    return this.byPartitionId.get(partitionId)
  }

  brokerById(brokerId: number): BrokerImage | undefined {
    return this.brokers.find((broker) => broker.brokerId === brokerId)
  }

  /**
   * True for a deleted topic that is still on record. False for one that exists, is unknown, or whose record was
   * dropped.
   */
  isDeleted(topicId: Uuid): boolean {
    this.deleted ??= new Set(this.deletions.map((topic) => topic.topicId))
    return this.deleted.has(topicId)
  }
}

export function encodeTopic(topic: TopicImage): EncodedTopic {
  const { topicId, name, configs, partitions, isInternal, wantedFactor, archive, hasQueues } = topic
  const rows = partitions.map((partition): PartitionRow => {
    const { partitionId, leader, leaderEpoch, replicas, isr, setId, move, isLost, assigned, wanted } = partition
    const row = [partitionId, leader, leaderEpoch, replicas, isr] as const
    if ((setId ?? move ?? isLost ?? assigned ?? wanted) === undefined) return row
    return [...row, { setId, move, isLost, assigned, wanted } as PartitionHome]
  })
  return {
    topicId,
    name,
    configs,
    partitions: rows,
    ...markOf(isInternal),
    ...wishOf(wantedFactor),
    ...(archive && { archive }),
    ...(hasQueues && { hasQueues }),
  }
}

/** Ordinary topics omit the field, so that they encode to the same bytes as in earlier releases. */
function markOf(isInternal: boolean | undefined): { isInternal?: true } {
  return isInternal === true ? { isInternal } : {}
}

function wishOf(wantedFactor: number | undefined): { wantedFactor?: number } {
  return wantedFactor === undefined ? {} : { wantedFactor }
}

export function decodeTopic(topic: EncodedTopic): TopicImage {
  const { topicId, name, configs, partitions: rows, isInternal, wantedFactor, archive, hasQueues } = topic
  const partitions = rows.map(([partitionId, leader, leaderEpoch, replicas, isr, home], partition) => ({
    partition,
    partitionId,
    leader,
    leaderEpoch,
    replicas,
    isr,
    ...home,
  }))
  return {
    topicId,
    name,
    configs,
    partitions,
    ...markOf(isInternal),
    ...wishOf(wantedFactor),
    ...(archive && { archive }),
    ...(hasQueues && { hasQueues }),
  }
}

const decoder = new TextDecoder('utf-8', { fatal: true })

function readEncoded(bytes: Uint8Array): EncodedImage {
  let value: Partial<EncodedImage> | null
  try {
    value = JSON.parse(decoder.decode(bytes.slice())) as Partial<EncodedImage> | null
  } catch (cause) {
    throw new StreamBusError('INVALID_REQUEST', `a metadata image of ${bytes.length} bytes is not JSON`, { cause })
  }
  const format = value?.format
  if (typeof format === 'number' && format > imageFormat) {
    throw new StreamBusError(
      'DATA_FORMAT_TOO_NEW',
      `a metadata image has format ${format}; this version reads ${imageFormat}`,
    )
  }
  const isKnown = Number.isInteger(format) && format! >= formatWithoutInternalTopics
  if (!isKnown || !Array.isArray(value?.topics) || !Array.isArray(value.deletedTopics)) {
    throw new StreamBusError('INVALID_REQUEST', `JSON of ${bytes.length} bytes is not a metadata image`)
  }
  const { format: _format, ...content } = value as EncodedImage
  return content as EncodedImage
}
