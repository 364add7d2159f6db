/**
 * Every setting of a queue, as rows. Names and defaults are those of Kafka's share groups, where Kafka has them.
 * Runs on: every thread. Touches: nothing.
 */
import { StreamBusError } from '../errors/streambus-error.js'
import { nameHashOf } from '../text/name-alias.js'
import { parseQuantity } from './quantity.js'
import { queueLimits } from './queue-limits.js'

export type QueueEntries = Readonly<Record<string, string>>

export interface QueueSettingRow {
  readonly type: 'integer' | 'boolean' | 'text'
  readonly defaultValue: string
  readonly expected: string
  readonly description: string
  /** Returns the form that is stored, or undefined if the text is invalid. */
  plain(text: string): string | undefined
}

function integer(value: number, min: number, max: number, unit: 'ms' | '', description: string): QueueSettingRow {
  const plain = (text: string): string | undefined => {
    const number = /^\d{1,15}$/.test(text) ? Number(text) : unit === 'ms' ? parseQuantity(text, unit) : undefined
    return number !== undefined && number >= min && number <= max ? String(number) : undefined
  }
  return { type: 'integer', defaultValue: String(value), expected: `${min} to ${max}`, description, plain }
}

function choice(choices: readonly [string, string], description: string): QueueSettingRow {
  const plain = (text: string): string | undefined => choices.find((one) => one === text.toLowerCase())
  const type = choices.includes('true') ? 'boolean' : 'text'
  return { type, defaultValue: choices[0], expected: choices.join(' or '), description, plain }
}

function text(defaultValue: string, expected: string, isValid: (text: string) => boolean, description: string) {
  const plain = (given: string): string | undefined => (isValid(given) ? given : undefined)
  return { type: 'text', defaultValue, expected, description, plain } as const
}

const { minLockMs, maxLockMs, maxBackoffMs } = queueLimits

export const queueSettingTable = {
  'errors.deadletterqueue.copy.record.enable': choice(['false', 'true'],
    'Whether a dead letter has the key, value and headers of its job.'),
  'errors.deadletterqueue.topic.name': text('', "a topic's name", (name) => /^[\w.-]{1,249}$/.test(name),
    'The topic for jobs that were rejected or have had all their attempts. Without one, they are dropped and counted.'),
  'queue.backoff': text('0', '0, a duration or a range such as 1s..1m, up to 1d', (one) => backoffOf(one) !== undefined,
    'How long a failed job waits. In a range, the wait doubles with each attempt. Kafka has no such setting.'),
  'queue.order': choice(['none', 'key'],
    'With key, jobs with the same key run one at a time, in order. Kafka has no such setting.'),
  'share.assignment.interval.ms': integer(1000, 0, 15_000, 'ms',
    "Accepted for Kafka's tools. Every member has all partitions, so there is nothing to assign."),
  'share.auto.offset.reset': text('latest', 'latest, earliest or by_duration:PnDTnHnMnS',
    (start) => start === 'latest' || start === 'earliest' || startAgeMsOf(start) !== undefined,
    'Where the queue begins in a topic that is new to it.'),
  'share.delivery.count.limit': integer(5, 1, 1000, '', 'How many attempts a job gets.'),
  'share.heartbeat.interval.ms': integer(5000, 100, 60_000, 'ms', "How often Kafka's members send a heartbeat."),
  'share.isolation.level': choice(['read_uncommitted', 'read_committed'],
    'Whether records of open and aborted transactions are jobs. A topic with delays is always read committed.'),
  'share.partition.max.record.locks': integer(2000, 1, 4000, '', 'How many jobs of a partition may run at once.'),
  'share.record.lock.duration.ms': integer(30_000, minLockMs, maxLockMs, 'ms',
    'How long a worker has a job without renewing its lock, unless the worker asks for another time.'),
  'share.renew.acknowledge.enable': choice(['true', 'false'], "Whether Kafka's members may renew locks."),
  'share.session.timeout.ms': integer(45_000, 1000, 3_600_000, 'ms',
    "How long one of Kafka's members stays without a heartbeat."),
} as const satisfies Record<string, QueueSettingRow>

export type QueueSettingName = keyof typeof queueSettingTable
export const queueSettingRows: Readonly<Record<string, QueueSettingRow>> = queueSettingTable

/** `NAME.dead`. A name that leaves no space for that is cut, and gets a hash that tells it from similar ones. */
export function defaultLetterTopic(group: string): string {
  const maxCharacters = queueLimits.nameCharacters - '.dead'.length
  if (group.length <= maxCharacters) return `${group}.dead`
  const mark = `-${nameHashOf(group)}`
  return `${group.slice(0, maxCharacters - mark.length)}${mark}.dead`
}

