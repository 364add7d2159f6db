/**
 * Prepares the moves that operators' assignments call for, and retires unused pinned sets.
 * Runs on: main. Touches: nothing.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { MetadataImage } from '../metadata/metadata-image.js'
import { assignedHome, isPlacedAt, whyNotAssignable } from '../placement/assignments.js'
import { PlacementIndex } from '../placement/placement-index.js'
import type { ClusterState } from '../placement/cluster-state.js'
import type { Step } from '../placement/placement-commands.js'
import type { NewMove } from './balance.js'

/** Ends the reassignments that need no move, or name a broker that is leaving. Creates the sets for the others. */
export function assignmentSteps(state: ClusterState): Step[] {
  const { image, cluster } = state
  const { reassigned, moving } = PlacementIndex.of(image)
  if (reassigned.length === 0 && moving.length === 0) return retirements(image)
  return reassigned.flatMap(({ partition }): Step[] => {
    const { partitionId, wanted = [] } = partition
    if (isPlacedAt(cluster, partition, wanted) || whyNotAssignable(image, wanted) !== undefined) {
      return [{ do: 'endReassignment', partitionId }]
    }
    const needsSet = assignedHome(cluster, partitionId, wanted) === undefined
    return needsSet && wanted.every((id) => state.isWorking(id)) ? [{ do: 'addPinnedSet', partitionId }] : []
  })
}

export function* assignedMoves(image: MetadataImage): Generator<NewMove> {
  for (const { partition } of PlacementIndex.of(image).reassigned) {
    const to = assignedHome(image.cluster!, partition.partitionId, partition.wanted!)
    if (to !== undefined) yield { do: 'move', partitionId: partition.partitionId, to }
  }
}

/** A few empty sets stay, because a retired one keeps its row in the image and a topic is often created again. */
function retirements(image: MetadataImage): Step[] {
  const placementIndex = PlacementIndex.of(image)
  return image
    .cluster!.sets.filter(
      (set) => set.isPinned === true && set.members.length > 0 && placementIndex.at(set).length === 0,
    )
    .slice(0, -fixedLimits.emptyPinnedSets)
    .map(({ setId }) => ({ do: 'retire', setId }))
}
