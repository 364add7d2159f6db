/**
 * Changes of who holds what, in the form that the metadata state machine applies.
 * Runs on: the metadata worker, main. Touches: nothing.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import type { MetadataChange } from '../metadata/metadata-change.js'
import type { MetadataImage, PartitionImage, PartitionPlace } from '../metadata/metadata-image.js'
import { brokerOfCopy, type ClusterImage } from './cluster-image.js'
import { isLocalTopic } from './replica-role.js'
import { type Home, homeOf } from './partition-load.js'

export type PlacementChange = Pick<MetadataChange, 'cluster' | 'moved'>

/** Returns every partition except those of local topics, which each broker keeps for itself. */
export function placesOf(image: MetadataImage): PartitionPlace[] {
  const places: PartitionPlace[] = []
  for (const topic of image.topics) {
    if (!isLocalTopic(topic)) for (const partition of topic.partitions) places.push({ topic, partition })
  }
  return places
}

export function brokersAt({ sets }: ClusterImage, home: Home): number[] {
  if ('brokerId' in home) return [home.brokerId]
  return [...new Set(sets[home.setId]!.members.map(({ raftId }) => brokerOfCopy(raftId)))]
}

/** Where the partition is, and where it is going. */
export function homesOf(partition: PartitionImage): Home[] {
  return partition.move === undefined ? [homeOf(partition)] : [homeOf(partition), partition.move.to]
}

export function withoutMove({ move: _move, ...partition }: PartitionImage): PartitionImage {
  return partition
}

export function placementChange(
  cluster: ClusterImage,
  rows: Iterable<PartitionPlace>,
  version: number,
): PlacementChange {
  const byTopic = new Map<Uuid, PartitionImage[]>()
  for (const { topic, partition } of rows) {
    if (!byTopic.has(topic.topicId)) byTopic.set(topic.topicId, [])
    byTopic.get(topic.topicId)!.push(partition)
  }
  const moved = Array.from(byTopic, ([topicId, partitions]) => ({ topicId, partitions }))
  return { cluster: { ...cluster, placementVersion: version }, moved }
}

/**
 * Handles the loss of a broker's data folder: marks its single-copy partitions as lost, and cancels the moves that
 * involve it.
 */
export function afterLostDisk(image: MetadataImage, brokerId: number, version: number): PlacementChange {
  const { cluster } = image
  if (cluster === undefined) return {}
  const rows = placesOf(image).flatMap(({ topic, partition }) => {
    if (partition.leader === brokerId) return [{ topic, partition: { ...withoutMove(partition), isLost: true } }]
    const ends = partition.move !== undefined && involves(cluster, partition, brokerId)
    return ends ? [{ topic, partition: withoutMove(partition) }] : []
  })
  return placementChange(cluster, rows, version)
}

export function holdsAnything(image: MetadataImage, brokerId: number): boolean {
  const { cluster } = image
  if (cluster === undefined) return true
  if (cluster.sets.some(({ setId }) => brokersAt(cluster, { setId }).includes(brokerId))) return true
  return placesOf(image).some(({ partition }) => partition.isLost !== true && involves(cluster, partition, brokerId))
}

function involves(cluster: ClusterImage, partition: PartitionImage, brokerId: number): boolean {
  return homesOf(partition).some((home) => brokersAt(cluster, home).includes(brokerId))
}
