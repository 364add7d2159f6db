/**
 * Recovery: replays every journal of the data folder into segments, syncs them, marks the journals empty.
 * Runs on: sync worker, or the first shard's where every journal was closed cleanly; before any shard starts.
 * Touches: journals, segments, recovery points.
 *
 * It may be killed at any point and started again: journals are emptied last, and replay skips what is there already.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import { readUint64LE } from '#core/base/bytes/int64.js'
import { decodeUtf8, encodeUtf8 } from '#core/base/bytes/utf8.js'
import { type Holder, replicaRoleOf } from '#core/cluster/placement/replica-role.js'
import { journalShapeOf } from '#core/base/config/batch-limits.js'
import { type TopicConfig, topicConfigOf } from '#core/base/config/topic-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { walkChain } from '#core/storage/journal/chain.js'
import type { Crc32c, RunId } from '#core/storage/journal/commit-format.js'
import { EntryType, type JournalEntry, readEntries } from '#core/storage/journal/entry-format.js'
import type { ReplayCase } from '#core/storage/journal/replay-table.js'
import { decideReplay, endOffsetOf } from '#core/storage/journal/replay-table.js'
import type { RecoveryReport, WorkerSettings } from '#core/threads/mailbox/control.js'
import { MetadataImage, type TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { SetPoint } from '#core/cluster/replica-set/set-point.js'
import type { Disk } from './disk.js'
import { chainSourceOf, createJournalFile, emptyJournal, folderOf, loadSuperblock } from './journal-file.js'
import { PartitionFolders } from './partition-folders.js'
import { OpenFiles, type SyncMany } from './segmented-log/open-files.js'
import { publishFile } from './publish-file.js'
import { decodeRecoveryPoints, encodeRecoveryPoints, partitionKey, type RecoveryPoint } from './recovery-point.js'
import type { SegmentedLog } from './segmented-log/segmented-log.js'
import { SetRecovery } from './set-recovery.js'

export const recoveryPointFile = 'recovery-point'
/** Holds the number of journals, if there are several. Without it, a missing last journal would go unnoticed. */
const journalCountFile = 'journal-count'

interface Replayed {
  readonly log: SegmentedLog
  readonly topicId: Uuid
  readonly partition: number
  readonly folder: string
}

/** Throws JOURNAL_DAMAGED, SEGMENT_DAMAGED or DATA_FORMAT_TOO_NEW, in which case no shard may start. */
export function recoverDataFolder(
  disk: Disk,
  settings: WorkerSettings,
  image: SharedArrayBuffer,
  crc: Crc32c,
  syncMany: SyncMany = () => false,
): RecoveryReport {
  return new Recovery(disk, settings, MetadataImage.parse(new Uint8Array(image)), crc, syncMany).run()
}

/**
 * Whether every journal was closed cleanly, so that recovery is short and needs no thread of its own. Returns false if
 * a journal can't be read, and leaves it to recovery to report the error.
 */
export function isClosedCleanly(disk: Disk, settings: WorkerSettings, crc: Crc32c): boolean {
  const journals = `${settings.dataFolder}/journals`
  try {
    return journalNames(disk, journals).every((name) => {
      const path = `${journals}/${name}`
      const file = disk.open(path, 'read')
      try {
        return loadSuperblock(disk, file, path, identityOf(settings), crc).clean
      } finally {
        disk.close(file)
      }
    })
  } catch (error) {
    if (StreamBusError.is(error)) return false
    throw error
  }
}

/** The run id of a journal that no run has used. */
const noRunYet: RunId = '0'.repeat(16)

function journalNames(disk: Disk, journals: string): string[] {
  return disk.list(journals).filter((name) => /^shard-\d+\.journal$/.test(name))
}

function shardOfName(name: string): number {
  return Number(/\d+/.exec(name)![0])
}

function identityOf(settings: WorkerSettings): { clusterId: Uuid; brokerId: number } {
  return { clusterId: settings.clusterId, brokerId: settings.config.brokerId }
}

