/**
 * Makes a group's new target: finds the topics that its members read, asks the assignor, and writes what has changed.
 * Runs on: shard workers. Touches: the membership.
 * It is a generator, so that a large group blocks nothing: each `yield` is a place to pause. If members join or leave
 * meanwhile, another assignment follows.
 */
import type { TopicView } from '../common/machine.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { assignors, type Owners, type TopicToAssign } from './assignors.js'
import type { EpochMembership } from './epoch-membership.js'
import type { Member } from './member.js'
import { itemsOfRecord, Pace } from './pace.js'
import { PartitionMap, type PartitionSet } from './partition-map.js'
import type { PatternCache } from './pattern-cache.js'

interface Plan {
  readonly members: readonly Member[]
  readonly images: readonly TopicImage[]
  readonly topics: readonly TopicToAssign[]
}

const nobody = -1

export interface TopicSource {
  readonly topics: TopicView
  readonly patterns: PatternCache
}

export function* assign(membership: EpochMembership, source: TopicSource): Generator<undefined, void> {
  const startedAt = membership.beginAssignment()
  const assignor = assignors[assignorNameOf(membership)] ?? assignors['uniform']!
  const pace = new Pace()
  const plan = yield* planFor(membership, source, assignor === assignors['range'], pace)
  const owners = yield* assignor(plan.members.length, plan.topics)
  const changed = changedMembers(plan, owners)
  const isSame = changed.size === 0 && startedAt === membership.targetEpoch
  if (isSame || membership.members.size === 0) return
  const epoch = changed.size === 0 ? startedAt : membership.nextTargetEpoch(startedAt)
  const targets = yield* targetsOf(changed, plan, owners, pace)
  for (const [member, target] of targets) {
    if (membership.members.get(member.id) === member) membership.setTarget(member, target)
    if (pace.isDue(4 * target.size + 40 + itemsOfRecord(membership.groupId, member.id))) yield
  }
  membership.finishTarget(epoch, targets.keys())
}

/** Returns the assignor that most members ask for. */
export function assignorNameOf(membership: EpochMembership): string {
  const votes = new Map<string, number>()
  for (const { facts } of membership.members.values()) votes.set(facts.assignor, (votes.get(facts.assignor) ?? 0) + 1)
  const [first] = Array.from(votes).sort(([a, countA], [b, countB]) => countB - countA || (a < b ? -1 : 1))
  return first?.[0] ?? 'uniform'
}

function* planFor(
  membership: EpochMembership,
  source: TopicSource,
  isOrdered: boolean,
  pace: Pace,
): Generator<undefined, Plan> {
  const members = [...membership.members.values()]
  // A member that restarts with its instance id keeps its place in the order.
  const placeOf = ({ id, facts }: Member): string => facts.instanceId || id
  if (isOrdered) members.sort((a, b) => (placeOf(a) < placeOf(b) ? -1 : 1))
  for (const [index, member] of members.entries()) member.index = index
  const readers = yield* readersOf(members, source, pace)
  const images = [...readers.keys()]
  const topics: TopicToAssign[] = []
  for (const image of images) {
    const partitionCount = image.partitions.length
    const owners = new Int32Array(partitionCount)
    const wanted = membership.wantedOwners(image.topicId)
    for (let partition = 0; partition < partitionCount; partition++) {
      const owner = wanted?.get(partition)
      // A member that joined meanwhile has another member's index, or none.
      owners[partition] = owner !== undefined && members[owner.index] === owner ? owner.index : nobody
    }
    topics.push({ partitionCount, readers: readers.get(image)!, owners })
    if (pace.isDue(partitionCount)) yield
  }
  return { members, images, topics }
}

/** The members that read each topic. Topics with the same readers share an array. */
function* readersOf(
  members: readonly Member[],
  source: TopicSource,
  pace: Pace,
): Generator<undefined, ReadonlyMap<TopicImage, Int32Array>> {
  const subscriptions = new Map<string, number[]>()
  for (const [index, { subscription }] of members.entries()) {
    const subscribers = subscriptions.get(subscription)
    if (subscribers === undefined) subscriptions.set(subscription, [index])
    else subscribers.push(index)
    if (pace.isDue(2)) yield
  }
  const subscribersOf = new Map<TopicImage, number[][]>()
  for (const subscribers of subscriptions.values()) {
    for (const topic of yield* topicsOf(members[subscribers[0]!]!, source, pace)) {
      const others = subscribersOf.get(topic)
      if (others === undefined) subscribersOf.set(topic, [subscribers])
      else others.push(subscribers)
    }
    if (pace.isDue(members[subscribers[0]!]!.facts.topics.length + 10)) yield
  }
  const shared = new Map<string, Int32Array>()
  const numbers = new Map(Array.from(subscriptions.values(), (subscribers, number) => [subscribers, number]))
  const readers = new Map<TopicImage, Int32Array>()
  for (const [topic, groups] of subscribersOf) {
    const key = groups.map((subscribers) => numbers.get(subscribers)).join()
    const known = shared.get(key) ?? Int32Array.from(groups.flat()).sort()
    shared.set(key, known)
    readers.set(topic, known)
    if (pace.isDue(groups.length / 10 + 1)) yield
  }
  return readers
}

function* topicsOf(
  { facts }: Member,
  { topics, patterns }: TopicSource,
  pace: Pace,
): Generator<undefined, Set<TopicImage>> {
  const found = new Set<TopicImage>()
  for (const name of facts.topics) {
    const topic = topics.topicByName(name)
    if (topic !== undefined && topic.isInternal !== true) found.add(topic)
  }
  if (facts.pattern === '') return found
  for (const topic of yield* patterns.topicsOf(facts, pace)) found.add(topic)
  return found
}

/** Returns the members whose target differs from `owners`. */
function changedMembers({ members, topics }: Plan, owners: Owners): Set<number> {
  const changed = new Set<number>()
  const counts = new Int32Array(members.length)
  for (const [index, part] of owners.entries()) {
    const before = topics[index]!.owners
    for (let partition = 0; partition < part.length; partition++) {
      const owner = part[partition]!
      if (owner === nobody) continue
      counts[owner]!++
      if (owner !== before[partition]) changed.add(owner)
    }
  }
  // A member that lost a partition and gained none shows up by its lower count.
  for (const [index, { target }] of members.entries()) if (counts[index] !== target.size) changed.add(index)
  return changed
}

function* targetsOf(
  changed: Set<number>,
  { members, images }: Plan,
  owners: Owners,
  pace: Pace,
): Generator<undefined, Map<Member, PartitionSet>> {
  const sets = new Map<number, PartitionSet>(Array.from(changed, (index) => [index, new PartitionMap<number>()]))
  for (const [index, { topicId }] of images.entries()) {
    const part = owners[index]!
    for (let partition = 0; partition < part.length; partition++) {
      sets.get(part[partition]!)?.set(topicId, partition, 0)
    }
    if (pace.isDue(2 * part.length)) yield
  }
  return new Map(Array.from(sets, ([index, set]) => [members[index]!, set]))
}
