/**
 * What the Kafka listener asks a coordinator of groups. No Kafka version number reaches a shard. Brokers forward these
 * messages to each other, so one that changes needs a new number.
 * Runs on: the Kafka thread and shard workers. Touches: nothing.
 *
 * A classic join or sync can wait for minutes, but never on a shard. The coordinator answers null, and the listener
 * repeats the request when an event names the member, or after `repeatMs`.
 */
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { blob, bool, i32, i64, list, nullable, type Shape, struct, text, uuid, type ValueOf } from './shapes.js'

/** Well below the shortest session, because only the repeated requests keep a waiting member alive. */
export const repeatMs = 1000

/** An empty instance id means that the member has none. */
const member = { group: text, memberId: text, instanceId: text }
const partitions = list(struct({ topicId: uuid, partitions: list(i32) }))
const nothing = struct({})

const commit = {
  instanceId: text,
  commit: { read: codecs.readCommitOffsetsRequest, write: codecs.writeCommitOffsetsRequest },
}
const committed = { read: codecs.readCommitOffsetsResponse, write: codecs.writeCommitOffsetsResponse }

const kafkaMessages = {
  classicJoin: {
    api: 0x1_0140,
    request: struct({
      ...member,
      /** True if the listener has just generated the member id. */
      isNew: bool,
      isRepeat: bool,
      clientName: text,
      sessionTimeoutMs: i32,
      rebalanceTimeoutMs: i32,
      protocolType: text,
      protocols: list(struct({ name: text, metadata: blob })),
    }),
    response: nullable(
      struct({
        generation: i32,
        protocol: text,
        /** Empty if the coordinator computes the assignment. */
        leader: text,
        /** The generation has its assignment, so the leader must not compute another. */
        isAssigned: bool,
        members: list(struct({ memberId: text, instanceId: text, metadata: blob })),
      }),
    ),
  },
  classicSync: {
    api: 0x1_0141,
    request: struct({
      ...member,
      generation: i32,
      isRepeat: bool,
      protocolType: nullable(text),
      protocol: nullable(text),
      assignments: list(struct({ memberId: text, assignment: blob })),
    }),
    response: nullable(struct({ protocolType: text, protocol: text, assignment: blob })),
  },
  classicHeartbeat: {
    api: 0x1_0142,
    request: struct({ ...member, generation: i32 }),
    response: struct({ mustRejoin: bool }),
  },
  /** Removes a member of any kind. If there is no member id, the instance id identifies it. */
  removeMember: { api: 0x1_0143, request: struct({ ...member, mayRemoveOthers: bool }), response: nothing },
  /** The opaque bytes that DescribeGroup leaves out. */
  classicMembers: {
    api: 0x1_0144,
    request: struct({ group: text }),
    response: list(struct({ memberId: text, metadata: blob, assignment: blob })),
  },
  /** KIP-848. Null means unchanged, in both directions. */
  consumerHeartbeat: {
    api: 0x1_0145,
    request: struct({
      ...member,
      memberEpoch: i32,
      clientName: text,
      rebalanceTimeoutMs: nullable(i32),
      topics: nullable(list(text)),
      pattern: nullable(text),
      assignor: nullable(text),
      owned: nullable(partitions),
    }),
    response: struct({ memberEpoch: i32, heartbeatMs: i32, assigned: nullable(partitions) }),
  },
  commit: { api: 0x1_0146, request: struct(commit), response: committed },
  /** Unlike FetchOffsets, it also returns the negative offsets that Kafka clients may commit. */
  fetchOffsets: {
    api: 0x1_0147,
    request: { read: codecs.readFetchOffsetsRequest, write: codecs.writeFetchOffsetsRequest },
    response: { read: codecs.readFetchOffsetsResponse, write: codecs.writeFetchOffsetsResponse },
  },
  /** The offsets are kept for at least `retentionMs`. */
  commitAndKeep: { api: 0x1_0148, request: struct({ ...commit, retentionMs: i64 }), response: committed },
  /** Unlike DeleteOffsets, it leaves a group without offsets in place until the next sweep. */
  deleteOffsets: {
    api: 0x1_0149,
    request: { read: codecs.readDeleteOffsetsRequest, write: codecs.writeDeleteOffsetsRequest },
    response: { read: codecs.readDeleteOffsetsResponse, write: codecs.writeDeleteOffsetsResponse },
  },
} as const

export type KafkaMessageName = keyof typeof kafkaMessages
export type Asked<Name extends KafkaMessageName> = ValueOf<(typeof kafkaMessages)[Name]['request']>
export type Answered<Name extends KafkaMessageName> = ValueOf<(typeof kafkaMessages)[Name]['response']>

/** The table, typed for code that handles any message. */
export const kafkaMessageRows: {
  readonly [Name in KafkaMessageName]: {
    readonly api: number
    readonly request: Shape<Asked<Name>>
    readonly response: Shape<Answered<Name>>
  }
} = kafkaMessages
