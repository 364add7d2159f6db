/**
 * What every front end in a worker has, whatever protocol it serves: the way to this broker's shards, the metadata,
 * tokens, limits of connections, logs, and an orderly stop. A subclass adds the sockets and the protocol.
 * Runs on: front-end workers. Touches: its rings, the port to main, timers. The other side is FrontEndProxy.
 */
import { createRequire } from 'node:module'
import { setTimeout as delay } from 'node:timers/promises'
import * as zlib from 'node:zlib'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { AuditTrail, type AuditSink } from '#core/frontend/auth/audit.js'
import { AuthenticationFailures } from '#core/frontend/auth/authentication-failures.js'
import { TrafficAudit } from '#core/frontend/audit/traffic-audit.js'
import { Authenticator } from '#core/frontend/auth/authenticator.js'
import { authorizeByRole } from '#core/frontend/auth/authorize.js'
import { TokenTable } from '#core/frontend/auth/token-table.js'
import { type Connection, Connections } from '#core/frontend/connections/connections.js'
import { ConnectionList, type ConnectionSearch } from '#core/frontend/figures/connection-list.js'
import type { ListedConnection } from '#core/frontend/figures/connection-state.js'
import type { FrontEndMetrics } from '#core/frontend/figures/front-end-metrics.js'
import { LazyOidc } from '#core/frontend/oidc/lazy-oidc.js'
import { BaseServices } from '#core/frontend/front-end-services.js'
import { Router } from '#core/frontend/router.js'
import { SpanBudget } from '#core/frontend/tracing/span-budget.js'
import { StoreTracer } from '#core/frontend/tracing/store-tracer.js'
import { brokerAccount } from '#core/frontend/fair/account.js'
import { unpackersWith } from '#core/frontend/compression/unpackers.js'
import type { FrontEndSettings, FrontEndTls, ToFrontEnd } from '#core/frontend/workers/front-end-messages.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import type { LoanEnd } from '#core/threads/mailbox/socket-loans.js'
import { isPowerOfTwo } from '#core/threads/metrics/repeat-counter.js'
import { eventLoop } from '../event-loop.js'
import type { ClusterMirror } from './cluster-mirror.js'
import type { MainPort } from './main-port.js'
import { tokenHashing } from './token-hashing.js'
import { MeterReader } from '#core/frontend/quotas/usage-board.js'

export interface WorkerConnection extends Connection {
  /** True while a write waits for its answer. The broker stops only after that. */
  readonly isProducing: boolean
  /** Describes the connection for the console. */
  listed(nowMs: number): ListedConnection
  /** Checks its deadlines and its credential. The thread calls it once a second, and when the tokens have changed. */
  review(nowMs: number): void
  close(): void
}

export interface FrontEndParts<Cluster, Metrics> {
  /** The protocol's name in the log, such as "Kafka". */
  readonly name: string
  readonly main: MainPort
  readonly cluster: Cluster
  readonly metrics: Metrics
  /** The router reads them again when the configuration has changed. */
  readonly limits: { readonly maxInFlightBytes: number; readonly maxFetchWaitMs: number }
}

const publishIntervalMs = 250
const stopPatienceMs = 2000
const lastResponsesMs = 100

export abstract class FrontEndThread<
  Client extends WorkerConnection,
  Cluster extends ClusterMirror = ClusterMirror,
  Metrics extends FrontEndMetrics = FrontEndMetrics,
