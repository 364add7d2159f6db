/**
 * Defines an even spread of copies over racks and brokers, of leaders, and of partitions.
 * Runs on: main. Touches: nothing. It reads the image alone, so a preview can use it, too.
 */
import type { BrokerImage, MetadataImage, TopicImage } from '../metadata/metadata-image.js'
import { PlacementIndex } from '../placement/placement-index.js'
import { brokerOfCopy, type ClusterImage, type SetImage } from '../placement/cluster-image.js'
import { isLocalTopic } from '../placement/replica-role.js'
import { inSameRack, openBrokers, type SetKind, setsOfKind } from '../placement/new-sets.js'
import { factorOf, type Home, homeOf, PartitionLoad } from '../placement/partition-load.js'
import type { Step } from '../placement/placement-commands.js'
import { cheapest, CountMap } from '../placement/count-map.js'

export interface Swap {
  readonly set: SetImage
  readonly from: number
  readonly to: number
}

export interface NewMove {
  readonly do: 'move'
  readonly partitionId: number
  readonly to: Home
}

/** The kinds of sets that hold partitions, without pinned sets. */
export function kindsInUse(image: MetadataImage): SetKind[] {
  const used = image.cluster!.sets.filter((set) => set.isPinned !== true && PlacementIndex.of(image).at(set).length > 0)
  const kinds = used.map(({ slot, replicationFactor }) => ({ slot, replicationFactor }))
  return [...new Map(kinds.map((kind) => [JSON.stringify(kind), kind])).values()]
}

/** The brokers whose copies of the set exist and are not leaving. */
export function holdersOf(image: MetadataImage, { members }: SetImage): BrokerImage[] {
  return members.flatMap(({ raftId, storageId, state }) => {
    const broker = image.brokerById(brokerOfCopy(raftId))
    return state !== 'leaving' && broker?.storageId === storageId ? [broker] : []
  })
}

export function copiesByBroker(image: MetadataImage, kind: SetKind): CountMap {
  const holders = setsOfKind(image.cluster!, kind).flatMap((set) => holdersOf(image, set))
  return new CountMap(holders.map(({ brokerId }) => brokerId))
}

export function leadsByBroker(cluster: ClusterImage, kind: SetKind): CountMap {
  return new CountMap(setsOfKind(cluster, kind).map(({ preferredLeader }) => preferredLeader))
}

/** Returns the costs of removing a broker's copy. They are lowest in a crowded rack, then on a crowded broker. */
export function costsOfLeaving(
  set: SetImage,
  broker: BrokerImage,
  all: readonly BrokerImage[],
  copies: CountMap,
): number[] {
  const others = all.filter((other) => other !== broker)
  return [-inSameRack(broker, others), -copies.of(broker.brokerId), Number(broker.brokerId === set.preferredLeader)]
}

/** A copy that would be better off on another broker. */
export function nextSwap(image: MetadataImage, kind: SetKind): Swap | undefined {
  const copies = copiesByBroker(image, kind)
  for (const set of setsOfKind(image.cluster!, kind)) {
    const holders = holdersOf(image, set)
    for (const to of openBrokers(image.brokers, []).filter((broker) => !holders.includes(broker))) {
      const from = cheapest(holders, (broker) => costsOfLeaving(set, broker, [...holders, to], copies))
      if (from === undefined) continue
      const rest = holders.filter((broker) => broker !== from)
      const rackGain = inSameRack(from, rest) - inSameRack(to, rest)
      const isMoreEven = copies.of(from.brokerId) - copies.of(to.brokerId) >= 2
      if (rackGain > 0 || (rackGain === 0 && isMoreEven)) return { set, from: from.brokerId, to: to.brokerId }
    }
  }
  return undefined
}

