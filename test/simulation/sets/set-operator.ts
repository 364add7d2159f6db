/**
 * Changes a simulated cluster's placement as recklessly as its rules allow: during faults, by old reports, and
 * taking changes back at any moment.
 * Runs on: the test process.
 */
import {
  brokerOfCopy,
  type PartitionMove,
  type SetImage,
  type SetMember,
} from '#core/cluster/placement/cluster-image.js'
import type { PartitionImage } from '#core/cluster/metadata/metadata-image.js'
import type { SetBroker } from './set-broker.js'
import type { SetCluster } from './set-cluster.js'

/** A move that is closing for longer is opened again. */
const closingMs = 3000

export class SetOperator {
  finishedCount = 0
  private readonly cluster: SetCluster
  private closedMs = 0

  constructor(cluster: SetCluster) {
    this.cluster = cluster
  }

  private get sets(): readonly SetImage[] {
    return this.cluster.image.cluster!.sets
  }

  private get moving(): PartitionImage[] {
    return this.cluster.partitions.filter(({ move }) => move !== undefined)
  }

  /** What is still under way. */
  get complaint(): string | undefined {
    const set = this.sets.find((one) => !isSteady(one))
    const [partition] = this.moving
    return (
      (set && `the members of set ${set.setId} change`) ?? (partition && `partition ${partition.partitionId} moves`)
    )
  }

  private mayGetCopy(broker: SetBroker): boolean {
    return broker.followedVersion === this.cluster.image.cluster!.placementVersion
  }

  private brokersOf(to: PartitionMove['to']): SetBroker[] {
    const ids = 'setId' in to ? this.sets[to.setId]!.members.map(({ raftId }) => brokerOfCopy(raftId)) : [to.brokerId]
    return ids.map((id) => this.cluster.brokers[id - 1]!)
  }

  // ---- beginning

  /** Another broker takes the place of this one in the set, if one is free. */
  replace(setId: number, broker: SetBroker): void {
    const set = this.sets[setId]!
    const members = this.brokersOf({ setId })
    const free = this.cluster.brokers.find((other) => !members.includes(other) && this.mayGetCopy(other))
    if (free === undefined || !members.includes(broker) || !isSteady(set) || this.moving.length > 0) return
    this.cluster.place([this.replaced(set, broker, free)], [])
  }

  private replaced(set: SetImage, old: SetBroker, next: SetBroker): SetImage {
    const mark = (one: SetMember): SetMember =>
      brokerOfCopy(one.raftId) === old.id ? { ...one, state: 'leaving' } : one
    const members = [...set.members.map(mark), this.cluster.newMember(next, 'joining')]
    return { ...set, members, preferredLeader: next.id }
  }

  replaceDisk(broker: SetBroker): void {
    const { cluster } = this
    if (this.complaint !== undefined) return
    broker.replaceDisk()
    const sets = this.sets.filter((set) => this.brokersOf(set).includes(broker))
    const lost = cluster.partitions.filter(({ leader }) => leader === broker.id)
    cluster.place(
      sets.map((set) => this.replaced(set, broker, broker)),
      lost.map((one) => ({ ...one, isLost: true })),
    )
    broker.image = cluster.image
  }

  move(partitionId: number, to: PartitionMove['to']): void {
    const partition = this.cluster.partitions.find((one) => one.partitionId === partitionId)
    if (partition === undefined || partition.move !== undefined || partition.isLost === true) return
    const isElsewhere = 'setId' in to ? to.setId !== partition.setId : to.brokerId !== partition.leader
    const fits = !('setId' in to) || this.sets[to.setId]!.slot === partitionId % 2
    const mayBegin = this.sets.every(isSteady) && this.brokersOf(to).every((broker) => this.mayGetCopy(broker))
    if (isElsewhere && fits && mayBegin) this.enter(partition, to, 'copying')
  }

  cancelMoves(): void {
    this.cluster.place(
      [],
      this.moving.map(({ move: _move, ...rest }) => rest),
    )
  }

  private enter(partition: PartitionImage, to: PartitionMove['to'], phase: PartitionMove['phase']): void {
    const { cluster } = this
    this.closedMs = cluster.nowMs
    cluster.place([], [{ ...partition, move: { to, phase, version: cluster.image.version + 1 } }])
  }

  // ---- finishing

  step(): void {
    for (const set of this.sets) if (!isSteady(set)) this.followMembers(set)
    for (const partition of this.moving) this.followMove(partition)
  }

  private followMembers(set: SetImage): void {
    const copies = this.cluster.brokers.flatMap(({ reports }) => reports.flatMap((report) => report.copies))
    const leads = copies.flatMap(({ setId, lead }) => (setId === set.setId && lead) || [])
    const votes = ({ raftId }: SetMember): boolean =>
      leads.some(({ members }) => members.some((one) => one.raftId === raftId && one.isVoter))
    const members = set.members
      .filter(({ raftId }) => !leads.some(({ removed }) => removed.includes(raftId)))
      .map((one): SetMember => (one.state === 'joining' && votes(one) ? { ...one, state: 'voting' } : one))
    if (set.members.every((one, index) => one === members[index])) return
    this.finishedCount += set.members.length - members.length
    this.cluster.place([{ ...set, members }], [])
  }

  private followMove(partition: PartitionImage): void {
    const { cluster } = this
    const { move, setId: _setId, ...rest } = partition
    const { to, phase, version } = move!
    if (phase === 'copying') return void (cluster.random.chance(0.05) && this.enter(partition, to, 'closing'))
    if (cluster.nowMs > this.closedMs + closingMs) return this.enter(partition, to, 'copying')
    const finalAt = ({ reports }: SetBroker, side: string) =>
      reports
        .flatMap(({ moves }) => moves)
        .find(
          (one) => one.partitionId === rest.partitionId && one.version === version && one.side === side && one.isFinal,
        )
    const [source] = cluster.brokers.flatMap((broker) => finalAt(broker, 'source') ?? [])
    if (source === undefined) return
    if (this.brokersOf(to).some((broker) => finalAt(broker, 'target')?.endOffset !== source.endOffset)) return
    const home = 'setId' in to ? { setId: to.setId, leader: -1 } : { leader: to.brokerId }
    this.finishedCount++
    cluster.place([], [{ ...rest, ...home, leaderEpoch: source.leaderEpoch + 1 }])
  }
}

function isSteady({ members }: SetImage): boolean {
  return members.every(({ state }) => state === 'voting')
}
