/**
 * Moves a running group between the two kinds of membership. Members keep their ids, generations and partitions.
 * Runs on: shard workers. Touches: the group.
 *
 *   classic --a KIP-848 member or one of ours joins--> epoch --only classic members are left--> classic
 *
 * Either move is one step, so the log never shows half of it.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { shown } from '../../common/names.js'
import { consumerProtocolType, readAssignment } from '#core/wire/kafka/consumer-protocol.js'
import type { Group } from '../group.js'
import type { Member } from '../member.js'
import type { CoordinatorParts } from '../member-requests.js'
import { PartitionMap } from '../partition-map.js'
import { refusals } from '../refusals.js'
import { asEpochMember, assignmentOf, setOf, subscriptionOf, type TopicsByName } from './classic-consumers.js'
import { ClassicMember } from './classic-member.js'
import type { ClassicMembership } from './classic-membership.js'
import type { Grant } from '../../common/grant.js'

/** Their user data is only the last assignment, which the broker's assignors know anyway. */
const standardAssignors: ReadonlySet<string> = new Set(['range', 'roundrobin', 'sticky', 'cooperative-sticky'])

/** Whether the broker can assign in the place of a client's assignor. It can't for Kafka Streams, for example. */
export function isReplaceable<Part extends { readonly hasUserData: boolean }>(
  assignor: string,
  part: Part | undefined,
): part is Part {
  return part !== undefined && (!part.hasUserData || standardAssignors.has(assignor))
}

/** The size of the keys of a member's three records, at three bytes per character. */
const keyBytesOf = (groupId: string, memberId: string): number => 9 * (groupId.length + memberId.length) + 100

/** Throws INCONSISTENT_GROUP_PROTOCOL or GROUP_MAX_SIZE_REACHED before it changes anything. */
export function upgrade(group: Group, parts: CoordinatorParts): void {
  const { classic } = group
  if (classic === undefined) return
  const members = Array.from(classic.members.values(), (member) => upgraded(classic, member, parts))
  const partitionCount = settleOwners(classic, members, parts)
  const keyBytes = members.reduce((sum, { id }) => sum + keyBytesOf(group.id, id), 0)
  const rowCount = members.reduce((sum, one) => sum + one.assigned.topicCount + one.revoking.topicCount, 0)
  if (2 * classic.sizeBytes + keyBytes + 12 * partitionCount + 40 * rowCount > parts.maxClassicBytes()) {
    throw refusals.tooMany(
      `bytes to convert the classic group ${shown(group.id)} while it runs`,
      parts.maxClassicBytes(),
    )
  }
  group.becomeEpoch(members)
}

/** Classic members may claim any topic. The result of a conversion must not reveal which forbidden ones exist. */
function within(readable: Grant, topics: TopicsByName): TopicsByName {
  return { topicByName: (name) => (readable.allows(name) ? topics.topicByName(name) : undefined) }
}

function upgraded(classic: ClassicMembership, from: ClassicMember, { topics }: CoordinatorParts): Member {
  const { protocolType, protocol } = classic.state
  const { name } = from.protocolOr(protocol)
  if (!isReplaceable(name, subscriptionOf(classic, from)) || !isReplaceable(name, readAssignment(from.assignment))) {
    throw refusals.protocol(
      classic.groupId,
      `its members share their work with ${shown(name)} of type ${shown(protocolType)}`,
    )
  }
  const member = asEpochMember(classic, from, within(from.facts.readable, topics))
  const { facts } = member
  if (facts.topics.length > fixedLimits.topicsPerMember) {
    throw refusals.tooMany(`topics of one member: ${facts.topics.length}`, fixedLimits.topicsPerMember)
  }
  member.facts = { ...facts, topics: facts.topics.filter((topic) => facts.readable.allows(topic)) }
  member.assigned.forEach((topicId, partition) => member.target.set(topicId, partition, 0))
  return member
}

/** Returns how many partitions have an owner. */
function settleOwners(classic: ClassicMembership, members: readonly Member[], { topics }: CoordinatorParts): number {
  const owned = new PartitionMap<true>()
  for (const { assigned } of members) {
    assigned.forEach((topicId, partition) => {
      if (owned.has(topicId, partition)) throw refusals.protocol(classic.groupId, 'several members read one partition')
      owned.set(topicId, partition, true)
    })
  }
  // Between the two rounds of a cooperative rebalance, members still read partitions that are assigned to nobody.
  for (const { id, revoking, facts } of members) {
    const claimed = subscriptionOf(classic, classic.members.get(id)!)!.owned
    setOf(claimed, within(facts.readable, topics)).forEach((topicId, partition) => {
      if (!owned.has(topicId, partition)) revoking.set(topicId, partition, 0)
      owned.set(topicId, partition, true)
    })
  }
  return owned.size
}

/** Hands the assignment back to the clients if they are all classic. A group that is too large stays as it is. */
export function downgradeIfDue(group: Group, { topics, store, maxClassicBytes }: CoordinatorParts): void {
  const { members, votes, heapBytes, neverExpires } = group.membership
  if (members.size === 0 || votes.size < members.size || neverExpires) return
  if (heapBytes + members.size * keyBytesOf(group.id, '') > maxClassicBytes()) return
  const classicMembers = Array.from(members.values(), ({ id, facts, epoch, assigned }) => {
    const member = new ClassicMember(id, facts)
    member.generation = epoch
    member.assignment = assignmentOf(assigned, topics)
    return member
  })
  group.becomeClassic(consumerProtocolType, classicMembers)
  store.count(group)
}
