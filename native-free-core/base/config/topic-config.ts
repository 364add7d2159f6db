/**
 * Every configuration entry of a topic, as rows; names, units, defaults and meanings are Kafka's where Kafka has them.
 * Runs on: every thread. Touches: nothing. Source: Kafka's topic configuration reference.
 */
import { StreamBusError } from '../errors/streambus-error.js'
import { choiceRow, type ConfigRow, expectationOf, integerRow, isRatio } from './config-row.js'
import { isKafkaValue, kafkaExpectationOf, kafkaSettingOf } from './kafka-topic-settings.js'
import { isQuantityUnit, parseQuantity } from './quantity.js'
import { holdsStreams, streamTopicDefaults } from './topic-kind.js'
import { tableDefaultsOf } from './topic-tables.js'
import { unitAdvice } from './unit-advice.js'

const MiB = 1 << 20
const dayMs = 86_400_000
const most = Number.MAX_SAFE_INTEGER

export const topicConfigTable = {
  'backup.enable': choiceRow('true', ['true', 'false'],
    'With archiveUrl: whether the topic is in backups and in the standby region. Kafka has no such setting.', false),
  'cleanup.policy': choiceRow('delete', ['delete', 'compact', 'compact,delete', 'delete,compact'],
    'What happens to old records: retention deletes them, compaction keeps the latest of each key, or both.', false),
  'delay.max.ms': integerRow(0, 0, 366 * dayMs, 'ms',
    'How long a job may be delayed: queues deliver a record with the header streambus-delay at its timestamp. 0: no '
    + 'delays. Once set, it can\'t return to 0. Kafka has no such setting.', false),
  'delete.retention.ms': integerRow(dayMs, -1, most, 'ms',
    'With compaction: how long a tombstone stays after the values that it deletes are gone. -1: for ever. Unless it is '
    + 'set, a tombstone also stays until every group has read it.', false),
  'errors.deadletterqueue.group.enable': choiceRow('false', ['false', 'true'],
    'Whether any queue may write its dead letters to this topic, without the right to write to it.', false),
  'flush': choiceRow('commit', ['commit', 'interval', 'os'],
    'When records are synced to disk: before they are acknowledged (commit), every flush.ms (interval), or within a '
    + 'minute (os). Kafka has no such setting.', false),
  'flush.ms': integerRow(1000, 1, dayMs, 'ms', 'How often the topic is synced, with flush: interval.', false),
  'index.interval.bytes': integerRow(4096, 512, 16 * MiB, 'bytes',
    'The distance between two entries of a segment\'s index.', false),
  'key.index': choiceRow('none', ['none', 'latest', 'all'],
    'Which records can be found by their key: none, the latest of each key, or all. Unless cleanup.policy or '
    + 'retention.ms is set, latest compacts the topic after 7 days, and all keeps every record. Kafka has no such '
    + 'setting.', false),
  'local.retention.bytes': integerRow(-2, -2, most, 'bytes',
    'With remote.storage.enable: how much of a partition stays on the brokers\' disks. -2: retention.bytes.', false),
  'local.retention.ms': integerRow(-2, -2, most, 'ms',
    'With remote.storage.enable: how long records stay on the brokers\' disks. -2: retention.ms.', false),
  'max.compaction.lag.ms': integerRow(most, 1, most, 'ms',
    'With compaction: the age at which a record is compacted, however little is new.', false),
  'kind': choiceRow('log', ['log', 'streams'],
    'What the topic holds: records that producers send (log), or one stream for each key (streams). It is set when the '
    + 'topic is created. Topics of streams have no retention, and segments of 64MiB by default. Kafka has no such '
    + 'setting.', false),
  'max.message.bytes': integerRow(1_048_588, 0, 16 * MiB, 'bytes', 'The largest record batch.', false),
  'max.streams.per.principal': integerRow(100_000, 1, most, 'count',
    'With kind: streams, how many streams one token and its tickets may have in each partition.', false),
  'message.timestamp.type': choiceRow('CreateTime', ['CreateTime', 'LogAppendTime'],
    'Whose clock sets the timestamps: the producer\'s (CreateTime) or the leader\'s (LogAppendTime).', false),
  'message.timestamp.before.max.ms': integerRow(most, 0, most, 'ms',
    'How far in the past a record\'s timestamp may be.', false),
  'message.timestamp.after.max.ms': integerRow(3_600_000, 0, most, 'ms',
    'How far in the future a record\'s timestamp may be.', false),
  'migrating': choiceRow('false', ['false', 'true'],
    'Set by streambus migrate while it copies the topic. Producers are refused, and retention and compaction wait. '
    + 'Kafka has no such setting.', false),
  'min.cleanable.dirty.ratio': { type: 'ratio', defaultValue: 0.5, restart: false,
    description: 'With compaction: the share of a partition that must be new before it is compacted again.' },
  'min.compaction.lag.ms': integerRow(0, 0, most, 'ms',
    'With compaction: records stay as they are until they are this old.', false),
  'min.insync.replicas': integerRow(1, 1, 16_384, 'count',
    'For tools that expect it. A majority of the copies always has a record before it is acknowledged; a larger '
    + 'value is refused.', false),
  'remote.log.copy.disable': choiceRow('false', ['false', 'true'],
    'With remote.storage.enable: no more records leave the disks early. Those in the archive stay readable.', false),
  'remote.log.delete.on.disable': choiceRow('false', ['false', 'true'],
    'Allows turning remote.storage.enable off, which deletes the records that are only in the archive.', false),
  'remote.storage.enable': choiceRow('false', ['false', 'true'],
    'Tiered storage: older records are only in the archive, and clients read them as usual. Needs archiveUrl.', false),
  'retention.bytes': integerRow(-1, -1, most, 'bytes',
    'The size of a partition above which its oldest segments are deleted. -1: no limit.', false),
  'retention.ms': integerRow(7 * dayMs, -1, most, 'ms',
    'How long a record stays at least, after it was written and after its timestamp. Unfinished jobs stay longer. '
    + '-1: no limit.', false),
  'schema.validation': choiceRow('none', ['none', 'id', 'value'],
    'Refuses a record unless its value names a schema of the subject TOPIC-value (id), and also fits it (value). '
    + 'Kafka has no such setting.', false),
  'segment.bytes': integerRow(1_073_741_824, 65_536, 2_147_483_647, 'bytes',
    'The size at which the next segment begins.', false),
  'segment.index.bytes': integerRow(10_485_760, 4096, 1 << 30, 'bytes', 'The largest size of an index file.', false),
  'segment.ms': integerRow(7 * dayMs, 1, most, 'ms', 'The age at which the next segment begins.', false),
} as const satisfies Record<string, ConfigRow>

