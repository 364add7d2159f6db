/**
 * The parts of one broker: it starts them in order, passes new settings and metadata on to them, and stops them.
 * Runs on: main. Touches: worker threads, the listener, a temporary folder as a whole. Never: other folders.
 *
 *   the workers are spawned -> metadata is ready -> recovery -> shards are ready -> the gateway listens
 *
 * In a cluster the metadata comes first, because it decides the number of shards.
 */
import { randomBytes } from 'node:crypto'
import { uuidFromRandom } from '#core/base/bytes/uuid.js'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { MetadataCommand } from '#core/cluster/metadata/metadata-command.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import type { CommandValue } from '#core/cluster/metadata/metadata-state.js'
import { createDoorbell } from '#core/threads/ring/doorbell.js'
import { isLoopbackAddress } from '#core/frontend/auth/addresses.js'
import type { ClusterMember } from './cluster/cluster-member.js'
import type { Gateway, GatewayOptions } from './gateway/gateway.js'
import { advertisedUrlOf, grpcAddressOf, localUrlOf } from './config/advertised-names.js'
import { BackgroundMonitor } from './jobs/background-monitor.js'
import { CompactionJobs } from './jobs/compaction-jobs.js'
import { consolePages } from './console-pages.js'
import type { FaultInjector } from './fault-injector.js'
import { startFilterWorker } from './threads/filter-worker.js'
import { purgeAfterMs, DeletedTopicPurger } from './jobs/deleted-topic-purger.js'
import type { ArchiveProxy } from './threads/archive-proxy.js'
import { KeysProxy } from './threads/keys-proxy.js'
import { NetworkThreads, type StartFrontEnd } from './threads/network-threads.js'
import type { FrontEndHost, FrontEndProxy } from './threads/front-end-proxy.js'
import type { LeaderJobs } from './jobs/leader-jobs.js'
import type { LiveConfig } from './config/live-config.js'
import { auditSinkOf } from './process/log-sink.js'
import type { RecentLog } from './process/recent-log.js'
import { MetadataProxy } from './threads/metadata-proxy.js'
import { MetadataHandle } from './threads/metadata-handle.js'
import { openFileLimit } from './partition-limit.js'
import { MetadataChanges } from './metadata-changes.js'
import { JobPool } from './jobs/job-pool.js'
import { Scrubber } from './jobs/scrubber.js'
import type { SecurityListener, Security } from './security/security.js'
import { checkStart } from './start-checks.js'
import { coresForShards, defaultShardCount, networkThreadsOf } from './config/shard-count.js'
import type { TemporaryFolder } from './process/temporary-folder.js'
import { ClockService } from './jobs/clock-service.js'
import { type TestHooks, type StartWorker, workersIn } from './test-hooks.js'
import { type FleetOptions, type FleetStart, WorkerFleet, type WorkerProbe } from './threads/worker-fleet.js'
import type { BrokerFacts } from './broker-facts.js'
import type { TracingProxy } from './threads/tracing-proxy.js'
import type { Broker } from './broker.js'

/**
 * The incarnations of this process's brokers whose threads have all ended. The next broker may take over their locks.
 */
const endedIncarnations = new Set<string>()

/** Options for a broker that is waiting for its cluster. */
export interface ClusterWaitOptions {
  readonly signal?: AbortSignal | undefined
  /** Called at least twice a minute, with a description of what the broker is waiting for. */
  readonly onWaiting?: ((text: string) => void) | undefined
}

export interface BrokerDependencies extends ClusterWaitOptions {
  readonly temporaryFolder: TemporaryFolder | undefined
  readonly log: RecentLog
  readonly workerFolder: string
  readonly diskModule: string | undefined
  readonly testHooks: TestHooks | undefined
  readonly onFatal: (error: StreamBusError) => void
  readonly metadataThread: MetadataHandle | undefined
  readonly meanwhile: () => void
}

