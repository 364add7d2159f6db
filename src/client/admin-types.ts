/**
 * What the calls of Admin take and return.
 * Runs on: main thread of clients, browsers. Touches: nothing (types only).
 */
import type { CallOptions } from './connection.js'
import type { PartitionCount, PartitionDetail } from '#core/wire/protocol/codecs.generated.js'
import type { TimeAgo } from './start-point.js'
import type { TopicConfigs } from './topic-configs.js'

/** The topic that `createTopic` creates. */
export interface NewTopic {
  readonly name: string
  /** The number of partitions. Default 1. */
  readonly partitions?: number | undefined
  /** The number of replicas. Default 3 in a cluster of three or more brokers, otherwise 1. */
  readonly replicationFactor?: number | undefined
  /** Entries that differ from the defaults, such as { 'retention.ms': '7d' }. */
  readonly configs?: TopicConfigs | undefined
  /** Use the topic if it exists already; its partitions and configuration stay as they are. Default false. */
  readonly ifNotExists?: boolean | undefined
}

/** The options of `describeTopic` and `describeGroup`. */
export interface DescribeOptions extends CallOptions {
  /** Resolve even if partitions can't be reached. They are in `missingPartitions`, with values of -1. Default false. */
  readonly partial?: boolean | undefined
}

/** The options of `alterTopicConfig`. */
export interface AlterTopicOptions extends CallOptions {
  /** Before a topic gets a key index, the broker checks its keys. This gets the progress every few seconds. */
  readonly onProgress?: ((text: string) => void) | undefined
}

/** The result of `describeTopic`. */
export interface TopicDescription {
  readonly name: string
  readonly topicId: string
  /** All configuration entries, including the defaults. */
  readonly configs: Readonly<Record<string, string>>
  readonly partitions: readonly PartitionDetail[]
  /** The partitions that can't be reached, whose offsets and sizes are -1. Always empty without `partial`. */
  readonly missingPartitions: readonly number[]
}

/** Some offsets of a partition, for `countRecords`. */
export interface CountedRange {
  readonly partition: number
  /** Default: the partition's start. */
  readonly fromOffset?: number | undefined
  /** The offset after the last one. Default: the partition's end. */
  readonly endOffset?: number | undefined
}

/** The options of `countRecords`. */
export interface CountOptions extends CallOptions {
  /** What to count. Default: each partition as a whole. */
  readonly ranges?: readonly CountedRange[] | undefined
}

/** The result of `countRecords`. */
export interface TopicCount {
  /** -1 if a partition can't be reached. */
  readonly records: number
  /** Otherwise `records` is an upper bound. */
  readonly isExact: boolean
  /** One count for each partition, or for each of the ranges. */
  readonly partitions: readonly PartitionCount[]
}

/**
 * New values by key. Null resets a key to the value that the broker started with. Sizes and durations may have units.
 */
export type BrokerConfigChanges = Readonly<Record<string, string | number | boolean | readonly string[] | null>>

/**
 * Which record to find: the first one, the next one to arrive, the one with the largest timestamp, or the first at or
 * after a time.
 */
export type OffsetSpec = 'earliest' | 'latest' | 'max-timestamp' | TimeAgo | Date | { readonly timestampMs: number }

/** The offset that `listOffsets` found in a partition. */
export interface OffsetAnswer {
  readonly partition: number
  /** -1 if the partition has no record at or after that time. */
  readonly offset: number
  readonly timestampMs: number
}
