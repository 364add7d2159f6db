/**
 * Assignments: the brokers that an operator has chosen for a partition, with the preferred leader first.
 * Runs on: the metadata worker, main, the Kafka worker. Touches: nothing.
 *
 * An assigned partition with several copies lives in a pinned set, which the balancer leaves alone. Only a drain, a
 * repair or another number of copies takes it off its brokers.
 */
import type { BrokerImage, MetadataImage, PartitionImage } from '../metadata/metadata-image.js'
import { brokerOfCopy, type ClusterImage, type SetImage } from './cluster-image.js'
import { withPinnedSet } from './new-sets.js'
import { type Home, homeOf } from './partition-load.js'
import { brokersAt } from './placement-change.js'

/** Returns undefined if a partition can be assigned to these brokers. */
export function whyNotAssignable(image: MetadataImage, brokerIds: readonly number[]): string | undefined {
  if (brokerIds.length === 0) return 'the assignment is empty; name at least one broker'
  for (const [index, brokerId] of brokerIds.entries()) {
    const broker = image.brokerById(brokerId)
    if (broker === undefined) {
      return `there is no broker ${brokerId}; choose from ${image.brokers.map((one) => one.brokerId).join(', ')}`
    }
    if (brokerIds.indexOf(brokerId) < index) return `the assignment has broker ${brokerId} twice; name it once`
    if (broker.isDraining === true) return `broker ${brokerId} is draining; choose another`
  }
  return undefined
}

/** Assignments that share a pinned set have the same key. */
export function pinnedSetKey(slot: number, brokerIds: readonly number[]): string {
  return `${slot} ${brokerIds[0]} ${brokerIds.slice(1).sort((a, b) => a - b)}`
}

function fits(set: SetImage, brokerIds: readonly number[]): boolean {
  if (set.isPinned !== true || set.preferredLeader !== brokerIds[0]) return false
  if (set.replicationFactor !== brokerIds.length || set.members.length !== brokerIds.length) return false
  const voters = set.members.filter(({ state }) => state === 'voting').map(({ raftId }) => brokerOfCopy(raftId))
  return brokerIds.every((brokerId) => voters.includes(brokerId))
}

/** Returns undefined if the pinned set has to be created first. */
export function assignedHome(
  cluster: ClusterImage,
  partitionId: number,
  brokerIds: readonly number[],
): Home | undefined {
  if (brokerIds.length === 1) return { brokerId: brokerIds[0]! }
  const set = cluster.sets.find((one) => one.slot === partitionId % cluster.slotCount && fits(one, brokerIds))
  return set && { setId: set.setId }
}

/** Returns the same object if the partition has a home on these brokers already. */
export function withAssignedHome(
  cluster: ClusterImage,
  partitionId: number,
  brokers: readonly BrokerImage[],
): ClusterImage {
  const brokerIds = brokers.map(({ brokerId }) => brokerId)
  if (assignedHome(cluster, partitionId, brokerIds) !== undefined) return cluster
  return withPinnedSet(cluster, partitionId % cluster.slotCount, brokers)
}

export function isPlacedAt(cluster: ClusterImage, partition: PartitionImage, brokerIds: readonly number[]): boolean {
  if (partition.setId !== undefined) return fits(cluster.sets[partition.setId]!, brokerIds)
  return brokerIds.length === 1 && brokerIds[0] === partition.leader
}

/** The brokers of a home: the preferred leader first, then in the order of `assigned`. */
export function orderedBrokersAt(cluster: ClusterImage, home: Home, assigned: readonly number[] = []): number[] {
  const present = brokersAt(cluster, home)
  if ('brokerId' in home) return present
  const first = [cluster.sets[home.setId]!.preferredLeader, ...assigned].filter((id) => present.includes(id))
  return [...new Set([...first, ...present])]
}

/** The assigned brokers that have lost their copy to a drain or a repair. */
export function displacedBrokers(cluster: ClusterImage, partition: PartitionImage): number[] {
  if (partition.assigned === undefined || partition.wanted !== undefined) return []
  const present = brokersAt(cluster, homeOf(partition))
  return partition.assigned.filter((brokerId) => !present.includes(brokerId))
}
