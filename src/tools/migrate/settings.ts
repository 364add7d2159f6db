/**
 * Which of a topic's settings the target gets, and which have no counterpart there.
 * Runs on: main. Touches: nothing.
 */
import { largestBatchBytes } from '#core/base/config/batch-limits.js'
import { isKafkaValue, kafkaSettingOf } from '#core/base/config/kafka-topic-settings.js'
import { isOn, plainTopicEntries, topicRowOf, validateTopicConfig } from '#core/base/config/topic-config.js'
import { expected } from './failure.js'
import type { DescribedSetting, Settings } from './kafka/admin.js'
import type { Route } from './route.js'

export interface Carried {
  readonly settings: Settings
  /** One sentence for each difference on the target. */
  readonly notes: readonly string[]
}

/** These decide which records exist, so they are set even if the source inherits them from its broker's defaults. */
const alwaysSet = new Set([
  'cleanup.policy',
  'retention.ms',
  'retention.bytes',
  'delete.retention.ms',
  'min.compaction.lag.ms',
  'max.message.bytes',
])

const timestampType = 'message.timestamp.type'
const oldestAllowed = 'message.timestamp.before.max.ms'
const newestAllowed = 'message.timestamp.after.max.ms'
/** Before Kafka 3.6 this is the only limit, for both directions. Until 4.0 it applies if the other two set no limit. */
const differenceAllowed = 'message.timestamp.difference.max.ms'
const noLimit = '9223372036854775807'
const centuryMs = 100 * 365 * 86_400_000

const isUnlimited = (value: string): boolean => Number(value) >= Number.MAX_SAFE_INTEGER

/** The defaults for timestamps differ between Kafka's releases, and decide which records producers can write. */
function isWanted({ name, value, origin }: DescribedSetting): boolean {
  if (origin !== 'default' || alwaysSet.has(name)) return true
  if (name === oldestAllowed) return !isUnlimited(value)
  return (name === newestAllowed || name === timestampType) && value !== String(topicRowOf(name)!.defaultValue)
}

function withBothTimeLimits(described: readonly DescribedSetting[]): readonly DescribedSetting[] {
  const difference = described.find(({ name }) => name === differenceAllowed)
  if (difference === undefined) return described
  const limits = [oldestAllowed, newestAllowed].map((name) => {
    const own = described.find((one) => one.name === name)
    return own === undefined || isUnlimited(own.value) ? { ...difference, name } : own
  })
  return [
    ...described.filter(({ name }) => ![differenceAllowed, oldestAllowed, newestAllowed].includes(name)),
    ...limits,
  ]
}

/** The minimum time for which a compacted topic keeps a tombstone. StreamBus and Redpanda use -1 for "forever". */
export function tombstoneMsOf(settings: Settings): number {
  const durationMs = Number(settings['delete.retention.ms'] ?? 0)
  return durationMs < 0 ? Number.POSITIVE_INFINITY : durationMs
}

/** A rule returns why the setting is left out, '' if that is not worth a note, or undefined to carry it. */
type Rule = (value: string) => string | undefined

const synced: Rule = () => ''
const throttle: Rule = () => ''
const ofTiering: Rule = (value) => (value === '-2' || value === 'false' ? '' : 'the copy is not tiered')

const rulesToStreamBus: Readonly<Record<string, Rule>> = {
  'flush.ms': synced,
  'flush.messages': synced,
  'min.insync.replicas': (value) => (Number(value) > 2 ? 'a majority of the copies acknowledges each record' : ''),
  [timestampType]: (value) => (value === 'CreateTime' ? '' : undefined),
  'remote.storage.enable': (value) => (value === 'true' ? "all records are copied to the brokers' own disks" : ''),
  'local.retention.bytes': ofTiering,
  'local.retention.ms': ofTiering,
  'remote.log.copy.disable': ofTiering,
  'remote.log.delete.on.disable': ofTiering,
  'leader.replication.throttled.replicas': throttle,
  'follower.replication.throttled.replicas': throttle,
}

function whyNotToStreamBus({ name, value }: DescribedSetting): string | undefined {
  if (Object.hasOwn(rulesToStreamBus, name)) return rulesToStreamBus[name]!(value)
  if (name === 'migrating') return ''
  // Without one of `alwaysSet` the copy could lose records, so the target's refusal has to block the topic.
  if (topicRowOf(name) !== undefined)
    return alwaysSet.has(name) || isAccepted(name, value) ? undefined : "StreamBus doesn't accept the value"
  if (kafkaSettingOf(name)?.defaultValue === value) return ''
  if (name === 'compression.type') return 'it has no effect in StreamBus unless the brokers have applyCompressionType'
  return kafkaSettingOf(name) === undefined ? 'StreamBus has no such setting' : 'it has no effect in StreamBus'
}

