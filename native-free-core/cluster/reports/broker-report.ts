/**
 * What each broker sends to all others: at once when a leader changes or a move is ready, four times a second while
 * anything else changes, and otherwise once a second.
 * Runs on: main. Touches: nothing.
 */
import { isCount, isFlag, isNumber, isText, listOf, maybe, objectOf } from '#core/base/text/json-shape.js'
import type { LinkFault } from './peers.js'
import type { ShardReport } from './shard-report.js'

export interface HostAndPort {
  readonly host: string
  readonly port: number
}

/** Where Kafka clients reach a broker. */
export interface KafkaAddresses {
  readonly internal: HostAndPort
  readonly external?: HostAndPort
}

/** A broker to which the reporting one has no direct connection. */
export interface FailingLink {
  readonly brokerId: number
  readonly fault: LinkFault
  /** The broker that relays the traffic. Absent if the link is down. */
  readonly via?: number | undefined
}

export interface BrokerReport {
  /** Absent if no link is failing. */
  readonly failingLinks?: readonly FailingLink[] | undefined
  /** Absent if the broker has no Kafka listener. */
  readonly kafka?: KafkaAddresses | undefined
  /** HOST:PORT for gRPC clients. Absent if gRPC is off. */
  readonly grpc?: string | undefined
  /** Present while the broker has two secrets: the brokers that have proved the same two, in the same order. */
  readonly sameSecretsAs?: readonly number[] | undefined
  readonly storageId: string
  readonly release: string
  readonly uptimeMs: number
  readonly catchUpBytesPerSecond: number
  readonly shardCount: number
  /** Omits shards that have been silent lately, because they are starting or their disk hangs. */
  readonly shards: readonly ShardReport[]
}

/** What one broker knows about another, or about itself. */
export interface LatestReport {
  /** Undefined if the broker is down. */
  readonly report: BrokerReport | undefined
  /** When the broker's last report arrived or, if none has, when this broker began to expect one. */
  readonly seenMs: number
}

/** By broker id. */
export type Reports = ReadonlyMap<number, LatestReport>

const progress = objectOf({
  raftId: isCount,
  isVoter: isFlag,
  isInSync: isFlag,
  behindRecords: isNumber,
  behindMs: isNumber,
})

const copy = objectOf({
  setId: isCount,
  raftId: isCount,
  term: isCount,
  leader: isNumber,
  lastIndex: isNumber,
  lastTerm: isNumber,
  records: isNumber,
  isInSync: isFlag,
  lead: maybe(objectOf({ members: listOf(progress), removed: listOf(isCount) })),
})

const move = objectOf({
  partitionId: isCount,
  version: isCount,
  side: isText,
  endOffset: isNumber,
  isFinal: isFlag,
  leaderEpoch: isNumber,
})

const shard = objectOf({ followedVersion: isNumber, trouble: maybe(isText), copies: listOf(copy), moves: listOf(move) })

const address = objectOf({ host: isText, port: isCount })

export const isBrokerReport = objectOf({
  failingLinks: maybe(listOf(objectOf({ brokerId: isCount, fault: isText, via: maybe(isCount) }))),
  kafka: maybe(objectOf({ internal: address, external: maybe(address) })),
  grpc: maybe(isText),
  sameSecretsAs: maybe(listOf(isCount)),
  storageId: isText,
  release: isText,
  uptimeMs: isNumber,
  catchUpBytesPerSecond: isNumber,
  shardCount: isCount,
  shards: listOf(shard),
}) as (value: unknown) => value is BrokerReport
