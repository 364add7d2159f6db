/**
 * Follows the metadata image: opens, creates and deletes the partitions that belong to this shard.
 * Runs on: shard worker. Touches: partition folders, the journal (create and delete entries).
 *
 * Each shard follows at its own pace, so one name can mean a deleted topic to one shard and a new topic to another.
 * A shard therefore opens no partition until all shards have carried out the deletions that it knows of. After that,
 * no other shard uses the folder's name, and a folder of another topic under it is a leftover.
 *
 * Only the first few partitions are opened immediately. The others wait in UnopenedPartitions, and own their folder
 * names just as open ones do.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import type { Uuid } from '#core/base/bytes/uuid.js'
import { writeUint64LE } from '#core/base/bytes/int64.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { type TopicConfig, topicConfigOf } from '#core/base/config/topic-config.js'
import { accessOf } from '#core/cluster/metadata/archive-image.js'
import { replicaRoleOf } from '#core/cluster/placement/replica-role.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { EntryType } from '#core/storage/journal/entry-format.js'
import { shardOf } from '#core/threads/mailbox/control.js'
import type { DeletionProgress } from '#core/threads/mailbox/deletion-progress.js'
import { keyRulesOf } from '#core/storage/log/key-rules.js'
import { ProducerState } from '#core/storage/log/producer-state.js'
import type {
  MetadataImage,
  PartitionImage,
  PartitionPlace,
  TopicImage,
} from '#core/cluster/metadata/metadata-image.js'
import type { Disk } from '../shared/disk.js'
import type { Journal } from '../shared/journal.js'
import { PartitionFolders } from '../shared/partition-folders.js'
import { partitionKey, type RecoveryPoint } from '../shared/recovery-point.js'
import type { OpenFiles } from '../shared/segmented-log/open-files.js'
import type { SegmentedLog } from '../shared/segmented-log/segmented-log.js'
import { beginCounting, oldGapsOf } from './counts/record-counter.js'
import { Partition } from './partition.js'
import type { Shard } from './shard.js'

export interface PlacementOptions {
  readonly disk: Disk
  readonly topicsFolder: string
  readonly files: OpenFiles
  readonly shard: number
  readonly shardCount: number
  readonly deletions: DeletionProgress
  /** The points that recovery left, keyed by partitionKey. */
  readonly recoveryPoints: Map<string, RecoveryPoint>
  /** How many partitions are opened before the shard starts. Later changes open at most this many at once. */
  readonly maxOpenedAtOnce: number
}

/** How many partitions are created or deleted between two turns of the shard. Each takes up to a millisecond. */
const changesAtOnce = 32
const freedAtOnce = 4
const rememberedConfigs = 1000

export class Placement {
  private readonly options: PlacementOptions
  private readonly folders: PartitionFolders
  private readonly configs = new Map<string, TopicConfig>()
  /** The version of the last image that may have deleted a topic, on any shard. */
  private deletionVersion = 0
  /** Topics whose changes this shard hasn't fully applied yet. */
  private readonly changed = new Set<Uuid>()
  /** The newest image, first set by `start`. */
  private image!: MetadataImage
  /** True when the open and unopened partitions are exactly those that the image assigns to this shard. */
  private isFollowed = false
  /** What the region allows, for a topic without a state of its own. */
  private access = 'open'
  /** The version of the last image that moved a partition from this shard to other brokers. */
  givenUpVersion = 0

  constructor(options: PlacementOptions) {
    this.options = options
    this.folders = new PartitionFolders(options.disk, options.topicsFolder, options.files)
  }