export type TopicConfigKey = keyof typeof topicConfigTable
export const topicConfigRows: Readonly<Record<TopicConfigKey, ConfigRow>> = topicConfigTable

/** Only an `open` topic takes writes from clients. While it is `restoring` or `standby`, the archive fills it. */
export type TopicAccessState = 'open' | 'restoring' | 'standby' | 'fenced' | 'deleting'

/** A topic's entries in force, under names that code can use. */
export interface TopicConfig {
  readonly access: TopicAccessState
  /** It accepts only batches that name their offsets: see copied-batch.ts. */
  readonly takesCopies: boolean
  readonly isBackedUp: boolean
  readonly isTiered: boolean
  readonly flush: 'commit' | 'interval' | 'os'
  readonly flushMs: number
  readonly indexIntervalBytes: number
  readonly kind: 'log' | 'streams'
  readonly maxMessageBytes: number
  readonly maxStreamsPerPrincipal: number
  /** Always false while the topic takes copies, because copied records keep their timestamps. */
  readonly hasAppendTimes: boolean
  readonly timestampBeforeMaxMs: number
  /** The larger of `message.timestamp.after.max.ms` and `delay.max.ms`. */
  readonly timestampAfterMaxMs: number
  /** Timestamps may be due times, so they don't show when a record was written. */
  readonly hasDelays: boolean
  /** It was made for jobs and has no retention.ms of its own, so nothing expires before a queue has read it. */
  readonly awaitsQueue: boolean
  /** A migrating topic accepts only copied batches and removes nothing by itself: the source decides what is kept. */
  readonly isMigrating: boolean
  /** For the brokers' disks. Both are -1 where `cleanup.policy` lacks `delete`. */
  readonly retentionBytes: number
  readonly retentionMs: number
  /** For the disks and the archive together, if the topic is tiered. */
  readonly totalRetentionBytes: number
  readonly totalRetentionMs: number
  readonly segmentBytes: number
  readonly segmentIndexBytes: number
  readonly segmentMs: number
  readonly isCompacted: boolean
  /** "For ever" is the largest safe integer. */
  readonly deleteRetentionMs: number
  /** See the function of this name. */
  readonly keepsTombstonesForGroups: boolean
  readonly minCompactionLagMs: number
  readonly maxCompactionLagMs: number
  readonly minDirtyRatio: number
}

export type KeyIndexMode = 'none' | 'latest' | 'all'

/** Streams are always read through the index. */
export function keyIndexModeOf(entries: Readonly<Record<string, string>>): KeyIndexMode {
  const mode = holdsStreams(entries) ? 'all' : entries['key.index']
  return mode === 'latest' || mode === 'all' ? mode : 'none'
}

