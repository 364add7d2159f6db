/**
 * What the Kafka worker adds to the messages of front-end-messages.ts.
 * Runs on: main, Kafka worker. Touches: types only.
 */
import type { KafkaAddresses } from '#core/cluster/reports/broker-report.js'
import type { ListedBroker } from '#core/cluster/reports/listed-brokers.js'
import type { ClusterView, FrontEndSettings } from './front-end-messages.js'

/** A port is -1 if it is closed. */
export interface KafkaPorts {
  readonly internal: number
  readonly external: number
}

export interface KafkaClusterView extends ClusterView {
  readonly brokers: readonly ListedBroker[]
  /** The broker is cut off and leads nothing, while the others may work, so clients should treat it as down. */
  readonly refusesClients?: boolean
}

export interface KafkaSettings extends FrontEndSettings<KafkaClusterView> {
  readonly ports: KafkaPorts
  /** Thread 0 accepts all connections. */
  readonly thread: number
  /** The memory of the ThreadBoard. */
  readonly board: SharedArrayBuffer
}

/** The ports that are open, and where clients are sent. */
export interface KafkaListening {
  readonly ports: KafkaPorts
  readonly addresses: KafkaAddresses
}