export class BrokerParts {
  /** Undefined until the broker has started. */
  facts: BrokerFacts | undefined
  /** Undefined for a standalone broker. */
  member: ClusterMember | undefined
  /** Set only with `chaos: true`. */
  faults: FaultInjector | undefined
  /** Set only with `archiveUrl`. */
  archive: ArchiveProxy | undefined
  fleet: WorkerFleet | undefined
  gateway: Gateway | undefined
  changes: MetadataChanges | undefined
  readonly clockService: ClockService
  private readonly broker: Broker
  private readonly config: BrokerConfig
  private readonly dataFolder: string
  private readonly live: LiveConfig
  private readonly around: BrokerDependencies
  private readonly mainDoorbell = createDoorbell()
  private readonly incarnation = randomBytes(8).toString('hex')
  private metadata: MetadataProxy | undefined
  private keys: KeysProxy | undefined
  private tracing: TracingProxy | undefined
  /** The front ends that run in worker threads. */
  private readonly frontEnds: FrontEndProxy[] = []
  private leaderJobs: LeaderJobs | undefined
  private scrubber: Scrubber | undefined
  private readonly jobPool: JobPool
  private readonly background = new BackgroundMonitor((message) => this.around.log.warn(message))
  private readonly compactions: CompactionJobs
  private readonly purger: DeletedTopicPurger
  private security: Security | undefined
  private closing: Promise<void> | undefined
  private readonly offline = new Map<number, StreamBusError>()
  private failed = false
  private haveShardsStarted = false

  constructor(broker: Broker, live: LiveConfig, around: BrokerDependencies) {
    this.broker = broker
    this.live = live
    this.config = live.config
    this.dataFolder = broker.dataFolder
    this.around = around
    this.clockService = new ClockService(this.config)
    this.jobPool = new JobPool(around.workerFolder)
    this.compactions = new CompactionJobs(this.jobPool, around.diskModule, this.background.budget.memory)
    this.compactions.throttle(this.config.compactionBytesPerSecond)
    this.purger = new DeletedTopicPurger({
      intervalMs: this.clearAfterMs,
      image: () => this.image(),
      propose: (imageVersion) => this.forgetDeletedTopics(imageVersion),
    })
    this.live.onChange((config) => this.reconfigure(config))
  }

  private reconfigure(config: BrokerConfig): void {
    this.gateway?.reconfigure()
    if (this.haveShardsStarted) this.fleet!.reconfigure(config)
    for (const frontEnd of this.frontEnds) frontEnd.post({ kind: 'config', config })
    this.archive?.post({ kind: 'config', config })
    this.clockService.clock.limitHold(config.maxExpiryHoldMs)
    this.scrubber?.schedule(config.scrubIntervalMs)
    this.compactions.throttle(config.compactionBytesPerSecond)
  }

  /** Pings every shard and the metadata worker. */
  probe(): WorkerProbe[] {
    const { fleet, metadata } = this
    if (fleet === undefined || metadata === undefined) return []
    return [...fleet.probe(), { worker: 'metadata', answered: metadata.ping() }]
  }

