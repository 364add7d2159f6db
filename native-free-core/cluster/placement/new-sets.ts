/**
 * Creates replica sets: for each replication factor and slot in use, every broker gets one to lead.
 * Runs on: the metadata worker, main. Touches: nothing.
 *
 * The state machine runs this, so all releases of a feature level must compute the same result.
 */
import type { BrokerImage } from '../metadata/metadata-image.js'
import { type ClusterImage, copyIdOf, type SetImage, type SetMember } from './cluster-image.js'
import { cheapest, CountMap } from './count-map.js'

/** Partitions can move between the sets of one kind without any other change. */
export type SetKind = Pick<SetImage, 'slot' | 'replicationFactor'>

/** Leaves out pinned sets, and retired ones, which have no members. */
export function setsOfKind({ sets }: ClusterImage, { slot, replicationFactor }: SetKind): SetImage[] {
  return sets.filter(
    (set) =>
      set.slot === slot &&
      set.replicationFactor === replicationFactor &&
      set.members.length > 0 &&
      set.isPinned !== true,
  )
}

/** The brokers that should get new copies. If all of them are draining or down, any will do. */
export function openBrokers(brokers: readonly BrokerImage[], down: readonly number[]): readonly BrokerImage[] {
  const open = brokers.filter(({ brokerId, isDraining }) => isDraining !== true && !down.includes(brokerId))
  return open.length > 0 ? open : brokers
}

/** Returns the same object if no set is missing. There must be a broker for each copy. */
export function withSetsOfKind(
  cluster: ClusterImage,
  kind: SetKind,
  brokers: readonly BrokerImage[],
  down: readonly number[],
): ClusterImage {
  const present = setsOfKind(cluster, kind)
  const open = openBrokers(brokers, down)
  const leaders = open
    .filter(({ brokerId }) => !present.some(({ preferredLeader }) => preferredLeader === brokerId))
    .slice(0, Math.max(0, open.length - present.length))
  const ring = alternateRacks(brokers)
  return leaders.reduce(
    (grown, leader) => withSet(grown, kind.slot, foundersAround(leader, kind.replicationFactor, ring, open)),
    cluster,
  )
}

/** The first broker is the preferred leader. */
export function withPinnedSet(cluster: ClusterImage, slot: number, brokers: readonly BrokerImage[]): ClusterImage {
  const grown = withSet(cluster, slot, brokers)
  return { ...grown, sets: [...cluster.sets, { ...grown.sets.at(-1)!, isPinned: true }] }
}

export function newMember(copyNumber: number, broker: BrokerImage, state: SetMember['state']): SetMember {
  return { raftId: copyIdOf(copyNumber, broker.brokerId), storageId: broker.storageId ?? '', state }
}

export type InRack = Pick<BrokerImage, 'rack'>

/** Counts the brokers in `others` that share the broker's rack, and so fail together with it. */
export function inSameRack({ rack = '' }: InRack, others: readonly InRack[]): number {
  return rack === '' ? 0 : others.filter((other) => other.rack === rack).length
}

function withSet(cluster: ClusterImage, slot: number, founders: readonly BrokerImage[]): ClusterImage {
  const members = founders.map((broker, at) => newMember(cluster.nextCopyNumber + at, broker, 'voting'))
  const set: SetImage = {
    setId: cluster.sets.length,
    slot,
    replicationFactor: members.length,
    members,
    founders: members.map(({ raftId }) => raftId),
    recoveredVersion: 0,
    preferredLeader: founders[0]!.brokerId,
  }
  return { ...cluster, nextCopyNumber: cluster.nextCopyNumber + members.length, sets: [...cluster.sets, set] }
}

/** The first broker of each rack, then the second of each, and so on. */
function alternateRacks(brokers: readonly BrokerImage[]): BrokerImage[] {
  const racks = [...new Set(brokers.map(({ rack }) => rack))]
  const seen = new CountMap<string | undefined>()
  const placed = brokers.map((broker) => {
    seen.add(broker.rack)
    return { broker, place: seen.of(broker.rack) * racks.length + racks.indexOf(broker.rack) }
  })
  return placed.sort((a, b) => a.place - b.place).map(({ broker }) => broker)
}

/** Taking the leader's neighbours in the ring gives every broker the same number of copies. */
function foundersAround(
  leader: BrokerImage,
  count: number,
  ring: readonly BrokerImage[],
  open: readonly BrokerImage[],
): BrokerImage[] {
  const at = ring.indexOf(leader)
  const neighbours = [...ring.slice(at + 1), ...ring.slice(0, at)]
  const chosen = [leader]
  while (chosen.length < count) {
    const free = neighbours.filter((broker) => !chosen.includes(broker))
    chosen.push(cheapest(free, (broker) => [!open.includes(broker), inSameRack(broker, chosen)])!)
  }
  return chosen
}
