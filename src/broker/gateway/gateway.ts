/**
 * The front end of a broker: sockets on one side, the rings of its shards on the other.
 * Runs on: main. Touches: sockets, rings, journals' memory (reads). Never: the disk.
 */
import { resolve } from 'node:path'
import { threadBlocks } from '#core/base/bytes/block-pool.js'
import { setNativeCopy } from '#core/base/bytes/copy-bytes.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import type { KeyTarget } from '#core/frontend/keys/key-index.js'
import type { ShardChannel } from '#core/threads/mailbox/control.js'
import { hasShardSockets } from '#core/threads/mailbox/socket-loans.js'
import type { ThreadMetrics } from '#core/threads/metrics/prometheus.js'
import { sharedClockOffsetMs } from '#core/threads/metrics/shared-clock.js'
import { createMetricsMemory } from '#core/threads/metrics/shared-metrics.js'
import { Connections } from '#core/frontend/connections/connections.js'
import { AuthenticationFailures } from '#core/frontend/auth/authentication-failures.js'
import { Authenticator, loginsOffText } from '#core/frontend/auth/authenticator.js'
import { type Authorize, authorizeByRole } from '#core/frontend/auth/authorize.js'
import { type AuditEntry, type AuditSink, AuditTrail } from '#core/frontend/auth/audit.js'
import type { ConsoleFiles } from './console-page.js'
import { preloadTransport } from './choose-transport.js'
import type { ClusterAccess } from '#core/frontend/cluster-access.js'
import { eventLoop } from './event-loop.js'
import { exposureOf, wantedFrontEnd } from './front-end-rule.js'
import type { GatewayContext } from './gateway-context.js'
import { type FilterListener, type FilterPort, Filters } from '#core/frontend/reads/filters.js'
import { FrontEndMetrics } from '#core/frontend/figures/front-end-metrics.js'
import type { Health } from './health.js'
import { LeaderPushes } from './leader-pushes.js'
import { LazyOidc } from '#core/frontend/oidc/lazy-oidc.js'
import { hasGrpc, Listeners } from './listeners.js'
import { createMonitors } from './monitors.js'
import { MainGauges } from './main-gauges.js'
import { type PassSocket, ProduceSockets } from './produce-sockets/produce-sockets.js'
import type { Observer } from './observer.js'
import { FrontEndServices } from '#core/frontend/front-end-services.js'
import { ProduceStages } from '#core/frontend/shards/produce-stages.js'
import type { ReadRings } from '#core/frontend/reads/read-proxy.js'
import type { StoreTracer } from '#core/frontend/tracing/store-tracer.js'
import type { QuotaReport } from '#core/frontend/quotas/quotas.js'
import { Router } from '#core/frontend/router.js'
import type { Session } from './session.js'
import { endSilentSessions } from './session-timeouts.js'
import { slowSubscriptions } from './slow-subscriptions.js'
import { BrokerAudit } from './broker-audit.js'
import { CutOffSessionCloser } from './cut-off-session-closer.js'
import { ticketCrypto } from './ticket-crypto.js'
import { shuttingDown } from './reject-connection.js'
import { codecs } from './unpackers.js'
import type { StartWorker } from '../test-hooks.js'
import type { TokenTable } from '#core/frontend/auth/token-table.js'
import type { TlsMaterial, Transport, TransportOptions } from './transport.js'
import type { NetworkThreads } from '../threads/network-threads.js'
import { SchemasProxy } from '../threads/schemas-proxy.js'
import { hasRegistry } from '#core/cluster/metadata/internal-topics.js'

export interface GatewayOptions {
  readonly config: BrokerConfig
  readonly cluster: ClusterAccess
  readonly shards: readonly ShardChannel[]
  /** The main thread's doorbell, which shards and the read thread ring. */
  readonly doorbell: SharedArrayBuffer
  /** Starts the read thread, at the first read that needs it. */
  readonly startReader: () => ReadRings
  /** Starts the thread that runs filters, when there is one. */
  readonly startFilters: (listener: FilterListener, router: Router) => FilterPort
  /** Starts the schemas worker. */
  readonly startWorker: StartWorker
  /** If absent, no client gets a produce socket. */
  readonly passSocket?: PassSocket
  /** If absent, no client gets a data socket. */
  readonly networkThreads?: NetworkThreads | undefined
  readonly localKeys?: KeyTarget
  readonly tracer?: StoreTracer | undefined
  /** In a cluster, called before the first request. */
  readonly startForwarding?: (services: FrontEndServices) => void
  readonly log: GatewayLog
  /** The process's limit on open files, or undefined if there is none. */
  readonly openFiles?: number | undefined
  /** Replaces `authorizeByRole` in tests. It doesn't affect front ends in workers. */
  readonly authorize?: Authorize
  /** The tokens that may connect. If undefined, everybody connects as an admin. */
  readonly tokens?: TokenTable | undefined
  readonly hasAuditTopic?: boolean
  /** The minimum delay before a failed authentication is answered. */
  readonly firstFailureDelayMs?: number | undefined
  /** Undefined if TLS is off. */
  readonly tls?: TlsMaterial | undefined
  /** The files that browsers get at `/`, if any. */
  readonly consoleFiles?: ConsoleFiles | undefined
  /** Replaces the WebSocket server in tests. */
  readonly makeTransport?: ((options: TransportOptions) => Transport) | undefined
  /** Returns the metrics of the front ends that run in other threads. */
  readonly otherFrontEnds?: () => readonly ThreadMetrics[]
  /** Replaces the interval of 20 seconds in tests. */
  readonly historyIntervalMs?: number | undefined
}

