/**
 * Everything that a broker does only in a cluster, from start to stop. A standalone broker never loads this file.
 * Runs on: main. Touches: the metadata worker, the peer worker and the shards, through their proxies.
 *
 *   enter -> the shards start -> attach -> the gateway listens -> serve ... leave -> the shards stop -> stop
 */
import { setTimeout as delay } from 'node:timers/promises'
import { clusterSamples } from '#core/threads/metrics/cluster-samples.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { Forwarding } from '#core/frontend/forwarding/forwarding.js'
import type { FrontEndServices } from '#core/frontend/front-end-services.js'
import { registrationOf } from '#core/cluster/metadata/broker-commands.js'
import type { ScrapedSample } from '#core/threads/metrics/prometheus.js'
import type { FromQuorum } from '#core/cluster/quorum/quorum-control.js'
import { isQuorumProgress, type QuorumProgress } from '#core/cluster/quorum/quorum-progress.js'
import type { MetadataHandle } from '../threads/metadata-handle.js'
import type { MetadataProxy } from '../threads/metadata-proxy.js'
import type { FleetCluster, WorkerFleet } from '../threads/worker-fleet.js'
import { exposureOf } from '../gateway/front-end-rule.js'
import type { TlsMaterial } from '../gateway/transport.js'
import { shardCountFor } from './cluster-config.js'
import { ClusterControl } from './cluster-control.js'
import type { ControlOptions } from './control-options.js'
import { AccessAgeMonitor } from './access-age-monitor.js'
import { staleAccessError } from '#core/frontend/auth/authenticator.js'
import { CutOffMonitor } from './cut-off-monitor.js'
import { Membership, type MembershipOptions } from './membership.js'
import type { PeerProxy } from './peer-proxy.js'
import { QuorumProxy } from './quorum-proxy.js'
import { RegistrationRenewer } from './registration-renewer.js'
import { shareFigures } from './share-figures.js'
import { StartupProbeServer } from './startup-probe-server.js'

export interface MemberOptions
  extends Omit<MembershipOptions, 'metadata' | 'state'>,
    Pick<ControlOptions, 'endOf' | 'checkCapacity' | 'maxPartitions'> {
  readonly tls: TlsMaterial | undefined
  readonly wantedShards: number
  /** Aborts the wait for other brokers. */
  readonly signal: AbortSignal | undefined
  readonly onWaiting: ((text: string) => void) | undefined
  startMetadata(): Promise<MetadataProxy>
}

const pollMs = 20
const maxVersionsAhead = 1000
/** How many election timeouts a change waits for other brokers to apply it, and a shutdown waits for new leaders. */
const spreadTimeouts = 2
const handOverTimeouts = 10
const callTimeoutMs = 5000

const cancelled = (): StreamBusError => new StreamBusError('SHUTTING_DOWN', 'the start was cancelled')

export class ClusterMember {
  /** Known after `enter`. */
  shardCount = 0
  private readonly options: MemberOptions
  private readonly quorum: QuorumProxy
  private readonly membership: Membership
  private readonly renewal: RegistrationRenewer
  private readonly probeServer: StartupProbeServer
  /** Brokers that are stopping too, and so can't take over leadership. */
  private readonly leaving = new Set<number>()
  private metadata: MetadataProxy | undefined
  private startedControl: ClusterControl | undefined
  private monitor: CutOffMonitor | undefined
  private accessAge: AccessAgeMonitor | undefined
  private fleet: WorkerFleet | undefined
  private failure: StreamBusError | undefined
  private interrupt: ((error: StreamBusError) => void) | undefined
  private clearedVersion = 0
  private hasCaughtUp = false

  constructor(thread: MetadataHandle, options: MemberOptions) {
    this.options = options
    this.quorum = new QuorumProxy(thread)
    const onFatal = (error: StreamBusError): void => this.fail(error)
    const state = () => this.startedControl?.state()
    this.membership = new Membership(this.quorum, { ...options, metadata: () => this.metadata, state, onFatal })
    this.renewal = new RegistrationRenewer(this.quorum, () => this.register())
    this.probeServer = new StartupProbeServer(options.log, options.onWaiting)
    options.signal?.addEventListener('abort', () => this.interrupt?.(cancelled()), { once: true })
  }

  /** This getter and the next two are valid after `enter`. */
  get peers(): PeerProxy {
    return this.membership.peers!
  }

  get control(): ClusterControl {
    return this.startedControl!
  }

  get forFleet(): FleetCluster {
    const { storageId } = this.quorum.folder!
    return { storageId, peerDoorbell: this.peers.doorbell, onReport: (report) => this.control.takeReport(report) }
  }

  get quorumStatus(): QuorumProxy['status'] {
    return this.quorum.status
  }