  /** Call it once, and `abandon` if it fails. */
  async start(): Promise<void> {
    const started = performance.now()
    const security = await checkStart(this.config, this.around.log)
    this.security = security
    if (this.config.chaos) await this.allowFaults()
    const wantedShards = this.config.shards > 0 ? this.config.shards : defaultShardCount()
    const thread = this.around.metadataThread ?? new MetadataHandle(this.startWorker())
    if (this.config.clusterPeers.length > 0) await this.enterCluster(thread, wantedShards)
    const { member } = this
    const shardCount = member?.shardCount ?? wantedShards
    const openFiles = openFileLimit()
    this.changes = new MetadataChanges({
      config: this.config,
      dataFolder: this.dataFolder,
      shardCount,
      control: () => member?.control,
      image: () => this.image(),
      propose: (command) => this.propose(command),
    })
    const cores = this.mayPin ? coresForShards(shardCount) : undefined
    const { log } = this.around
    const metadataStart = Promise.resolve(this.metadata ?? this.startMetadata(thread))
    // The promise is awaited below. This keeps an earlier failure from becoming an unhandled rejection.
    metadataStart.catch(() => undefined)
    // Load most of the main thread's code while the metadata worker starts. That worker is on the critical path, so the
    // shards are spawned afterwards: they aren't needed until it is ready.
    const [{ Gateway }, { LeaderJobs }] = await Promise.all([
      import('./gateway/gateway.js'),
      import('./jobs/leader-jobs.js'),
    ])
    const fleet = this.createFleet(shardCount, cores, openFiles)
    this.fleet = fleet
    Gateway.preload(this.config)
    this.around.meanwhile()
    const metadata = await metadataStart
    this.metadata = metadata
    this.live.followCluster(metadata.image.rows.settings.values())
    const fleetStart = await this.startShards(fleet, metadata)
    this.keys = this.startKeys(fleet)
    if (this.config.archiveUrl !== '') await this.startArchive(fleet)
    if (this.config.tracingEndpoint !== '') await this.startTracing()
    this.gateway = await Gateway.open(this.gatewayOptions(fleet, security, openFiles))
    this.leaderJobs = new LeaderJobs(this.gateway.services, {
      warn: (message) => log.warn(message),
      reportNeeds: (report) => fleet.sendNeeds(report),
      historyIntervalMs: this.around.testHooks?.historyIntervalMs,
    })
    this.gateway.onTick = () => {
      this.leaderJobs?.tick()
      this.background.tick()
    }
    for (const [shard, error] of this.offline) this.gateway.health.becomeUnready(error, shard)
    this.around.log.auditTopic = this.gateway.audit.topic
    security.start(this.securedWith(this.gateway))
    if (member === undefined) await this.register(metadata)
    this.gateway.health.member = member
    const sources = [this.clockService, this.background, member, this.archive, this.tracing]
    this.gateway.health.clusterSamples = () => sources.flatMap((source) => source?.samples() ?? [])
    this.archive?.serve(this.gateway.services)
    const { gateway } = this
    const kafkaAddresses = this.config.kafkaPort < 0 ? undefined : await this.startKafka(gateway)
    const grpcPort = await gateway.listeners.openGrpc((brokerId) => member?.control?.grpcAddressOf(brokerId))
    const grpcAddress = grpcPort === undefined ? undefined : grpcAddressOf(this.config, grpcPort, security.tls)
    if (grpcAddress !== undefined) member?.control?.announceGrpc(grpcAddress)
    this.scrubber = new Scrubber(this.config, this.dataFolder, this.jobPool, log, (count) => {
      gateway.health.damagedSegments = count
    })
    const { port, frontEnd, frontEndReason } = gateway.listeners
    log.debug(`front end ${frontEnd}: ${frontEndReason}`)
    this.facts = {
      host: this.config.host,
      port,
      url: localUrlOf(this.config.host, port, security.tls),
      advertisedUrl: advertisedUrlOf(this.config, port, security.tls),
      kafkaAddresses,
      grpcAddress,
      clusterId: metadata.image.clusterId,
      brokerId: this.config.brokerId,
      clusterBrokers: member && metadata.image.brokers.map(({ brokerId }) => brokerId),
      dataFolder: this.dataFolder,
      frontEnd,
      frontEndReason,
      needsToken: security.tokens !== undefined,
      shardCount,
      pinned: cores !== undefined,
      commitLatencyMs: fleetStart.commitLatencyMs,
      recovery: fleetStart.recovery,
      startDurationMs: performance.now() - started,
    }
    this.gateway.health.becomeReady()
    this.gateway.noteStart(fleetStart.recovery.commits > 0)
    if (member === undefined) return this.purger.start()
    member.peers.handle('inspect', (part) => this.broker.inspect({ brokerId: -1, part: String(part) }))
    member.serve(this.clearAfterMs)
    this.changes.producerIds.keepSpare()
  }

  private createFleet(shardCount: number, cores: FleetOptions['cores'], openFiles: number): WorkerFleet {
    const { member } = this
    const { diskModule, log } = this.around
    return new WorkerFleet({
      cluster: member?.forFleet,
      config: this.config,
      dataFolder: this.dataFolder,
      shardCount,
      cores,
      startWorker: this.startWorker(),
      diskModule,
      openFiles,
      clearAfterMs: this.clearAfterMs,
      shareImage: () => this.running().shareImage(),
      mainDoorbell: this.mainDoorbell,
      backgroundBudget: this.background.budget.memory,
      onFatal: (error) => this.fatal(error),
      onOffline: (shard, error) => {
        log.error(`shard ${shard} takes no writes any more: ${error.message}. ${error.remedy}`)
        this.offline.set(shard, error)
        this.gateway?.health.becomeUnready(error, shard)
      },
      onCompaction: (shard, message, reply) => this.compactions.receive(shard, message, reply),
      onArchiveQuestion: (question) => this.archive?.post(question),
      onCleared: (version) => (member ?? this.purger).cleared(version),
      // The main thread learns of a deletion before any shard moves the files.
      onReadFailed: (partitionId, message) => {
        if (this.image().partitionById(partitionId) !== undefined) log.error(`a read failed: ${message}`)
      },
      onLog: (level, message) => log[level](message),
    })
  }

