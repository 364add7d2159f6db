/**
 * What a broker knows about itself once it has started.
 * Runs on: main. Touches: types only.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import type { RecoveryReport } from '#core/threads/mailbox/control.js'

/** What a running broker knows about itself. */
export interface BrokerFacts {
  readonly host: string
  readonly port: number
  readonly url: string
  /** The address for clients on other machines, if it is known to differ from `url`. */
  readonly advertisedUrl?: string | undefined
  /** HOST:PORT for Kafka clients, and then the external address if there is one. Absent without `kafkaPort`. */
  readonly kafkaAddresses?: readonly string[] | undefined
  /** HOST:PORT for gRPC clients. Absent if gRPC is off. */
  readonly grpcAddress?: string | undefined
  readonly clusterId: Uuid
  readonly brokerId: number
  /** The ids of the cluster's brokers at the start. Absent for a broker on its own. */
  readonly clusterBrokers?: readonly number[] | undefined
  /** The absolute path of the data folder. */
  readonly dataFolder: string
  readonly frontEnd: 'uws' | 'ws'
  readonly frontEndReason: string
  /** Whether clients need a token. */
  readonly needsToken: boolean
  readonly shardCount: number
  readonly pinned: boolean
  /** The median of some synced 4 KiB writes at the start, in ms. NaN: not measured. */
  readonly commitLatencyMs: number
  readonly recovery: RecoveryReport
  readonly startDurationMs: number
}