export interface GatewayLog extends AuditSink {
  info(message: string): void
  warn(message: string): void
}

const sweepIntervalMs = 1000
/** The time allowed for sending responses and failure messages before sockets are closed. */
const gonePollMs = 10

export class Gateway {
  readonly metrics: FrontEndMetrics
  readonly gauges: MainGauges
  readonly health: Health
  /** Also used by the broker's jobs, and for calls from front ends in workers. */
  readonly services: FrontEndServices
  /** The number of sockets that the open file limit allows this listener. The Kafka listener gets the same number. */
  readonly maxSockets: number
  /** Writes an entry to the audit log and the history. */
  readonly audited: (entry: AuditEntry) => void
  readonly audit: BrokerAudit
  readonly listeners: Listeners
  /** Called about once a second while the gateway is open, so that the broker needs no timer of its own. */
  onTick: () => void = () => undefined
  private readonly router: Router
  private readonly filters: Filters
  private readonly schemas: SchemasProxy
  private readonly context: GatewayContext
  private readonly authenticator: Authenticator
  private readonly oidc: LazyOidc
  private readonly connections: Connections<Session>
  private readonly observer: Observer
  private sweep: NodeJS.Timeout | undefined
  private isStopping = false

  /** Loads what the listener needs, ahead of time. */
  static preload(config: BrokerConfig): void {
    preloadTransport(wantedFrontEnd(config), exposureOf(config))
  }

  /** Opens the listener. Throws ADDRESS_IN_USE, UNSUITABLE_RUNTIME. */
  static async open(options: GatewayOptions): Promise<Gateway> {
    const gateway = new Gateway(options)
    await gateway.listen()
    gateway.rowsChanged()
    return gateway
  }

  private constructor(options: GatewayOptions) {
    setNativeCopy(Buffer.prototype)
    threadBlocks.startTimer = setTimeout
    const { config } = options
    const memory = createMetricsMemory('main')
    this.metrics = new FrontEndMetrics(memory, 'main')
    this.gauges = new MainGauges(this.metrics.writer)
    const rows = () => options.cluster.image().rows
    this.authenticator = new Authenticator(options.tokens, eventLoop.timeMs, ticketCrypto, rows)
    this.authenticator.isStale = () => options.cluster.leaders?.isAccessStale === true
    this.authenticator.provider = this.oidc = new LazyOidc({
      config,
      loop: eventLoop,
      log: options.log,
      loadPlatform: () => import('./oidc-platform.js'),
      onChange: () => this.reviewAccess(),
    })
    this.audit = new BrokerAudit(options.log, options.hasAuditTopic ? () => this.services : undefined)
    const maxSockets = Math.floor(socketsWithin(options.openFiles) / (config.kafkaPort < 0 ? 1 : 2))
    this.maxSockets = maxSockets
    const listenerCount = hasGrpc(config) ? 2 : 1
    const maxUntrustedSockets = Math.min(
      config.maxUnauthenticatedConnections + fixedLimits.untrustedSockets,
      Math.ceil(maxSockets / 4 / listenerCount),
    )
    this.audited = (entry: AuditEntry): void => {
      options.log.audit(entry)
      this.observer.audited(entry)
    }
    const audit = new AuditTrail({ audit: this.audited, topic: this.audit.topic }, eventLoop.nowMs)
    this.connections = new Connections({
      limits: config,
      quotas: () => this.services.quotas,
      maxByOpenFiles: maxSockets - listenerCount * maxUntrustedSockets - fixedLimits.adminConnections,
      maxUnauthenticated: () => this.maxUnauthenticated(),
      hasLogins: () => this.authenticator.isRequired,
      metrics: this.metrics,
      log: options.log,
      audit,
      nowMs: eventLoop.nowMs,
    })
    const isKnown = (partitionId: number): boolean => options.cluster.image().partitionById(partitionId) !== undefined
    this.router = this.createRouter(options, isKnown)
    const { metrics, gauges, router, oidc, connections } = this
    const { health, observer } = createMonitors(options, {
      memory,
      metrics,
      gauges,
      router,
      oidc,
      sessions: connections.all,
      services: () => this.services,
      isStopping: () => this.isStopping,
    })
    this.health = health
    this.observer = observer
    this.filters = new Filters({
      start: (listener) => options.startFilters(listener, this.router),
      subscriptions: this.router.subscriptions,
      metrics: this.metrics,
      loop: eventLoop,
      isKnown,
    })
    this.schemas = new SchemasProxy(options.startWorker, (message) => options.log.warn(message))
    const context = (this.context = this.createContext(options, audit))
    const services = (this.services = new FrontEndServices(context))
    options.startForwarding?.(services)
    const onEnd = (session: Session): void => this.onEnd(session)
    this.listeners = new Listeners(options, {
      context,
      services,
      connections,
      health,
      oidc,
      maxUntrustedSockets,
      onEnd,
    })
    // uWebSockets.js can't give a socket away.
    if (this.listeners.frontEnd !== 'ws') return
    const threads = {
      toShard: hasShardSockets(config) ? options.passSocket : undefined,
      network: options.networkThreads,
    }
    if (threads.toShard === undefined && threads.network === undefined) return
    const spareDescriptors = (): number => maxSockets / 2 - this.connectionCount
    context.produceSockets = new ProduceSockets(services, threads, spareDescriptors)
    context.produceSockets.tls = options.tls
  }