class Recovery {
  private readonly disk: Disk
  private readonly settings: WorkerSettings
  private readonly image: MetadataImage
  private readonly holder: Holder
  private readonly crc: Crc32c
  private readonly syncMany: SyncMany
  private readonly journals: string
  private readonly folders: PartitionFolders
  private readonly points = new Map<string, RecoveryPoint>()
  private readonly sets: SetRecovery
  private readonly open = new Map<string, Replayed>()
  private readonly configs = new Map<TopicImage, TopicConfig>()
  /** By partition: the offset after the last record that a journal holds. */
  private readonly journalEnds = new Map<string, number>()
  /** Partitions whose segments hold records that are newer than the journal. */
  private readonly newer = new Set<string>()
  private readonly report = {
    journals: 0,
    commits: 0,
    entries: 0,
    appendedBytes: 0,
    tornTails: 0,
    newer: 0,
    durationMs: 0,
  }

  constructor(disk: Disk, settings: WorkerSettings, image: MetadataImage, crc: Crc32c, syncMany: SyncMany) {
    this.syncMany = syncMany
    this.disk = disk
    this.settings = settings
    this.image = image
    this.crc = crc
    this.journals = `${settings.dataFolder}/journals`
    const files = new OpenFiles(settings.maxOpenFiles, syncMany)
    this.folders = new PartitionFolders(disk, `${settings.dataFolder}/topics`, files)
    this.holder = { brokerId: settings.config.brokerId, storageId: settings.storageId ?? '' }
    this.sets = new SetRecovery((partitionId) => this.logById(partitionId), image, this.holder)
  }

  run(): RecoveryReport {
    const started = performance.now()
    this.disk.makeFolder(this.journals)
    this.loadPoints()
    const names = journalNames(this.disk, this.journals)
    this.refuseMissingJournals(names)
    const ended: (() => void)[] = []
    for (const name of names) this.noteEnds(`${this.journals}/${name}`)
    for (const name of names) ended.push(this.replayJournal(`${this.journals}/${name}`))
    const sets = this.sets.finish()
    this.settle()
    this.folders.deleteAgain(this.image)
    this.deleteGivenUp()
    this.syncNames()
    this.writePoints(sets)
    for (const end of ended) end()
    this.createJournals(names)
    this.writeJournalCount()
    this.removeForeignJournals(names)
    return { ...this.report, newer: this.newer.size, durationMs: performance.now() - started }
  }

  /**
   * A missing journal would look like an empty one, and its acknowledged records would be lost silently. A journal
   * counts as missing if it is below the count that the last start wrote, if there are partitions but no journal at
   * all, or if it is below one that wasn't closed cleanly. The journals of removed shards are deleted only when empty,
   * starting with the first.
   */
  private refuseMissingJournals(names: readonly string[]): void {
    const present = new Set(names.map(shardOfName))
    const used = names.filter((name) => !this.isEmptied(`${this.journals}/${name}`)).map(shardOfName)
    const first = names.length === 0 && this.folders.hasPartitions() ? 0 : -1
    const last = this.readJournalCount() - 1
    for (let shard = 0; shard <= Math.max(first, last, ...used); shard++) {
      const path = `${this.journals}/shard-${shard}.journal`
      if (present.has(shard)) continue
      // A replica that has lost what it acknowledged must not vote again.
      if (this.image.cluster !== undefined) throw new StreamBusError('JOURNAL_DAMAGED', `${path} is missing`)
      const lost = `${path}.lost`
      if (!this.disk.exists(lost)) {
        // This goes into the message, because remedies aren't passed between threads.
        const how = `restore it from a copy or, accepting that loss, make an empty file ${lost}`
        const what = `${path} is missing, and with it what it held and no segment yet`
        throw new StreamBusError('JOURNAL_DAMAGED', `${what}: ${how}`)
      }
      this.disk.rename(lost, `${path}.given-up`)
      this.disk.syncFolder(this.journals)
    }
  }

  /** Returns 0 if the count is unknown. */
  private readJournalCount(): number {
    const path = `${this.journals}/${journalCountFile}`
    if (!this.disk.exists(path)) return 0
    const text = decodeUtf8(this.readWhole(path))
    if (/^[1-9]\d{0,4}\n$/.test(text)) return Number(text)
    const shown = JSON.stringify(text.slice(0, 20))
    const how = 'restore it from a copy, or remove it when all journals are there'
    throw new StreamBusError('JOURNAL_DAMAGED', `${path} holds ${shown}; expected the number of journals: ${how}`)
  }

