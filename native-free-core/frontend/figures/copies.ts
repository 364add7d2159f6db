/**
 * The copies of partitions and their states, as far as this broker knows them.
 * Runs on: front-end threads. Touches: the metadata's image, the table of leaders.
 *
 * Partitions of one replica set share their copies, so a topic costs one look-up for each set that it uses.
 */
import { brokerOfCopy, type SetMember } from '#core/cluster/placement/cluster-image.js'
import { isLocalTopic } from '#core/cluster/placement/replica-role.js'
import type { Leaders } from '#core/cluster/reports/leaders.js'
import type { MetadataImage, PartitionImage, TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { PartitionCopy, TopicCopies } from '#core/wire/protocol/codecs.generated.js'
import type { ClusterAccess } from '../cluster-access.js'

type Broker = Pick<ClusterAccess, 'brokerId' | 'leaders' | 'image'>

export interface Copies {
  /** -1 if there is no leader. */
  readonly leader: number
  readonly wanted: number
  /** At most `wanted`, although a move adds copies for a while. */
  readonly inSync: number
  readonly copies: readonly PartitionCopy[]
}

/** Partitions of a topic that have the same copies. */
interface Alike {
  readonly first: PartitionImage
  count: number
}

const alikeByPartitions = new WeakMap<readonly PartitionImage[], readonly Alike[]>()

export function copiesOf(broker: Broker, topic: TopicImage, { setId, leader, isLost }: PartitionImage): Copies {
  const { leaders, brokerId } = broker
  const image = broker.image()
  if (leaders === undefined || image.cluster === undefined || isLocalTopic(topic)) return onlyCopy(brokerId, 'in sync')
  if (setId === undefined) return onlyCopy(leader, isLost === true ? 'lost' : leaders.isUp(leader) ? 'in sync' : 'down')
  const { members, replicationFactor: wanted } = image.cluster.sets[setId]!
  const copies = members.map((member) => copyOf(image, leaders, setId, member))
  const { brokerId: leading, inSync } = leaders.of(setId)
  const working = copies.filter(({ state }) => state === 'in sync' || state === 'leaving')
  return {
    leader: leading,
    wanted,
    inSync: Math.min(wanted, working.filter((copy) => inSync.includes(copy.brokerId)).length),
    copies: copies.sort((one, other) => one.brokerId - other.brokerId),
  }
}

function onlyCopy(brokerId: number, state: 'in sync' | 'down' | 'lost'): Copies {
  const isUp = state === 'in sync'
  return { leader: isUp ? brokerId : -1, wanted: 1, inSync: Number(isUp), copies: [{ brokerId, state }] }
}

function copyOf(image: MetadataImage, leaders: Leaders, setId: number, member: SetMember): PartitionCopy {
  const brokerId = brokerOfCopy(member.raftId)
  if (image.brokerById(brokerId)?.storageId !== member.storageId) return { brokerId, state: 'lost' }
  if (!leaders.isUp(brokerId)) return { brokerId, state: 'down' }
  if (member.state !== 'voting') return { brokerId, state: member.state }
  return { brokerId, state: leaders.of(setId).inSync.includes(brokerId) ? 'in sync' : 'behind' }
}

export function topicCopiesOf(broker: Broker, topic: TopicImage): TopicCopies {
  let worst: Copies | undefined
  let [short, leaderless] = [0, 0]
  for (const { first, count } of alikeIn(topic.partitions)) {
    const copies = copiesOf(broker, topic, first)
    if (copies.inSync < copies.wanted) short += count
    if (copies.leader < 0) leaderless += count
    if (worst === undefined || isWorse(copies, worst)) worst = copies
  }
  return { name: topic.name, copies: worst?.wanted ?? 0, inSync: worst?.inSync ?? 0, short, leaderless }
}

/**
 * A partition that lacks a copy is worse than one that has all. Otherwise the one with fewer in-sync copies is worse.
 */
function isWorse(one: Copies, other: Copies): boolean {
  const [isShort, isOtherShort] = [one.inSync < one.wanted, other.inSync < other.wanted]
  return isShort === isOtherShort ? one.inSync < other.inSync : isShort
}

function alikeIn(partitions: readonly PartitionImage[]): readonly Alike[] {
  const known = alikeByPartitions.get(partitions)
  if (known !== undefined) return known
  const found = new Map<number | string, Alike>()
  for (const partition of partitions) {
    const key = partition.setId ?? `${partition.leader} ${partition.isLost === true}`
    if (!found.has(key)) found.set(key, { first: partition, count: 0 })
    found.get(key)!.count++
  }
  const alike = [...found.values()]
  alikeByPartitions.set(partitions, alike)
  return alike
}