/** Passes one leadership from a broker with many to one with few, through others if the two share no set. */
export function evenLeaders(cluster: ClusterImage, kind: SetKind, ableToLead: (set: SetImage) => number[]): Step[] {
  const sets = setsOfKind(cluster, kind)
  const leads = leadsByBroker(cluster, kind)
  for (const { preferredLeader: first } of sets.filter(({ preferredLeader }) => leads.of(preferredLeader) > 1)) {
    const ways = new Map<number, Step[]>([[first, []]])
    for (const [giver, way] of ways) {
      if (leads.of(first) - leads.of(giver) >= 2) return way
      for (const set of sets.filter(({ preferredLeader }) => preferredLeader === giver)) {
        const takers = ableToLead(set).filter((brokerId) => !ways.has(brokerId))
        for (const brokerId of takers) ways.set(brokerId, [...way, { do: 'prefer', setId: set.setId, brokerId }])
      }
    }
  }
  return []
}

/** Returns the possible homes of a partition with that many copies. */
export function homesFor(image: MetadataImage, partitionId: number, replicationFactor: number): Home[] {
  const cluster = image.cluster!
  if (replicationFactor === 1) {
    return image.brokers.filter(({ isDraining }) => isDraining !== true).map(({ brokerId }) => ({ brokerId }))
  }
  return setsOfKind(cluster, { slot: partitionId % cluster.slotCount, replicationFactor }).map(({ setId }) => ({
    setId,
  }))
}

/** Yields moves after which all brokers lead about the same number of partitions. */
export function* balancingMoves(image: MetadataImage): Generator<NewMove> {
  const factors = new Set([1, ...kindsInUse(image).map(({ replicationFactor }) => replicationFactor)])
  for (const factor of factors) yield* balancingMovesOf(image, factor)
}

function leastLoadedOf(homes: readonly Home[], load: PartitionLoad): Home[] {
  const least = Math.min(...homes.map((home) => load.ledWith(home)))
  return homes.filter((home) => load.ledWith(home) === least)
}

function* balancingMovesOf(image: MetadataImage, factor: number): Generator<NewMove> {
  const cluster = image.cluster!
  const load = PartitionLoad.ofImage(cluster, image, factor)
  const topics = image.topics.filter((topic) => !isLocalTopic(topic) && (topic.wantedFactor ?? factor) === factor)
  const topicLoads = new Map<TopicImage, PartitionLoad>()
  // The least loaded homes, cached by slot. Only a move changes them.
  const leastLoaded = new Map<number, Home[]>()
  const moved = new Set<number>()
  // First the moves that also spread their own topic, then those that leave it as even as it was, then any.
  for (const minGain of [2, 1, Number.NEGATIVE_INFINITY]) {
    for (const topic of topics) {
      for (const partition of topic.partitions) {
        const { partitionId, move, isLost } = partition
        if ((partition.assigned ?? partition.wanted) !== undefined) continue
        const from = homeOf(partition)
        if (move !== undefined || isLost === true || moved.has(partitionId) || factorOf(cluster, from) !== factor)
          continue
        const slot = partitionId % cluster.slotCount
        if (!leastLoaded.has(slot)) leastLoaded.set(slot, leastLoadedOf(homesFor(image, partitionId, factor), load))
        const homes = leastLoaded.get(slot)!
        if (homes.length === 0 || load.ledWith(from) - load.ledWith(homes[0]!) < 2) continue
        if (!topicLoads.has(topic)) topicLoads.set(topic, PartitionLoad.ofTopic(cluster, topic, factor))
        const ofTopic = topicLoads.get(topic)!
        const to = load.best(homes, partitionId, ofTopic)!
        if (ofTopic.ledWith(from) - ofTopic.ledWith(to) < minGain) continue
        for (const counted of [load, ofTopic]) {
          counted.add(from, partitionId, -1)
          counted.add(to, partitionId, 1)
        }
        leastLoaded.clear()
        moved.add(partitionId)
        yield { do: 'move', partitionId, to }
      }
    }
  }
}
