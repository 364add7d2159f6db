/**
 * Three brokers around the real state machine of the metadata. Raft is left out: a command is agreed when it arrives,
 * and each partition has one agreed log.
 * Runs on: the process that simulates.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { regionOf } from '#core/cluster/metadata/archive-image.js'
import { knownFeatureLevel } from '#core/cluster/metadata/broker-commands.js'
import { internalTopicRows } from '#core/cluster/metadata/internal-topics.js'
import { encodeCommand } from '#core/cluster/metadata/metadata-command.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { MetadataState } from '#core/cluster/metadata/metadata-state.js'
import { ArchiveBroker } from './archive-broker.js'
import type { FaultyStore } from './faulty-store.js'
import { ModelCoordinators } from './model-coordinators.js'
import { ModelLog } from './model-log.js'
import { notLeader } from './model-shard.js'
import type { VirtualTime } from './virtual-time.js'

export const retentionMs = 12_000
const firstMs = 1_800_000_000_000
const brokerIds = [0, 1, 2]

export interface Surroundings {
  readonly time: VirtualTime
  readonly stores: Map<string, FaultyStore>
  /** Called after each command that was applied, with the archive's part of the image before it. */
  onChange(cluster: ArchiveCluster, command, before): void
}

export class ArchiveCluster {
  readonly name: string
  readonly time: VirtualTime
  readonly stores: Map<string, FaultyStore>
  readonly settings
  readonly changes = []
  readonly brokers: ArchiveBroker[] = []
  /** By partition id. `allLogs` keeps those of deleted topics too. */
  readonly logs = new Map<number, ModelLog>()
  readonly allLogs: ModelLog[] = []
  readonly coordinators: ModelCoordinators
  controller = 0
  clockErrorMs = 0
  /** The store that its brokers can't reach. */
  unreachableUrl = ''
  /** Requests to a store that begin with this text take seconds. */
  slowRequests = 'none'
  isGone = false
  /** Another cluster has taken over its archive. */
  isRetired = false
  /** It was promoted by force, without knowing that the other region has seen that. */
  hasLeaptAlone = false
  private readonly state: MetadataState
  private readonly around: Surroundings

  /** With `image`, it runs on an old copy of another cluster's data folders. */
  constructor(around: Surroundings, name: string, urls: object, image?: MetadataImage) {
    const cluster = { slotCount: 1, featureLevel: knownFeatureLevel, placementVersion: 0, nextCopyNumber: 1, sets: [] }
    const empty = { version: 0, brokers: [], topics: [], deletedTopics: [], nextPartitionId: 0, nextProducerId: 0 }
    this.around = around
    this.name = name
    this.time = around.time
    this.stores = around.stores
    this.settings = { ...urls, archiveIntervalMs: 1000, backupRetentionMs: retentionMs, scrubIntervalMs: 8000 }
    this.state = new MetadataState(image ?? new MetadataImage({ ...empty, clusterId: this.time.newId(), cluster }))
    this.coordinators = new ModelCoordinators(this)
    for (const brokerId of image === undefined ? brokerIds : []) this.join(brokerId)
    for (const id of brokerIds) this.brokers.push(new ArchiveBroker(this, id))
    this.elect(0)
    this.time.repeat(300, 500, () => this.isGone || this.tick())
  }

  get image(): MetadataImage {
    return this.state.image
  }

  get region() {
    return regionOf(this.image)
  }

  get store(): FaultyStore {
    return this.stores.get(this.settings.archiveUrl)!
  }

  get timeMs(): number {
    return firstMs + this.time.nowMs + this.clockErrorMs
  }

  note(event: string): void {
    this.time.note(`${this.name}: ${event}`)
  }

  apply(command) {
    const before = this.image.archive
    const result = this.state.apply(encodeCommand({ version: 1, ...command }), this.image.version + 1)
    if (!result.ok) throw new StreamBusError(result.error, result.message)
    this.changes.push(...this.state.takeChanges())
    this.followTopics()
    for (const broker of this.brokers) this.time.after(this.time.random.between(1, 10), () => broker.review())
    this.around.onChange(this, command, before)
    return result.value
  }

  create(name: string, partitions: number, configs: object, type = 'createTopic'): void {
    if (this.image.topicByName(name) !== undefined) return
    // Only a single copy may be left unsynced.
    const replicationFactor = configs.flush === 'os' ? 1 : 3
    this.apply({ type, name, topicId: this.time.newId(), partitions, replicationFactor, configs })
  }

  createInternal(name: keyof typeof internalTopicRows): void {
    this.create(name, 2, internalTopicRows[name].configs, 'createInternalTopic')
  }

  logsOf(name: string): ModelLog[] {
    return this.image.topicByName(name)?.partitions.map(({ partitionId }) => this.logs.get(partitionId)!) ?? []
  }

  /** Throws unless the log has a leader that serves. */
  shardOf(log: ModelLog | undefined) {
    const shard = this.brokers[log?.leader ?? -1]?.logs
    if (shard?.leads(log!) !== true || !this.logs.has(log!.partitionId)) throw notLeader()
    return shard
  }

  manage(request: object) {
    return this.brokers[this.controller]!.serve('manage', request, 30_000)
  }

  /** The previous archivist goes on for `zombieMs`. */
  elect(id: number, zombieMs = 0): void {
    const [old, next] = [this.brokers[this.controller]!, this.brokers[id]!]
    this.controller = id
    this.time.after(zombieMs, () => {
      old.leads &&= old.id === this.controller
      old.review()
    })
    next.leads = true
    next.lagsUntilMs = 0
    next.review()
  }

  moveLeader(log: ModelLog, leader: number): void {
    log.leader = leader
    log.leaderEpoch++
    this.coordinators.unload(log)
  }

  crash(id: number): void {
    this.brokers[id]!.crash()
    for (const log of this.logs.values()) if (log.leader === id) this.moveLeader(log, -1)
  }

  restart(id: number): void {
    if (!this.isGone && !this.brokers[id]!.isUp) this.brokers[id] = new ArchiveBroker(this, id)
  }

  destroy(): void {
    this.note('is lost')
    this.isGone = true
    for (const id of brokerIds) this.crash(id)
  }

  private join(brokerId: number): void {
    const names = { host: 'h', incarnation: 'i', peerAddress: `h:${brokerId}`, rack: '', storageId: `s${brokerId}` }
    const numbers = { port: 1, generation: 1, featureLevel: knownFeatureLevel }
    this.apply({ type: 'joinBroker', brokerId, release: '1.0.0', ...names, ...numbers })
  }

  private followTopics(): void {
    for (const id of this.logs.keys()) if (this.image.partitionById(id) === undefined) this.logs.delete(id)
    for (const topic of this.image.topics) {
      for (const place of topic.partitions.filter(({ partitionId }) => !this.logs.has(partitionId))) {
        const log = new ModelLog(topic, place)
        log.leader = this.time.random.pick(brokerIds)
        this.logs.set(log.partitionId, log)
        this.allLogs.push(log)
      }
    }
  }

  private tick(): void {
    const up = this.brokers.filter(({ isUp }) => isUp)
    if (up.length < 2) return
    if (!up.some(({ id, leads }) => leads && id === this.controller)) this.elect(this.time.random.pick(up).id)
    for (const broker of up) broker.review()
    for (const log of this.logs.values()) {
      if (this.brokers[log.leader]?.isUp !== true) this.moveLeader(log, this.time.random.pick(up).id)
      const shard = this.brokers[log.leader]!.logs
      if (shard.leads(log)) shard.maintain(log)
    }
    this.coordinators.tick()
  }
}