  private gatewayOptions(fleet: WorkerFleet, security: Security, openFiles: number): GatewayOptions {
    const { log } = this.around
    return {
      config: this.config,
      cluster: this.broker,
      shards: fleet.channels,
      doorbell: this.mainDoorbell,
      log: { info: (message) => log.info(message), warn: (message) => log.warn(message), ...auditSinkOf(log) },
      openFiles,
      tokens: security.tokens,
      hasAuditTopic: this.config.auditTopic && security.tokens !== undefined,
      tls: security.tls,
      startReader: () => fleet.frontEnds.openReader(0, this.mainDoorbell),
      otherFrontEnds: () => fleet.frontEnds.metrics,
      startFilters: (listener, router) =>
        startFilterWorker(fleet.frontEnds, this.config, this.dataFolder, listener, router),
      startWorker: this.startWorker(),
      passSocket: (shard, start) => fleet.frontEnds.sockets.pass(shard, start),
      networkThreads: this.networkThreads(),
      localKeys: this.keys!,
      tracer: this.tracing?.tracer,
      startForwarding: (services) => this.member?.startForwarding(services),
      consoleFiles: consolePages(),
      makeTransport: this.around.testHooks?.makeTransport,
      historyIntervalMs: this.around.testHooks?.historyIntervalMs,
    }
  }

  /** On a small machine, main is the one network thread. */
  private networkThreads(): NetworkThreads | undefined {
    const count = networkThreadsOf(this.config)
    if (count === 1) return undefined
    const start: StartFrontEnd = async (create) => (this.closing === undefined ? this.startFrontEnd(create) : undefined)
    return new NetworkThreads(count, start, (message) => this.around.log.warn(message))
  }

  private securedWith(gateway: Gateway): SecurityListener {
    return {
      replaceTokens: (table) => {
        gateway.replaceTokens(table)
        for (const frontEnd of this.frontEnds) frontEnd.post({ kind: 'tokens', tokens: table.entries })
      },
      replaceTls: async (material) => {
        await gateway.replaceTls(material)
        for (const frontEnd of this.frontEnds) frontEnd.replaceTls(material)
      },
    }
  }

  private async startKafka(gateway: Gateway): Promise<readonly string[]> {
    const { KafkaProxy, kafkaListenerOf } = await import('./threads/kafka-proxy.js')
    const listener = kafkaListenerOf(this.config)
    const start = (): Promise<InstanceType<typeof KafkaProxy>> =>
      this.startFrontEnd((host) => new KafkaProxy(host, listener, this.around.testHooks?.everyKafkaCheck))
    // The others learn the ports from the first.
    const kafka = await start()
    await Promise.all(Array.from({ length: listener.board.threadCount - 1 }, start))
    gateway.health.kafkaAddresses = kafka.addresses
    return kafka.addresses
  }

  /** Starts a front end in a worker, and keeps it up to date until the broker stops. The gateway must be open. */
  async startFrontEnd<Proxy extends FrontEndProxy>(create: (host: FrontEndHost) => Proxy): Promise<Proxy> {
    const proxy = create({
      broker: this.broker,
      workers: this.fleet!.frontEnds,
      gateway: this.gateway!,
      security: this.security!,
      tracing: this.tracing,
      control: this.member?.control,
      describeQuorum: () => (this.member ?? this.running()).describeQuorum(),
      log: this.around.log,
      onFatal: (error) => this.fatal(error),
    })
    this.frontEnds.push(proxy)
    await proxy.start()
    return proxy
  }