/**
 * Converts sizes and durations to the plain numbers that are stored: 7d becomes 604800000. Other values stay as they
 * are.
 */
export function plainTopicEntries(entries: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(entries).map(([name, text]) => [name, plainText(name, text)]))
}

/** Checks own properties only, because every object has a "constructor". */
export function topicRowOf(name: string): ConfigRow | undefined {
  return Object.hasOwn(topicConfigRows, name) ? topicConfigRows[name as TopicConfigKey] : undefined
}

function plainText(name: string, text: string): string {
  if (name === 'cleanup.policy') return [...new Set(text.split(',').map((word) => word.trim()))].join(',')
  const unit = topicRowOf(name)?.unit
  // Leading zeros would let one topic take as much memory as a request may hold, in every thread.
  const plain = text.trim().replace(/^\+(?=\d)/, '').replace(/^(-?)0+(?=\d)/, '$1')
  return isQuantityUnit(unit) ? String(parseQuantity(plain, unit) ?? plain) : plain
}

/** Throws INVALID_CONFIG unless StreamBus or Kafka has such a setting. */
export function checkTopicSettingName(name: string): void {
  if ((topicRowOf(name) ?? kafkaSettingOf(name)) !== undefined) return
  const hint = name === 'confluent.value.schema.validation'
    ? 'use schema.validation=id' : `known are ${Object.keys(topicConfigTable).join(', ')}`
  throw new StreamBusError('INVALID_CONFIG', `topic configuration ${name} is unknown; ${hint}`)
}

function checkEntry(name: string, text: string): void {
  checkTopicSettingName(name)
  const row = topicRowOf(name)
  const ofKafka = kafkaSettingOf(name)
  if (row !== undefined && isValueOf(row, text)) return
  if (ofKafka !== undefined && (row?.type !== 'choice' || ofKafka.type === 'boolean') && row?.type !== 'ratio'
    && isKafkaValue(ofKafka, text)) return
  const expected = row === undefined ? kafkaExpectationOf(ofKafka!) : expectationOf(row) + unitAdvice(text, row.unit)
  throw new StreamBusError('INVALID_CONFIG', `topic configuration ${name} is "${text}"; expected ${expected}`)
}

function isValueOf(row: ConfigRow, text: string): boolean {
  if (row.type === 'ratio') return isRatio(text)
  if (row.type !== 'integer') return row.choices?.includes(text) === true
  return /^-?\d+$/.test(text) && Number(text) >= row.min! && Number(text) <= row.max!
}

/** Throws INVALID_CONFIG for valid entries that contradict each other. */
export function checkCompactionLags(entries: Readonly<Record<string, string>>): void {
  const { 'min.compaction.lag.ms': least, 'max.compaction.lag.ms': longest } = entries
  if (!(Number(least) > Number(longest))) return
  throw new StreamBusError('INVALID_CONFIG',
    `topic configuration min.compaction.lag.ms is ${least}; expected at most max.compaction.lag.ms, ${longest}`)
}

/** Throws INVALID_CONFIG with name, value and range for the first entry that is unknown or out of range. */
export function validateTopicConfig(entries: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(entries)) checkEntry(name, text)
}

/** The defaults that differ from the table's because of the topic's other entries. */
export function impliedDefaultsOf(entries: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
  return holdsStreams(entries) ? streamTopicDefaults : tableDefaultsOf(entries)
}

/**
 * Returns all effective entries as text, including defaults. A number that only Kafka's range allows is clamped to
 * ours.
 */
export function effectiveTopicConfig(entries: Readonly<Record<string, string>>): Record<string, string> {
  const all: Record<string, string> = {}
  const defaults = impliedDefaultsOf(entries)
  for (const [name, row] of Object.entries(topicConfigRows)) {
    const text = entries[name] ?? defaults[name] ?? String(row.defaultValue)
    all[name] = row.type === 'integer' ? String(Math.min(Math.max(Number(text), row.min!), row.max!)) : text
  }
  return all
}

/** The age at which the topic's records expire, or -1 if they never do. */
export function retentionMsOf(entries: Readonly<Record<string, string>>): number {
  if (holdsStreams(entries)) return -1
  const all = { ...impliedDefaultsOf(entries), ...entries }
  const retentionMs = Number(all['retention.ms'] ?? topicConfigTable['retention.ms'].defaultValue)
  return all['cleanup.policy'] === 'compact' || retentionMs > most ? -1 : retentionMs
}

