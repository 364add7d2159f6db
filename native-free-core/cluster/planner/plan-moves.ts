/**
 * Starts, advances and cancels partition moves.
 * Runs on: main. Touches: nothing.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { MetadataImage, PartitionImage, PartitionPlace, TopicImage } from '../metadata/metadata-image.js'
import { PlacementIndex } from '../placement/placement-index.js'
import type { ClusterState } from '../placement/cluster-state.js'
import { type SetKind, withSetsOfKind } from '../placement/new-sets.js'
import { factorOf, type Home, homeOf, PartitionLoad, wantedFactorOf } from '../placement/partition-load.js'
import { brokersAt, homesOf } from '../placement/placement-change.js'
import type { Step } from '../placement/placement-commands.js'
import { homesFor, type NewMove } from './balance.js'
import type { MoveHistories, MoveHistory } from './move-watch.js'
import { assignedMoves } from './plan-assignments.js'

/**
 * Producers wait while a partition is closing. Each retry starts later and is given longer, to allow for slow disks.
 */
const closingMs = 3000
const retryAfterMs = 5000
const maxCountedRetries = 4
/** Long enough that a quick restart doesn't waste what was already copied. */
const cancelAfterMs = 10_000

/** The partitions that have to move and have not begun. */
export function waitingToMove(image: MetadataImage): PartitionPlace[] {
  const placementIndex = PlacementIndex.of(image)
  const onDraining = image.brokers.flatMap(({ brokerId, isDraining }) =>
    isDraining === true ? placementIndex.at({ brokerId }) : [],
  )
  return [
    ...new Set([
      ...onDraining.filter(({ partition }) => partition.move === undefined),
      ...placementIndex.misfits,
      ...placementIndex.reassigned,
    ]),
  ]
}

/** Sets are created only when enough brokers can hold them. */
export function missingSets(state: ClusterState, kind: SetKind): Step[] {
  const { brokers } = state.image
  const downBrokers = state.unfitBrokers()
  const open = brokers.filter(({ brokerId, isDraining }) => isDraining !== true && !downBrokers.includes(brokerId))
  if (kind.replicationFactor === 1 || open.length < kind.replicationFactor) return []
  const isComplete = withSetsOfKind(state.cluster, kind, brokers, downBrokers) === state.cluster
  return isComplete ? [] : [{ do: 'addSets', ...kind, downBrokers }]
}

export class MovePlan {
  private readonly state: ClusterState
  private readonly changingSets: ReadonlySet<number>
  private readonly moving: readonly PartitionPlace[]
  private readonly steadySets: ReadonlySet<number>

  /** `changingSets` are the sets whose members are changing or need to. That takes priority over any move. */
  constructor(state: ClusterState, changingSets: ReadonlySet<number>) {
    this.state = state
    this.changingSets = changingSets
    this.moving = PlacementIndex.of(state.image).moving
    const steady = state.cluster.sets.filter((set) => !changingSets.has(set.setId) && state.leadOf(set) !== undefined)
    this.steadySets = new Set(steady.map(({ setId }) => setId))
  }

  advance(histories: MoveHistories): Step[] {
    return this.moving.flatMap((place): Step[] => {
      const { partitionId } = place.partition
      if (this.mustCancel(place)) return [{ do: 'cancel', partitionId }]
      return this.nextPhase(place.partition, histories.get(partitionId)!)
    })
  }

  /**
   * Starts the moves to the brokers that an operator has chosen. A move that has to wait doesn't hold up the others.
   */
  startAssigned(): Step[] {
    const { image } = this.state
    const canBegin = ({ partitionId, to }: NewMove): boolean =>
      this.canTake(to) && this.canGive(homeOf(image.partitionById(partitionId)!.partition))
    return this.start([...assignedMoves(image)].filter(canBegin))
  }

  /** Starts the moves required by a drain, a change in the number of copies, or the end of an assignment. */
  startWaiting(): Step[] {
    const { image, cluster } = this.state
    const waiting = waitingToMove(image).filter(({ partition }) => partition.wanted === undefined)
    const kinds = new Map<number, SetKind>()
    for (const place of waiting) {
      const slot = place.partition.partitionId % cluster.slotCount
      const kind = { slot, replicationFactor: wantedFactorOf(cluster, place) }
      kinds.set(kind.replicationFactor * cluster.slotCount + kind.slot, kind)
    }
    const newSets = [...kinds.values()].flatMap((kind) => missingSets(this.state, kind))
    if (newSets.length > 0) return newSets
    // Wait for new sets to elect leaders, or else the first one with a leader would get every partition.
    const isElecting = cluster.sets.some(
      (set) =>
        kinds.has(set.replicationFactor * cluster.slotCount + set.slot) &&
        set.members.length > 0 &&
        this.state.leadOf(set) === undefined &&
        set.members.every((member) => !this.state.isLost(member)) &&
        brokersAt(cluster, set).every((brokerId) => this.state.isWorking(brokerId)),
    )
    return isElecting ? [] : this.start(this.destinationsOf(waiting))
  }

