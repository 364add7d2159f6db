/**
 * Converts a data folder for use in a cluster, changing broker.meta and the metadata log in a crash-safe order.
 * Runs on: the metadata worker. Touches: broker.meta, data/metadata.
 *
 *   founding:  a log of its own -> the cluster's format -> the first snapshot -> the raft id
 *   joining:   the cluster's format, its id and the raft id -> an empty log, which the leader fills
 */
import { randomBytes } from 'node:crypto'
import type { Uuid } from '#core/base/bytes/uuid.js'
import { type BrokerMeta, clusterDataFormat } from '#core/base/config/broker-meta.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { crc32cOf } from '#core/storage/log/crc32c.js'
import type { Registration } from '#core/cluster/metadata/broker-commands.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import type { RestoredRaft } from '#core/cluster/metadata/metadata-node.js'
import type { HardState, RaftSnapshot } from '#core/cluster/metadata/raft/raft-types.js'
import { foundingSnapshot, lastEntryOf, survivorSnapshot } from '#core/cluster/quorum/first-snapshot.js'
import type { FolderFacts, MetadataRecovery } from '#core/cluster/quorum/quorum-control.js'
import { holdsTopics, readMeta, replaceMeta } from '../shared/data-folder.js'
import type { Disk } from '../shared/disk.js'
import { MetadataLog, type OpenedMetadataLog, raftJournalName } from './metadata-log.js'

export class ClusterFolder {
  readonly runId = randomBytes(8).toString('hex')
  /** Undefined while the folder is empty. */
  opened: OpenedMetadataLog | undefined
  private readonly disk: Disk
  private readonly path: string
  private meta: BrokerMeta

  /** The folder must be open, and so locked. */
  constructor(disk: Disk, path: string) {
    this.disk = disk
    this.path = path
    this.meta = readMeta(disk, path)!
    if (this.meta.storageId === undefined) this.save({ storageId: randomBytes(8).toString('hex') })
    const isUsed = disk.exists(`${path}/metadata/${raftJournalName}`) || holdsTopics(disk, path)
    if (!isUsed && this.meta.raftId === undefined) return
    this.openLog()
    this.adoptRaftId()
  }

  get facts(): FolderFacts {
    const { clusterId, storageId = '', raftId = 0, generation = 0 } = this.meta
    return { state: this.state, clusterId, storageId, raftId, generation }
  }

  found(founders: readonly Registration[], slotCount: number): void {
    const { restored } = this.opened ?? this.openLog()
    this.save({ format: clusterDataFormat })
    this.beginAt(foundingSnapshot(restored, this.meta.brokerId, founders, slotCount))
    this.adoptRaftId()
  }

  join(clusterId: Uuid, raftId: number): void {
    this.save({ format: clusterDataFormat, clusterId, raftId })
    this.openLog()
  }

  nextGeneration(): void {
    this.save({ generation: this.facts.generation + 1 })
  }

  /** Makes this broker the only voter. */
  recover({ lost, isDryRun }: { readonly lost: readonly number[]; readonly isDryRun: boolean }): MetadataRecovery {
    if (this.state !== 'member') {
      throw new StreamBusError('DATA_FOLDER_UNUSABLE', `${this.path} holds no metadata of a cluster`, {
        remedy: 'Name the data folder of a broker that survived.',
      })
    }
    const { restored } = this.opened!
    const snapshot = survivorSnapshot(restored, this.facts.raftId, lost)
    if (!isDryRun) this.beginAt(snapshot)
    const { brokers, topics } = MetadataImage.parse(snapshot.data)
    const survivors = brokers.filter(({ raftId }) => raftId !== 0).map(({ brokerId }) => brokerId)
    return { ...lastEntryOf(restored), survivors, topicCount: topics.filter((one) => one.isInternal !== true).length }
  }

  private get state(): FolderFacts['state'] {
    if (this.opened === undefined) return 'empty'
    if (this.meta.raftId === undefined) return 'alone'
    return this.opened.log.snapshotIndex === 0 ? 'joining' : 'member'
  }

  private openLog(): OpenedMetadataLog {
    const { disk, path, runId } = this
    const { clusterId, brokerId, raftId, generation } = this.meta
    const mustExist = generation !== undefined || holdsTopics(disk, path)
    const voters = raftId === undefined ? [brokerId] : []
    const folder = `${path}/metadata`
    const opened = MetadataLog.open({ disk, folder, clusterId, brokerId, crc: crc32cOf, runId, mustExist, voters })
    const hardState = fittingHardState(opened.restored)
    opened.log.persist({ snapshot: undefined, entries: [], hardState, mustSync: false, messages: [] })
    this.opened = { ...opened, restored: { ...opened.restored, hardState } }
    return this.opened
  }

  private beginAt(snapshot: RaftSnapshot): void {
    const restored = { snapshot, hardState: { term: snapshot.term, vote: 0, commit: snapshot.index }, entries: [] }
    this.opened!.log.persist({ ...restored, mustSync: true, messages: [] })
    this.opened = { ...this.opened!, restored }
  }

  private adoptRaftId(): void {
    if (this.meta.raftId !== undefined) return
    const raftId = MetadataImage.parse(this.opened!.restored.snapshot.data).brokerById(this.meta.brokerId)?.raftId
    if (raftId !== undefined) this.save({ raftId })
  }

  private save(changed: Partial<BrokerMeta>): void {
    const meta = { ...this.meta, ...changed }
    replaceMeta(this.disk, this.path, meta)
    this.meta = meta
  }
}

/**
 * A leader's snapshot, the entries after it and the hard state may take several writes, so a crash may leave them
 * inconsistent.
 */
function fittingHardState(restored: RestoredRaft): HardState | undefined {
  const { hardState, snapshot } = restored
  const { index, term } = lastEntryOf(restored)
  if (index === 0) return hardState
  const commit = Math.min(Math.max(hardState?.commit ?? 0, snapshot.index), index)
  return hardState !== undefined && hardState.term >= term ? { ...hardState, commit } : { term, vote: 0, commit }
}