  private isEmptied(path: string): boolean {
    const file = this.disk.open(path, 'read')
    try {
      return loadSuperblock(this.disk, file, path, identityOf(this.settings), this.crc).clean
    } finally {
      this.disk.close(file)
    }
  }

  private loadPoints(): void {
    const names = this.disk.list(this.journals)
    const ofShards = names.filter((name) => /^shard-\d+\.recovery-point$/.test(name))
    const read = (name: string) => {
      const path = `${this.journals}/${name}`
      return decodeRecoveryPoints(this.readWhole(path), path, this.crc)
    }
    const files = ofShards.map(read)
    if (names.includes(recoveryPointFile)) {
      const { partitions, sets } = read(recoveryPointFile)
      const givenUp = new Set(files.flatMap((file) => file.givenUp ?? []))
      const isValid = ({ topicId, partition }: RecoveryPoint): boolean =>
        !givenUp.has(this.image.topicById(topicId)?.partitions[partition]?.partitionId ?? -1)
      files.unshift({ partitions: partitions.filter(isValid), sets })
    }
    for (const { partitions, sets } of files) {
      for (const point of partitions) this.mergePoint(point)
      for (const point of sets) this.sets.addPoint(point)
    }
  }

  /**
   * True if other brokers hold the partition. The remains of a partition that counts as lost are kept, because they may
   * be all there is.
   */
  private isElsewhere(topic: TopicImage, number: number): boolean {
    const partition = topic.partitions[number]
    if (partition === undefined || (partition.isLost === true && partition.leader === this.holder.brokerId))
      return false
    return replicaRoleOf(this.image, { topic, partition }, this.holder) === 'none'
  }

  private deleteGivenUp(): void {
    if (this.image.cluster === undefined) return
    for (const topic of this.image.topics) {
      for (const { partition } of topic.partitions) {
        if (!this.isElsewhere(topic, partition)) continue
        this.points.delete(partitionKey(topic.topicId, partition))
        this.folders.delete(topic.topicId, topic.name, partition)
      }
    }
    this.disk.syncFolder(this.folders.root)
  }

  /** A partition that changed shards has points in two files. The one that is further ahead is the later one. */
  private mergePoint(point: RecoveryPoint): void {
    const key = partitionKey(point.topicId, point.partition)
    const known = this.points.get(key)
    if (known === undefined || known.endOffset <= point.endOffset) {
      const logStartOffset = Math.max(point.logStartOffset, known?.logStartOffset ?? 0)
      this.points.set(key, { ...point, logStartOffset })
    }
  }

  private readWhole(path: string): Uint8Array {
    const file = this.disk.open(path, 'read')
    try {
      const bytes = new Uint8Array(this.disk.size(file))
      return bytes.subarray(0, this.disk.read(file, bytes, 0))
    } finally {
      this.disk.close(file)
    }
  }

  /** Replay must know how far the journals go before it cuts a segment. */
  private noteEnds(path: string): void {
    const file = this.disk.open(path, 'read')
    try {
      const superblock = loadSuperblock(this.disk, file, path, identityOf(this.settings), this.crc)
      if (superblock.clean) return
      walkChain(superblock, chainSourceOf(this.disk, file, path, this.crc), ({ header, body }) => {
        readEntries(body, header.entryCount, ({ type, topicId, partition, payload }) => {
          if (type === EntryType.append) this.journalEnds.set(partitionKey(topicId, partition), endOffsetOf(payload))
        })
      })
    } finally {
      this.disk.close(file)
    }
  }

  /**
   * Replays one journal. Returns a function that marks it empty, to be called once everything is synced. The journal
   * isn't written before then, because a write could tear acknowledged data. The page cache may hold a last commit that
   * never reached the disk, but its records are synced in segments before anybody sees them.
   */
  private replayJournal(path: string): () => void {
    const file = this.disk.open(path, 'read')
    try {
      const superblock = loadSuperblock(this.disk, file, path, identityOf(this.settings), this.crc)
      const source = chainSourceOf(this.disk, file, path, this.crc)
      const end = walkChain(superblock, source, ({ header, body }) => {
        readEntries(body, header.entryCount, (entry) => this.replay(entry, path))
      })
      this.report.journals++
      this.report.commits += end.commitCount
      if (end.torn) this.report.tornTails++
      return () => {
        if (!superblock.clean) {
          emptyJournal(this.disk, path, superblock, { position: end.position, number: end.nextNumber }, this.crc)
        }
      }
    } finally {
      this.disk.close(file)
    }
  }

