/**
 * How a front end in a cluster reaches partitions, wherever they are. See ../forwarding.
 * Runs on: front-end threads. Touches: types only.
 */
import type { KeyTarget } from '../keys/key-index.js'
import type { CoordinatorCaller } from '../groups/group-proxy.js'
import type { ProduceTarget } from '../shards/produce-target.js'
import type { Sender } from '../shards/sender.js'

export interface GroupRequest {
  readonly caller: CoordinatorCaller
  /** The number that events for the caller come with. */
  readonly connection: number
  readonly partitionId: number
  readonly api: number
  readonly body: Uint8Array
}

export interface RoutedStreamRequest {
  readonly sender: Sender
  readonly partitionId: number
  /** See streams/stream-messages.ts. */
  readonly request: Uint8Array
  /** It may be repeated at the next leader. */
  readonly isRead: boolean
}

export interface ShardQueryResult {
  readonly code: number
  /** The shard's reply frame, if the code is 0. */
  readonly reply: DataView
}

export interface Forwarder extends ProduceTarget, KeyTarget {
  askStream(routed: RoutedStreamRequest): Promise<Uint8Array>
  /** `frame` is a request from shard-frames.ts. */
  ask(type: number, partitionId: number, frame: Uint8Array, sender: Sender): Promise<ShardQueryResult>
  coordinate(request: GroupRequest): Promise<Uint8Array>
  /** Whether this broker leads the partition. */
  leads(partitionId: number): boolean
  /** Whether subscriptions read this broker's copy of the partition. */
  readsHere(partitionId: number): boolean
  /** Returns why the partition's leader can't be reached right now. */
  obstacleOf(partitionId: number): string | undefined
  /** Whether the partition's leader can be reached right now. Any other copy may lack acknowledged records. */
  reaches(partitionId: number): boolean
  stop(): void
}
