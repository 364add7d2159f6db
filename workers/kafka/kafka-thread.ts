/**
 * Puts the listener together: sockets on one side, this broker's shards on the other.
 * Runs on: Kafka worker. Touches: its rings, the port to main, timers.
 */
import { createRequire } from 'node:module'
import { setTimeout as delay } from 'node:timers/promises'
import * as zlib from 'node:zlib'
import { type BrokerConfig, kafkaWaitingBytes } from '#core/base/config/broker-config.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { AuditTrail, type AuditSink } from '#core/frontend/auth/audit.js'
import { AuthenticationFailures } from '#core/frontend/auth/authentication-failures.js'
import { authorizeByRole } from '#core/frontend/auth/authorize.js'
import { Connections } from '#core/frontend/connections/connections.js'
import { ConnectionList, type ConnectionSearch } from '#core/frontend/figures/connection-list.js'
import { BaseServices } from '#core/frontend/requests/front-end-services.js'
import { InternalTopics } from '#core/frontend/requests/internal-topics.js'
import { partitionInfoOf } from '#core/frontend/requests/partition-leaders.js'
import { Router } from '#core/frontend/shards/router.js'
import { TimeSlicer } from '#core/frontend/requests/time-slicer.js'
import { unpackersWith } from '#core/frontend/compression/unpackers.js'
import { advertisedAddresses } from '#core/frontend/workers/advertised.js'
import type { FromKafka, KafkaSettings, ToKafka } from '#core/frontend/workers/kafka-messages.js'
import type { MetadataImage, PartitionPlace } from '#core/cluster/metadata/metadata-image.js'
import { isPowerOfTwo } from '#core/threads/metrics/repeat-counter.js'
import { eventLoop } from '../shared/event-loop.js'
import type { KafkaBroker, KafkaCaller, KafkaNode } from './api.js'
import { ClusterMirror } from '../shared/front-end/cluster-mirror.js'
import { CommitConnections } from './commit-connections.js'
import { KafkaConnection } from './connection.js'
import { Credentials } from './credentials.js'
import { PartitionWatch } from './fetching/partition-watch.js'
import { KafkaMetrics } from './kafka-metrics.js'
import { BufferBudget } from './buffer-budget.js'
import { Servers } from './servers.js'

interface MainPort {
  send(message: FromKafka): void
  /** A message that has arrived and was not received yet. */
  poll(): ToKafka | undefined
}

const publishIntervalMs = 250
const stopPatienceMs = 2000
const lastResponsesMs = 100

export class KafkaThread implements KafkaBroker {
  readonly settings: KafkaSettings
  /** Its values change while the broker runs. */
  readonly config: BrokerConfig
  readonly cluster: ClusterMirror
  readonly metrics: KafkaMetrics
  readonly router: Router
  readonly services: BaseServices
  readonly internalTopics: InternalTopics
  readonly credentials: Credentials
  readonly failures: AuthenticationFailures
  readonly connections: Connections<KafkaConnection>
  readonly commitConnections = new CommitConnections()
  readonly bufferBudget: BufferBudget
  readonly watch: PartitionWatch
  readonly turns = new TimeSlicer(eventLoop)
  isStopping = false
  private bugCount = 0
  private readonly main: MainPort
  private readonly servers: Servers

  constructor(settings: KafkaSettings, main: MainPort) {
    const { config, maxSockets } = settings
    this.settings = settings
    this.config = config
    this.main = main
    this.cluster = new ClusterMirror(settings, main.send)
    this.metrics = new KafkaMetrics(settings.metrics, 'frontEnd')
    this.router = this.createRouter()
    const log: AuditSink = { audit: (entry) => main.send({ kind: 'audit', entry }) }
    const audit = new AuditTrail(log, eventLoop.nowMs)
    this.services = this.createGuard(audit)
    if (this.cluster.leaders !== undefined) this.services.transactions.relay = this.cluster.coordinate
    this.internalTopics = new InternalTopics(this.cluster)
    this.credentials = new Credentials(settings.tokens)
    this.failures = new AuthenticationFailures(this.metrics, log)
    // As many again may be in their TLS handshake.
    const maxUnauthenticated = Math.min(config.maxUnauthenticatedConnections, Math.ceil(maxSockets / 8))
    this.connections = new Connections({
      limits: config,
      maxByOpenFiles: maxSockets - 2 * maxUnauthenticated - fixedLimits.adminConnections,
      maxUnauthenticated: () => maxUnauthenticated,
      hasLogins: () => settings.tokens !== undefined,
      metrics: this.metrics,
      log: { info: (message) => main.send({ kind: 'log', level: 'info', message: `Kafka listener: ${message}` }) },
      audit,
      nowMs: eventLoop.nowMs,
    })
    this.bufferBudget = new BufferBudget(config, this.router.waitingBudget, this.connections.all)
    this.watch = new PartitionWatch(this.router)
    this.servers = new Servers({
      host: config.host,
      tls: settings.tls,
      maxHandshakes: maxUnauthenticated,
      accept: (socket, origin) => this.connections.add(new KafkaConnection(this, socket, origin)),
      refused: (address, why) => this.connections.logRefusal('TLS', address, why),
    })
    this.cluster.leaders?.onChange(() => this.closeIfRefusing())
  }