  private createRouter(options: GatewayOptions, isKnown: (partitionId: number) => boolean): Router {
    const { config } = options
    const { nowMs } = eventLoop
    return new Router({
      loop: eventLoop,
      config,
      shards: options.shards,
      doorbell: options.doorbell,
      startReader: options.startReader,
      dataFolderBytes: Buffer.byteLength(resolve(config.dataFolder)),
      metrics: this.metrics,
      stages: new ProduceStages(this.metrics.writer, nowMs, sharedClockOffsetMs(process.hrtime, nowMs)),
      isKnown,
      tracer: options.tracer,
      onTurn: (turnMs) => this.gauges.lookAtHeap(turnMs),
    })
  }

  private createContext(options: GatewayOptions, audit: AuditTrail): GatewayContext {
    return {
      loop: eventLoop,
      codecs,
      config: options.config,
      cluster: options.cluster,
      authenticator: this.authenticator,
      failures: new AuthenticationFailures(this.metrics, options.log, options.firstFailureDelayMs),
      authorize: options.authorize ?? authorizeByRole,
      audit,
      loadRows: () => loadRows(this.services),
      loadRegistry: () => this.schemas.loadRegistry(this.services),
      checkSchemas: (account, check) => this.schemas.check(this.services, account, check),
      figures: this.observer,
      warn: (message) => options.log.warn(message),
      router: this.router,
      filters: this.filters,
      localKeys: options.localKeys,
      metrics: this.metrics,
      turns: this.router.turns,
      leaderPushes: options.cluster.leaders && new LeaderPushes(options.cluster, options.cluster.leaders),
      slowestSubscriptions: () =>
        slowSubscriptions({
          sessions: this.connections.all,
          placeOf: (partitionId) => options.cluster.image().partitionById(partitionId),
          endOf: (partitionId) => this.endOf(partitionId),
        }),
      status: () => this.health.status(),
      isStopping: () => this.isStopping,
    }
  }

  get connectionCount(): number {
    return this.connections.all.size
  }

  get subscriptionCount(): number {
    return this.router.subscriptions.count
  }

  get port(): number {
    return this.listeners.port
  }

  /** Records the changed settings in the history. */
  noteReload(changes: readonly string[]): void {
    this.observer.reconfigured(changes)
  }

  /** Records the start in the history. */
  noteStart(isAfterCrash: boolean): void {
    this.observer.started(isAfterCrash)
  }

  /** Returns a partition's high watermark, from this broker's copy if it has one. */
  async endOf(partitionId: number): Promise<number> {
    return (await this.services.questions.describe(partitionId)).highWatermark
  }

  /** Debits what a front end in a worker has used, and returns what this one has. */
  exchangeQuotas(report: QuotaReport, from: number): QuotaReport {
    this.services.quotas.receive(report, from)
    return this.services.quotas.takeReport(this.connections.countsByPrincipal)
  }

