/**
 * Interprets the opaque bytes of a classic group whose members are consumers.
 * Runs on: shard workers. Touches: nothing.
 */
import type { TopicView } from '../../common/machine.js'
import {
  consumerProtocolType,
  encodeAssignment,
  type NamedPartitions,
  readAssignment,
  readSubscription,
  type Subscription,
} from '#core/wire/kafka/consumer-protocol.js'
import { isTopicName } from '#core/cluster/metadata/topic-name.js'
import { Member, type MemberFacts } from '../member.js'
import { PartitionMap, type PartitionSet } from '../partition-map.js'
import type { ClassicFacts, ClassicMember } from './classic-member.js'
import type { ClassicMembership } from './classic-membership.js'

export type TopicsByName = Pick<TopicView, 'topicByName'>

/** Leaves out partitions that don't exist. */
export function setOf(rows: readonly NamedPartitions[], topics: TopicsByName): PartitionSet {
  const set: PartitionSet = new PartitionMap()
  for (const { topic: name, partitions } of rows) {
    const topic = topics.topicByName(name)
    for (const number of partitions) if (topic?.partitions[number] !== undefined) set.set(topic.topicId, number, 0)
  }
  return set
}

export function assignmentOf(set: PartitionSet, topics: TopicView): Uint8Array {
  return encodeAssignment(
    set.rows().flatMap(({ topicId, partitions }) => {
      const topic = topics.topicById(topicId)?.name
      return topic === undefined ? [] : { topic, partitions }
    }),
  )
}

export function subscriptionOf({ state }: ClassicMembership, member: ClassicMember): Subscription | undefined {
  if (state.protocolType !== consumerProtocolType) return undefined
  return readSubscription(member.protocolOr(state.protocol).metadata)
}

/** Returns undefined if the members may read any topic. */
export function subscribedTopics(classic: ClassicMembership): ReadonlySet<string> | undefined {
  const topics = new Set<string>()
  for (const member of classic.members.values()) {
    const subscription = subscriptionOf(classic, member)
    if (subscription === undefined) return undefined
    for (const topic of subscription.topics) topics.add(topic)
  }
  return topics
}

export function epochFactsOf(facts: ClassicFacts, topics: readonly string[]): MemberFacts {
  // Programs that join topics rely on the range assignor to give them the same partitions of each.
  const assignor = facts.protocols[0]?.name === 'range' ? 'range' : 'uniform'
  const unused = { pattern: '', leaseMs: 0, labels: [], replaced: [] }
  return { ...facts, ...unused, kind: 'classic', topics: [...new Set(topics)].sort(), assignor }
}

/** A copy of the member in the form that descriptions and epoch groups use. */
export function asEpochMember(classic: ClassicMembership, from: ClassicMember, topics: TopicsByName): Member {
  const subscription = subscriptionOf(classic, from)
  const assigned = (subscription && readAssignment(from.assignment)?.assigned) ?? []
  // Nothing has checked these names, and control characters take six times their size in a description.
  const member = new Member(from.id, epochFactsOf(from.facts, subscription?.topics.filter(isTopicName) ?? []))
  member.epoch = from.generation
  member.lastSeenMs = from.lastSeenMs
  member.assigned = setOf(assigned, topics)
  return member
}
