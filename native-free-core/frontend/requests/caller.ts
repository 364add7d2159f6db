/**
 * A connection as operations see it, whatever protocol it speaks.
 * Runs on: front-end threads. Touches: types only.
 */
import type { Watcher } from '../figures/attachments.js'
import type { Principal } from '../auth/principal.js'
import type { ProduceOwner } from '../shards/shard-proxy.js'
import type { Subscriber, Subscription } from '../reads/subscriptions.js'
import type { Usage } from '../connections/usage.js'

/** The connection that asks. */
export interface Caller extends ProduceOwner, Subscriber, Watcher {
  /** Unique on this broker since its start. */
  readonly connectionId: number
  readonly principal: Principal
  readonly remoteAddress: string
  /** Bits by codec id; batches with others are unpacked first. */
  readableCodecs: number
  /** The program and its version, from Hello. */
  clientName: string
  /** As the connection learned it in Hello. A later change applies to new connections only. */
  readonly idleTimeoutMs: number
  /** The largest frame that the connection takes. */
  readonly maxFrameBytes: number
  /** Of batches without an answer yet. */
  inFlightBytes: number
  inFlightRequests: number
  readonly usage: Usage
  readonly subscriptions: Map<number, Subscription>
  readonly isClosed: boolean
  /** The connection is the principal's from now on. If the principal has too many, it ends. */
  become(principal: Principal): void
  /** A member of a consumer group that it joined has other partitions from now on. */
  groupChanged(group: string, memberId: string): void
  /** For clients that leave the choice to the broker. */
  newSubscriptionId(): number
}
