/**
 * What a chaos run needs from a cluster: a connection to each broker, and its own topic.
 * Runs on: the command line. Touches: those connections, that topic.
 */
import { randomBytes } from 'node:crypto'
import type { ClusterDocument } from '#core/cluster/status/cluster-document.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicInfo } from '#core/wire/protocol/codecs.generated.js'
import { type Client, connect, type ConnectOptions } from '#src/client/index.js'
import { BrokerConnection } from './broker-connection.js'
import { waitUntilHealthy, firstProblemIn } from './cluster-health.js'
import type { Layout } from './damage-limit.js'

const copies = 3
const healthTimeoutMs = 10_000

export class Testbed {
  readonly client: Client
  readonly brokerConnections: BrokerConnection[] = []
  readonly topicName = `streambus-chaos-${randomBytes(4).toString('hex')}`

  private constructor(client: Client) {
    this.client = client
  }

  /** Throws unless the cluster is healthy and accepts faults from this client. */
  static async open(options: ConnectOptions): Promise<Testbed> {
    const testbed = new Testbed(await connect({ ...options, clientName: 'streambus chaos' }))
    try {
      await testbed.reachBrokers(options)
      return testbed
    } catch (error) {
      await testbed.close()
      throw error
    }
  }

  private async reachBrokers(options: ConnectOptions): Promise<void> {
    const document = (await this.client.admin().clusterStatus())['cluster'] as ClusterDocument | undefined
    if (document === undefined || document.brokers.length < copies) {
      throw new StreamBusError('USAGE', `${this.client.server} is not in a cluster of ${copies} or more brokers`, {
        remedy: 'Start one on this machine: streambus cluster local',
      })
    }
    if (document.brokers.some(({ state }) => state === 'down')) throwIfUnhealthy(firstProblemIn(document))
    const scheme = this.client.connection.address.url.startsWith('wss:') ? 'wss://' : ''
    for (const { brokerId, host, port } of document.brokers) {
      const server = `${scheme}${host.includes(':') ? `[${host}]` : host}:${port}`
      this.brokerConnections.push(await BrokerConnection.open(brokerId, server, options))
    }
    throwIfUnhealthy(await waitUntilHealthy(this.brokerConnections, healthTimeoutMs))
    // If the setting or the permission is missing, this fails before any harm is done.
    await Promise.all(this.brokerConnections.map((brokerConnection) => brokerConnection.heal()))
  }

  /** If the command is killed, the records expire after a day. */
  async createTopic(partitions: number): Promise<TopicInfo> {
    const admin = this.brokerConnections[0]!.client.admin()
    const name = this.topicName
    await admin.createTopic({ name, partitions, replicationFactor: copies, configs: { 'retention.ms': '1d' } })
    throwIfUnhealthy(await waitUntilHealthy(this.brokerConnections, healthTimeoutMs))
    return (await admin.listTopics({ names: [name] }))[0]!
  }

  /** Returns whether the topic is gone. */
  deleteTopic(): Promise<boolean> {
    const deleting = this.client.admin().deleteTopic(this.topicName, { signal: AbortSignal.timeout(healthTimeoutMs) })
    return deleting.then(
      () => true,
      (error) => StreamBusError.is(error) && error.name === 'UNKNOWN_TOPIC_OR_PARTITION',
    )
  }

  brokerConnection(brokerId: number): BrokerConnection {
    return this.brokerConnections.find((brokerConnection) => brokerConnection.brokerId === brokerId)!
  }

  /** Waits a little if an election is under way. */
  async layout(): Promise<Layout> {
    const brokerConnection = this.brokerConnections[0]!
    const admin = brokerConnection.client.admin()
    for (const endMs = performance.now() + healthTimeoutMs; ;) {
      throwIfUnhealthy(await waitUntilHealthy(this.brokerConnections, healthTimeoutMs))
      const { metadataLeader } = await brokerConnection.document()
      const internal = await admin.listTopics({ names: ['__consumer_offsets', '__transaction_state'] })
      const topics = [...(await admin.listTopics()), ...internal]
      const own = topics.find(({ name }) => name === this.topicName)?.partitions[0]
      if (own === undefined) throw new Error(`somebody deleted the topic ${this.topicName}`)
      if (Math.min(own.leader, metadataLeader) < 0 && performance.now() < endMs) continue
      return { brokers: this.brokerConnections.map(({ brokerId }) => brokerId), metadataLeader, own, topics }
    }
  }

  async close(): Promise<void> {
    await Promise.allSettled([this, ...this.brokerConnections].map(({ client }) => client.close()))
  }
}

function throwIfUnhealthy(problem: string | undefined): void {
  if (problem === undefined) return
  throw new StreamBusError('NOT_ENOUGH_REPLICAS', `the cluster is not healthy enough for a fault: ${problem}`, {
    remedy: 'See what to do: streambus cluster status',
  })
}
