/**
 * The options and results of the admin's consumer group calls.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import type { PartitionLag } from '#core/wire/protocol/codecs.generated.js'
import type { DescribeOptions } from './admin-types.js'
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
  /** The fixed name that the program gave this member, or empty if there is none. */
  readonly instanceId: string
  readonly clientName: string
  readonly address: string
  readonly principal: string
  readonly partitions: readonly TopicPartition[]
  /** How long its program has been working on a record or batch. 0 if it is waiting for records. */
  readonly busyMs: number
  /** The time since the broker last received a heartbeat from it. */
  readonly heartbeatAgoMs: number
}

/** A partition that a group reads, and the group's progress in it. */
export interface GroupPartitionDescription extends PartitionLag {
  /** Why the partition stopped, if its next record failed permanently. Undefined if it has not stopped. */
  readonly stopped: string | undefined
}

/** The result of `describeGroup`. */
export interface GroupDescription {
  readonly group: string
  /**
   * `name`: the group has one consumer at a time. `offsets`: it has only positions and never had a consumer. `classic
   * consumer`, `classic connect` and so on: its members are Kafka clients that divide the work themselves.
   */
  readonly kind: 'consumer' | 'name' | 'offsets' | `classic ${string}`
  /** `Assigning` and `Reconciling`: partitions are moving between members. */
  readonly state: 'Empty' | 'Assigning' | 'Reconciling' | 'Stable'
  readonly members: readonly GroupMemberDescription[]
  /** Ordered by topic and partition. */
  readonly partitions: readonly GroupPartitionDescription[]
  /** How many records the group has not finished. -1 while partitions are missing. */
  readonly lagRecords: number
  /** Otherwise `lagRecords` is an upper bound. */
  readonly isExact: boolean
  /** The age of the oldest unfinished record. -1 while partitions are missing. */
  readonly lagMs: number
  /** The partitions that can't be reached, whose lag is -1. Always empty without `partial`. */
  readonly missingPartitions: readonly TopicPartition[]
}

/** What `watchLag` yields. */
export interface GroupLag {
  readonly timeMs: number
  /** How many records the group has not finished. -1 while partitions are missing. */
  readonly lagRecords: number
  /** Otherwise `lagRecords` is an upper bound. */
  readonly isExact: boolean
  /** The age of the oldest unfinished record. -1 while partitions are missing. */
  readonly lagMs: number
  /** The partitions that can't be reached, whose lag is -1. Always empty without `partial`. */
  readonly missingPartitions: readonly TopicPartition[]
  /** The trend of the lag, or undefined if it is not known yet. */
  readonly direction: 'falling' | 'growing' | 'steady' | undefined
  /** While the lag is falling, the estimated time until it reaches zero at the current rate. */
  readonly caughtUpInMs: number | undefined
  /** A summary for display, such as `12 s behind, falling, caught up in 40 s`. */
  readonly text: string
  /** Ordered by topic and partition. */
  readonly partitions: readonly PartitionLag[]
}

/** The options of `watchLag`. */
export interface WatchLagOptions extends DescribeOptions {
  /** The time between two samples. Default 1000. */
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
  /** The group's previous position, or -1 if it had none. */
  readonly before: number
  /** The offset at which the group continues. */
  readonly offset: number
  readonly logStartOffset: number
  readonly endOffset: number
}