  /** Call it after the values of the shared configuration have changed. */
  reconfigure(): void {
    this.listeners.reconfigure()
    this.oidc.tick()
    this.router.reconfigure()
    this.context.produceSockets?.checkAll()
  }

  private async listen(): Promise<void> {
    await this.listeners.listen()
    this.gauges.start()
    this.observer.start()
    this.router.start()
    const cutOffCloser = new CutOffSessionCloser()
    this.sweep = setInterval(() => {
      endSilentSessions(this.connections.all, performance.now())
      cutOffCloser.sweep(this.services, this.connections.all, performance.now())
      this.oidc.tick()
      this.endExpired()
      if (this.authenticator.takeChange()) this.reviewAccess()
      this.audit.tick()
      this.services.quotas.tick()
      this.services.usageBoard.tick(performance.now())
      this.onTick()
    }, sweepIntervalMs)
  }

  private endExpired(): void {
    const { authenticator } = this
    for (const connection of this.connections.all) {
      if (authenticator.hasExpired(connection.principal)) connection.credentialEnded()
    }
  }

  /** Records the stop in the history. Call it before `beginStop`. */
  noteStop(): Promise<void> {
    return this.observer.stopping()
  }

  /**
   * Stops accepting connections, and answers SHUTTING_DOWN to requests that change anything. Requests in progress
   * continue.
   */
  beginStop(): void {
    this.isStopping = true
    this.context.produceSockets?.checkAll()
    this.listeners.stopListening()
  }

  /** Sends the shards' remaining responses, then closes every connection with the reason. */
  async close(): Promise<void> {
    this.beginStop()
    this.router.kick()
    await pause(gonePollMs)
    for (const session of this.connections.all) session.fail(shuttingDown())
    this.listeners.endCalls()
    await pause(gonePollMs)
    clearInterval(this.sweep)
    this.context.produceSockets?.close()
    await this.listeners.close()
    this.audit.stop()
    this.router.stop()
    this.filters.close()
    this.schemas.close()
    this.gauges.stop()
    this.observer.stop()
  }

  // ---- connections

  /**
   * uWebSockets.js buffers one frame per connection until it is complete, so that memory also limits unauthenticated
   * connections.
   */
  private maxUnauthenticated(): number {
    const { maxUnauthenticatedConnections, maxFrameBytes } = this.context.config
    if (this.listeners.frontEnd === 'ws') return maxUnauthenticatedConnections
    const fitting = Math.floor(fixedLimits.uwsUnauthenticatedBytes / maxFrameBytes)
    return Math.min(maxUnauthenticatedConnections, fitting)
  }

  private onEnd(session: Session): void {
    this.connections.delete(session)
    this.observer.attachments.closed(session)
    this.context.leaderPushes?.delete(session)
    this.context.produceSockets?.check(session)
    this.router.delete(session)
    this.metrics.closed(session.isJson)
  }

  // ---- security that changes while connections are open

  /**
   * Closes connections whose token or certificate is missing from the new table. The others get the rights that it
   * lists.
   */
  replaceTokens(table: TokenTable): void {
    this.authenticator.replace(table)
    this.reviewAccess()
  }

  /** Call it whenever the metadata has changed. */
  rowsChanged(): void {
    this.context.produceSockets?.checkAll()
    if (hasRegistry(this.context.cluster.image())) this.filters.expectSchemas()
    if (!this.authenticator.takeChange()) return
    if (this.authenticator.refusesAll) this.context.warn(loginsOffText)
    this.reviewAccess()
  }

  /** Gives every connection and call its current rights, and ends those whose credential is gone. */
  reviewAccess(): void {
    this.listeners.reauthorize()
    for (const session of this.connections.all) {
      const principal = this.authenticator.again(session.principal)
      if (principal === undefined) session.credentialEnded()
      else if (principal !== session.principal) session.become(principal)
    }
  }

  /** Applies to new connections only; open ones are unaffected. Throws INVALID_CERTIFICATE. */
  async replaceTls(material: TlsMaterial): Promise<void> {
    await this.listeners.replaceTls(material)
    if (this.context.produceSockets) this.context.produceSockets.tls = material
    this.health.tlsExpiresAtMs = material.expiresAtMs
  }
}

async function loadRows(services: FrontEndServices) {
  const { RowService } = await import('#core/frontend/access/row-service.js')
  return new RowService(services, (await import('../security/user-secrets.js')).userSecrets)
}

/** Sockets and files share the limit on descriptors, so segments can't use those that connections take. */
function socketsWithin(openFiles = Number.POSITIVE_INFINITY): number {
  return Math.max(4 * fixedLimits.adminConnections, Math.floor(openFiles / 2) - fixedLimits.ownFiles)
}

function pause(durationMs: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, durationMs))
}
