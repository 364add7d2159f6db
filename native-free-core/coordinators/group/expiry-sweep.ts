/**
 * Deletes what is unused: offsets of topics that are gone, and what has outlived offsetsRetentionMs. Where memory gets
 * short, it also deletes the offsets that have outlived their records.
 * Runs on: shard workers. Touches: the groups.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import { topicConfigOf } from '#core/base/config/topic-config.js'
import type { TopicView } from '../common/machine.js'
import type { Group } from './group.js'
import type { GroupStore } from './group-store.js'
import { itemsOfRecord, Pace } from './pace.js'

export const sweepIntervalMs = 600_000

/** A group stays for at least this long, unless offsetsRetentionMs is shorter. */
const leastLifeMs = 7 * 86_400_000

interface Settings {
  /** The wall clock, or minus infinity while nothing may expire by it. */
  readonly trustedMs: number
  readonly retentionMs: number
}

interface Expiry extends Settings {
  /** How long an unused offset of the topic stays. */
  lifeMsOf(topicId: Uuid): number
}

function expiryOf(store: GroupStore, topics: TopicView, settings: Settings): Expiry {
  const known = new Map<Uuid, number>()
  const recordsMsOf = (topicId: Uuid): number => {
    const { totalRetentionMs, segmentMs } = topicConfigOf(topics.topicById(topicId)?.configs)
    return totalRetentionMs < 0 ? Number.POSITIVE_INFINITY : Math.max(leastLifeMs, totalRetentionMs + segmentMs)
  }
  const lifeMsOf = (topicId: Uuid): number => {
    if (!store.isCrowded) return settings.retentionMs
    if (!known.has(topicId)) known.set(topicId, recordsMsOf(topicId))
    return Math.min(settings.retentionMs, known.get(topicId)!)
  }
  return { ...settings, lifeMsOf }
}

export function* sweep(store: GroupStore, topics: TopicView, settings: Settings): Generator<undefined, void> {
  const expiry = expiryOf(store, topics, settings)
  const pace = new Pace()
  for (const group of store.all()) {
    if (pace.isDue(10 + (group.classic?.sizeBytes ?? 0) / 10)) yield
    if (group.isDeleting) continue
    if (yield* isExpired(group, expiry)) yield* store.delete(group)
    else yield* deleteUnneeded(group, store, topics, expiry)
  }
  yield* store.pending.expire(expiry.trustedMs)
}

function* isExpired(group: Group, { trustedMs, retentionMs, lifeMsOf }: Expiry): Generator<undefined, boolean> {
  if (group.memberCount > 0 || group.membership.neverExpires) return false
  let lastUsedMs = group.emptySinceMs
  let lifeMs = Math.min(retentionMs, leastLifeMs)
  const pace = new Pace()
  for (const [, , { topicId, committedMs, keptUntilMs = 0 }] of group.offsets.entries()) {
    if (keptUntilMs > trustedMs) return false
    lastUsedMs = Math.max(lastUsedMs, committedMs)
    lifeMs = Math.max(lifeMs, lifeMsOf(topicId))
    if (pace.isDue(1)) yield
  }
  // A member may have joined during the scan.
  return group.memberCount === 0 && lastUsedMs + lifeMs <= trustedMs
}

function* deleteUnneeded(
  group: Group,
  store: GroupStore,
  topics: TopicView,
  { trustedMs, lifeMsOf }: Expiry,
): Generator<undefined, void> {
  const pace = new Pace()
  const reads = group.readTopics()
  for (const [topic, partition, { topicId, committedMs, keptUntilMs = 0 }] of group.offsets.entries()) {
    // Another broker may have learned of a new topic before this one, so keep recent offsets.
    const isGone = committedMs + sweepIntervalMs <= trustedMs && topics.topicById(topicId) === undefined
    // Kafka's members may commit for topics that they have not subscribed to.
    const unusedSinceMs = Math.max(unreadSince(group, topic, reads(topicId, topic), trustedMs), committedMs)
    const isUnneeded = isGone || Math.max(unusedSinceMs + lifeMsOf(topicId), keptUntilMs) <= trustedMs
    if (isUnneeded) store.deleteOffset(group, topic, partition)
    if (pace.isDue(isUnneeded ? itemsOfRecord(group.id) : 10)) yield
  }
  store.count(group)
  store.deleteIfVoid(group)
}

/**
 * Returns when the group stopped reading the topic, or infinity if it still needs the topic. The time resets when the
 * coordinator restarts.
 */
function unreadSince(group: Group, topic: string, hasReader: boolean, trustedMs: number): number {
  const { unreadSinceMs } = group
  const isRead = group.memberCount === 0 || group.membership.neverExpires || hasReader
  if (isRead) unreadSinceMs.delete(topic)
  if (isRead || !Number.isFinite(trustedMs)) return Number.POSITIVE_INFINITY
  const sinceMs = unreadSinceMs.get(topic) ?? trustedMs
  unreadSinceMs.set(topic, sinceMs)
  return sinceMs
}
