/**
 * One API of Kafka's protocol, and what its handler gets.
 * Runs on: Kafka worker. Touches: nothing.
 */
import type { Block } from '#core/frontend/shards/block-pool.js'
import type { CoordinatorCaller } from '#core/frontend/groups/group-proxy.js'
import type { BaseServices } from '#core/frontend/requests/front-end-services.js'
import type { InternalTopics } from '#core/frontend/requests/internal-topics.js'
import type { KafkaReader, KafkaWriter } from '#core/wire/kafka/kafka-wire.js'
import type { MetadataImage, PartitionPlace } from '#core/cluster/metadata/metadata-image.js'
import type { KafkaConnection } from './connection.js'
import type { KafkaThread } from './kafka-thread.js'

/** Generated for each API, such as `joinGroupMessage`. */
export interface KafkaMessage<Request, Response> {
  readonly key: number
  readonly name: string
  readonly low: number
  readonly high: number
  readonly flexibleFrom: number
  read(reader: KafkaReader, version: number): Request
  write(writer: KafkaWriter, version: number, response: Response): void
}

export interface KafkaApi<Request = unknown, Response = unknown> {
  readonly message: KafkaMessage<Request, Response>
  /** For the table in docs/kafka/compatibility.md: what differs from Kafka. */
  readonly note?: string
  /**
   * Errors belong in the response: see kafka-errors.ts. If this throws or rejects, the connection is closed. Shards are
   * woken when it returns; after an `await`, call `router.flushShards()` yourself.
   */
  handle(request: Request, call: KafkaCall): Response | Promise<Response>
}

export interface KafkaCall {
  readonly version: number
  readonly clientId: string
  /** The request without its header. It stays valid, as do the views of it in the request. */
  readonly body: Uint8Array
  readonly caller: KafkaCaller
  readonly broker: KafkaBroker
}

/** A connection. Apart from Produce, it has one request in progress at a time. */
export interface KafkaCaller extends CoordinatorCaller {
  /** The port that it came through, which decides the addresses that it gets. */
  readonly listener: 'internal' | 'external'
  readonly inFlightRequests: number
  /** A request that waits may set this. It is called if the connection ends before the answer. */
  onAbort: (() => void) | undefined
  /** The same for `groupChanged`. */
  onGroupChanged: (() => void) | undefined
  /** The answer will name no leader or coordinator. A broker that is cut off may close the connection instead. */
  lacksLeader(): void
  /** A request was refused because this broker doesn't lead the partition, or the group whose state is in it. */
  notLeaderOf(partitionId: number): void
  /** A member is about to commit. The connection that it has given up, if any, is closed. */
  commitsAs(group: string, memberId: string): void
}

export interface KafkaNode {
  readonly nodeId: number
  readonly host: string
  readonly port: number
  readonly rack: string | null
}

export interface KafkaBroker {
  /** Rights, the audit log, groups and this broker's shards. Nothing is forwarded: Kafka's clients find the leader. */
  readonly services: BaseServices
  readonly internalTopics: InternalTopics
  image(): MetadataImage
  /** Undefined: the partition has no leader that the caller can reach. */
  leaderOf(place: PartitionPlace, caller: KafkaCaller): KafkaNode | undefined
}

/** A call with the listener's inner parts, which the APIs of groups do without. */
export interface ListenerCall extends KafkaCall {
  readonly caller: KafkaConnection
  readonly broker: KafkaThread
  /** Blocks that the response points into. They return to their pool when it is sent. */
  readonly blocks: Block[]
}

export interface ListenerApi<Request = unknown, Response = unknown>
  extends Omit<KafkaApi<Request, Response>, 'handle'> {
  /** Undefined: the client expects no response. */
  handle(request: Request, call: ListenerCall): Response | Promise<Response | undefined>
}

export function listenerApi<Request, Response>(
  message: KafkaMessage<Request, Response>,
  rest: Omit<ListenerApi<NoInfer<Request>, NoInfer<Response>>, 'message'>,
): ListenerApi {
  return { message, ...rest }
}