/** The settings of a queue that our own clients create. */
export function ownQueueEntries(group: string): QueueEntries {
  return {
    'errors.deadletterqueue.copy.record.enable': 'true',
    'errors.deadletterqueue.topic.name': defaultLetterTopic(group),
    'queue.backoff': '1s..1m',
    'share.auto.offset.reset': 'earliest',
    'share.isolation.level': 'read_committed',
  }
}

export interface Backoff {
  readonly minMs: number
  readonly maxMs: number
}

/** A queue's settings in force, under names that code can use. */
export interface QueueConfig {
  readonly copiesRecord: boolean
  /** Empty if there is none. */
  readonly deadLetterTopic: string
  readonly backoff: Backoff
  readonly isOrdered: boolean
  readonly start: string
  readonly maxAttempts: number
  readonly heartbeatMs: number
  readonly isCommitted: boolean
  readonly maxLocks: number
  readonly lockMs: number
  readonly mayRenew: boolean
  readonly sessionMs: number
}

function backoffOf(range: string): Backoff | undefined {
  const parts = range.length > 40 ? [] : range.split('..').map((one) => (one === '0' ? 0 : parseQuantity(one, 'ms')))
  const [minMs, maxMs] = [parts[0], parts.at(-1)]
  if (parts.length > 2 || minMs === undefined || maxMs === undefined) return undefined
  const isValid = (minMs > 0 || maxMs === 0) && minMs >= 0 && minMs <= maxMs && maxMs <= maxBackoffMs
  return isValid ? { minMs, maxMs } : undefined
}

/** Reads `by_duration:P1DT2H`. Returns undefined for any other start. */
export function startAgeMsOf(start: string): number | undefined {
  const time = String.raw`(?:T(?!$)(?:(\d{1,9})H)?(?:(\d{1,9})M)?(?:(\d{1,9}(?:\.\d{1,9})?)S)?)?`
  const form = new RegExp(String.raw`^by_duration:P(?!$)(?:(\d{1,6})D)?${time}$`, 'i')
  const parts: (string | undefined)[] | undefined = form.exec(start)?.slice(1)
  return parts?.reduce((sum, part = '0', at) => sum + Math.round(Number(part) * [864e5, 36e5, 6e4, 1e3][at]!), 0)
}

/** Returns the entries as they are stored. An empty value stays empty: it resets the setting. Throws INVALID_CONFIG. */
export function plainQueueEntries(entries: QueueEntries): Record<string, string> {
  const plainOf = (name: string, value: string): string => {
    const row = Object.hasOwn(queueSettingRows, name) ? queueSettingRows[name] : undefined
    const plain = value === '' && row !== undefined ? '' : row?.plain(value.trim())
    if (plain !== undefined) return plain
    const message = row === undefined
      ? `queue setting ${name.slice(0, 100)} is unknown; known are ${Object.keys(queueSettingRows).join(', ')}`
      : `queue setting ${name} is "${value.slice(0, 100)}"; expected ${row.expected}`
    throw new StreamBusError('INVALID_CONFIG', message, { remedy: 'docs/using/queues.md explains the settings.' })
  }
  return Object.fromEntries(Object.entries(entries).map(([name, value]) => [name, plainOf(name, value)]))
}

export function effectiveQueueEntries(entries: QueueEntries): Record<QueueSettingName, string> {
  const all = Object.entries(queueSettingRows).map(([name, row]) => [name, entries[name] ?? row.defaultValue])
  return Object.fromEntries(all) as Record<QueueSettingName, string>
}

/** The entries must be plain. */
export function queueConfigOf(entries: QueueEntries): QueueConfig {
  const all = effectiveQueueEntries(entries)
  return {
    copiesRecord: all['errors.deadletterqueue.copy.record.enable'] === 'true',
    deadLetterTopic: all['errors.deadletterqueue.topic.name'],
    backoff: backoffOf(all['queue.backoff'])!,
    isOrdered: all['queue.order'] === 'key',
    start: all['share.auto.offset.reset'],
    maxAttempts: Number(all['share.delivery.count.limit']),
    heartbeatMs: Number(all['share.heartbeat.interval.ms']),
    isCommitted: all['share.isolation.level'] === 'read_committed',
    maxLocks: Number(all['share.partition.max.record.locks']),
    lockMs: Number(all['share.record.lock.duration.ms']),
    mayRenew: all['share.renew.acknowledge.enable'] === 'true',
    sessionMs: Number(all['share.session.timeout.ms']),
  }
}
