/**
 * A partition's replicas as Kafka lists them: the preferred leader first, and those that are leaving last.
 * Runs on: Kafka worker. Touches: nothing.
 */
import { orderedBrokersAt } from '#core/cluster/placement/assignments.js'
import { brokerOfCopy, type ClusterImage, type SetMember } from '#core/cluster/placement/cluster-image.js'
import { factorOf, homeOf } from '#core/cluster/placement/partition-load.js'
import type { PartitionImage } from '#core/cluster/metadata/metadata-image.js'

export interface Replicas {
  /** Includes the replicas that are being added and removed. */
  readonly replicas: number[]
  readonly addingReplicas: number[]
  readonly removingReplicas: number[]
}

export function replicasOf(cluster: ClusterImage | undefined, partition: PartitionImage): Replicas {
  if (cluster === undefined) return { replicas: [partition.leader], addingReplicas: [], removingReplicas: [] }
  const { wanted, move, assigned } = partition
  const without = (state: SetMember['state']): number[] => {
    const brokers = orderedBrokersAt(cluster, homeOf(partition), assigned)
    const members = cluster.sets[partition.setId ?? -1]?.members
    if (members === undefined) return brokers
    return brokers.filter((id) => members.some((one) => one.state !== state && brokerOfCopy(one.raftId) === id))
  }
  const before = without('joining')
  const after = wanted ?? (move === undefined ? without('leaving') : orderedBrokersAt(cluster, move.to))
  const removingReplicas = before.filter((id) => !after.includes(id))
  const addingReplicas = after.filter((id) => !before.includes(id))
  return { replicas: [...after, ...removingReplicas], addingReplicas, removingReplicas }
}

/** The number of copies that the partition has once its move is complete. */
export function copyCountOf(cluster: ClusterImage | undefined, partition: PartitionImage): number {
  const home = partition.move?.to ?? homeOf(partition)
  return partition.wanted?.length ?? factorOf(cluster, home)
}
