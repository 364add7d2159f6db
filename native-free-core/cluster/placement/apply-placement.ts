/**
 * The part of the metadata state machine that applies commands about placement. It refuses steps that would break
 * what shards rely on, whoever planned them.
 * Runs on: the metadata worker; main for previews. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { MetadataChange } from '../metadata/metadata-change.js'
import type { BrokerImage, MetadataImage, PartitionImage, PartitionPlace } from '../metadata/metadata-image.js'
import { isPlacedAt, whyNotAssignable, withAssignedHome } from './assignments.js'
import { PlacementIndex } from './placement-index.js'
import { brokerOfCopy, type ClusterImage, type SetImage, type SetMember } from './cluster-image.js'
import { checkCopies } from './copy-rules.js'
import { isLocalTopic, memberOf } from './replica-role.js'
import { newMember, type SetKind, withSetsOfKind } from './new-sets.js'
import { factorOf, type Home, homeOf } from './partition-load.js'
import { partitionAt } from './place-topic.js'
import { type PlacementChange, placementChange, withoutMove } from './placement-change.js'
import type { Assignment, PartitionStep, PlacementCommand, SetStep, Step } from './placement-commands.js'

/** Copies that were given up may have reached terms that no other broker knows. This jump is far beyond them. */
export const epochsAfterLoss = 100_000

/** `version` is the version of the next image. Throws StreamBusError. */
export function applyPlacement(
  image: MetadataImage,
  command: PlacementCommand,
  version: number,
): Omit<MetadataChange, 'previousVersion' | 'version'> {
  demand(image.cluster !== undefined, 'this broker is not in a cluster')
  // A new placement version invalidates the plans that were made before the operator's request.
  const cluster = { ...image.cluster, placementVersion: version }
  switch (command.type) {
    case 'drainBroker':
    case 'endDrain':
      return { cluster, broker: { ...brokerOf(image, command.brokerId), isDraining: command.type === 'drainBroker' } }
    case 'rebalance':
      return { cluster: { ...cluster, isRebalancing: true } }
    case 'wantCopies': {
      const topic = image.topicById(command.topicId)
      const wantedFactor = command.replicationFactor
      demand(topic !== undefined && !isLocalTopic(topic), `there is no topic with the id ${command.topicId}`)
      demand(wantedFactor >= 1 && wantedFactor <= image.brokers.length, `${wantedFactor} copies don't fit the brokers`)
      checkCopies(topic, wantedFactor)
      const partitions = topic.partitions.map((partition) => keepingAssignmentsOf(wantedFactor, partition))
      return { cluster, topic: { ...topic, partitions, wantedFactor } }
    }
    case 'assignPartitions':
      return new Draft(image, version).afterAssigning(command.assignments)
    case 'unassignPartitions': {
      const topic = image.topicById(command.topicId)
      demand(topic !== undefined && !isLocalTopic(topic), `there is no topic with the id ${command.topicId}`)
      const meant = command.partitions?.flatMap((number) => topic.partitions[number] ?? []) ?? topic.partitions
      return new Draft(image, version).afterUnassigning(meant)
    }
    case 'changePlacement':
      demand(command.placementVersion === image.cluster.placementVersion, 'the placement has changed; try again')
      return new Draft(image, version).after(command.steps)
  }
}

function demand(condition: boolean, problem: string): asserts condition {
  if (!condition) throw new StreamBusError('INVALID_REQUEST', problem)
}

function brokerOf(image: MetadataImage, brokerId: number): BrokerImage {
  const broker = image.brokerById(brokerId)
  demand(broker !== undefined, `there is no broker ${brokerId}`)
  return broker
}

/** The operator's latest request wins, so assignments with a different number of copies are dropped. */
function keepingAssignmentsOf(factor: number, { assigned, wanted, ...row }: PartitionImage): PartitionImage {
  return { ...row, ...(assigned?.length === factor && { assigned }), ...(wanted?.length === factor && { wanted }) }
}

class Draft {
  private readonly image: MetadataImage
  private readonly version: number
  private readonly placementIndex: PlacementIndex
  private cluster: ClusterImage
  private readonly rows = new Map<number, PartitionPlace>()
  private readonly setsWithNewMoves = new Set<number>()

  constructor(image: MetadataImage, version: number) {
    this.image = image
    this.version = version
    this.placementIndex = PlacementIndex.of(image)
    this.cluster = image.cluster!
  }

