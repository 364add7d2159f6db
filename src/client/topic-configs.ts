/**
 * A topic's configuration as programs write it, with names that editors complete.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */

/** The value of an entry: a number, or text with a unit such as '7d', '12h', '1GiB'. */
export type ConfigValue = string | number | boolean

/**
 * Configuration entries of a topic; null resets one to its default. docs/reference/configuration.md has defaults and
 * ranges.
 */
export interface TopicConfigs {
  /** What happens to old records: 'delete', 'compact' or 'compact,delete'. */
  readonly 'cleanup.policy'?: ConfigValue | null | undefined
  /** How long a queue's job may be delayed, up to 366 days. It can't return to 0. */
  readonly 'delay.max.ms'?: ConfigValue | null | undefined
  /** Whether any queue may write its dead letters to this topic. */
  readonly 'errors.deadletterqueue.group.enable'?: ConfigValue | null | undefined
  /** With compaction: how long tombstones stay. */
  readonly 'delete.retention.ms'?: ConfigValue | null | undefined
  /** With compaction: the maximum age at which a record is compacted. */
  readonly 'max.compaction.lag.ms'?: ConfigValue | null | undefined
  /** With compaction: younger records stay as they are. */
  readonly 'min.compaction.lag.ms'?: ConfigValue | null | undefined
  /** With compaction: the share of a partition that must be new, 0 to 1. */
  readonly 'min.cleanable.dirty.ratio'?: ConfigValue | null | undefined
  /** When a record counts as stored: 'commit' (on disk before it is acknowledged), 'interval' or 'os'. */
  readonly flush?: ConfigValue | null | undefined
  /** How often a topic with flush 'interval' is synced. */
  readonly 'flush.ms'?: ConfigValue | null | undefined
  /** The number of bytes between two index entries. */
  readonly 'index.interval.bytes'?: ConfigValue | null | undefined
  /** Which records can be found by their key: 'none', 'latest' or 'all'. */
  readonly 'key.index'?: ConfigValue | null | undefined
  /** What the topic holds: 'log' or 'streams'. It can't be changed later. */
  readonly kind?: ConfigValue | null | undefined
  /** How many streams one token and its tickets may have in each partition. */
  readonly 'max.streams.per.principal'?: ConfigValue | null | undefined
  /** The largest record batch that the broker accepts. */
  readonly 'max.message.bytes'?: ConfigValue | null | undefined
  /** Whose clock sets the time of a record: 'CreateTime' (the producer's) or 'LogAppendTime' (the broker's). */
  readonly 'message.timestamp.type'?: ConfigValue | null | undefined
  /** How far in the past the time of a record may be. */
  readonly 'message.timestamp.before.max.ms'?: ConfigValue | null | undefined
  /** How far in the future the time of a record may be. */
  readonly 'message.timestamp.after.max.ms'?: ConfigValue | null | undefined
  /** Set by `streambus migrate` while it copies the topic. Producers are refused meanwhile. */
  readonly migrating?: ConfigValue | null | undefined
  /** The number of in-sync replicas that acks -1 requires. */
  readonly 'min.insync.replicas'?: ConfigValue | null | undefined
  /** With the broker's `archiveUrl`: 'false' leaves the topic out of backups and the standby region. */
  readonly 'backup.enable'?: ConfigValue | null | undefined
  /** 'true' keeps older records only in the archive. */
  readonly 'remote.storage.enable'?: ConfigValue | null | undefined
  /** With tiering: how much of a partition stays on the brokers' disks. */
  readonly 'local.retention.bytes'?: ConfigValue | null | undefined
  /** With tiering: how long records stay on the brokers' disks. */
  readonly 'local.retention.ms'?: ConfigValue | null | undefined
  /** With tiering: 'true' lets no more records leave the disks early. */
  readonly 'remote.log.copy.disable'?: ConfigValue | null | undefined
  /** 'true' allows turning tiering off, which deletes the records that are only in the archive. */
  readonly 'remote.log.delete.on.disable'?: ConfigValue | null | undefined
  /** Old segments are deleted when a partition is larger than this; -1: no limit. */
  readonly 'retention.bytes'?: ConfigValue | null | undefined
  /** Segments older than this are deleted, for example '7d'; -1: never. */
  readonly 'retention.ms'?: ConfigValue | null | undefined
  /** What a record must fit to be accepted: 'none', a schema's 'id', or its whole 'value'. */
  readonly 'schema.validation'?: ConfigValue | null | undefined
  /** The size at which a new segment begins. */
  readonly 'segment.bytes'?: ConfigValue | null | undefined
  /** The largest size of an index file. */
  readonly 'segment.index.bytes'?: ConfigValue | null | undefined
  /** The age at which a new segment begins. */
  readonly 'segment.ms'?: ConfigValue | null | undefined
}

/** Converts the entries to their protocol form. Null becomes an empty string, which resets the entry. */
export function configEntriesOf(configs: object = {}): { name: string; value: string }[] {
  return Object.entries(configs).flatMap(([name, value]: [string, ConfigValue | null | undefined]) =>
    value === undefined ? [] : [{ name, value: String(value ?? '') }],
  )
}