  private replay(entry: JournalEntry, path: string): void {
    this.report.entries++
    switch (entry.type) {
      case EntryType.append:
        return this.replayAppend(entry, path)
      case EntryType.logStart:
        return this.replayLogStart(entry)
      case EntryType.set:
        return this.sets.replay(entry.payload)
      case EntryType.create:
      case EntryType.delete:
        // The image decides what exists. It is at least as new as any entry, because main waits for it.
        return
      default:
        throw new StreamBusError(
          'DATA_FORMAT_TOO_NEW',
          `${path} holds an entry of type ${entry.type}, which this version does not know`,
        )
    }
  }

  private replayAppend(entry: JournalEntry, path: string): void {
    const target = this.logOf(entry.topicId, entry.partition)
    if (target === undefined) return
    const { log } = target
    const key = partitionKey(entry.topicId, entry.partition)
    const journalEnd = this.journalEnds.get(key)!
    if (log.endOffset > journalEnd) this.newer.add(key)
    const which: ReplayCase = decideReplay(
      entry.payload,
      log.endOffset,
      journalEnd,
      this.points.get(key)?.endOffset ?? 0,
      (offset, length) => log.readBatch(offset, length),
    )
    switch (which) {
      case 'append':
        log.append([entry.payload.slice()])
        this.report.appendedBytes += entry.payload.length
        return
      case 'skip':
        return
      case 'rewrite':
        log.truncateTo(Number(new DataView(entry.payload.buffer, entry.payload.byteOffset).getBigInt64(0)))
        log.append([entry.payload.slice()])
        return
      case 'gap':
      case 'conflict':
        throw new StreamBusError(
          'SEGMENT_DAMAGED',
          `${target.folder} ends at offset ${log.endOffset}, which does not fit ${path}: ${which}. ` +
            'Restore the whole data folder from one copy, made while the broker was stopped',
        )
    }
  }

  private replayLogStart(entry: JournalEntry): void {
    const { payload } = entry
    const target = this.logOf(entry.topicId, entry.partition)
    const offset = readUint64LE(new DataView(payload.buffer, payload.byteOffset, payload.byteLength), 0)
    if (target === undefined || offset <= target.log.logStartOffset) return
    // Records of a topic without synced writes may be gone even though the entry that deletes them is here. Their files
    // are deleted at the next open, once the recovery point shows that they aren't needed.
    target.log.moveStartTo(Math.min(offset, target.log.endOffset))
  }

  private logById(partitionId: number): SegmentedLog | undefined {
    const place = this.image.partitionById(partitionId)
    return place && this.logOf(place.topic.topicId, place.partition.partition)?.log
  }

  /**
   * Returns the partition's log, opening it only once. Returns undefined if the image says that it was deleted or is
   * elsewhere.
   */
  private logOf(topicId: Uuid, partition: number): Replayed | undefined {
    const key = partitionKey(topicId, partition)
    const known = this.open.get(key)
    if (known !== undefined) return known
    const topic = this.image.topicById(topicId)
    if (topic === undefined) {
      if (this.image.isDeleted(topicId)) return undefined
      throw new StreamBusError(
        'JOURNAL_DAMAGED',
        `${this.journals} holds records of topic ${topicId}, which data/metadata does not know`,
        { remedy: 'Restore data/metadata from the same moment as the journals.' },
      )
    }
    if (this.isElsewhere(topic, partition)) return undefined
    const folder = this.folders.pathOf(topic.name, partition)
    const config = this.configs.get(topic) ?? topicConfigOf(topic.configs)
    this.configs.set(topic, config)
    const point = this.points.get(key)
    const log = this.folders.openOrCreate(topicId, topic.name, partition, config, point)
    const replayed = { log, topicId, partition, folder }
    this.open.set(key, replayed)
    return replayed
  }