function isAccepted(name: string, value: string): boolean {
  try {
    validateTopicConfig(plainTopicEntries({ [name]: value }))
    return true
  } catch (error) {
    expected(error)
    return false
  }
}

function whyNotToKafka({ name, value }: DescribedSetting): string | undefined {
  // In StreamBus flush.ms means something else, and Kafka's min.insync.replicas depends on its own brokers.
  if (['migrating', 'flush.ms', 'min.insync.replicas'].includes(name)) return ''
  if (name === 'remote.storage.enable') return isOn(value) ? "all records are copied to Kafka's own disks" : ''
  const setting = kafkaSettingOf(name)
  if (setting === undefined) return 'Kafka has no such setting'
  const isInteger = setting.type === 'int' || setting.type === 'long'
  return isInteger && !isKafkaValue(setting, value) ? "Kafka doesn't accept the value" : undefined
}

export interface Target extends Pick<Route, 'keepsOffsets'> {
  /** An old Kafka may lack the two timestamp limits, and sets none by default. */
  readonly isOldKafka?: boolean
}

/** Returns the nearest value that the target accepts, for settings where omitting them would lose more. */
function nearestValue(
  { keepsOffsets }: Target,
  { name, value }: DescribedSetting,
): [value: string, why: string] | undefined {
  // Kafka adds the duration to a time, so its largest number would overflow.
  if (!keepsOffsets && name === 'delete.retention.ms' && value === '-1')
    return [String(centuryMs), 'Kafka has no such value, and gets 100 years']
  if (keepsOffsets && name === 'max.message.bytes' && Number(value) > largestBatchBytes)
    return [String(largestBatchBytes), 'StreamBus takes batches of up to 16 MiB']
  return undefined
}

export function carriedSettings(target: Target, described: readonly DescribedSetting[], overrides: Settings): Carried {
  const settings: Record<string, string> = target.keepsOffsets ? {} : { [timestampType]: 'CreateTime' }
  const notes: string[] = []
  for (const setting of withBothTimeLimits(described)) {
    const { name, value, origin } = setting
    if (!isWanted(setting) || Object.hasOwn(overrides, name)) continue
    if (target.isOldKafka === true && [oldestAllowed, newestAllowed].includes(name) && isUnlimited(value)) continue
    const nearest = nearestValue(target, setting)
    const why = nearest?.[1] ?? (target.keepsOffsets ? whyNotToStreamBus : whyNotToKafka)(setting)
    if (why === undefined || nearest !== undefined) settings[name] = nearest?.[0] ?? value
    // Skip broker defaults for settings that StreamBus ignores, because the note would appear on every topic and matter
    // to none.
    const matters = origin === 'topic' || Object.hasOwn(rulesToStreamBus, name) || topicRowOf(name) !== undefined
    if (why !== undefined && why !== '' && matters) notes.push(`${name}=${value}: ${why}`)
  }
  // Kafka keeps everything when the policy is empty.
  if (settings['cleanup.policy'] === '')
    Object.assign(settings, { 'cleanup.policy': 'delete', 'retention.ms': '-1', 'retention.bytes': '-1' })
  const all = Object.entries(plainTopicEntries({ ...settings, ...overrides }))
  return { settings: Object.fromEntries(all.filter(([, value]) => value !== '')), notes }
}

/**
 * With other values, Kafka would refuse old records or replace their timestamps. StreamBus keeps the timestamps of a
 * copy.
 */
const whileCopyingToKafka: Settings = { [oldestAllowed]: noLimit, [timestampType]: 'CreateTime' }

function suspendedOf(settings: Settings): string[] {
  return Object.keys(whileCopyingToKafka).filter(
    (name) => (settings[name] ?? whileCopyingToKafka[name]) !== whileCopyingToKafka[name],
  )
}

export function whileCopying({ keepsOffsets }: Route, settings: Settings): Settings {
  if (keepsOffsets) return settings
  return { ...settings, ...Object.fromEntries(suspendedOf(settings).map((name) => [name, whileCopyingToKafka[name]!])) }
}

export function atBeginning(route: Route, settings: Settings): Settings {
  return route.keepsOffsets ? { ...settings, migrating: 'true' } : whileCopying(route, settings)
}

export function atFinish({ keepsOffsets }: Route, settings: Settings): Record<string, string | null> {
  if (keepsOffsets) return { migrating: null }
  return Object.fromEntries(suspendedOf(settings).map((name) => [name, settings[name]!]))
}

/** A null value means that the setting was removed. */
export function changesBetween(before: Settings, after: Settings): Record<string, string | null> {
  const names = Object.keys({ ...before, ...after }).filter((name) => before[name] !== after[name])
  return Object.fromEntries(names.map((name) => [name, after[name] ?? null]))
}