  private createRouter(): Router {
    const { config, shards, doorbell, reader, dataFolder } = this.settings
    return new Router({
      loop: eventLoop,
      config: {
        get maxInFlightBytes() {
          return kafkaWaitingBytes(config)
        },
        // Nothing of this thread waits in a shard.
        maxFetchWaitMs: 0,
      },
      shards,
      doorbell,
      startReader: () => reader,
      dataFolderBytes: Buffer.byteLength(dataFolder),
      metrics: this.metrics,
      isKnown: (partitionId) => this.newestImage().partitionById(partitionId) !== undefined,
    })
  }

  private createGuard(audit: AuditSink): BaseServices {
    const { config, cluster, router, metrics } = this
    const unpackerOf = unpackersWith({ loadPackage: createRequire(import.meta.url), zlib, buffers: Buffer })
    const codecs = { prepare: () => undefined, unpackerOf }
    const parts = { config, cluster, router, metrics, audit, codecs }
    return new BaseServices({
      ...parts,
      loop: eventLoop,
      authorize: authorizeByRole,
      isStopping: () => this.isStopping,
    })
  }

  async start(): Promise<void> {
    try {
      this.cluster.advertise(advertisedAddresses(this.config, this.settings.ports), this.settings.ports)
      this.router.start()
      const ports = await this.servers.listen(this.settings.ports)
      const addresses = advertisedAddresses(this.config, ports)
      this.cluster.advertise(addresses, ports)
      setInterval(() => this.metrics.publish(this.connections.all.size, this.bufferBudget.heldBytes), publishIntervalMs)
      setInterval(() => this.everySecond(), 1000)
      this.main.send({ kind: 'listening', ports, addresses })
    } catch (error) {
      const { code, message, remedy } = StreamBusError.from(error)
      this.main.send({ kind: 'failed', code, message, remedy })
    }
  }

  image(): MetadataImage {
    return this.cluster.image()
  }

  /** After a read of a segment: the file may belong to a new topic with the name of a deleted one. */
  private newestImage(): MetadataImage {
    for (let message = this.main.poll(); message !== undefined; message = this.main.poll()) this.receive(message)
    return this.image()
  }

  leaderOf({ topic, partition }: PartitionPlace, caller: KafkaCaller): KafkaNode | undefined {
    return this.cluster.nodeOf(partitionInfoOf(this.cluster, topic, partition).leader, caller)
  }

  /** It may be called in the middle of a fetch, so it closes no connection right away. */
  receive(message: ToKafka): void {
    if (message.kind === 'config') {
      Object.assign(this.config, message.config)
      this.router.reconfigure()
    } else if (message.kind === 'tokens') {
      this.credentials.replace(message.tokens)
      queueMicrotask(() => this.review())
    } else if (message.kind === 'tls') this.servers.replaceTls(message.tls)
    else if (message.kind === 'connections') void this.findConnections(message.id, message.search)
    else if (message.kind === 'stop') queueMicrotask(() => void this.stop())
    else this.cluster.receive(message)
  }

  private async findConnections(id: number, search: ConnectionSearch): Promise<void> {
    const list = new ConnectionList({
      connections: () => [],
      // Kafka's clients have no subscriptions, whose ends this would be asked for.
      ends: { highWatermarkOf: () => -1, rateOf: () => -1 },
      image: () => this.image(),
      nowMs: eventLoop.nowMs,
      timeMs: eventLoop.timeMs,
      rest: () => (this.turns.isOver() ? this.turns.next(this) : undefined),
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
    this.main.send({ kind: 'log', level: 'error', message: `a Kafka request failed; please report this bug: ${what}` })
  }

  private everySecond(): void {
    const { reads, refusedWrites } = this.metrics
    this.review()
    this.main.send({ kind: 'alive', reads: reads.take(), refusedWrites })
    refusedWrites.clear()
  }

  private review(): void {
    const nowMs = eventLoop.nowMs()
    for (const connection of this.connections.all) connection.review(nowMs)
    // A TLS handshake may have been under way.
    this.closeIfRefusing()
  }

  private closeIfRefusing(): void {
    this.servers.isOpen = !this.cluster.refusesClients
    if (!this.servers.isOpen) for (const connection of this.connections.all) connection.close()
  }

  /** A producer that misses its acknowledgement sends the batch again, and not all producers are idempotent. */
  private async stop(): Promise<void> {
    this.isStopping = true
    this.servers.close()
    const untilMs = eventLoop.nowMs() + stopPatienceMs
    const { all } = this.connections
    while ([...all].some(({ isProducing }) => isProducing) && eventLoop.nowMs() < untilMs) await delay(10)
    // Closing a socket with unread requests resets it, and the client could lose the responses that it hasn't read.
    if (all.size > 0) await delay(lastResponsesMs)
    for (const connection of all) connection.close()
    this.main.send({ kind: 'stopped' })
  }
}
