/**
 * What clients learn about leaders: for each partition in Metadata, and for each replica set in the push Leaders.
 * Runs on: front-end threads. Touches: nothing.
 */
import { brokerOfCopy, type SetImage } from '#core/cluster/placement/cluster-image.js'
import { isLocalTopic } from '#core/cluster/placement/replica-role.js'
import type { Leaders } from '#core/cluster/reports/leaders.js'
import type { MetadataImage, PartitionImage, TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { LeadersPush, PartitionInfo } from '#core/wire/protocol/codecs.generated.js'
import type { ClusterAccess } from '../cluster-access.js'

type Broker = Pick<ClusterAccess, 'brokerId' | 'leaders' | 'image'>

export function partitionInfosOf(broker: Broker, topic: TopicImage): readonly PartitionInfo[] {
  if (broker.leaders === undefined) return topic.partitions
  return topic.partitions.map((one) => partitionInfoOf(broker, topic, one))
}

export function partitionInfoOf(broker: Broker, topic: TopicImage, one: PartitionImage): PartitionInfo {
  const { leaders, brokerId } = broker
  const { cluster } = broker.image()
  if (leaders === undefined || cluster === undefined) return one
  if (isLocalTopic(topic)) return onOneBroker({ ...one, leader: brokerId }, leaders)
  return one.setId === undefined ? onOneBroker(one, leaders) : inSet(one, cluster.sets[one.setId]!, leaders)
}

function onOneBroker(image: PartitionImage, leaders: Leaders): PartitionInfo {
  const { partition, partitionId, leader, leaderEpoch, isLost } = image
  // A broker that is cut off can't tell whether another one is down, and clients may well reach it.
  const mayBeUp = leaders.isUp(leader) || leaders.minority?.mayOthersWork === true
  const isr = isLost !== true && mayBeUp ? [leader] : []
  return { partition, partitionId, leader: isr[0] ?? -1, leaderEpoch, replicas: [leader], isr }
}

function inSet(
  { partition, partitionId, leaderEpoch }: PartitionImage,
  set: SetImage,
  leaders: Leaders,
): PartitionInfo {
  const { brokerId: leader, term, inSync: isr } = leaders.of(set.setId)
  // A broker with a new disk is a member twice for a while.
  const replicas = [...new Set(set.members.map(({ raftId }) => brokerOfCopy(raftId)))]
  return { partition, partitionId, leader, leaderEpoch: leaderEpoch + term, replicas, isr }
}

/**
 * The push names no topic or partition, so all principals get the same few bytes. A broker that is cut off lists its
 * own side as unreachable, because clients trust that list and would otherwise avoid the brokers that work.
 */
export function leadersPushOf(image: MetadataImage, leaders: Leaders, self: number): LeadersPush {
  const { sets = [], placementVersion = 0 } = image.cluster ?? {}
  const brokers = image.brokers.map(({ brokerId, host, port }) => ({ brokerId, host, port }))
  const silent = brokers.map(({ brokerId }) => brokerId).filter((brokerId) => !leaders.isUp(brokerId))
  const isBehind = ({ setId, members }: SetImage): boolean =>
    members.some(({ raftId }) => brokerOfCopy(raftId) === self) && !leaders.of(setId).inSync.includes(self)
  return {
    brokers,
    unreachable: leaders.minority?.brokers ?? silent,
    isInSync: leaders.minority === undefined && !sets.some(isBehind),
    placementVersion,
    sets: sets.map(({ setId }) => leaders.of(setId)).map(({ brokerId, term }) => ({ leader: brokerId, term })),
  }
}