  /** Recovery doesn't trust the page cache, so it syncs every segment in which it accepted bytes. */
  private settle(): void {
    // Below the journal's entries there may be records from a time when the topic didn't ask for synced writes.
    for (const { log } of this.open.values()) log.writeAgain()
    this.syncLogs()
    for (const { log, topicId, partition } of this.open.values()) {
      this.points.set(partitionKey(topicId, partition), {
        topicId,
        partition,
        logStartOffset: log.logStartOffset,
        endOffset: log.endOffset,
        position: log.endPosition,
      })
      log.close()
    }
  }

  /**
   * Also syncs renames that an earlier run left unsynced. Once a deleted topic is forgotten, a folder that reappeared
   * under its name would have no known owner.
   */
  private syncNames(): void {
    if (this.open.size > 0 || this.image.deletedTopics.length > 0) this.disk.syncFolder(this.folders.root)
  }

  /**
   * Syncs in bulk, because a thousand files in a row take longer than everything else here. Finishing a sync may create
   * new work.
   */
  private syncLogs(): void {
    const take = () => [...this.open.values()].flatMap(({ log }) => log.takeSyncWork().map((work) => ({ log, work })))
    for (let taken = take(); taken.length > 0; taken = take()) {
      const areSynced = this.syncMany(taken.map(({ work }) => work.path))
      for (const { log, work } of taken) {
        if (areSynced) log.synced(work)
        else log.syncHere(work)
      }
    }
  }

  /** Writes one file for all shards, which supersedes their own files. */
  private writePoints(sets: readonly SetPoint[]): void {
    const known = [...this.points.values()].filter((point) => this.image.topicById(point.topicId) !== undefined)
    const path = `${this.journals}/${recoveryPointFile}`
    const superseded = this.disk.list(this.journals).filter((name) => /^shard-\d+\.recovery-point/.test(name))
    // A new folder needs no file, because a missing file means the same as one without points.
    if (known.length + sets.length === 0 && superseded.length === 0 && !this.disk.exists(path)) return
    const file = this.disk.open(`${path}.new`, 'create')
    try {
      this.disk.truncate(file, 0)
      this.disk.write(file, encodeRecoveryPoints({ partitions: known, sets }, this.crc), 0)
    } finally {
      this.disk.close(file)
    }
    publishFile(this.disk, path)
    for (const name of superseded) this.disk.remove(`${this.journals}/${name}`)
    if (superseded.length > 0) this.disk.syncFolder(folderOf(path))
  }

  /**
   * Creates the journals in order, each synced before the next, and before any shard creates a partition. So an
   * interrupted start leaves nothing that looks like a missing journal.
   */
  private createJournals(names: readonly string[]): void {
    const { shards } = this.settings.config
    for (let shard = 0; shard < shards; shard++) {
      const name = `shard-${shard}.journal`
      if (names.includes(name)) continue
      const identity = { ...identityOf(this.settings), journal: shard }
      const bytes = journalShapeOf(this.settings.config, 'journalMemoryBytes', shards).capacityBytes
      createJournalFile(this.disk, `${this.journals}/${name}`, identity, bytes, noRunYet, this.crc)
    }
  }

  /** Call it after the new journals are created, and before the surplus ones are removed. */
  private writeJournalCount(): void {
    const { shards } = this.settings.config
    const path = `${this.journals}/${journalCountFile}`
    const known = this.readJournalCount()
    if (known === shards || (known === 0 && shards === 1)) return
    const file = this.disk.open(`${path}.new`, 'create')
    try {
      this.disk.truncate(file, 0)
      this.disk.write(file, encodeUtf8(`${shards}\n`), 0)
    } finally {
      this.disk.close(file)
    }
    publishFile(this.disk, path)
  }

  /** Removes the journals of shards that don't exist any more. They are empty at this point. */
  private removeForeignJournals(names: readonly string[]): void {
    const { shards } = this.settings.config
    for (const name of names) {
      if (shardOfName(name) < shards) continue
      this.disk.remove(`${this.journals}/${name}`)
      this.disk.syncFolder(this.journals)
    }
  }
}