  /**
   * Opens everything that the image assigns to this shard, and creates what is missing. All shards start with the same
   * image.
   */
  start(image: MetadataImage, shard: Shard): void {
    this.image = image
    this.access = accessOf(image, {})
    shard.gate.nextProducerId = image.nextProducerId
    shard.coordinators.follow(image)
    shard.gate.isInCluster = shard.sets !== undefined
    shard.sets?.beginImage(image)
    this.options.deletions.note(this.options.shard, image.version)
    this.openAll(this.reconfigureAll(image.topics, shard), shard, this.options.maxOpenedAtOnce)
    this.isFollowed = true
    this.endImageIfOpen(shard)
    this.folders.deleted.takeShare(this.folders.root, this.options.shard, this.options.shardCount)
  }

  /**
   * Deletes what is gone, then opens what is new and applies changed configurations. Covers the changed topics and
   * those left over from earlier calls, or all topics if the changes are unknown.
   *
   * Returns false if there is more to delete than fits between two turns, or if a new partition must wait for another
   * shard's deletions; call it again soon. A disk error takes the shard offline, and the work is retried at the next
   * change.
   */
  apply(image: MetadataImage, shard: Shard, changedTopics?: readonly Uuid[]): boolean {
    this.image = image
    this.isFollowed = false
    const mayHaveDeleted = changedTopics?.some((topicId) => image.topicById(topicId) === undefined) ?? true
    if (mayHaveDeleted) this.deletionVersion = image.version
    for (const topicId of changedTopics ?? allTopics(image, shard)) this.changed.add(topicId)
    try {
      return this.follow(image, shard)
    } catch (error) {
      shard.takeOffline(error)
      return true
    }
  }

  private follow(image: MetadataImage, shard: Shard): boolean {
    shard.gate.nextProducerId = image.nextProducerId
    shard.coordinators.follow(image)
    const access = accessOf(image, {})
    const isAllChanged = shard.sets?.beginImage(image) === true || access !== this.access
    if (isAllChanged) for (const { topicId } of image.topics) this.changed.add(topicId)
    this.access = access
    const topics = Array.from(this.changed).flatMap((topicId) => image.topicById(topicId) ?? [])
    const mayHaveLost = topics.length < this.changed.size || (shard.sets !== undefined && topics.length > 0)
    const left = mayHaveLost ? this.deleteGone(shard) : changesAtOnce
    if (left < 0) return false
    const { deletions } = this.options
    deletions.note(this.options.shard, image.version)
    const missing = this.reconfigureAll(topics, shard)
    if (missing.length > 0 && !deletions.haveAllReached(this.deletionVersion)) return false
    this.openAll(missing, shard, Math.min(left, this.options.maxOpenedAtOnce))
    if (this.changed.size > 0) shard.coordinators.topicsChanged()
    this.changed.clear()
    this.isFollowed = true
    this.endImageIfOpen(shard)
    return true
  }

  private endImageIfOpen({ sets, unopened }: Shard): void {
    if (this.isFollowed && unopened.size === 0) sets?.endImage(this.image)
  }

  /** Returns how many more changes fit before the next turn, or -1 if there is more to delete. */
  private deleteGone(shard: Shard): number {
    let left = changesAtOnce
    for (const partitionId of heldIds(shard)) {
      const place = this.image.partitionById(partitionId)
      if (place !== undefined && holds(shard, place.topic, place.partition)) continue
      if (left-- === 0) return -1
      // Open it first, so that its folder is deleted like any other, with an entry in the journal.
      shard.unopened.open(partitionId)
      const partition = shard.partitions.get(partitionId)
      if (partition !== undefined) this.delete(shard, this.image, partition)
    }
    return left
  }

  /** Reconfigures the open partitions. Returns the partitions that the shard should have but doesn't know yet. */
  private reconfigureAll(topics: readonly TopicImage[], shard: Shard): PartitionPlace[] {
    const missing: PartitionPlace[] = []
    for (const topic of topics) {
      const config = this.configOf(topic)
      for (const row of topic.partitions) {
        const { partitionId } = row
        if (shardOf(partitionId, this.options.shardCount) !== this.options.shard) continue
        const known = shard.partitions.get(partitionId)
        known?.replica.setArchiveStart(topic.archive?.starts?.[row.partition] ?? -1)
        if (known !== undefined) this.reconfigure(shard, known, { topic, partition: row }, config)
        else if (!shard.unopened.has(partitionId) && holds(shard, topic, row)) missing.push({ topic, partition: row })
      }
    }
    return missing
  }