> {
  /** Its values change while the broker runs. */
  readonly config: BrokerConfig
  readonly main: MainPort
  readonly cluster: Cluster
  readonly metrics: Metrics
  readonly router: Router
  readonly services: BaseServices
  /** It accepts no tickets, which are for browsers. */
  readonly authenticator: Authenticator
  readonly failures: AuthenticationFailures
  readonly connections: Connections<Client>
  isStopping = false
  /** Undefined: clients need no token. */
  protected tokens: TokenTable | undefined
  /** This many connections may wait to authenticate, and as many again may be in their TLS handshake. */
  protected readonly maxUnauthenticated: number
  /** False if main logs the clients in, and applies their quotas. */
  protected readonly hasLogins: boolean = true
  private readonly name: string
  private readonly oidc: LazyOidc
  private readonly meters: MeterReader
  private bugCount = 0
  private loopTimes = performance.eventLoopUtilization()
  private readonly traffic: TrafficAudit

  constructor(settings: FrontEndSettings, { name, main, cluster, metrics, limits }: FrontEndParts<Cluster, Metrics>) {
    const { config, maxSockets } = settings
    this.config = config
    this.name = name
    this.main = main
    this.cluster = cluster
    this.metrics = metrics
    this.router = new Router({
      loop: eventLoop,
      config: limits,
      shards: settings.shards,
      doorbell: settings.doorbell,
      startReader: () => settings.reader,
      dataFolderBytes: Buffer.byteLength(settings.dataFolder),
      metrics,
      tracer: settings.spanBudget && this.createTracer(new SpanBudget(settings.spanBudget)),
      isKnown: (partitionId) => this.newestImage().partitionById(partitionId) !== undefined,
    })
    const topic: AuditSink['topic'] = {
      store: (entry) => cluster.storeAudit(entry),
      newChangeId: () => cluster.newTopicId(),
      add: (entry) => main.send({ kind: 'audit-topic', entry }),
    }
    const hasTopic = config.auditTopic && settings.tokens !== undefined
    const log: AuditSink = { audit: (entry) => main.send({ kind: 'audit', entry }), ...(hasTopic && { topic }) }
    const audit = new AuditTrail(log, eventLoop.nowMs)
    this.tokens = settings.tokens && new TokenTable(settings.tokens, tokenHashing)
    this.authenticator = new Authenticator(this.tokens, eventLoop.timeMs, undefined, () => cluster.image().rows)
    this.authenticator.isStale = () => cluster.leaders?.isAccessStale === true
    this.authenticator.takeChange()
    this.services = this.createServices(audit)
    this.traffic = new TrafficAudit(this.services.accounts, audit)
    if (cluster.leaders !== undefined) this.services.transactions.relay = cluster.coordinate
    this.meters = new MeterReader(this.services.accounts)
    this.authenticator.provider = this.oidc = this.createOidc()
    this.failures = new AuthenticationFailures(metrics, log)
    const maxUnauthenticated = Math.min(config.maxUnauthenticatedConnections, Math.ceil(maxSockets / 8))
    this.maxUnauthenticated = Math.ceil(maxUnauthenticated / (settings.threadCount ?? 1))
    this.connections = new Connections({
      limits: config,
      quotas: () => this.services.quotas,
      maxByOpenFiles: maxSockets - 2 * maxUnauthenticated - fixedLimits.adminConnections,
      maxUnauthenticated: () => this.maxUnauthenticated,
      hasLogins: () => settings.tokens !== undefined,
      metrics,
      log: { info: (message) => main.send({ kind: 'log', level: 'info', message: `${name} listener: ${message}` }) },
      audit,
      nowMs: eventLoop.nowMs,
    })
  }

  /** Opens the sockets. The proxy's `onListening` gets the result, or its `start` rejects with the error. */
  protected abstract listen(): Promise<unknown>

  protected abstract stopListening(): void

  /** Uses the certificate for new connections. */
  protected abstract replaceTls(tls: FrontEndTls): void

  /** Sets the front end's gauges, and publishes its metrics to main. */
  protected abstract publishMetrics(): void

  /** For a front end that lends sockets to shards. */
  protected loanEnded?(message: LoanEnd): void

  /** For a listener with several threads. */
  protected fromSibling?(message: Extract<ToFrontEnd, { kind: 'sibling' }>): void

  /** For a front end that gets its sockets from main. */
  protected adopt?(message: Extract<ToFrontEnd, { kind: 'dataSocket' }>): void

  protected get isProducing(): boolean {
    return [...this.connections.all].some(({ isProducing }) => isProducing)
  }

  private createOidc(): LazyOidc {
    const logAs = (level: 'info' | 'warn') => (message: string) =>
      this.main.send({ kind: 'log', level, message: `${this.name} listener: ${message}` })
    return new LazyOidc({
      config: this.config,
      loop: eventLoop,
      log: { info: logAs('info'), warn: logAs('warn') },
      loadPlatform: () => import('./oidc-platform.js'),
      onChange: () => queueMicrotask(() => this.review()),
    })
  }

  private createTracer(budget: SpanBudget): StoreTracer {
    return new StoreTracer({
      loop: eventLoop,
      budget,
      image: () => this.image(),
      report: (spans) => this.main.send({ kind: 'spans', spans }),
    })
  }

  private createServices(audit: AuditSink): BaseServices {
    const { config, cluster, router, metrics } = this
    const unpackers = unpackersWith({ loadPackage: createRequire(import.meta.url), zlib, buffers: Buffer })
    const codecs = { prepare: () => undefined, ...unpackers }
    const parts = { config, cluster, router, metrics, audit, codecs }
    return new BaseServices({
      ...parts,
      loop: eventLoop,
      authenticator: this.authenticator,
      authorize: authorizeByRole,
      checkSchemas: cluster.checkSchemas,
      isStopping: () => this.isStopping,
    })
  }

  async start(): Promise<void> {
    this.main.onMessage((message) => this.receive(message))
    try {
      this.router.start()
      const listening = await this.listen()
      setInterval(() => this.publishMetrics(), publishIntervalMs)
      if (this.hasLogins) setInterval(() => this.reportQuotas(), publishIntervalMs)
      setInterval(() => this.everySecond(), 1000)
      this.main.send({ kind: 'listening', listening })
    } catch (error) {
      const { code, message, remedy } = StreamBusError.from(error)
      this.main.send({ kind: 'failed', code, message, remedy })
    }
  }

  image(): MetadataImage {
    return this.cluster.image()
  }

  /** After a read of a segment: the file may belong to a new topic with the name of a deleted one. */
  newestImage(): MetadataImage {
    for (let message = this.main.poll(); message !== undefined; message = this.main.poll()) this.receive(message)
    return this.image()
  }

  /** It may be called in the middle of a fetch, so it closes no connection right away. */
  private receive(message: ToFrontEnd): void {
    if (message.kind === 'config') {
      Object.assign(this.config, message.config)
      this.router.reconfigure()
      if (this.hasLogins) this.oidc.tick()
    } else if (message.kind === 'tokens') this.replaceTokens(new TokenTable(message.tokens, tokenHashing))
    else if (message.kind === 'tls') this.replaceTls(message.tls)
    else if (message.kind === 'connections') void this.findConnections(message.id, message.search)
    else if (message.kind === 'quotas') this.services.quotas.receive(message.report, message.from)
    else if (message.kind === 'sibling') queueMicrotask(() => this.fromSibling?.(message))
    else if (message.kind === 'dataSocket') queueMicrotask(() => this.adopt?.(message))
    else if (message.kind === 'report-traffic') this.reportTraffic()
    else if (message.kind === 'stop') queueMicrotask(() => void this.stop())
    else if (message.kind === 'loanEnded') queueMicrotask(() => this.loanEnded?.(message))
    else this.cluster.receive(message)
    if (this.authenticator.takeChange()) queueMicrotask(() => this.review())
  }

  protected replaceTokens(table: TokenTable): void {
    this.tokens = table
    this.authenticator.replace(table)
    queueMicrotask(() => this.review())
  }

  private async findConnections(id: number, search: ConnectionSearch): Promise<void> {
    const list = new ConnectionList({
      connections: () => [],
      // These are asked only for subscriptions, and connections in workers list none.
      ends: { highWatermarkOf: () => -1, rateOf: () => -1 },
      image: () => this.image(),
      nowMs: eventLoop.nowMs,
      timeMs: eventLoop.timeMs,
      rest: () => this.router.turns.turn(brokerAccount, 'other'),
    })
    const connections = Array.from(this.connections.all, (connection) => connection.listed(eventLoop.nowMs()))
    this.main.send({
      kind: 'connections',
      id,
      found: await list.search(search, { lagOf: () => undefined }, connections),
    })
  }

  /** A client can repeat its request, so the log has the 1st, 2nd, 4th, 8th ... */
  reportBug(thrown: unknown): void {
    if (!isPowerOfTwo(++this.bugCount)) return
    const what = String(thrown instanceof Error ? thrown.stack : thrown).slice(0, 2000)
    const message = `a ${this.name} request failed; please report this bug: ${what}`
    this.main.send({ kind: 'log', level: 'error', message })
  }

  private reportQuotas(): void {
    const { quotas } = this.services
    if (quotas.hasAny) this.main.send({ kind: 'quotas', report: quotas.takeReport(this.connections.countsByPrincipal) })
  }

  private everySecond(): void {
    this.services.quotas.tick()
    const { reads, writes, refusedWrites } = this.metrics
    if (this.hasLogins) this.oidc.tick()
    this.review()
    const before = this.loopTimes
    this.loopTimes = performance.eventLoopUtilization()
    this.main.send({
      kind: 'alive',
      utilisation: performance.eventLoopUtilization(this.loopTimes, before).utilization,
      usage: this.meters.take(),
      reads: reads.take(),
      writes: writes.take(),
      refusedWrites,
    })
    refusedWrites.clear()
    this.traffic.tick(eventLoop.nowMs())
  }

  private reportTraffic(): void {
    this.traffic.report()
    this.main.send({ kind: 'traffic-reported' })
  }

  protected review(): void {
    const nowMs = eventLoop.nowMs()
    for (const connection of this.connections.all) connection.review(nowMs)
  }

  /** A producer that misses its acknowledgement sends the batch again, and not all producers are idempotent. */
  private async stop(): Promise<void> {
    this.isStopping = true
    this.stopListening()
    const untilMs = eventLoop.nowMs() + stopPatienceMs
    const { all } = this.connections
    while (this.isProducing && eventLoop.nowMs() < untilMs) await delay(10)
    // Closing a socket with unread requests resets it, and the client could lose the responses that it hasn't read.
    if (all.size > 0) await delay(lastResponsesMs)
    for (const connection of all) connection.close()
    this.traffic.report()
    this.main.send({ kind: 'stopped' })
  }
}
