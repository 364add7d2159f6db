/**
 * A connection as operations see it, whatever protocol it speaks.
 * Runs on: front-end threads. Touches: types only.
 */
import type { Watcher } from '../figures/attachments.js'
import type { Principal } from '../auth/principal.js'
import type { ProduceOwner } from '../shards/produce-target.js'
import type { Subscriber, Subscription } from '../reads/subscriptions.js'
import type { Account } from '../fair/account.js'
import type { Usage } from '../connections/usage.js'
import type { TracedCall } from '../tracing/request-headers.js'

/** The connection that sent the request. */
export interface Caller extends TracedCall, ProduceOwner, Subscriber, Watcher {
  /** Unique on this broker since its start. */
  readonly connectionId: number
  readonly principal: Principal
  /** Pays for its work. It changes with the principal. */
  readonly account: Account
  readonly remoteAddress: string
  /** A mask with one bit per codec id. Batches with other codecs are unpacked first. */
  readableCodecs: number
  /** The program and its version, from Hello. */
  clientName: string
  /** The value that the connection received in Hello. A later change applies to new connections only. */
  readonly idleTimeoutMs: number
  /** The largest frame that the connection takes. */
  readonly maxFrameBytes: number
  /** The size of its unanswered batches. */
  inFlightBytes: number
  inFlightRequests: number
  readonly usage: Usage
  readonly subscriptions: Map<number, Subscription>
  readonly isClosed: boolean
  /** Assigns the connection to the principal, or closes it if the principal has too many. */
  become(principal: Principal): void
  /** Reports that the partitions have changed for a group member that joined over this connection. */
  groupChanged(group: string, memberId: string): void
  /** For clients that leave the choice to the broker. */
  newSubscriptionId(): number
}