  /** Resolves with the cluster's metadata. Only a broker that has none yet waits for others. */
  async enter(): Promise<MetadataProxy> {
    const { config, tls, wantedShards, startMetadata } = this.options
    startMetadata().then(
      (metadata) => (this.metadata = metadata),
      (error) => this.fail(error),
    )
    // A member checks other brokers against its image, so it must read the image before it listens.
    while (this.metadata === undefined && (this.quorum.folder?.state ?? 'member') === 'member') await this.pause()
    const slotCount = this.metadata?.image.cluster?.slotCount ?? (config.clusterSlots || wantedShards)
    // Reject journals that are too small before the data folder is tied to a cluster.
    shardCountFor(slotCount, wantedShards, config.journalMemoryBytes)
    if (this.metadata === undefined) await this.probeServer.open(config, tls)
    await this.membership.connect()
    while (this.metadata === undefined) {
      this.probeServer.waitsFor((await this.advance(slotCount)) + this.membership.lastRefusal)
      await this.pause()
    }
    this.membership.refresh()
    this.startControl(this.metadata)
    return this.metadata
  }

  /** Call it once the shards are running. Throws if the cluster has banned this broker meanwhile. */
  async attach(fleet: WorkerFleet): Promise<void> {
    await this.probeServer.close()
    if (this.failure !== undefined) throw this.failure
    this.fleet = fleet
    this.peers.attachShards(fleet.peerRings)
  }

  /** Forwarding stops when the guard's router does. */
  startForwarding(services: FrontEndServices): void {
    new Forwarding(services, this.control.leaders, this.peers)
    shareFigures(services, this.peers, this.control)
  }

  /** Call it once the gateway is listening. */
  serve(renewalIntervalMs: number): void {
    void this.renewal.repeat(renewalIntervalMs)
  }

  takeFromQuorum(message: FromQuorum): void {
    this.quorum.take(message)
    this.membership.refresh()
  }

  imageChanged(): void {
    this.membership.refresh()
  }

  /** Records that nothing on this broker still refers to a topic deleted in an image up to `version`. */
  cleared(version: number): void {
    this.clearedVersion = version
  }

  /** Returns an error while the disk is full and a copy is behind. Waiting doesn't end that. */
  stuckOnFullDisk(): StreamBusError | undefined {
    const isFull = this.renewal.isRegistered && this.control.ownShards().some(({ trouble }) => trouble === 'disk full')
    if (!isFull || (this.noteProgress() && !this.control.isBehind())) return undefined
    const what = "the broker's disk is nearly full, so its copies can't catch up"
    const remedy = "Free disk space, shorten the retention, or lower diskReserveBytes. Don't stop another broker first."
    return new StreamBusError('DISK_RESERVE_REACHED', what, { remedy })
  }

  /** Once it has caught up, the broker serves whenever it has a majority, unless a full disk keeps it behind. */
  notReady(): StreamBusError | undefined {
    const stuck = this.stuckOnFullDisk()
    if (this.noteProgress() || stuck !== undefined) {
      const problem = this.monitor?.problem() ?? (this.control.leaders.isAccessStale ? staleAccessError() : undefined)
      // An operator needs some broker that serves, to free space.
      return problem ?? (stuck !== undefined && this.control.hasWorkingBroker() ? stuck : undefined)
    }
    const what = this.renewal.isRegistered ? 'its copies to catch up' : 'a majority of its cluster'
    return new StreamBusError('STARTING', `the broker is waiting for ${what}`, {
      remedy: 'Run `streambus cluster status` to see what is missing.',
    })
  }

  samples(): ScrapedSample[] {
    return [
      ...clusterSamples(this.control.document(), this.control.ownShards(), this.peers.links()),
      { name: 'streambus_cluster_access_stale', value: Number(this.control.leaders.isAccessStale) },
    ]
  }

  /** Resolves when the brokers that are up have applied that version of the metadata, or after a short timeout. */
  async spread(version: number): Promise<void> {
    const timeoutMs = spreadTimeouts * this.options.config.electionTimeoutMs
    await Promise.allSettled(this.othersUp.map((brokerId) => this.peers.ask(brokerId, 'applied', version, timeoutMs)))
  }

  /** Asks the leader of the metadata. Rejects with a retriable error while there is none. */
  async describeQuorum(): Promise<QuorumProgress> {
    const { leader } = this.quorum.status
    const isOwn = leader === this.options.config.brokerId
    const asking = () =>
      isOwn ? this.metadata!.describeQuorum() : this.peers.ask(leader, 'describeQuorum', {}, callTimeoutMs)
    const progress = leader < 0 ? undefined : await asking()
    if (isQuorumProgress(progress) && progress.members.length > 0) return progress
    throw new StreamBusError('NOT_LEADER_OR_FOLLOWER', 'the metadata has no leader; see `streambus cluster status`')
  }

