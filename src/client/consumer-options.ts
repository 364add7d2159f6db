/**
 * Defines and checks a consumer's options: what to read, where to begin, and with whom to share the work.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { FailedAt } from './batch-reader.js'
import { checkOptions, type OptionNames } from './check-options.js'
import { checkStartPoint, type StartPoint } from './start-point.js'

/** One partition of a topic. */
export interface TopicPartition {
  readonly topic: string
  readonly partition: number
}

/** What `commit` takes: any record or batch that a consumer gave you. */
export interface ConsumedPlace extends TopicPartition {
  readonly nextOffset: number
}

/** The options of `client.consumer`. Give `topic` or `topics`; the rest is optional. */
export interface ConsumerOptions extends GroupOptions {
  /** The topic to read. */
  readonly topic?: string | undefined
  /** Several topics: a list of names, or a pattern such as `/^orders\./`, which also finds topics created later. */
  readonly topics?: readonly string[] | RegExp | undefined
  /** The partitions to read. Default: all, including those added later. */
  readonly partitions?: readonly number[] | undefined
  /**
   * Where to begin. Default `earliest`. With a `group` or `name`, it applies only to topics that were never read under
   * that name.
   */
  readonly from?: StartPoint | undefined
  /**
   * Receive only matching records. The broker applies the filter: words (`alice apples`), or an expression such as
   * `value.country == "DE" && value.total > 100`. docs/using/filters.md explains the language.
   */
  readonly filter?: string | undefined
  /** The broker decodes keys and values that name a registered schema, and sends them as JSON. Default false. */
  readonly decode?: boolean | undefined
  /** How many bytes of each partition the broker sends in advance. Default 4 MiB. */
  readonly creditBytes?: number | undefined
  /** End at the topic's current end. Default false: wait for new records. */
  readonly untilEnd?: boolean | undefined
  /**
   * What to do if the offset is not in the topic, for example because its record was deleted. Default `fail`. With a
   * `group` or `name`, the consumer always continues with the next available record, and `onWarning` reports it.
   * `fail` also ends a consumer that has missed deletions of a compacted topic; with the others it reads on.
   */
  readonly whenOutOfRange?: 'fail' | 'earliest' | 'latest' | undefined
  /**
   * Decides what happens to records that can't be read, for example because their producer built an invalid batch.
   * `skip` continues after them, and `stop` (default) ends the consumer with the error.
   */
  readonly onError?: ((error: StreamBusError, at: FailedAt) => 'stop' | 'skip') | undefined
  /** Ends the consumer at once; the loop or `run` rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined
}

/** The options of a consumer that shares its work with others, or continues where the last one left off. */
export interface GroupOptions {
  /** All consumers with the same group share the partitions. The group's positions are stored on the broker. */
  readonly group?: string | undefined
  /**
   * Like `group`, but for one consumer at a time. It reads every partition, and continues where the last consumer with
   * this name left off.
   */
  readonly name?: string | undefined
  /**
   * When the position is stored. `finished` (default): after your code has finished a record, so none is lost but some
   * may be redelivered after a crash. `taken`: before your code gets the records, so none is delivered twice but some
   * may be lost; only with `run`. `manual`: when you call `commit()`.
   */
  readonly commit?: 'finished' | 'taken' | 'manual' | undefined
  /**
   * A fixed name for this member of the group, such as a host name. A member that returns with its name within
   * `sessionTimeoutMs` gets its partitions back, and the other members don't notice.
   */
  readonly instanceId?: string | undefined
  /** How the partitions are divided. `uniform` (default) moves few of them; `range` keeps neighbours together. */
  readonly assignor?: 'uniform' | 'range' | undefined
  /** A consumer that is silent for this long loses its partitions. Default 10,000; up to 30 min. */
  readonly sessionTimeoutMs?: number | undefined
  /**
   * A consumer that works on one record for this long, or does not hand over a partition in this time, loses its
   * partitions. Default 300,000.
   */
  readonly progressTimeoutMs?: number | undefined
  /** Called with newly assigned partitions before their first record arrives. The consumer waits for the promise. */
  readonly onAssigned?: ((partitions: readonly TopicPartition[]) => unknown) | undefined
  /**
   * Called when partitions go to another consumer, after your code has finished the records in progress. The other
   * consumer gets them when the promise resolves and the positions are stored.
   */
  readonly onRevoked?: ((partitions: readonly TopicPartition[]) => unknown) | undefined
  /** Called when other consumers may already own these partitions, because the broker lost contact with this one. */
  readonly onLost?: ((partitions: readonly TopicPartition[]) => unknown) | undefined
  /** Called for problems that don't end the consumer. Default: `console.warn`. */
  readonly onWarning?: ((warning: StreamBusError) => void) | undefined
}

export const consumerOptionNames: OptionNames<ConsumerOptions> = {
  topic: 1,
  topics: 1,
  partitions: 1,
  from: 1,
  filter: 1,
  decode: 1,
  creditBytes: 1,
  untilEnd: 1,
  whenOutOfRange: 1,
  onError: 1,
  signal: 1,
  group: 1,
  name: 1,
  commit: 1,
  instanceId: 1,
  assignor: 1,
  sessionTimeoutMs: 1,
  progressTimeoutMs: 1,
  onAssigned: 1,
  onRevoked: 1,
  onLost: 1,
  onWarning: 1,
}

/** Returns the topic names, or an empty list for a pattern. Throws USAGE. The group code checks the group options. */
export function checkConsumerOptions(options: ConsumerOptions): readonly string[] {
  checkOptions('consumer()', options, consumerOptionNames)
  const { topic, topics, from = 'earliest', creditBytes = 1 } = options
  checkStartPoint(from)
  if (!Number.isSafeInteger(creditBytes) || creditBytes < 1) {
    throw new StreamBusError('USAGE', `creditBytes is ${creditBytes}; expected a whole number of at least 1`)
  }
  if (topics instanceof RegExp && topic === undefined) return []
  const names: readonly unknown[] = topic === undefined && Array.isArray(topics) ? topics : [topic]
  const isGiven = names.length > 0 && names.every((name) => typeof name === 'string' && name !== '')
  if (isGiven && (topic === undefined || topics === undefined)) return [...new Set(names as string[])]
  const given = JSON.stringify(topics === undefined ? topic : topics)
  throw new StreamBusError('USAGE', `topic is ${given}; expected the name of a topic`, {
    remedy: "Use consumer({ topic: 'NAME' }), or topics: ['NAME', ...] for several.",
  })
}