  after(steps: readonly Step[]): PlacementChange {
    for (const step of steps) {
      if (step.do === 'endRebalance') this.cluster = { ...this.cluster, isRebalancing: false }
      else if (step.do === 'addSets') this.addSets(step, step.downBrokers)
      else if (step.do === 'addPinnedSet') this.addPinnedSet(step.partitionId)
      else if ('setId' in step) this.putSet(this.changedSet(this.setOf(step.setId), step))
      else this.changeRow(step.partitionId, (partition) => this.changedPartition(partition, step))
    }
    return placementChange(this.cluster, this.rows.values(), this.version)
  }

  afterAssigning(assignments: readonly Assignment[]): PlacementChange {
    for (const { partitionId, brokerIds } of assignments) {
      this.changeRow(partitionId, (partition) => this.reassigned(partition, brokerIds))
    }
    return placementChange(this.cluster, this.rows.values(), this.version)
  }

  /** The planner then moves the partitions out of their pinned sets. */
  afterUnassigning(partitions: readonly PartitionImage[]): PlacementChange {
    for (const { partitionId } of partitions) {
      this.changeRow(partitionId, (partition) => {
        const { assigned: _earlier, ...row } = this.reassigned(partition, [])
        return row
      })
    }
    return placementChange(this.cluster, this.rows.values(), this.version)
  }

  /** Cancels any move in progress, so that a partition with `wanted` only ever moves to those brokers. */
  private reassigned(partition: PartitionImage, brokerIds: readonly number[]): PartitionImage {
    if (String(brokerIds) === String(partition.wanted ?? [])) return partition
    const { wanted: _earlier, ...row } = withoutMove(partition)
    if (brokerIds.length === 0) return row
    const { topic } = this.image.partitionById(partition.partitionId)!
    const problem = whyNotAssignable(this.image, brokerIds)
    demand(problem === undefined, problem ?? '')
    demand(!isLocalTopic(topic) && partition.isLost !== true, `partition ${partition.partitionId} can't move`)
    checkCopies(topic, brokerIds.length)
    return isPlacedAt(this.cluster, row, brokerIds) ? { ...row, assigned: brokerIds } : { ...row, wanted: brokerIds }
  }

  private addPinnedSet(partitionId: number): void {
    const brokers = this.image.partitionById(partitionId)?.partition.wanted?.map((id) => brokerOf(this.image, id))
    if (brokers !== undefined) this.cluster = withAssignedHome(this.cluster, partitionId, brokers)
  }

  private addSets(kind: SetKind, down: readonly number[]): void {
    const { brokers } = this.image
    const fits =
      kind.slot < this.cluster.slotCount && kind.replicationFactor > 1 && kind.replicationFactor <= brokers.length
    demand(fits, `slot ${kind.slot} can't have sets of ${kind.replicationFactor} copies`)
    this.cluster = withSetsOfKind(this.cluster, kind, brokers, down)
  }

  private setOf(setId: number): SetImage {
    const set = this.cluster.sets[setId]
    demand(set !== undefined && set.members.length > 0, `there is no set ${setId}`)
    return set
  }

  private putSet(set: SetImage): void {
    const leaders = set.members.filter(({ raftId }) => brokerOfCopy(raftId) === set.preferredLeader)
    const stays = set.members.length === 0 || leaders.some(({ state }) => state !== 'leaving')
    demand(stays, `broker ${set.preferredLeader} can't lead set ${set.setId}`)
    this.cluster = { ...this.cluster, sets: this.cluster.sets.map((old) => (old.setId === set.setId ? set : old)) }
  }

  private changedSet(set: SetImage, step: SetStep): SetImage {
    const { setId, members } = set
    if (step.do === 'prefer') return { ...set, preferredLeader: step.brokerId }
    demand(!this.setsWithNewMoves.has(setId), `partitions of set ${setId} are about to move`)
    if (step.do === 'refound') return this.recovered(set, this.newCopy(set, step.brokerId))
    const memberIn = (raftId: number, ...states: SetMember['state'][]): SetMember => {
      const member = members.find((one) => one.raftId === raftId && states.includes(one.state))
      demand(member !== undefined, `set ${setId} has no copy ${raftId} to ${step.do}`)
      return member
    }
    if (step.do === 'recover') return this.recovered(set, memberIn(step.raftId, 'joining', 'voting', 'leaving'))
    demand(this.placementIndex.movingThrough(setId).length === 0, `partitions of set ${setId} are moving`)
    switch (step.do) {
      case 'join':
        return { ...set, members: [...members, this.newCopy(set, step.brokerId)] }
      case 'promote':
        return withState(set, memberIn(step.raftId, 'joining'), 'voting')
      case 'leave':
        return withState(set, memberIn(step.raftId, 'joining', 'voting'), 'leaving')
      case 'forget':
        return { ...set, members: members.filter((one) => one !== memberIn(step.raftId, 'leaving')) }
      case 'retire':
        demand(this.placementIndex.at({ setId }).length === 0, `set ${setId} has partitions`)
        return { ...set, members: [] }
    }
  }