  /** Hands over all of this broker's leaderships, if other brokers can take them in time. */
  async leave(): Promise<void> {
    const { brokerId, electionTimeoutMs, shutdownTimeoutMs } = this.options.config
    const untilMs = performance.now() + Math.min(handOverTimeouts * electionTimeoutMs, shutdownTimeoutMs / 2)
    this.renewal.stop()
    this.fleet?.handOver()
    if (this.othersUp.length === 0) return
    for (const other of this.othersUp) this.peers.send(other, 'leaving', {})
    await Promise.race([this.renewal.renew(), delay(electionTimeoutMs, undefined, { ref: false })])
    this.quorum.handOver()
    const leadsNothing = () => this.control.leadsNothing() && this.quorum.status.leader !== brokerId
    const hasHeirs = () => this.othersUp.some((other) => !this.leaving.has(other))
    // Wait at most one timeout for a running election: without a majority it would never finish.
    const electedByMs = performance.now() + electionTimeoutMs
    const mayBeElected = (): boolean => performance.now() < electedByMs && this.control.isElecting()
    while ((!leadsNothing() || mayBeElected()) && hasHeirs() && performance.now() < untilMs) await delay(pollMs)
  }

  /** Also stops the metadata worker, which releases the data folder, so stop the shards first. */
  async stop(): Promise<void> {
    this.renewal.stop()
    this.startedControl?.stop()
    this.monitor?.stop()
    await this.probeServer.close()
    await this.membership.peers?.stop()
    await (this.metadata ?? this.quorum).stop()
  }

  /**
   * Replaces the standalone remedies (restoring a backup, giving up a file), which would let a copy vote although it
   * lacks records.
   */
  explain(error: StreamBusError): StreamBusError {
    if (error.name !== 'JOURNAL_DAMAGED' && error.name !== 'SEGMENT_DAMAGED') return error
    const remedy =
      'Move the data folder aside and start the broker with an empty one: it fetches its copies from the others. ' +
      'Keep the old folder if it holds the only copy of a partition.'
    return new StreamBusError(error.name, error.message, { cause: error, remedy })
  }

  private get othersUp(): number[] {
    return this.peers.links().flatMap(({ brokerId, isUp }) => (isUp ? [brokerId] : []))
  }

  private startControl(metadata: MetadataProxy): void {
    const { config, log, wantedShards } = this.options
    const { peers } = this
    this.shardCount = shardCountFor(metadata.image.cluster!.slotCount, wantedShards, config.journalMemoryBytes)
    const voters = () => this.quorum.status.voters
    this.startedControl = new ClusterControl({
      config,
      log,
      peers,
      storageId: this.quorum.folder!.storageId,
      shardCount: this.shardCount,
      image: () => metadata.image,
      metadataLeader: () => this.quorum.status.leader,
      metadataVoters: voters,
      propose: (command) => metadata.propose(command),
      replaceDisk: (brokerId) => this.membership.replaceDisk(brokerId),
      endOf: this.options.endOf,
      shards: () => this.fleet?.channels ?? [],
      maxPartitions: this.options.maxPartitions,
      checkCapacity: this.options.checkCapacity,
    })
    this.monitor = new CutOffMonitor({ config, log, peers, control: this.control, image: () => metadata.image, voters })
    this.control.onReport(() => this.noteProgress())
    const quorum = { isCaughtUp: () => this.quorum.status.isCaughtUp, describeQuorum: () => this.describeQuorum() }
    const access = { config, log, leaders: this.control.leaders, hasLogins: exposureOf(config).hasTokens }
    this.accessAge = new AccessAgeMonitor({ ...access, ...quorum }, performance.now())
    this.control.onReport(() => this.accessAge!.review(performance.now()))
    peers.handle('applied', (version) => this.whenApplied(Number(version)))
    peers.handle('describeQuorum', () => metadata.describeQuorum())
    peers.handle('leaving', (_message, from) => void this.leaving.add(from))
    peers.onLink(({ brokerId }) => this.leaving.delete(brokerId))
  }

  /** Returns at once if this broker is far behind, so that the caller doesn't wait for it. */
  private whenApplied(version: number): Promise<void> | undefined {
    return version <= this.metadata!.image.version + maxVersionsAhead ? this.fleet?.whenApplied(version) : undefined
  }

  private noteProgress(): boolean {
    return (this.hasCaughtUp ||= this.renewal.isRegistered && this.control.isInSync())
  }

  private async register(): Promise<void> {
    const { clearedVersion } = this
    const registration = registrationOf(this.membership.identity)
    const proposedMs = performance.now()
    const renewed = await this.metadata!.propose({ type: 'renewBroker', version: 1, ...registration, clearedVersion })
    this.accessAge!.noteContact(proposedMs)
    if (!this.renewal.isRegistered) await this.spread(renewed.version)
  }

  private advance(slotCount: number): Promise<string> {
    return new Promise((resolve, reject) => {
      if (this.failure !== undefined) return reject(this.failure)
      this.interrupt = reject
      this.membership.advance(slotCount).then(resolve, reject)
    })
  }

  private async pause(): Promise<void> {
    await delay(pollMs)
    if (this.failure !== undefined) throw this.failure
    if (this.options.signal?.aborted) throw cancelled()
  }

  /** Closes the links at once: a broker that one member has banned must not continue with members that know less. */
  private fail(error: StreamBusError): void {
    if (this.failure !== undefined) return
    this.failure = error
    void this.membership.peers?.stop()
    this.interrupt?.(error)
    if (this.fleet !== undefined) this.options.onFatal(error)
  }
}