  /**
   * Opens `most` partitions at once, and the others later. Coordinators' partitions never wait, because they have
   * deadlines.
   */
  private openAll(places: readonly PartitionPlace[], shard: Shard, most: number): void {
    for (const [index, place] of places.entries()) {
      if (index < most || place.topic.isInternal === true) this.open(shard, place)
      else this.openLater(shard, place)
    }
  }

  private openLater(shard: Shard, place: PartitionPlace): void {
    const { partitionId, setId } = place.partition
    const endOffset = this.pointOf(place)?.endOffset ?? 0
    const open = (): void => {
      try {
        // It may have been altered meanwhile, or deleted.
        this.open(shard, this.image.partitionById(partitionId) ?? place)
        this.endImageIfOpen(shard)
      } catch (error) {
        shard.takeOffline(error)
      }
    }
    shard.unopened.add(partitionId, { topicId: place.topic.topicId, setId, endOffset, open })
  }

  private pointOf({ topic, partition }: PartitionPlace): RecoveryPoint | undefined {
    return this.options.recoveryPoints.get(partitionKey(topic.topicId, partition.partition))
  }

  /** Returns the same object for equal entries, because thousands of topics use the defaults. */
  private configOf(topic: TopicImage): TopicConfig {
    const { configs } = topic
    const access = accessOf(this.image, topic)
    const key = access + JSON.stringify(configs)
    let config = this.configs.get(key)
    if (config === undefined) {
      if (this.configs.size === rememberedConfigs) this.configs.clear()
      this.configs.set(key, (config = topicConfigOf(configs, access)))
    }
    return config
  }

  private open(shard: Shard, place: PartitionPlace): void {
    const { topic, partition: row } = place
    const config = this.configOf(topic)
    const ids = { partition: row.partition, partitionId: row.partitionId, leaderEpoch: row.leaderEpoch }
    const log = this.folders.openOrCreate(topic.topicId, topic.name, ids.partition, config, this.pointOf(place))
    // Some records may exist only in the page cache. Recovery left them alone, because they aren't in any journal.
    const { isUnproven, isNew } = log
    if (isUnproven && config.flush === 'commit') shard.log('info', verifiedText(log))
    log.writeAgain()
    log.deleteStaleRuns()
    log.maxProducers = shard.gate.producerLimits.perPartition
    const ring = ringOf(shard, row, config)
    const { topicId, name: topicName, isInternal = false } = topic
    const identity = { ...ids, topicId, topicName, isInternal }
    const producers = new ProducerState().copyFrom(log.producers)
    const firstRing = isUnproven && row.setId === undefined ? shard.volatileRing : ring
    const keyRules = keyRulesOf(topic, row.partition)
    const partition = new Partition({ identity, config, keyRules, log, producers, ring: firstRing }, shard)
    beginCounting(partition, shard.rewrites, oldGapsOf(this.image, topic))
    partition.replica.setArchiveStart(topic.archive?.starts?.[row.partition] ?? -1)
    shard.sets?.place(partition)
    shard.partitions.set(ids.partitionId, partition)
    shard.board.note(partition)
    shard.gate.producerLimits.opened(partition)
    shard.settler.adopt(partition, isUnproven)
    shard.coordinators.opened(partition, topic)
    // The topic was altered just before the last run ended. Nothing may be acknowledged as synced on top of unsynced
    // records.
    if (ring !== partition.ring) shard.settler.switchRing(partition, ring)
    if (!isNew) return
    shard.settler.touchFolder(this.folders.root)
    shard.commit.queueMetadataEntry(
      partition,
      EntryType.create,
      createPayload(this.image.version, ids.partitionId, topic.name),
    )
  }

