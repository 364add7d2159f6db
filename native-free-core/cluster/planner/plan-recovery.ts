/**
 * Plans the last resort: what `cluster recover-set` can bring back by giving up copies. None of this happens
 * automatically.
 * Runs on: main. Touches: nothing.
 */
import type { PartitionPlace } from '../metadata/metadata-image.js'
import { PlacementIndex } from '../placement/placement-index.js'
import { brokerOfCopy, type SetImage, type SetMember } from '../placement/cluster-image.js'
import type { ClusterState } from '../placement/cluster-state.js'
import { memberOf } from '../placement/replica-role.js'
import type { Step } from '../placement/placement-commands.js'
import { cheapest } from '../placement/count-map.js'

export interface Recovery {
  /** Identifies what is recovered and from which copy. The operator's confirmation applies to exactly that. */
  readonly key: string
  /** Absent if this recovers single-copy partitions of one topic. */
  readonly setId?: number
  /** The broker whose copy is kept, or -1 if the partitions restart empty. */
  readonly survivor: number
  readonly places: readonly PartitionPlace[]
  /** Empty while no broker can take a new copy. */
  readonly steps: readonly Step[]
}

/** A broker that has just started, or whose link has just broken, knows too little about the others. */
const certainAfterMs = 3000

export function planRecoveries(state: ClusterState): Recovery[] {
  const stuck = state.cluster.sets.filter(
    (set) => state.lacksMajority(set) && set.members.every((member) => isAccountedFor(state, member)),
  )
  return [...stuck.map((set) => setRecovery(state, set)), ...topicRecoveries(state)].filter(
    ({ places }) => places.length > 0,
  )
}

/** False for a copy that may be about to report. */
function isAccountedFor(state: ClusterState, member: SetMember): boolean {
  const brokerId = brokerOfCopy(member.raftId)
  if (state.isLost(member) || state.copyOf(member) !== undefined) return true
  return state.downForMs(brokerId) >= certainAfterMs || state.diskProblemOf(brokerId) === 'disk failed'
}

function receivers(state: ClusterState) {
  return state.image.brokers.filter(({ brokerId, isDraining }) => isDraining !== true && state.mayReceive(brokerId))
}

function setRecovery(state: ClusterState, set: SetImage): Recovery {
  const { setId } = set
  const places = PlacementIndex.of(state.image).at({ setId })
  const copies = set.members.flatMap((member) => state.copyOf(member) ?? [])
  // As in an election: an old leader's log may be longer, and still lack what its successor acknowledged.
  const best = cheapest(copies, ({ lastTerm, lastIndex, records }) => [-lastTerm, -lastIndex, -records])
  if (best !== undefined) {
    const { raftId } = best
    return {
      key: `set:${setId}:${raftId}`,
      setId,
      survivor: brokerOfCopy(raftId),
      places,
      steps: [{ do: 'recover', setId, raftId }],
    }
  }
  const founder = receivers(state).find(
    ({ brokerId, storageId = '' }) => memberOf(set, { brokerId, storageId }) === undefined,
  )
  const steps: Step[] = founder === undefined ? [] : [{ do: 'refound', setId, brokerId: founder.brokerId }]
  return { key: `set:${setId}:empty`, setId, survivor: -1, places, steps }
}

/** Draining a broker that is down is how an operator says that it won't return. */
function topicRecoveries(state: ClusterState): Recovery[] {
  const placementIndex = PlacementIndex.of(state.image)
  const onDeadDrainingBrokers = state.image.brokers
    .filter(({ brokerId, isDraining }) => isDraining === true && state.downForMs(brokerId) >= certainAfterMs)
    .flatMap(({ brokerId }) => placementIndex.at({ brokerId }))
    .filter(({ partition }) => partition.move === undefined)
  const byKey = new Map<string, PartitionPlace[]>()
  for (const place of [...placementIndex.lost, ...onDeadDrainingBrokers]) {
    const key = `topic:${place.topic.topicId}:${place.partition.leader}`
    if (!byKey.has(key)) byKey.set(key, [])
    byKey.get(key)!.push(place)
  }
  const brokers = receivers(state)
  const restart = ({ partition: { partitionId, leader } }: PartitionPlace): Step[] => {
    const broker = brokers.find(({ brokerId }) => brokerId === leader) ?? brokers[partitionId % brokers.length]
    return broker === undefined ? [] : [{ do: 'restart', partitionId, to: { brokerId: broker.brokerId } }]
  }
  return Array.from(byKey, ([key, places]) => ({ key, survivor: -1, places, steps: places.flatMap(restart) }))
}