export function isCompacted(entries: Readonly<Record<string, string>>): boolean {
  return hasCompactPolicy(entries) || hasCompactPolicy(impliedDefaultsOf(entries))
}

/** Whether the user has asked for compaction. Only then must records have keys. */
export function hasCompactPolicy(entries: Readonly<Record<string, string>>): boolean {
  return entries['cleanup.policy']?.includes('compact') === true
}

/** Unless the user has set a limit, a tombstone stays until every group with a position before it has read it. */
export function keepsTombstonesForGroups(entries: Readonly<Record<string, string>>): boolean {
  return isCompacted(entries) && entries['delete.retention.ms'] === undefined
}

export function isMigrating(entries: Readonly<Record<string, string>>): boolean {
  return entries['migrating'] === 'true'
}

/** Kafka accepts its booleans in either case. */
export function isOn(text: string | undefined): boolean {
  return text?.toLowerCase() === 'true'
}

export function isTiered(entries: Readonly<Record<string, string>>): boolean {
  return isOn(entries['remote.storage.enable'])
}

export function hasDelays(entries: Readonly<Record<string, string>>): boolean {
  return Number(entries['delay.max.ms']) > 0
}

/** `all` has the effective entries. */
export function timestampAfterMaxMsOf(all: Readonly<Record<string, string>>): number {
  return Math.max(Number(all['message.timestamp.after.max.ms']), Number(all['delay.max.ms']))
}

const queueSettings: readonly TopicConfigKey[] = ['delay.max.ms', 'errors.deadletterqueue.group.enable']

/** Returns the name of an entry that releases without queues don't know, whatever its value. */
export function queueSettingIn(entries: Readonly<Record<string, string>>): string | undefined {
  return queueSettings.find((name) => (entries[name] ?? '') !== '')
}

export function isBackedUp(entries: Readonly<Record<string, string>>): boolean {
  return entries['backup.enable'] !== 'false'
}

/** The typed form. Throws INVALID_CONFIG like validateTopicConfig. */
export function topicConfigOf(
  entries: Readonly<Record<string, string>> = {},
  access: TopicAccessState = 'open',
): TopicConfig {
  validateTopicConfig(entries)
  const all = effectiveTopicConfig(entries)
  const number = (name: TopicConfigKey): number => Number(all[name])
  const hasRetention = all['cleanup.policy'] !== 'compact' && !isMigrating(entries)
  const takesCopies = access === 'open' ? isMigrating(entries) : access === 'restoring' || access === 'standby'
  const total = (name: TopicConfigKey): number => (hasRetention ? number(name) : -1)
  const local = (name: 'retention.bytes' | 'retention.ms'): number => {
    const own = isTiered(entries) && !isOn(all['remote.log.copy.disable']) ? number(`local.${name}`) : -1
    return own >= 0 && (total(name) < 0 || own < total(name)) ? own : total(name)
  }
  return {
    access,
    takesCopies,
    isBackedUp: isBackedUp(entries),
    isTiered: isTiered(entries),
    // What the archive has filled in counts as done, so it must survive a power cut.
    flush: takesCopies && access !== 'open' ? 'commit' : all['flush'] as TopicConfig['flush'],
    flushMs: number('flush.ms'),
    indexIntervalBytes: number('index.interval.bytes'),
    kind: holdsStreams(entries) ? 'streams' : 'log',
    maxStreamsPerPrincipal: number('max.streams.per.principal'),
    maxMessageBytes: number('max.message.bytes'),
    hasAppendTimes: all['message.timestamp.type'] === 'LogAppendTime' && !takesCopies,
    timestampBeforeMaxMs: number('message.timestamp.before.max.ms'),
    timestampAfterMaxMs: timestampAfterMaxMsOf(all),
    hasDelays: hasDelays(entries),
    awaitsQueue: hasDelays(entries) && entries['retention.ms'] === undefined,
    retentionBytes: local('retention.bytes'),
    retentionMs: local('retention.ms'),
    totalRetentionBytes: total('retention.bytes'),
    totalRetentionMs: total('retention.ms'),
    segmentBytes: number('segment.bytes'),
    segmentIndexBytes: number('segment.index.bytes'),
    segmentMs: number('segment.ms'),
    isMigrating: isMigrating(entries),
    isCompacted: isCompacted(entries) && !isMigrating(entries),
    deleteRetentionMs: number('delete.retention.ms') < 0 ? most : number('delete.retention.ms'),
    keepsTombstonesForGroups: keepsTombstonesForGroups(entries),
    minCompactionLagMs: number('min.compaction.lag.ms'),
    maxCompactionLagMs: number('max.compaction.lag.ms'),
    minDirtyRatio: number('min.cleanable.dirty.ratio'),
  }
}
