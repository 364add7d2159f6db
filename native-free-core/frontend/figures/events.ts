/**
 * The broker's events of the last hour, as sentences: who changed what, and what needs attention.
 * Runs on: front-end threads. Touches: nothing.
 */
import { countText } from '#core/base/text/quantities.js'
import { formatQuantity, isQuantityUnit } from '#core/base/config/quantity.js'
import { type TopicConfigKey, topicConfigRows } from '#core/base/config/topic-config.js'
import type { AuditEntry } from '../auth/audit.js'
import { anonymous } from '../auth/principal.js'

export type EventKind = 'change' | 'good' | 'warn' | 'bad'

/** JSON in the history's topic: fields may be added, but none may change its meaning. */
export interface BrokerEvent {
  readonly timeMs: number
  readonly kind: EventKind
  /** A sentence without its full stop. With a principal it begins with a verb: "created topic orders". */
  readonly text: string
  /** The text for viewers who may not know who did it: "Topic orders was created". Defaults to `text`. */
  readonly plain?: string
  /** Anyone who may describe the topic sees the event. If this is empty, anyone who may describe the cluster does. */
  readonly topic: string
  /** Empty if nobody caused the event, or the broker doesn't know their name. */
  readonly principal: string
  /** Everybody sees it. */
  readonly isForAll?: boolean
  /** Present if the event ends a cluster outage: what it was, and how long it lasted. */
  readonly outage?: { readonly text: string; readonly lastedMs: number }
}

type EventText = Pick<BrokerEvent, 'text' | 'plain'>
type DescribeEntry = (entry: AuditEntry) => EventText | undefined

const shownEntries = 3

/** Describes audit entries for people, by operation. Other operations don't become events. */
const tales: Readonly<Record<string, DescribeEntry>> = {
  CreateTopic: ({ resourceName: topic, details: { partitions } }) => {
    const size = partitions === 1 ? '1 partition' : `${String(partitions)} partitions`
    return { text: `created topic ${topic} with ${size}`, plain: `Topic ${topic} was created with ${size}` }
  },
  DeleteTopic: ({ resourceName: topic }) => ({
    text: `deleted topic ${topic}`,
    plain: `Topic ${topic} was deleted`,
  }),
  AlterTopicConfig: ({ resourceName: topic, details: { configs } }) => eventTextOf(changesOf(configs), ` of ${topic}`),
  KeepDeadLetters: ({ resourceName: topic, details: { configs } }) => eventTextOf(changesOf(configs), ` of ${topic}`),
  AddPartitions: ({ resourceName: topic, details: { partitions } }) => {
    const size = `${String(partitions)} partitions`
    return { text: `extended topic ${topic} to ${size}`, plain: `Topic ${topic} was extended to ${size}` }
  },
  DeleteRecords: ({ resourceName: topic, details: { partition, beforeOffset, isRoutine } }) => {
    if (beforeOffset === 0 || isRoutine === true) return undefined
    const which = beforeOffset === -1 ? 'all records' : `the records before ${countText(Number(beforeOffset))}`
    const what = `${which} of ${topic} ${String(partition)}`
    return { text: `deleted ${what}`, plain: `${what[0]!.toUpperCase()}${what.slice(1)} were deleted` }
  },
  AlterBrokerConfig: ({ details: { configs, reset } }) => {
    const resets = Object.fromEntries((Array.isArray(reset) ? reset : []).map((key) => [String(key), '']))
    return eventTextOf(changesOf({ ...(configs as object), ...resets }), ' of the broker')
  },
  ManageArchive: ({ details: { request } }) =>
    /"action":\s*"restore"/.test(String(request)) ? { text: 'began a restore', plain: 'A restore began' } : undefined,
  CloseConnection: ({ details: { of, address } }) => ({
    text: `closed a connection of ${String(of)} from ${String(address)}`,
    plain: 'A connection was closed',
  }),
}

/** Returns undefined if the entry is not worth showing. */
export function eventOf(entry: AuditEntry, timeMs: number): BrokerEvent | undefined {
  const tale = Object.hasOwn(tales, entry.operation) ? tales[entry.operation] : undefined
  const what = entry.outcome === 'done' ? tale?.(entry) : undefined
  if (what === undefined) return undefined
  const topic = entry.resource === 'topic' ? entry.resourceName : ''
  const principal = entry.principal === anonymous.name ? '' : entry.principal
  return { timeMs, kind: 'change', ...what, topic, principal }
}

/** Returns one summary event for a principal that makes many changes in a short time. */
export function manyMore(by: string, operation: string, count: number, timeMs: number): BrokerEvent {
  const [verb, noun] = manyWords[operation] ?? ['made', 'changes']
  const what = `${countText(count)} more ${noun}`
  const principal = by === anonymous.name ? '' : by
  return { timeMs, kind: 'change', text: `${verb} ${what}`, plain: `Somebody ${verb} ${what}`, topic: '', principal }
}

const manyWords: Readonly<Record<string, readonly [verb: string, noun: string]>> = {
  CreateTopic: ['created', 'topics'],
  DeleteTopic: ['deleted', 'topics'],
  CloseConnection: ['closed', 'connections'],
}

function changesOf(configs: unknown): readonly (readonly [key: string, value: string])[] {
  return Object.entries((configs ?? {}) as Readonly<Record<string, string>>).map(([key, value]) => [
    key,
    shown(key, value),
  ])
}

/** Formats a value as people write it, such as 2d for 172800000. */
function shown(key: string, value: string): string {
  const unit = Object.hasOwn(topicConfigRows, key) ? topicConfigRows[key as TopicConfigKey].unit : undefined
  return isQuantityUnit(unit) && /^\d{1,15}$/.test(value) ? formatQuantity(Number(value), unit) : value
}

function eventTextOf(changes: readonly (readonly [key: string, value: string])[], of: string): EventText | undefined {
  const [first] = changes
  if (first === undefined) return undefined
  const [key, value] = first
  if (changes.length === 1) {
    if (value === '') return { text: `reset ${key}${of}`, plain: `${key}${of} has its default again` }
    return { text: `set ${key}${of} to ${value}`, plain: `${key}${of} was set to ${value}` }
  }
  const list = changes.slice(0, shownEntries).map(([name, to]) => (to === '' ? `${name} reset` : `${name} ${to}`))
  const more = changes.length > shownEntries ? ` and ${changes.length - shownEntries} more` : ''
  const what = `${changes.length} settings${of}: ${list.join(', ')}${more}`
  return { text: `changed ${what}`, plain: `Somebody changed ${what}` }
}
