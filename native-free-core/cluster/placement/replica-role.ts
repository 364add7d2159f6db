/**
 * Decides whether a broker holds a partition, and in which role. Shards, recovery and routing all rely on this.
 * Runs on: every thread. Touches: nothing.
 */
import type { MetadataImage, PartitionPlace, TopicImage } from '../metadata/metadata-image.js'
import { brokerOfCopy, type SetImage, type SetMember } from './cluster-image.js'

export interface Holder {
  readonly brokerId: number
  /** Identifies the broker's data folder. */
  readonly storageId: string
}

/** `incoming` means that the partition is moving to this broker, which copies its records in the meantime. */
export type ReplicaRole = 'only' | 'member' | 'incoming' | 'none'

/** Whether each broker keeps its own records in this topic. */
export function isLocalTopic({ name, isInternal }: TopicImage): boolean {
  return isInternal === true && name === '__streambus_history'
}

export function memberOf({ members }: SetImage, { brokerId, storageId }: Holder): SetMember | undefined {
  return members.find((member) => brokerOfCopy(member.raftId) === brokerId && member.storageId === storageId)
}

export function replicaRoleOf(
  { cluster }: MetadataImage,
  { topic, partition }: PartitionPlace,
  holder: Holder,
): ReplicaRole {
  if (cluster === undefined || isLocalTopic(topic)) return 'only'
  const { setId, leader, move, isLost } = partition
  const isIn = (id: number): boolean => memberOf(cluster.sets[id]!, holder) !== undefined
  if (setId !== undefined && isIn(setId)) return 'member'
  if (setId === undefined && leader === holder.brokerId && isLost !== true) return 'only'
  if (move === undefined) return 'none'
  return ('setId' in move.to ? isIn(move.to.setId) : move.to.brokerId === holder.brokerId) ? 'incoming' : 'none'
}
