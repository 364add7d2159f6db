/**
 * The folders of partitions: names, creation, deletion, and which topic id each belongs to.
 * Runs on: recovery (sync worker) and shards, never both at a time for one folder. Touches: data/topics.
 *
 * `NAME-PARTITION` as Kafka names them. See DeletedFolders for what becomes of deleted ones.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import { decodeUtf8 } from '#core/base/bytes/utf8.js'
import type { TopicConfig } from '#core/base/config/topic-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { parsePartitionMetadata } from '#core/storage/log/partition-metadata.js'
import { DeletedFolders, isDeletedFolder } from './deleted-folders.js'
import { type Disk, systemErrorCode } from './disk.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import type { RecoveryPoint } from './recovery-point.js'
import { OpenFiles } from './segmented-log/open-files.js'
import { SegmentedLog } from './segmented-log/segmented-log.js'

export class PartitionFolders {
  readonly root: string
  private readonly disk: Disk
  readonly deleted: DeletedFolders
  private readonly files: OpenFiles

  /** `files` is the pool of open files that the logs share. */
  constructor(disk: Disk, root: string, files = new OpenFiles()) {
    this.disk = disk
    this.files = files
    this.root = root
    this.deleted = new DeletedFolders(disk)
    disk.makeFolder(root)
  }

  /** Whether any partition is here that was not deleted. */
  hasPartitions(): boolean {
    const names = this.disk.list(this.root).filter((name) => !isDeletedFolder(name))
    return names.some((name) => this.disk.exists(`${this.root}/${name}/partition.metadata`))
  }

  pathOf(topicName: string, partition: number): string {
    return `${this.root}/${topicName}-${partition}`
  }

  /**
   * Opens a partition's log, creating it if there is none. Throws SEGMENT_DAMAGED if the recovery point lists records
   * but the log is gone, because an empty log in its place would hide the loss.
   */
  openOrCreate(
    topicId: Uuid,
    topicName: string,
    partition: number,
    config: TopicConfig,
    point: RecoveryPoint | undefined,
  ): SegmentedLog {
    const log = this.logOf(topicId, this.pathOf(topicName, partition), config, point)
    log.shareFiles(this.files)
    return log
  }

  private logOf(topicId: Uuid, folder: string, config: TopicConfig, point: RecoveryPoint | undefined): SegmentedLog {
    if (this.keepIfOwn(folder, topicId, point)) return SegmentedLog.open(this.disk, folder, config, point)
    if (point !== undefined && point.endOffset > point.logStartOffset) {
      throw new StreamBusError(
        'SEGMENT_DAMAGED',
        `${folder} is missing; it held offsets ${point.logStartOffset} to ${point.endOffset - 1}`,
      )
    }
    return SegmentedLog.create(this.disk, folder, topicId, config, point?.logStartOffset ?? 0)
  }

  /** Returns whether the folder is this topic's. A topic deleted just before a crash may still have its name. */
  private keepIfOwn(folder: string, topicId: Uuid, point: RecoveryPoint | undefined): boolean {
    const path = `${folder}/partition.metadata`
    const isRelied = point !== undefined && point.endOffset > point.logStartOffset
    if (isRelied && !this.disk.exists(path)) return false
    const owner = isRelied ? this.ownerOf(path) : this.ownerIfKnown(path)
    if (owner === topicId) return true
    if (owner !== undefined) this.deleted.add(folder, owner)
    // The folder was created just before a crash and never synced, so whatever it holds is in the journal.
    else if (this.disk.exists(folder)) this.disk.removeFolder(folder)
    return false
  }

  private ownerIfKnown(path: string): Uuid | undefined {
    if (!this.disk.exists(path)) return undefined
    try {
      return this.ownerOf(path)
    } catch (error) {
      // A damaged or missing file only means that the owner is unknown. A disk error is rethrown.
      const code = systemErrorCode(error)
      if (!StreamBusError.is(error) || (code !== undefined && code !== 'ENOENT')) throw error
      return undefined
    }
  }

  private ownerOf(path: string): Uuid {
    const file = this.disk.open(path, 'read')
    try {
      const bytes = new Uint8Array(this.disk.size(file))
      this.disk.read(file, bytes, 0)
      return parsePartitionMetadata(decodeUtf8(bytes))
    } finally {
      this.disk.close(file)
    }
  }

  delete(topicId: Uuid, topicName: string, partition: number): void {
    const folder = this.pathOf(topicName, partition)
    if (this.disk.exists(folder)) this.deleted.add(folder, topicId)
  }

  /**
   * Deletes the folders of deleted topics again, where a crash undid the deletion. Topics that the image never knew are
   * left alone, because they may be newer.
   */
  deleteAgain(image: MetadataImage): void {
    for (const [folder, owner] of this.unknownTo(image)) {
      if (owner === undefined) this.removeIfBlank(folder)
      else if (image.isDeleted(owner)) this.deleted.add(folder, owner)
    }
  }

  /** A power cut just after its creation leaves a folder of empty files, which names no topic and holds nothing. */
  private removeIfBlank(folder: string): void {
    const { disk } = this
    if (!disk.exists(`${folder}/partition.metadata`)) return
    const isBlank = (name: string): boolean => name === 'partition.metadata' || disk.sizeOf(`${folder}/${name}`) === 0
    if (disk.list(folder).every(isBlank)) disk.removeFolder(folder)
  }

  /** Returns the folders whose names aren't in the image, each with its owner if that is known. */
  private unknownTo(image: MetadataImage): [folder: string, owner: Uuid | undefined][] {
    const known = new Set(
      image.topics.flatMap(({ name, partitions }) => partitions.map(({ partition }) => `${name}-${partition}`)),
    )
    const found: [string, Uuid | undefined][] = []
    for (const name of this.disk.list(this.root)) {
      if (isDeletedFolder(name) || known.has(name)) continue
      const folder = `${this.root}/${name}`
      found.push([folder, this.ownerIfKnown(`${folder}/partition.metadata`)])
    }
    return found
  }
}