  private newCopy(set: SetImage, brokerId: number): SetMember {
    const member = newMember(this.cluster.nextCopyNumber, brokerOf(this.image, brokerId), 'joining')
    const present = memberOf(set, { brokerId, storageId: member.storageId })
    demand(present === undefined, `broker ${brokerId} has a copy of set ${set.setId} already`)
    this.cluster = { ...this.cluster, nextCopyNumber: this.cluster.nextCopyNumber + 1 }
    return member
  }

  private recovered(set: SetImage, survivor: SetMember): SetImage {
    const { setId } = set
    for (const { partition } of this.placementIndex.movingThrough(setId))
      this.changeRow(partition.partitionId, withoutMove)
    for (const { partition } of this.placementIndex.at({ setId })) {
      this.changeRow(partition.partitionId, (row) => ({ ...row, leaderEpoch: row.leaderEpoch + epochsAfterLoss }))
    }
    return {
      ...set,
      members: [{ ...survivor, state: 'voting' }],
      founders: [survivor.raftId],
      recoveredVersion: this.version,
      preferredLeader: brokerOfCopy(survivor.raftId),
    }
  }

  /** A partition that was deleted meanwhile is skipped. */
  private changeRow(partitionId: number, change: (partition: PartitionImage) => PartitionImage): void {
    const place = this.rows.get(partitionId) ?? this.image.partitionById(partitionId)
    if (place !== undefined) this.rows.set(partitionId, { topic: place.topic, partition: change(place.partition) })
  }

  private changedPartition(partition: PartitionImage, step: PartitionStep): PartitionImage {
    const { move, partitionId, leaderEpoch, wanted } = partition
    const { version } = this
    const problem = `partition ${partitionId} can't ${step.do} now`
    switch (step.do) {
      case 'move':
        demand(move === undefined && partition.isLost !== true, problem)
        demand(JSON.stringify(step.to) !== JSON.stringify(homeOf(partition)), problem)
        for (const home of [homeOf(partition), step.to]) this.reserve(home, partitionId)
        checkCopies(this.image.partitionById(partitionId)!.topic, factorOf(this.cluster, step.to))
        return { ...partition, move: { to: step.to, phase: 'copying', version } }
      case 'close':
        demand(move?.phase === 'copying', problem)
        return { ...partition, move: { ...move, phase: 'closing', version } }
      case 'reopen':
        demand(move?.phase === 'closing', problem)
        return { ...partition, move: { ...move, phase: 'copying', version, retries: (move.retries ?? 0) + 1 } }
      case 'cancel':
        return withoutMove(partition)
      case 'endReassignment':
        demand(wanted !== undefined, problem)
        return {
          ...this.reassigned(partition, []),
          ...(isPlacedAt(this.cluster, partition, wanted) && { assigned: wanted }),
        }
      case 'finish':
        demand(move?.phase === 'closing' && step.leaderEpoch > leaderEpoch, problem)
        return { ...partitionAt(move.to, partition, step.leaderEpoch), ...(wanted && { assigned: wanted }) }
      case 'restart':
        demand(partition.setId === undefined && move === undefined && 'brokerId' in step.to, problem)
        this.reserve(step.to, partitionId)
        return partitionAt(step.to, partition, leaderEpoch + epochsAfterLoss)
    }
  }

  /** Checks that the partition can move from or to `home`, and keeps later steps from changing that set's members. */
  private reserve(home: Home, partitionId: number): void {
    if ('brokerId' in home) return void brokerOf(this.image, home.brokerId)
    const { setId, slot, members } = this.setOf(home.setId)
    demand(slot === partitionId % this.cluster.slotCount, `partition ${partitionId} doesn't belong to slot ${slot}`)
    demand(
      members.every(({ state }) => state === 'voting'),
      `the members of set ${setId} are changing`,
    )
    this.setsWithNewMoves.add(setId)
  }
}

function withState(set: SetImage, member: SetMember, state: SetMember['state']): SetImage {
  return { ...set, members: set.members.map((one) => (one === member ? { ...one, state } : one)) }
}
