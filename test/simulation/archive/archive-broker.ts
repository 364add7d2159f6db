/**
 * One life of a broker: the host of a real ArchiveNode, with metadata that may lag. After a crash none of its calls
 * returns.
 * Runs on: the process that simulates.
 */
import { brokerConfigOf } from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { ArchiveNode } from '#workers/archive/archive-node.js'
import type { ArchiveHost } from '#workers/archive/host.js'
import { TieredReads } from '#workers/archive/tiered-reads.js'
import type { ArchiveCluster } from './archive-cluster.js'
import { followedBy } from '../../../bench/support/followed-by.js'
import { ModelCache } from './model-cache.js'
import { ModelShard } from './model-shard.js'

const overWire = (value: unknown) => (value === undefined ? undefined : JSON.parse(JSON.stringify(value)))
const unreachable = () => new StreamBusError('NETWORK_EXCEPTION', 'the broker does not answer')

export class ArchiveBroker implements ArchiveHost {
  readonly cluster: ArchiveCluster
  readonly id: number
  readonly config
  readonly clock
  readonly key = undefined
  readonly logs: ModelShard
  readonly node: ArchiveNode
  readonly cache = new ModelCache(this)
  isUp = true
  /** Whether it takes itself for the leader of the metadata. */
  leads = false
  lagsUntilMs = 0
  /** Its archive worker gets no answers until then. */
  frozenUntilMs = 0
  /** It freezes when the next call of this name arrives. */
  freezesAt = ''
  private readonly current: MetadataImage
  /** Calls of other brokers, which fail if this one crashes. */
  private readonly serving = new Set<(error: unknown) => void>()

  constructor(cluster: ArchiveCluster, id: number) {
    const { time } = cluster
    this.cluster = cluster
    this.id = id
    this.config = brokerConfigOf({ ...cluster.settings, brokerId: id })
    this.current = MetadataImage.parse(cluster.image.encode())
    this.clock = {
      timeMs: () => cluster.timeMs,
      trustedMs: () => cluster.timeMs,
      steadyMs: () => time.nowMs,
      sleep: (durationMs: number) => this.pause(durationMs),
    }
    this.logs = new ModelShard(this)
    this.node = new ArchiveNode(this)
    const tiers = new TieredReads(this, this.node.archives, this.cache as never)
    this.node.onCatalog = (catalog) => (tiers.catalog = catalog)
    this.logs.archive.send = (question) => void tiers.answer(question)
  }

  travel(): Promise<void> {
    return this.pause(this.cluster.time.latencyMs())
  }

  private pause(durationMs: number): Promise<void> {
    const { time } = this.cluster
    const delayMs = Math.max(durationMs, this.frozenUntilMs - time.nowMs)
    return new Promise((resolve) => time.after(delayMs, () => this.isUp && resolve()))
  }

  crash(): void {
    this.isUp = false
    for (const fail of this.serving) fail(unreachable())
  }

  /** Applies the changes of the metadata that have arrived, and lets the archive look at them. */
  review(): void {
    if (!this.isUp) return
    if (this.cluster.time.nowMs >= this.lagsUntilMs) {
      for (const change of this.cluster.changes) if (change.version > this.current.version) this.current.apply(change)
    }
    this.node.review()
  }

  serve(call: string, args: unknown, timeoutMs: number): Promise<unknown> {
    const { time } = this.cluster
    if (!this.isUp) return Promise.reject(unreachable())
    if (call === this.freezesAt && time.hasFaults) {
      this.freezesAt = ''
      this.frozenUntilMs = time.nowMs + time.random.between(5000, 6000)
    }
    return new Promise((resolve, reject) => {
      this.serving.add(reject)
      time.after(timeoutMs, () => this.serving.delete(reject) && reject(unreachable()))
      this.travel()
        .then(() => this.node.serve(call, overWire(args)))
        .then((result) => resolve(overWire(result)), reject)
        .finally(() => this.serving.delete(reject))
    })
  }

  // ---- ArchiveHost

  image(): MetadataImage {
    return this.current
  }

  isLeader(): boolean {
    return this.leads
  }

  holds(partitionId: number): boolean {
    return this.current.partitionById(partitionId) !== undefined
  }

  newId() {
    return this.cluster.time.newId()
  }

  async change(command): Promise<void> {
    const { cluster } = this
    const lost = () => new StreamBusError('NOT_CONTROLLER', 'the leader of the metadata is changing')
    await this.travel()
    if (cluster.time.isFaulty(0.02)) throw lost()
    try {
      cluster.apply(command)
    } finally {
      await this.travel()
    }
    if (cluster.time.isFaulty(0.02)) throw lost()
    for (const { version } = cluster.image; this.current.version < version;) await this.pause(10)
  }

  ask(brokerId: number, call: string, args: unknown, timeoutMs: number): Promise<unknown> {
    // Only the status depends on reports.
    if (call === 'report') return Promise.resolve()
    return followedBy(this.cluster.brokers[brokerId]!.serve(call, args, timeoutMs), () => this.travel())
  }

  async coordinate(partitionId: number, api: number, body: Uint8Array): Promise<Uint8Array> {
    await this.travel()
    return followedBy(this.cluster.coordinators.send(partitionId, api, body), () => this.travel())
  }

  async createGroupsTopic(): Promise<void> {
    this.cluster.createInternal('__consumer_offsets')
    while (this.current.topicByName('__consumer_offsets') === undefined) await this.pause(10)
  }

  openStore(url: string) {
    return this.cluster.stores.get(url)!.client(async (request) => {
      await this.travel()
      if (request.startsWith(this.cluster.slowRequests)) await this.pause(this.cluster.time.random.between(500, 3000))
      if (url === this.cluster.unreachableUrl) throw new StreamBusError('ARCHIVE_UNAVAILABLE', `${url} is out of reach`)
    })
  }

  publish(): void {}

  log(_level: string, message: string): void {
    this.cluster.note(`broker ${this.id}: ${message}`)
  }

  reportBug({ message }: Error): void {
    this.cluster.time.require(false, () => `broker ${this.id} of ${this.cluster.name}: ${message}`)
  }
}
