/**
 * Deletes what has long been unused: groups without members, and offsets of topics that are gone or that their group no
 * longer reads.
 * Runs on: shard workers. Touches: the groups.
 */
import type { TopicView } from '../common/machine.js'
import type { Group } from './group.js'
import type { GroupStore } from './group-store.js'
import { itemsOfRecord, Pace } from './pace.js'

export const sweepIntervalMs = 600_000

interface Expiry {
  /** The wall clock, or minus infinity while nothing may expire by it. */
  readonly trustedMs: number
  readonly retentionMs: number
}

export function* sweep(store: GroupStore, topics: TopicView, expiry: Expiry): Generator<undefined, void> {
  const pace = new Pace()
  for (const group of store.all()) {
    if (pace.isDue(10 + (group.classic?.sizeBytes ?? 0) / 10)) yield
    if (group.isDeleting) continue
    if (yield* isExpired(group, expiry)) yield* store.delete(group)
    else yield* deleteUnneeded(group, store, topics, expiry)
  }
  yield* store.pending.expire(expiry.trustedMs)
}

function* isExpired(group: Group, { trustedMs, retentionMs }: Expiry): Generator<undefined, boolean> {
  if (group.memberCount > 0 || group.membership.neverExpires) return false
  let lastUsedMs = group.emptySinceMs
  const pace = new Pace()
  for (const [, , { committedMs, keptUntilMs = 0 }] of group.offsets.entries()) {
    if (keptUntilMs > trustedMs) return false
    lastUsedMs = Math.max(lastUsedMs, committedMs)
    if (pace.isDue(1)) yield
  }
  // A member may have joined during the scan.
  return group.memberCount === 0 && lastUsedMs + retentionMs <= trustedMs
}

function* deleteUnneeded(
  group: Group,
  store: GroupStore,
  topics: TopicView,
  { trustedMs, retentionMs }: Expiry,
): Generator<undefined, void> {
  const pace = new Pace()
  const reads = group.readTopics()
  for (const [topic, partition, { topicId, committedMs, keptUntilMs = 0 }] of group.offsets.entries()) {
    // Another broker may have learned of a new topic before this one, so keep recent offsets.
    const isGone = committedMs + sweepIntervalMs <= trustedMs && topics.topicById(topicId) === undefined
    // Kafka's members may commit for topics that they have not subscribed to.
    const unusedSinceMs = Math.max(unreadSince(group, topic, reads(topicId, topic), trustedMs), committedMs)
    const isUnneeded = isGone || Math.max(unusedSinceMs + retentionMs, keptUntilMs) <= trustedMs
    if (isUnneeded) store.deleteOffset(group, topic, partition)
    if (pace.isDue(isUnneeded ? itemsOfRecord(group.id) : 10)) yield
  }
  store.count(group)
  store.deleteIfVoid(group)
}

/**
 * Returns when the group stopped reading the topic, whose lag would otherwise grow forever, or infinity if it still
 * needs the topic. The time resets when the coordinator restarts.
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