  /** Takes as many of the first moves as the limit allows, and returns those that can begin now. */
  start(moves: Iterable<NewMove>): Step[] {
    const freeCount = fixedLimits.movingPartitions - this.moving.length
    if (freeCount <= 0) return []
    const first: NewMove[] = []
    for (const move of moves) if (first.push(move) === freeCount) break
    return first.filter(({ partitionId, to }) => {
      const from = homeOf(this.state.image.partitionById(partitionId)!.partition)
      const hasFollowed = brokersAt(this.state.cluster, to).every((brokerId) => this.state.mayReceive(brokerId))
      return hasFollowed && this.canGive(from) && this.canTake(to)
    })
  }

  private *destinationsOf(waiting: readonly PartitionPlace[]): Generator<NewMove> {
    const { image, cluster } = this.state
    const loads = new Map<number | TopicImage, PartitionLoad>()
    const homesByKind: Home[][] = []
    for (const { topic, partition } of waiting) {
      const { partitionId } = partition
      const factor = wantedFactorOf(cluster, { topic, partition })
      const kind = factor * cluster.slotCount + (partitionId % cluster.slotCount)
      const homes = (homesByKind[kind] ??= homesFor(image, partitionId, factor).filter((home) => this.canTake(home)))
      if (homes.length === 0 || !this.canGive(homeOf(partition))) continue
      if (!loads.has(factor)) loads.set(factor, PartitionLoad.ofImage(cluster, image, factor))
      if (!loads.has(topic)) loads.set(topic, PartitionLoad.ofTopic(cluster, topic, factor))
      const to = loads.get(factor)!.best(homes, partitionId, loads.get(topic)!)!
      for (const key of [factor, topic]) loads.get(key)!.add(to, partitionId, 1)
      yield { do: 'move', partitionId, to }
    }
  }

  private canGive(home: Home): boolean {
    return 'setId' in home ? this.steadySets.has(home.setId) : this.state.isUp(home.brokerId)
  }

  private canTake(home: Home): boolean {
    if (!this.canGive(home) || this.lacksCopy(home)) return false
    return brokersAt(this.state.cluster, home).every((brokerId) => this.state.isWorking(brokerId))
  }

  private lacksCopy(home: Home): boolean {
    if ('brokerId' in home) return false
    const { members, replicationFactor } = this.state.cluster.sets[home.setId]!
    return members.length < replicationFactor || members.some((member) => this.state.isLost(member))
  }

  private mustCancel({ topic, partition }: PartitionPlace): boolean {
    const { state } = this
    const { to } = partition.move!
    const factor = factorOf(state.cluster, to)
    if ((partition.wanted?.length ?? topic.wantedFactor ?? factor) !== factor) return true
    // A pinned set takes only assigned partitions, and `cluster replicate` may have ended the assignment.
    if ('setId' in to && state.cluster.sets[to.setId]!.isPinned === true && partition.wanted === undefined) return true
    if ('brokerId' in to && state.image.brokerById(to.brokerId)?.isDraining === true) return true
    const isGone = (brokerId: number) => state.downForMs(brokerId) >= cancelAfterMs
    if (brokersAt(state.cluster, to).some((id) => isGone(id) || state.diskProblemOf(id) !== undefined)) return true
    return homesOf(partition).some((home) => {
      if ('brokerId' in home) return isGone(home.brokerId)
      if (this.changingSets.has(home.setId)) return true
      return state.lacksMajority(state.cluster.sets[home.setId]!) && brokersAt(state.cluster, home).some(isGone)
    })
  }

  private nextPhase(partition: PartitionImage, { sinceMs, earlierEnd }: MoveHistory): Step[] {
    const { partitionId } = partition
    const { source, targets } = this.state.progressOf(partition)
    const retries = Math.min(partition.move!.retries ?? 0, maxCountedRetries)
    const ageMs = this.state.nowMs - sinceMs
    if (partition.move!.phase === 'copying') {
      if (source === undefined || ageMs < retries * retryAfterMs) return []
      const isClose = targets.every((one) => one !== undefined && one.endOffset >= (earlierEnd ?? source.endOffset))
      return isClose ? [{ do: 'close', partitionId }] : []
    }
    if (
      source?.isFinal === true &&
      targets.every((one) => one?.isFinal === true && one.endOffset === source.endOffset)
    ) {
      return [{ do: 'finish', partitionId, leaderEpoch: Math.max(source.leaderEpoch, partition.leaderEpoch) + 1 }]
    }
    return ageMs > (retries + 1) * closingMs ? [{ do: 'reopen', partitionId }] : []
  }
}