  private async enterCluster(thread: MetadataHandle, wantedShards: number): Promise<void> {
    const { ClusterMember } = await import('./cluster/cluster-member.js')
    const { log, signal, onWaiting } = this.around
    this.member = new ClusterMember(thread, {
      config: this.config,
      log,
      signal,
      onWaiting,
      wantedShards,
      tls: this.security?.tls,
      incarnation: this.incarnation,
      startWorker: this.startWorker(),
      address: () => this.broker.address(),
      endOf: async (partitionId) => this.gateway!.endOf(partitionId),
      checkCapacity: (topics, factor) => this.changes!.partitionLimit.checkMoreCopies(topics, factor),
      maxPartitions: () => this.changes?.partitionLimit.maxPartitions ?? 0,
      startMetadata: () => this.startMetadata(thread),
      onFatal: (error) => this.fatal(error),
    })
    this.metadata = await this.member.enter()
    this.clockService.compare(this.member, () => this.image(), log)
    this.member.control.describeClocks = (document) => this.clockService.describe(document)
  }

  /** Starts recovery and the shards from the same image, even if other brokers change the metadata meanwhile. */
  private async startShards(fleet: WorkerFleet, metadata: MetadataProxy): Promise<FleetStart> {
    const { clusterId, version } = metadata.image
    const started = await fleet.start(clusterId, metadata.shareImage())
    this.haveShardsStarted = true
    if (metadata.image.version !== version) fleet.sendImage()
    // The shards were spawned with a copy of the configuration, which may lack the cluster's settings.
    if (metadata.image.version !== version || metadata.image.rows.settings.size > 0) fleet.reconfigure(this.config)
    await this.member?.attach(fleet)
    return started
  }

  private startKeys(fleet: WorkerFleet): KeysProxy {
    const holder = { brokerId: this.config.brokerId, storageId: this.member?.forFleet.storageId ?? '' }
    const warn = (message: string): void => this.around.log.warn(message)
    const { config, dataFolder } = this
    return new KeysProxy({ frontEnds: fleet.frontEnds, holder, config, dataFolder, image: () => this.image(), warn })
  }

  private async startArchive(fleet: WorkerFleet): Promise<void> {
    const { ArchiveProxy } = await import('./threads/archive-proxy.js')
    const { member, config, dataFolder } = this
    const metadata = { image: () => this.image(), change: (command: MetadataCommand) => this.changes!.change(command) }
    this.archive = new ArchiveProxy({ fleet, member, config, dataFolder, log: this.around.log, ...metadata })
    await this.archive.start()
  }

  private async startTracing(): Promise<void> {
    const { TracingProxy } = await import('./threads/tracing-proxy.js')
    const { config, around } = this
    this.tracing = new TracingProxy({
      config,
      log: around.log,
      startWorker: this.startWorker(),
      image: () => this.image(),
    })
  }

  /** False for a cluster on one machine, whose brokers would all pin the same cores. */
  private get mayPin(): boolean {
    return this.config.pinShards && (this.member === undefined || !isLoopbackAddress(this.broker.address().host))
  }

  private get clearAfterMs(): number {
    return this.around.testHooks?.purgeAfterMs ?? purgeAfterMs
  }

  private async allowFaults(): Promise<void> {
    const { FaultInjector } = await import('./fault-injector.js')
    this.faults = new FaultInjector({
      brokerId: this.config.brokerId,
      log: this.around.log,
      brokerIds: () => this.image().brokers.map(({ brokerId }) => brokerId),
      disturb: (disturbances) => this.member?.peers.disturb(disturbances),
      fatal: (error) => this.fatal(error),
    })
  }

  private startWorker(): StartWorker {
    const start = this.clockService.around(this.around.testHooks?.startWorker ?? workersIn(this.around.workerFolder))
    return this.faults?.around(start) ?? start
  }

  private startMetadata(thread: MetadataHandle): Promise<MetadataProxy> {
    const { diskModule, log } = this.around
    return MetadataProxy.start(
      thread,
      {
        dataFolder: this.dataFolder,
        brokerId: this.config.brokerId,
        clusterId: uuidFromRandom(randomBytes(16)),
        diskModule,
        faults: this.faults?.memory,
        clock: this.clockService.clock.memory,
        lockToken: this.incarnation,
        endedLockTokens: [...endedIncarnations],
        ...(this.member === undefined ? {} : { cluster: { electionTimeoutMs: this.config.electionTimeoutMs } }),
      },
      {
        // Front ends come first: a reader must learn of a deletion before a shard moves the files.
        onChanges: (changes) => {
          for (const frontEnd of this.frontEnds) frontEnd.post({ kind: 'changes', changes })
          this.archive?.post({ kind: 'changes', changes })
          this.imageChanged((fleet) => fleet.sendChanges(changes))
        },
        onImage: () => {
          for (const frontEnd of this.frontEnds) frontEnd.post({ kind: 'image', image: this.running().shareImage() })
          this.archive?.post({ kind: 'image', image: this.running().shareImage() })
          this.imageChanged((fleet) => fleet.sendImage())
        },
        onQuorum: (message) => this.member?.takeFromQuorum(message),
        onFatal: (error) => this.fatal(error),
        onLog: (level, message) => log[level](message),
      },
    )
  }

