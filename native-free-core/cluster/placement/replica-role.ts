/**
 * Whether a broker holds a partition, and as what. Shards, recovery and routing all decide by this.
 * Runs on: every thread. Touches: nothing.
 */
import type { MetadataImage, PartitionPlace, TopicImage } from '../metadata/metadata-image.js'
import { brokerOfCopy, type SetImage, type SetMember } from './cluster-image.js'

export interface Holder {
  readonly brokerId: number
  /** Names its data folder. */
  readonly storageId: string
}

/** `incoming`: the partition moves here, and this broker copies its records meanwhile. */
export type ReplicaRole = 'only' | 'member' | 'incoming' | 'none'

/** Every broker has its own records in this topic. */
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
