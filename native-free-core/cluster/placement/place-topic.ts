/**
 * Decides where new partitions go in a cluster.
 * Runs on: the metadata worker. Touches: nothing.
 */
import type { MetadataImage, PartitionImage, TopicImage } from '../metadata/metadata-image.js'
import { assignedHome, withAssignedHome } from './assignments.js'
import { brokerOfCopy, type ClusterImage, type SetImage } from './cluster-image.js'
import { openBrokers, setsOfKind, withSetsOfKind } from './new-sets.js'
import { type Home, PartitionLoad } from './partition-load.js'

export interface NewPartitions {
  /** Absent if the topic is new. */
  readonly topic?: TopicImage
  readonly partitions: number
  readonly replicationFactor: number
  readonly downBrokers?: readonly number[]
  /** The brokers of each partition, if an operator has chosen them. */
  readonly assignment?: readonly (readonly number[])[]
}

interface Placed {
  readonly partitions: PartitionImage[]
  readonly cluster: ClusterImage
}

/**
 * The result has `cluster` only if the topic needs new sets. `version` is that of the image that will contain the
 * topic.
 */
export function placeTopic(
  image: MetadataImage,
  wanted: NewPartitions,
  version: number,
): { readonly partitions: PartitionImage[]; readonly cluster?: ClusterImage } {
  const { partitions, cluster } = wanted.assignment
    ? placeAsAssigned(image, wanted.assignment)
    : placeEvenly(image, wanted)
  return cluster === image.cluster ? { partitions } : { partitions, cluster: { ...cluster, placementVersion: version } }
}

function placeAsAssigned(image: MetadataImage, assignment: readonly (readonly number[])[]): Placed {
  let cluster = image.cluster!
  const partitions = assignment.map((assigned, partition) => {
    const partitionId = image.nextPartitionId + partition
    const brokers = assigned.map((brokerId) => image.brokerById(brokerId)!)
    cluster = withAssignedHome(cluster, partitionId, brokers)
    return { ...partitionAt(assignedHome(cluster, partitionId, assigned)!, { partition, partitionId }, 0), assigned }
  })
  return { partitions, cluster }
}

function placeEvenly(
  image: MetadataImage,
  { partitions: count, replicationFactor, downBrokers = [], topic }: NewPartitions,
): Placed {
  let cluster = image.cluster!
  const { slotCount } = cluster
  const ids = Array.from({ length: count }, (_, partition) => image.nextPartitionId + partition)
  const brokers = openBrokers(image.brokers, downBrokers).map(({ brokerId }) => ({ brokerId }))
  const setsBySlot = new Map<number, Home[]>()
  for (const id of replicationFactor > 1 ? ids.slice(0, slotCount) : []) {
    const kind = { slot: id % slotCount, replicationFactor }
    cluster = withSetsOfKind(cluster, kind, image.brokers, downBrokers)
    setsBySlot.set(kind.slot, preferWorking(setsOfKind(cluster, kind), downBrokers))
  }
  const load = PartitionLoad.ofImage(cluster, image, replicationFactor)
  const ofTopic = PartitionLoad.ofTopic(cluster, topic, replicationFactor)
  const partitions = ids.map((partitionId, partition) => {
    const home = load.best(setsBySlot.get(partitionId % slotCount) ?? brokers, partitionId, ofTopic)!
    for (const counted of [load, ofTopic]) counted.add(home, partitionId, 1)
    return partitionAt(home, { partition, partitionId }, 0)
  })
  return { partitions, cluster }
}

/** Builds the row of a partition that is at `home` and isn't moving. */
export function partitionAt(
  home: Home,
  { partition, partitionId }: Pick<PartitionImage, 'partition' | 'partitionId'>,
  leaderEpoch: number,
): PartitionImage {
  // Rows that begin with a spread are several times slower to read in Node.js 20.
  if ('setId' in home) {
    return { partition, partitionId, leaderEpoch, leader: -1, replicas: [], isr: [], setId: home.setId }
  }
  const leader = home.brokerId
  return { partition, partitionId, leaderEpoch, leader, replicas: [leader], isr: [leader] }
}

function preferWorking(sets: readonly SetImage[], down: readonly number[]): Home[] {
  const working = sets.filter(
    ({ members }) => 2 * members.filter(({ raftId }) => down.includes(brokerOfCopy(raftId))).length < members.length,
  )
  return (working.length > 0 ? working : sets).map(({ setId }) => ({ setId }))
}
