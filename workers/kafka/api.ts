/**
 * One API of Kafka's protocol, and what its handler gets.
 * Runs on: Kafka worker. Touches: nothing.
 */
import type { Block } from '#core/base/bytes/block-pool.js'
import type { CoordinatorCaller } from '#core/frontend/groups/group-proxy.js'
import type { BaseServices } from '#core/frontend/front-end-services.js'
import type { KafkaReader, KafkaWriter } from '#core/wire/kafka/kafka-wire.js'
import type { Account } from '#core/frontend/fair/account.js'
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
  /** For the table in docs/reference/kafka-apis.md: what differs from Kafka. */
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
  /** The request without its header. Except in Produce, these bytes and the request's views of them stay valid. */
  readonly body: Uint8Array
  readonly caller: KafkaCaller
  readonly broker: KafkaBroker
}

/** A connection. Apart from Produce, it has one request in progress at a time. */
export interface KafkaCaller extends CoordinatorCaller {
  readonly account: Account
  /** The listener that the client connected to, which determines the addresses that it gets. */
  readonly listener: 'internal' | 'external'
  readonly inFlightRequests: number
  /** A request that waits may set this. It is called if the connection ends before the answer. */
  onAbort: (() => void) | undefined
  /** A request that waits may set this too. It is called on `groupChanged`. */
  onGroupChanged: (() => void) | undefined
  /**
   * Call it when the response will name no leader or coordinator. A cut-off broker may close the connection instead.
   */
  lacksLeader(): void
  /** Call it when a request is refused because this broker doesn't lead the partition, or the group stored in it. */
  notLeaderOf(partitionId: number): void
  /** Await it before a member commits. It closes the member's abandoned connection, if there is one. */
  commitsAs(group: string, memberId: string): Promise<void> | undefined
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
  image(): MetadataImage
  /** Returns undefined if the partition has no leader that the caller can reach. */
  leaderOf(place: PartitionPlace, caller: KafkaCaller): KafkaNode | undefined
}

/** A call with access to the listener's internals, which the group APIs don't need. */
export interface ListenerCall extends KafkaCall {
  readonly caller: KafkaConnection
  readonly broker: KafkaThread
  /** Blocks that the response points into. They return to their pool when it is sent. */
  readonly blocks: Block[]
}

export interface ListenerApi<Request = unknown, Response = unknown>
  extends Omit<KafkaApi<Request, Response>, 'handle'> {
  /** Resolves with undefined if the client expects no response. */
  handle(request: Request, call: ListenerCall): Response | Promise<Response | undefined>
}

export function listenerApi<Request, Response>(
  message: KafkaMessage<Request, Response>,
  rest: Omit<ListenerApi<NoInfer<Request>, NoInfer<Response>>, 'message'>,
): ListenerApi {
  return { message, ...rest }
}
