/**
 * Decides whether an empty data folder may replace a broker's registered one, which is then banned permanently. The
 * registered folder may be intact, on a volume that isn't mounted yet.
 * Runs on: main. Touches: nothing.
 */
import { PlacementIndex } from '../placement/placement-index.js'
import { brokerOfCopy, type SetImage } from '../placement/cluster-image.js'
import type { ClusterState } from '../placement/cluster-state.js'
import type { PartitionPlace } from '../metadata/metadata-image.js'

/** Without a majority, the replacement would wait in the log, and take effect just when the real folder returns. */
export function hasQuorumWithout(state: ClusterState, voters: readonly number[], brokerId: number): boolean {
  const others = state.image.brokers.filter((one) => one.brokerId !== brokerId && state.isUp(one.brokerId))
  return 2 * others.filter(({ raftId = 0 }) => voters.includes(raftId)).length > voters.length
}

/** The partitions that have their only copy in the broker's registered folder, or no majority without it. */
export function partitionsThatNeed(state: ClusterState, brokerId: number): PartitionPlace[] {
  const placementIndex = PlacementIndex.of(state.image)
  const sets = state.cluster.sets.filter((set) => needs(state, set, brokerId))
  return [{ brokerId }, ...sets].flatMap((home) => placementIndex.at(home))
}

function needs(state: ClusterState, set: SetImage, brokerId: number): boolean {
  if (!set.members.some((one) => brokerOfCopy(one.raftId) === brokerId && !state.isLost(one))) return false
  const voters = state.leadOf(set)?.members.filter(({ isVoter }) => isVoter) ?? []
  const others = set.members.filter((one) => brokerOfCopy(one.raftId) !== brokerId && state.copyOf(one) !== undefined)
  return 2 * voters.filter(({ raftId }) => others.some((one) => one.raftId === raftId)).length <= voters.length
}
