/**
 * The brokers as Kafka's clients see them: which are listed, and at which addresses.
 * Runs on: Kafka worker. Touches: nothing.
 */
import type { KafkaAddresses } from '#core/cluster/reports/broker-report.js'
import type { KafkaClusterView, KafkaPorts } from '#core/frontend/workers/kafka-messages.js'
import { ClusterMirror } from '../shared/front-end/cluster-mirror.js'
import type { KafkaCaller, KafkaNode } from './api.js'

export class KafkaCluster extends ClusterMirror<KafkaClusterView> {
  /** This broker's listeners: the ports that are open, and where clients are sent. */
  ports: KafkaPorts = { internal: -1, external: -1 }
  own: KafkaAddresses | undefined

  advertise(addresses: KafkaAddresses, ports: KafkaPorts): void {
    this.ports = ports
    this.own = addresses
  }

  get refusesClients(): boolean {
    return this.view?.refusesClients === true
  }

  /**
   * Returns undefined if the broker is down or lacks the caller's listener. A cut-off broker can't know which brokers
   * are down.
   */
  nodeOf(nodeId: number, caller: KafkaCaller): KafkaNode | undefined {
    const mayBeUp = nodeId === this.brokerId || this.leaders?.isUp(nodeId) || this.view?.minority?.mayOthersWork
    return mayBeUp ? this.listedNodeOf(nodeId, caller) : undefined
  }

  private listedNodeOf(nodeId: number, { listener }: KafkaCaller): KafkaNode | undefined {
    const other = this.view?.brokers.find(({ brokerId }) => brokerId === nodeId)
    const address = (nodeId === this.brokerId ? this.own : other?.kafka)?.[listener]
    if (address === undefined) return undefined
    return { nodeId, host: address.host, port: address.port, rack: this.image().brokerById(nodeId)?.rack || null }
  }

  nodesFor(caller: KafkaCaller): KafkaNode[] {
    return this.image().brokers.flatMap(({ brokerId }) => this.nodeOf(brokerId, caller) ?? [])
  }

  /** Includes brokers that are briefly down. */
  listedNodesFor(caller: KafkaCaller): KafkaNode[] {
    return this.image().brokers.flatMap(({ brokerId }) => this.listedNodeOf(brokerId, caller) ?? [])
  }
}
