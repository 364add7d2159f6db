/**
 * One broker in this process, as programs and front ends see it.
 * Runs on: main. Touches: its parts, the live configuration.
 */
import { randomBytes } from 'node:crypto'
import { resolve } from 'node:path'
import { type Uuid, uuidFromRandom } from '#core/base/bytes/uuid.js'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { MetadataCommand } from '#core/cluster/metadata/metadata-command.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import type { CommandValue } from '#core/cluster/metadata/metadata-state.js'
import type {
  AlterBrokerConfigRequest,
  AlterBrokerConfigResponse,
  BrokerConfigEntry,
  InspectBrokerRequest,
} from '#core/wire/protocol/codecs.generated.js'
import type { ClusterAccess } from '#core/frontend/cluster-access.js'
import type { Leaders } from '#core/cluster/reports/leaders.js'
import type { ClusterManagement } from '#core/cluster/status/management.js'
import type { ClusterMember } from './cluster/cluster-member.js'
import type { Gateway } from './gateway/gateway.js'
import { type BrokerDependencies, BrokerParts } from './broker-parts.js'
import { brokerStatusOf } from './broker-status.js'
import type { FaultInjector } from './fault-injector.js'
import type { ArchiveProxy } from './threads/archive-proxy.js'
import { LiveConfig } from './config/live-config.js'
import type { LoadedConfig } from './config/config-layers.js'
import type { RecentLog } from './process/recent-log.js'
import { ReloadList } from './config/reload-list.js'
import type { BrokerFacts } from './broker-facts.js'

/** A broker in this process, from `startBroker()`. */
export class Broker implements ClusterAccess {
  readonly config: BrokerConfig
  readonly dataFolder: string
  /**
   * The reload actions that the host process runs on SIGHUP.
   * @internal
   */
  readonly onReload = new ReloadList()
  /** @internal */
  readonly parts: BrokerParts
  private readonly live: LiveConfig
  private readonly log: RecentLog
  private readonly startedMs = Date.now()

  /** @internal */
  constructor(loaded: LoadedConfig, around: BrokerDependencies) {
    this.live = new LiveConfig(loaded, around.log)
    this.config = this.live.config
    this.dataFolder = resolve(this.config.dataFolder)
    this.log = around.log
    this.parts = new BrokerParts(this, this.live, around)
  }

  /** @internal Undefined for a standalone broker. */
  get member(): ClusterMember | undefined {
    return this.parts.member
  }

  private get gateway(): Gateway | undefined {
    return this.parts.gateway
  }

  /**
   * Applies the settings of a reloaded configuration that can change live, and logs those that need a restart.
   * @internal
   */
  reloadConfig(loaded: LoadedConfig): void {
    const changes = this.live.reload(loaded)
    this.gateway?.noteReload(changes)
  }

  /** What the broker knows about itself. */
  get facts(): BrokerFacts {
    const { facts } = this.parts
    if (facts === undefined) throw new StreamBusError('STARTING', 'the broker has not started yet')
    return facts
  }

  /** The port that the broker listens on. */
  get port(): number {
    return this.facts.port
  }

  /** The address for WebSocket clients, such as ws://127.0.0.1:9400. */
  get url(): string {
    return this.facts.url
  }

  /** The address for Kafka clients, such as 127.0.0.1:9092. Needs the option `kafkaPort`. */
  get kafkaAddress(): string {
    const address = this.facts.kafkaAddresses?.[0]
    if (address !== undefined) return address
    throw new StreamBusError('USAGE', 'the Kafka listener is off', { remedy: 'Pass kafkaPort: 0 to startBroker().' })
  }

  /** The address for gRPC clients, such as 127.0.0.1:10400. Needs the option `grpcPort`. */
  get grpcAddress(): string {
    if (this.facts.grpcAddress !== undefined) return this.facts.grpcAddress
    throw new StreamBusError('USAGE', 'gRPC is off', { remedy: 'Pass grpcPort: 0 to startBroker().' })
  }

  /** The id of the cluster, stored in the data folder. */
  get clusterId(): Uuid {
    return this.facts.clusterId
  }

  /** Stops the broker cleanly, so that the next start has nothing to recover. */
  close(): Promise<void> {
    return this.parts.close()
  }

  /** Reads certificates and tokens again. If one is invalid, the broker logs it and keeps the old ones. */
  reload(why: string): Promise<void> {
    return this.parts.reload(why)
  }

  /** @internal Stops the broker after a failure. Acknowledged records remain in the journals. */
  abandon(): Promise<void> {
    return this.parts.abandon()
  }

  // ---- ClusterAccess

  /** The id of this broker in its cluster. */
  get brokerId(): number {
    return this.config.brokerId
  }

  /** @internal */
  get archive(): ArchiveProxy | undefined {
    return this.parts.archive
  }

  /** @internal */
  get faults(): FaultInjector | undefined {
    return this.parts.faults
  }

  /** @internal */
  get management(): ClusterManagement | undefined {
    return this.member?.control.admin
  }

  /** @internal */
  get leaders(): Leaders | undefined {
    return this.member?.control.leaders
  }

  /** @internal */
  image(): MetadataImage {
    return this.parts.image()
  }

  /**
   * Resolves when every shard has applied the change, including the shards of other brokers that answer in time.
   * @internal
   */
  async change(command: MetadataCommand): Promise<CommandValue> {
    if (command.type === 'deleteTopic' && this.archive !== undefined) return this.archive.deleteTopic(command)
    if (command.type !== 'addPartitions' && command.type !== 'alterTopicConfig')
      return this.parts.changes!.change(command)
    const { guarded } = await import('./table-guard.js')
    return this.parts.changes!.change(await guarded(this.gateway!.services, command))
  }

  /** @internal */
  async whenShardsKnow(): Promise<void> {
    await this.parts.fleet?.whenApplied(this.image().version)
  }

  /** @internal */
  newTopicId(): Uuid {
    return uuidFromRandom(randomBytes(16))
  }

  /** @internal */
  nextProducerId(): Promise<number> {
    return this.parts.changes!.producerIds.take(this.image().archive?.producerIdFloor)
  }

  /** @internal */
  address(): { readonly host: string; readonly port: number } {
    const { host, port, advertisedHost, advertisedPort } = this.config
    return { host: advertisedHost || host, port: advertisedPort || (this.gateway?.port ?? port) }
  }

  /** @internal */
  describeConfig(keys: readonly string[]): readonly BrokerConfigEntry[] {
    return this.live.describe(keys)
  }

  /** @internal */
  async inspect(request: InspectBrokerRequest): Promise<string> {
    const { inspect } = await import('./inspection/inspect.js')
    const { gateway, member } = this.parts
    return inspect({ broker: this, gateway: gateway!, log: this.log, peers: member?.peers }, request)
  }

  /** @internal */
  alterConfig(request: AlterBrokerConfigRequest, who: string): AlterBrokerConfigResponse {
    return this.live.alter(request, who)
  }

  /**
   * Returns the ClusterStatus document, except for the part that the gateway adds.
   * @internal
   */
  status(): Readonly<Record<string, unknown>> {
    return {
      ...brokerStatusOf(this.facts, this.image(), Date.now() - this.startedMs),
      clockProblems: this.parts.clockService.problems(),
      cluster: this.member?.control.document(),
      archive: this.archive?.status(),
    }
  }
}
