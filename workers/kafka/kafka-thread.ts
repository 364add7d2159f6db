/**
 * Puts the Kafka listener together: its sockets, its buffers and its addresses, on top of FrontEndThread.
 * Runs on: Kafka worker. Touches: sockets.
 */
import { Socket } from 'node:net'
import { kafkaWaitingBytes } from '#core/base/config/broker-config.js'
import type { TokenTable } from '#core/frontend/auth/token-table.js'
import { partitionInfoOf } from '#core/frontend/requests/partition-leaders.js'
import { advertisedAddresses } from '#core/frontend/workers/advertised.js'
import type { FrontEndTls, ToFrontEnd } from '#core/frontend/workers/front-end-messages.js'
import type { KafkaListening, KafkaSettings } from '#core/frontend/workers/kafka-messages.js'
import type { PartitionPlace } from '#core/cluster/metadata/metadata-image.js'
import { takeDescriptor } from '#core/threads/mailbox/passed-socket.js'
import type { LoanEnd } from '#core/threads/mailbox/socket-loans.js'
import { FrontEndThread } from '../shared/front-end/front-end-thread.js'
import type { MainPort } from '../shared/front-end/main-port.js'
import type { KafkaBroker, KafkaCaller, KafkaNode } from './api.js'
import { CommitConnections } from './commit-connections.js'
import { KafkaConnection } from './connection.js'
import { Credentials } from './credentials.js'
import { PartitionWatch } from './fetching/partition-watch.js'
import { KafkaCluster } from './kafka-cluster.js'
import { KafkaMetrics } from '../shared/kafka-lane/kafka-metrics.js'
import { ProduceLane } from '../shared/kafka-lane/produce-lane.js'
import { SocketLender } from './lane/socket-lender.js'
import { BufferBudget } from './buffer-budget.js'
import { Servers } from './servers.js'
import { ShareSessions } from './share/share-sessions.js'
import { BusyWriters } from './siblings/busy-writers.js'
import { SiblingCounts } from './siblings/sibling-counts.js'
import { type Envelope, Siblings } from './siblings/siblings.js'

export class KafkaThread extends FrontEndThread<KafkaConnection, KafkaCluster, KafkaMetrics> implements KafkaBroker {
  readonly settings: KafkaSettings
  readonly credentials: Credentials = new Credentials(this.authenticator, this.tokens)
  readonly siblings: Siblings
  readonly counts: SiblingCounts
  readonly writers = new BusyWriters()
  readonly commitConnections: CommitConnections
  readonly shareSessions: ShareSessions = new ShareSessions(this)
  readonly bufferBudget: BufferBudget
  readonly watch: PartitionWatch
  readonly lane = new ProduceLane()
  readonly lender: SocketLender
  private readonly servers: Servers
  private connectionCount = 0

  constructor(settings: KafkaSettings, main: MainPort) {
    const { config } = settings
    super(settings, {
      name: 'Kafka',
      main,
      cluster: new KafkaCluster(settings, main),
      metrics: new KafkaMetrics(settings.metrics, 'frontEnd'),
      limits: {
        get maxInFlightBytes() {
          return kafkaWaitingBytes(config)
        },
        // This thread's fetches never wait in a shard.
        maxFetchWaitMs: 0,
      },
    })
    this.settings = settings
    this.siblings = new Siblings(settings, main)
    this.bufferBudget = new BufferBudget(config, this.services, this.connections.all, this.siblings)
    this.counts = new SiblingCounts(this.siblings)
    this.commitConnections = new CommitConnections(this.siblings)
    if (this.siblings.exist) this.connections.shareLimits(this.counts)
    this.watch = new PartitionWatch(this.router, () => this.image())
    this.lender = new SocketLender(this, main)
    this.servers = new Servers({
      host: config.host,
      tls: settings.tls,
      maxHandshakes: this.maxUnauthenticated,
      passOn: (socket, listener) => this.siblings.passOn(socket, listener) || (this.siblings.watch(socket), false),
      accept: (socket, origin) => this.connections.add(new KafkaConnection(this, socket, origin)),
      refused: (address, why) => this.connections.logRefusal('TLS', address, why),
    })
    this.cluster.leaders?.onChange(() => this.closeIfRefusing())
  }

  leaderOf({ topic, partition }: PartitionPlace, caller: KafkaCaller): KafkaNode | undefined {
    return this.cluster.nodeOf(partitionInfoOf(this.cluster, topic, partition).leader, caller)
  }

  /** No two threads have the same id. */
  newConnectionId(): number {
    return (this.connectionCount++ * this.siblings.board.threadCount + this.siblings.thread + 1) >>> 0
  }

  protected override fromSibling({ from, ...message }: Extract<ToFrontEnd, { kind: 'sibling' }>): void {
    // Only Siblings sends these, and main passes them on unchanged.
    const news = message.news as Envelope
    if (news.kind === 'socket') {
      const socket = new Socket({ fd: takeDescriptor(message.socket!)!, allowHalfOpen: false }).pause()
      this.siblings.watch(socket)
      if (this.isStopping) socket.destroy()
      else this.servers.adopt(socket, news.listener)
    } else if (news.kind === 'started') {
      this.counts.started(from)
      this.writers.receive(from, [])
    } else if (news.kind === 'counts') this.counts.receive(from, news.counts)
    else if (news.kind === 'busy') this.writers.receive(from, news.users)
    else if (news.kind === 'commits') this.commitConnections.moved(news.member, news.openedMs)
    const acting = news.kind === 'shares' ? this.shareSessions.replaced(news.member) : undefined
    if (acting === undefined) this.siblings.received(news, from)
    else void acting.then(() => this.siblings.received(news, from))
  }

  protected async listen(): Promise<KafkaListening> {
    this.cluster.advertise(advertisedAddresses(this.config, this.settings.ports), this.settings.ports)
    const ports = this.siblings.thread === 0 ? await this.servers.listen(this.settings.ports) : this.settings.ports
    const addresses = advertisedAddresses(this.config, ports)
    this.cluster.advertise(addresses, ports)
    this.siblings.start()
    return { ports, addresses }
  }

  protected stopListening(): void {
    this.servers.close()
    this.lender.review()
  }

  protected override loanEnded(message: LoanEnd): void {
    this.lender.ended(message)
  }

  protected override replaceTokens(table: TokenTable): void {
    super.replaceTokens(table)
    this.credentials.replace(table)
  }

  protected replaceTls(tls: FrontEndTls): void {
    this.servers.replaceTls(tls)
  }

  protected publishMetrics(): void {
    const users = this.writers.review()
    if (users !== undefined) this.siblings.send({ kind: 'busy', users })
    if (this.siblings.exist) this.reviewShares()
    this.lender.review()
    this.metrics.publish(this.connections.all.size, this.lender.count, this.bufferBudget.ownBytes)
  }

  private reviewShares(): void {
    const { accounts } = this.services
    const { spreads, part } = this.writers.divide(accounts.weightOf)
    accounts.spread(spreads)
    for (const proxy of this.router.proxies) proxy.shareWindow(part)
    this.siblings.review()
    this.bufferBudget.review()
  }

  protected override review(): void {
    super.review()
    // Check again, because a TLS handshake may have been in progress.
    this.closeIfRefusing()
  }

  private closeIfRefusing(): void {
    this.servers.isOpen = !this.cluster.refusesClients
    if (!this.servers.isOpen) for (const connection of this.connections.all) connection.close()
  }
}
