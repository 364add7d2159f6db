/**
 * Puts the Kafka listener together: its sockets, its buffers and its addresses, on top of FrontEndThread.
 * Runs on: Kafka worker. Touches: sockets.
 */
import { kafkaWaitingBytes } from '#core/base/config/broker-config.js'
import type { TokenTable } from '#core/frontend/auth/token-table.js'
import { partitionInfoOf } from '#core/frontend/requests/partition-leaders.js'
import { advertisedAddresses } from '#core/frontend/workers/advertised.js'
import type { FrontEndTls } from '#core/frontend/workers/front-end-messages.js'
import type { KafkaListening, KafkaSettings } from '#core/frontend/workers/kafka-messages.js'
import type { PartitionPlace } from '#core/cluster/metadata/metadata-image.js'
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

export class KafkaThread extends FrontEndThread<KafkaConnection, KafkaCluster, KafkaMetrics> implements KafkaBroker {
  readonly settings: KafkaSettings
  readonly credentials: Credentials = new Credentials(this.authenticator, this.tokens)
  readonly commitConnections = new CommitConnections()
  readonly shareSessions: ShareSessions = new ShareSessions(this)
  readonly bufferBudget: BufferBudget
  readonly watch: PartitionWatch
  readonly lane = new ProduceLane()
  readonly lender: SocketLender
  private readonly servers: Servers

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
    this.bufferBudget = new BufferBudget(config, this.services, this.connections.all)
    this.watch = new PartitionWatch(this.router, () => this.image())
    this.lender = new SocketLender(this, main)
    this.servers = new Servers({
      host: config.host,
      tls: settings.tls,
      maxHandshakes: this.maxUnauthenticated,
      accept: (socket, origin) => this.connections.add(new KafkaConnection(this, socket, origin)),
      refused: (address, why) => this.connections.logRefusal('TLS', address, why),
    })
    this.cluster.leaders?.onChange(() => this.closeIfRefusing())
  }

  leaderOf({ topic, partition }: PartitionPlace, caller: KafkaCaller): KafkaNode | undefined {
    return this.cluster.nodeOf(partitionInfoOf(this.cluster, topic, partition).leader, caller)
  }

  protected async listen(): Promise<KafkaListening> {
    this.cluster.advertise(advertisedAddresses(this.config, this.settings.ports), this.settings.ports)
    const ports = await this.servers.listen(this.settings.ports)
    const addresses = advertisedAddresses(this.config, ports)
    this.cluster.advertise(addresses, ports)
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
    this.lender.review()
    this.metrics.publish(this.connections.all.size, this.lender.count, this.bufferBudget.heldBytes)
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
