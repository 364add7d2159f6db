/**
 * What main and the Kafka worker send each other.
 * Runs on: main, Kafka worker. Touches: types only.
 */
import type { KafkaAddresses } from '#core/cluster/reports/broker-report.js'
import type { Minority, SetLeader } from '#core/cluster/reports/leaders.js'
import type { ListedBroker } from '#core/cluster/reports/listed-brokers.js'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import type { ErrorName } from '#core/base/errors/error-table.js'
import type { AuditEntry } from '../auth/audit.js'
import type { ConnectionSearch, ConnectionsFound } from '../figures/connection-list.js'
import type { ReadCount } from '../figures/read-counters.js'
import type { ReadRings } from '../reads/read-proxy.js'
import type { TokenEntry } from '../auth/token-table.js'
import type { MetadataCommand } from '#core/cluster/metadata/metadata-command.js'
import type { CommandValue } from '#core/cluster/metadata/metadata-state.js'
import type { QuorumProgress } from '#core/cluster/quorum/quorum-progress.js'
import type { ShardChannel } from '#core/threads/mailbox/control.js'

/** The options of a secure context in Node.js. With `ca`, every client needs a certificate. */
export interface KafkaTls {
  readonly ca?: unknown
}

/** -1: closed. */
export interface KafkaPorts {
  readonly internal: number
  readonly external: number
}

export interface ClusterView {
  readonly brokers: readonly ListedBroker[]
  /** By set id. */
  readonly sets: readonly SetLeader[]
  readonly minority?: Minority | undefined
  /** The broker is cut off and leads nothing, while the others may work: clients should take it for dead. */
  readonly refusesClients?: boolean
}

export interface KafkaSettings {
  readonly doorbell: SharedArrayBuffer
  readonly shards: readonly ShardChannel[]
  readonly reader: ReadRings
  readonly metrics: SharedArrayBuffer
  readonly config: BrokerConfig
  /** Absolute. */
  readonly dataFolder: string
  readonly ports: KafkaPorts
  readonly maxSockets: number
  readonly image: SharedArrayBuffer
  /** Undefined: the broker is on its own. */
  readonly view: ClusterView | undefined
  readonly tokens: readonly TokenEntry[] | undefined
  readonly tls: KafkaTls | undefined
}

export type ToKafka =
  | { readonly kind: 'changes'; readonly changes: string }
  | { readonly kind: 'image'; readonly image: SharedArrayBuffer }
  | { readonly kind: 'view'; readonly view: ClusterView }
  | { readonly kind: 'config'; readonly config: BrokerConfig }
  | { readonly kind: 'tokens'; readonly tokens: readonly TokenEntry[] }
  | { readonly kind: 'tls'; readonly tls: KafkaTls }
  | {
      readonly kind: 'answer'
      readonly id: number
      readonly value: CommandValue | QuorumProgress | number | Uint8Array
    }
  | { readonly kind: 'refusal'; readonly id: number; readonly code: number; readonly message: string }
  | { readonly kind: 'connections'; readonly id: number; readonly search: ConnectionSearch }
  | { readonly kind: 'stop' }

/** For a coordinator that may be on another broker, which only main can reach. */
export interface CoordinatorCall {
  readonly type: 'coordinate'
  readonly principal: string
  readonly partitionId: number
  readonly api: number
  readonly body: Uint8Array
}

export type KafkaWorkerCall = MetadataCommand | CoordinatorCall | 'producerId' | 'quorum'

export type FromKafka =
  | { readonly kind: 'listening'; readonly ports: KafkaPorts; readonly addresses: KafkaAddresses }
  | { readonly kind: 'failed'; readonly code: number; readonly message: string; readonly remedy: string }
  | { readonly kind: 'question'; readonly id: number; readonly question: KafkaWorkerCall }
  | { readonly kind: 'log'; readonly level: 'info' | 'warn' | 'error'; readonly message: string }
  | { readonly kind: 'audit'; readonly entry: AuditEntry }
  /** Once a second, with the console's figures since the last one. */
  | {
      readonly kind: 'alive'
      readonly reads: ReadonlyMap<number, ReadCount>
      readonly refusedWrites: ReadonlyMap<ErrorName, number>
    }
  | { readonly kind: 'connections'; readonly id: number; readonly found: ConnectionsFound }
  | { readonly kind: 'stopped' }
