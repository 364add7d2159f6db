/**
 * What the admin takes and returns about consumer groups.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import type { PartitionLag } from '#core/wire/protocol/codecs.generated.js'
import type { CallOptions } from './connection.js'
import type { TopicPartition } from './consumer-options.js'

/** The options of `listGroups`. */
export interface ListGroupsOptions extends CallOptions {
  /** Only groups whose names begin with this. */
  readonly prefix?: string | undefined
}

/** A consumer that belongs to a group. */
export interface GroupMemberDescription {
  readonly memberId: string
  /** The fixed name that the program gave it; empty: none. */
  readonly instanceId: string
  readonly clientName: string
  readonly address: string
  readonly principal: string
  readonly partitions: readonly TopicPartition[]
  /** How long its program has worked on a record or batch. 0: it waits for records. */
  readonly busyMs: number
  /** When the broker last heard from it. */
  readonly heartbeatAgoMs: number
}

/** A partition that a group reads, and how far it has come. */
export interface GroupPartitionDescription extends PartitionLag {
  /** Why the partition has stopped: its next record has failed for good. Undefined: it has not. */
  readonly stopped: string | undefined
}

/** The result of `describeGroup`. */
export interface GroupDescription {
  readonly group: string
  /**
   * `name`: it has one consumer at a time. `offsets`: it never had one, only positions. `classic consumer`, `classic
   * connect` and so on: its members are Kafka clients that divide the work themselves.
   */
  readonly kind: 'consumer' | 'name' | 'offsets' | `classic ${string}`
  /** `Assigning` and `Reconciling`: partitions are moving between members. */
  readonly state: 'Empty' | 'Assigning' | 'Reconciling' | 'Stable'
  readonly members: readonly GroupMemberDescription[]
  /** Ordered by topic and partition. */
  readonly partitions: readonly GroupPartitionDescription[]
  /** How many records the group has not finished. */
  readonly lagRecords: number
  /** The age of the oldest of them. */
  readonly lagMs: number
}

/** What `watchLag` yields. */
export interface GroupLag {
  readonly timeMs: number
  /** How many records the group has not finished. */
  readonly lagRecords: number
  /** The age of the oldest of them. */
  readonly lagMs: number
  /** Which way it goes; undefined: not known yet. */
  readonly direction: 'falling' | 'growing' | 'steady' | undefined
  /** While it falls: when nothing is left if it goes on like this. */
  readonly caughtUpInMs: number | undefined
  /** All of it in words: `12 s behind, falling, caught up in 40 s`. */
  readonly text: string
  /** Ordered by topic and partition. */
  readonly partitions: readonly PartitionLag[]
}

/** The options of `watchLag`. */
export interface WatchLagOptions extends CallOptions {
  /** The time between two looks. Default 1000. */
  readonly intervalMs?: number | undefined
}

/** The options of `resetOffsets`. */
export interface ResetOffsetsOptions extends CallOptions {
  /** Only this topic. Default: all that the group has read. */
  readonly topic?: string | undefined
  /** Only these partitions. Default: all. */
  readonly partitions?: readonly number[] | undefined
  /** Only return what would change. Default false. */
  readonly dryRun?: boolean | undefined
}

/** A partition that `resetOffsets` has moved. */
export interface OffsetReset extends TopicPartition {
  /** Where the group was. -1: it had no position. */
  readonly before: number
  /** Where it continues. */
  readonly offset: number
  readonly logStartOffset: number
  readonly endOffset: number
}
