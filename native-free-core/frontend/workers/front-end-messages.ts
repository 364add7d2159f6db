/**
 * What main and a front end in a worker send each other, whatever protocol the front end serves.
 * Runs on: main, front-end workers. Touches: types only.
 */
import type { ReasonFields } from '#core/base/errors/error-reasons.js'
import type { Minority, SetLeader } from '#core/cluster/reports/leaders.js'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import type { ErrorName } from '#core/base/errors/error-table.js'
import type { AuditEntry } from '../auth/audit.js'
import type { ConnectionSearch, ConnectionsFound } from '../figures/connection-list.js'
import type { SeenSubscription } from '../figures/connection-state.js'
import type { ReadCount } from '../figures/read-counters.js'
import type { ReadRings } from '../reads/read-proxy.js'
import type { TokenEntry } from '../auth/token-table.js'
import type { MetadataCommand } from '#core/cluster/metadata/metadata-command.js'
import type { CommandValue } from '#core/cluster/metadata/metadata-state.js'
import type { QuorumProgress } from '#core/cluster/quorum/quorum-progress.js'
import type { ShardChannel } from '#core/threads/mailbox/control.js'
import type { PassedSocket } from '#core/threads/mailbox/passed-socket.js'
import type { LoanEnd, ProduceSocketEnd, ProduceSocketStart, SocketLoan } from '#core/threads/mailbox/socket-loans.js'
import type { StoreSpan } from '../tracing/tracing-messages.js'
import type { QuotaReport } from '../quotas/quotas.js'
import type { UsageReport } from '../quotas/usage-board.js'
import type { AccountTag } from '../fair/account.js'
import type { BatchCheck, CheckedBatch } from './schema-messages.js'
import type { WriteCount } from '../figures/write-counters.js'

/** The options of a secure context in Node.js. With `ca`, every client needs a certificate. */
export interface FrontEndTls {
  readonly ca?: unknown
}

/** Which brokers are up, and which of them lead. A front end may add fields of its own. */
export interface ClusterView {
  readonly brokers: readonly { readonly brokerId: number; readonly isUp: boolean }[]
  /** By set id. */
  readonly sets: readonly SetLeader[]
  readonly minority?: Minority | undefined
  readonly isAccessStale?: boolean | undefined
}

/** The worker's `workerData`. A front end may add fields of its own. */
export interface FrontEndSettings<View extends ClusterView = ClusterView> {
  readonly doorbell: SharedArrayBuffer
  readonly shards: readonly ShardChannel[]
  readonly reader: ReadRings
  readonly metrics: SharedArrayBuffer
  readonly config: BrokerConfig
  /** Absolute. */
  readonly dataFolder: string
  readonly maxSockets: number
  /** How many threads share the listener's limits. The default is 1. */
  readonly threadCount?: number
  readonly image: SharedArrayBuffer
  /** Undefined on a standalone broker. */
  readonly view: View | undefined
  readonly tokens: readonly TokenEntry[] | undefined
  readonly tls: FrontEndTls | undefined
  /** The memory of the SpanBudget. Undefined while tracing is off. */
  readonly spanBudget: SharedArrayBuffer | undefined
}

/** For a coordinator that may be on another broker, which only main can reach. */
export interface CoordinatorCall {
  readonly type: 'coordinate'
  readonly principal: string
  readonly partitionId: number
  readonly api: number
  readonly body: Uint8Array
}

/** What a worker asks main to do. The worker has checked the client's rights. */
export type MainCall =
  | MetadataCommand
  | { readonly type: 'audit'; readonly entry: AuditEntry }
  | { readonly type: 'checkSchemas'; readonly payer: AccountTag; readonly check: BatchCheck }
  | CoordinatorCall
  | 'producerId'
  | 'quorum'
export type MainCallResult = CommandValue | Uint8Array | number | QuorumProgress | CheckedBatch | void

/** All subscriptions that a data socket carries. */
export interface CarriedReport {
  readonly kind: 'carried'
  readonly id: number
  /** The sender's clock, which the subscriptions' times are by. */
  readonly nowMs: number
  readonly subscriptions: readonly Omit<SeenSubscription, 'isAutomatic'>[]
  readonly unsentBytes: number
  /** Since the last report. */
  readonly sentRecords: number
}

export type ToFrontEnd =
  | { readonly kind: 'changes'; readonly changes: string }
  | { readonly kind: 'image'; readonly image: SharedArrayBuffer }
  | { readonly kind: 'view'; readonly view: ClusterView }
  | { readonly kind: 'config'; readonly config: BrokerConfig }
  | { readonly kind: 'tokens'; readonly tokens: readonly TokenEntry[] }
  | { readonly kind: 'tls'; readonly tls: FrontEndTls }
  | { readonly kind: 'answer'; readonly id: number; readonly value: MainCallResult }
  | ({ readonly kind: 'refusal'; readonly id: number; readonly code: number; readonly message: string } & ReasonFields)
  | { readonly kind: 'connections'; readonly id: number; readonly search: ConnectionSearch }
  | { readonly kind: 'quotas'; readonly from: number; readonly report: QuotaReport }
  | { readonly kind: 'sibling'; readonly from: number; readonly news: unknown; readonly socket?: PassedSocket }
  | {
      readonly kind: 'dataSocket'
      readonly id: number
      readonly start: Omit<ProduceSocketStart, 'descriptor'>
      readonly socket: PassedSocket
    }
  | { readonly kind: 'report-traffic' }
  | LoanEnd
  | { readonly kind: 'stop' }

/** `Listening` is what the front end reports once it accepts clients, such as its ports. */
export type FromFrontEnd<Listening = unknown> =
  | { readonly kind: 'listening'; readonly listening: Listening }
  | { readonly kind: 'failed'; readonly code: number; readonly message: string; readonly remedy: string }
  | { readonly kind: 'question'; readonly id: number; readonly question: MainCall }
  | { readonly kind: 'log'; readonly level: 'info' | 'warn' | 'error'; readonly message: string }
  | { readonly kind: 'audit' | 'audit-topic'; readonly entry: AuditEntry }
  | { readonly kind: 'spans'; readonly spans: readonly StoreSpan[] }
  /** Once a second, with the console's figures since the last one. */
  | {
      readonly kind: 'alive'
      /** The share of that second in which the thread was busy. */
      readonly utilisation: number
      readonly usage: UsageReport
      readonly reads: ReadonlyMap<number, ReadCount>
      readonly refusedWrites: ReadonlyMap<ErrorName, number>
      readonly writes: readonly WriteCount[]
    }
  | { readonly kind: 'connections'; readonly id: number; readonly found: ConnectionsFound }
  /** Four times a second while there are quotas. Main answers with its own report. */
  | { readonly kind: 'quotas'; readonly report: QuotaReport }
  /** For one other thread of the same listener, or for all. Main passes it on, with the socket of `descriptor`. */
  | { readonly kind: 'sibling'; readonly to?: number | undefined; readonly news: unknown; readonly descriptor?: number }
  | { readonly kind: 'lend'; readonly loan: SocketLoan }
  | CarriedReport
  | ProduceSocketEnd
  | { readonly kind: 'stopped' }
  | { readonly kind: 'traffic-reported' }