  private imageChanged(send: (fleet: WorkerFleet) => void): void {
    if (this.haveShardsStarted) send(this.fleet!)
    this.gateway?.rowsChanged()
    if (this.metadata !== undefined) this.live.followCluster(this.metadata.image.rows.settings.values())
    this.keys?.imageChanged()
    this.leaderJobs?.imageChanged()
    this.member?.imageChanged()
  }

  private async register(metadata: MetadataProxy): Promise<void> {
    const { host, port } = this.broker.address()
    const { brokerId } = this.config
    await metadata.propose({ type: 'registerBroker', version: 1, brokerId, host, port, incarnation: this.incarnation })
  }

  private fatal(error: StreamBusError): void {
    if (this.failed || this.closing !== undefined) return
    this.failed = true
    this.around.onFatal(this.member?.explain(error) ?? error)
  }

  image(): MetadataImage {
    return this.running().image
  }

  private running(): MetadataProxy {
    if (this.metadata === undefined) throw new StreamBusError('STARTING', 'the metadata is not ready yet')
    return this.metadata
  }

  private async propose(command: MetadataCommand): Promise<CommandValue> {
    const { value, version } = await this.running().propose(command)
    await Promise.all([this.fleet?.whenApplied(version), this.member?.spread(version)])
    return value
  }

  private async forgetDeletedTopics(imageVersion: number): Promise<void> {
    const { brokerId } = this.config
    await this.running().propose({ type: 'forgetDeletedTopics', version: 1, brokerId, imageVersion })
  }

  /** The error that made a shard stop accepting writes, or undefined if all shards accept them. */
  get offlineReason(): StreamBusError | undefined {
    return [...this.offline.values()].pop()
  }

  async reload(why: string): Promise<void> {
    await this.security?.reload(why)
    this.member?.peers.reloadSecrets(why)
  }

  close(): Promise<void> {
    this.closing ??= this.shutDown()
    return this.closing
  }

  private stopBackgroundWork(): void {
    this.archive?.stop()
    this.faults?.stop()
    this.scrubber?.stop()
    this.purger.stop()
    this.security?.stop()
  }

  private async shutDown(): Promise<void> {
    this.stopBackgroundWork()
    if (this.member !== undefined) {
      await this.gateway?.audit.flushBeforeLeaving(this.frontEnds)
      await this.member.leave()
    }
    for (const frontEnd of this.frontEnds) await frontEnd.stop()
    if (this.gateway?.audit.topic !== undefined) await this.gateway.audit.flush()
    const noted = this.gateway?.noteStop()
    this.gateway?.beginStop()
    this.leaderJobs?.stop()
    await noted
    this.keys?.stop()
    await Promise.all([this.jobPool.stop(), this.fleet?.stop()])
    await this.gateway?.close()
    await (this.member ?? this.metadata)?.stop()
    await this.tracing?.flush()
    await this.tracing?.stop()
    this.clockService.stop()
    await this.around.temporaryFolder?.remove()
  }

  /** Stops everything after a failure, without settling. Acknowledged records remain in the journals. */
  async abandon(): Promise<void> {
    this.closing ??= Promise.resolve()
    for (const frontEnd of this.frontEnds) frontEnd.abandon()
    this.stopBackgroundWork()
    this.leaderJobs?.stop()
    await this.gateway?.close()
    this.keys?.stop()
    await Promise.all([this.jobPool.stop(), this.fleet?.terminate()])
    await (this.member ?? this.metadata)?.stop()
    await this.tracing?.stop()
    this.clockService.stop()
    endedIncarnations.add(this.incarnation)
    await this.around.temporaryFolder?.remove()
  }
}