  private reconfigure(shard: Shard, partition: Partition, place: PartitionPlace, config: TopicConfig): void {
    const { topic, partition: row } = place
    partition.configure(config, keyRulesOf(topic, row.partition))
    const ring = ringOf(shard, row, config)
    if (ring !== partition.ring || partition.isSwitching) shard.settler.switchRing(partition, ring)
  }

  private delete(shard: Shard, image: MetadataImage, partition: Partition): void {
    const { topicId, topicName, partition: number, partitionId } = partition.identity
    const isElsewhere = image.topicById(topicId) !== undefined
    if (isElsewhere) {
      this.givenUpVersion = image.version
      this.options.recoveryPoints.delete(partitionKey(topicId, number))
      shard.settler.giveUp(partitionId)
    }
    partition.reads.close(errorTable[isElsewhere ? 'NOT_LEADER_OR_FOLLOWER' : 'UNKNOWN_TOPIC_ID'].code)
    shard.coordinators.closed(partition)
    shard.streams.closeForGood(partition)
    shard.sets?.remove(partition)
    shard.partitions.delete(partitionId)
    shard.commit.queueMetadataEntry(partition, EntryType.delete, versionPayload(image.version))
    partition.log.movedAway()
    shard.settler.touchFolder(this.folders.root)
    try {
      shard.settler.delete(partition, () => partition.log.close())
      // Don't wait for the sync thread to finish with the files, because a recreated topic may need the name before
      // then.
      this.folders.delete(topicId, topicName, number)
      // A client that keeps creating and deleting topics must not fill the disk with their leftovers.
      if (this.folders.deleted.count > fixedLimits.deletedFolders) this.freeDeleted()
    } catch (error) {
      // The other deletions go on, because other shards wait for them.
      shard.takeOffline(error)
    }
  }

  /** Frees the space of deleted partitions, a few at a time. Returns false if more remain. */
  freeDeleted(): boolean {
    this.folders.deleted.free(freedAtOnce)
    return !this.hasDeletedFolders
  }

  get hasDeletedFolders(): boolean {
    return this.folders.deleted.count > 0
  }
}

function verifiedText({ folder, recovery: { verifiedBytes, tornBytes } }: SegmentedLog): string {
  return `${folder}: verified ${verifiedBytes} bytes that no journal holds, and cut off ${tornBytes} torn bytes`
}

function holds({ sets }: Shard, topic: TopicImage, partition: PartitionImage): boolean {
  return sets === undefined || replicaRoleOf(sets.image, { topic, partition }, sets.holder) !== 'none'
}

/**
 * Records that other brokers copy are always synced, because a power cut must not lose what those brokers already have.
 */
function ringOf(shard: Shard, { setId, move }: PartitionImage, config: TopicConfig): Journal {
  return setId === undefined && move === undefined ? shard.ringFor(config) : shard.journal
}

function* heldIds({ partitions, unopened }: Shard): Iterable<number> {
  yield* partitions.keys()
  yield* unopened.ids()
}

/** Returns the image's topics, and the topics that have partitions here. */
function allTopics(image: MetadataImage, shard: Shard): Uuid[] {
  const open = Array.from(shard.partitions.values(), ({ identity }) => identity.topicId)
  const unopened = Array.from(shard.unopened.values(), ({ topicId }) => topicId)
  return [...open, ...unopened, ...image.topics.map(({ topicId }) => topicId)]
}

function versionPayload(version: number): Uint8Array {
  const bytes = new Uint8Array(8)
  writeUint64LE(new DataView(bytes.buffer), 0, version)
  return bytes
}

function createPayload(version: number, partitionId: number, name: string): Uint8Array {
  const text = encodeUtf8(name)
  const bytes = new Uint8Array(12 + text.length)
  const view = new DataView(bytes.buffer)
  writeUint64LE(view, 0, version)
  view.setUint32(8, partitionId, true)
  bytes.set(text, 12)
  return bytes
}
