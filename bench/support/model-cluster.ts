/**
 * A model of a cluster around the real planner and state machine. Its shards follow the image late and at random, and
 * every change of the metadata is checked against what real shards rely on.
 * Runs on: the test process.
 */
import assert from 'node:assert/strict'
import type { LatestReport } from '#core/cluster/reports/broker-report.js'
import { PlacementIndex } from '#core/cluster/placement/placement-index.js'
import { brokerOfCopy, type SetImage, type SetMember } from '#core/cluster/placement/cluster-image.js'
import { ClusterState } from '#core/cluster/placement/cluster-state.js'
import { homeOf } from '#core/cluster/placement/partition-load.js'
import { brokersAt } from '#core/cluster/placement/placement-change.js'
import type { ChangePlacement, Step } from '#core/cluster/placement/placement-commands.js'
import { type MoveHistories, watchMoves } from '#core/cluster/planner/move-watch.js'
import { plan } from '#core/cluster/planner/plan.js'
import type { CopyReport, MoveReport } from '#core/cluster/reports/shard-report.js'
import { describeCluster } from '#core/cluster/status/describe-cluster.js'
import { encodeCommand, type MetadataCommand } from '#core/cluster/metadata/metadata-command.js'
import { MetadataImage, type PartitionImage } from '#core/cluster/metadata/metadata-image.js'
import { MetadataState } from '#core/cluster/metadata/metadata-state.js'
import { Random } from './random.js'

export const replaceAfterMs = 20_000
const sourceEpoch = 7

export class ModelCluster {
  readonly lastTerms = new Map<number, number>()
  readonly down = new Set<number>()
  readonly steps: Step[] = []
  readonly reports = new Map<number, LatestReport>()
  /** The chance that a shard gets something done in a round. */
  speed = 1
  /** False: learners and the targets of moves get no further. */
  isCopying = true
  private readonly machine: MetadataState
  private readonly random: Random
  private readonly followed = new Map<number, number>()
  /** Raft ids, of all sets. */
  private readonly promoted = new Set<number>()
  private readonly removed = new Set<number>()
  /** How far each side of a move has come in a phase: 1 is complete, 2 is synced. */
  private readonly copied = new Map<string, number>()
  private histories: MoveHistories = new Map()
  private inFlight: ChangePlacement | undefined
  private nowMs = 0

  constructor(racks: readonly string[], slotCount = 2, random = new Random(1)) {
    const cluster = { slotCount, featureLevel: 1, placementVersion: 0, nextCopyNumber: 1, sets: [] }
    const nothing = { brokers: [], topics: [], deletedTopics: [], nextPartitionId: 0, nextProducerId: 0 }
    this.machine = new MetadataState(new MetadataImage({ version: 0, clusterId: 'c'.repeat(32), cluster, ...nothing }))
    this.random = random
    for (const [brokerId, rack] of racks.entries()) this.join(brokerId, rack)
  }

  get image(): MetadataImage {
    return this.machine.image
  }

  get sets(): readonly SetImage[] {
    return this.image.cluster!.sets
  }

  get state(): ClusterState {
    return new ClusterState(this.image, this.reports, this.nowMs)
  }

  get document() {
    return describeCluster(this.state, { metadataLeader: 0, events: [], links: [], replaceAfterMs })
  }

  /** Throws the refusal. */
  apply(command: MetadataCommand): void {
    const result = this.machine.apply(encodeCommand(command), this.image.version + 1)
    if (!result.ok) throw new Error(result.message)
  }

  change(...steps: Step[]): void {
    this.apply({ type: 'changePlacement', version: 1, placementVersion: this.image.cluster!.placementVersion, steps })
  }

  /** A new broker, or a known one with an empty disk. */
  join(brokerId: number, rack = this.image.brokerById(brokerId)?.rack ?? ''): void {
    const address = { host: 'h', port: brokerId, peerAddress: `h:${brokerId}`, rack }
    const rest = { storageId: this.random.hex(8), incarnation: '', generation: 1, release: '1', featureLevel: 1 }
    this.apply({ type: 'joinBroker', version: 1, brokerId, ...address, ...rest })
    this.followed.delete(brokerId)
  }

  create(name: string, partitions: number, replicationFactor: number, configs = {}): void {
    const topic = { name, topicId: this.random.hex(32), partitions, replicationFactor, configs }
    this.apply({ type: 'createTopic', version: 1, ...topic, downBrokers: [...this.down] })
  }

  want(name: string, replicationFactor: number): void {
    this.apply({ type: 'wantCopies', version: 1, topicId: this.image.topicByName(name)!.topicId, replicationFactor })
  }

  /** One list of brokers for each of the topic's first partitions. An empty one cancels. */
  assign(name: string, ...lists: number[][]): void {
    const { partitions } = this.image.topicByName(name)!
    const assignments = lists.map((brokerIds, index) => ({ partitionId: partitions[index]!.partitionId, brokerIds }))
    this.apply({ type: 'assignPartitions', version: 1, assignments })
  }

  unassign(name: string, partitions?: number[]): void {
    const { topicId } = this.image.topicByName(name)!
    this.apply({ type: 'unassignPartitions', version: 1, topicId, ...(partitions && { partitions }) })
  }

  createAssigned(name: string, ...assignment: number[][]): void {
    const counts = { partitions: assignment.length, replicationFactor: assignment[0]!.length }
    this.apply({
      type: 'createTopic',
      version: 2,
      name,
      topicId: this.random.hex(32),
      ...counts,
      configs: {},
      assignment,
    })
  }

  /** Each round is a second. A command arrives in the round after it was planned, so that others can overtake it. */
  run(rounds: number): void {
    for (let round = 0; round < rounds; round++) {
      if (this.inFlight !== undefined) this.deliver(this.inFlight)
      this.nowMs += 1000
      for (const set of this.sets) this.followMembers(set)
      for (const { brokerId, storageId } of this.image.brokers) this.report(brokerId, storageId!)
      const { state } = this
      this.histories = watchMoves(state, this.histories)
      this.inFlight = plan(state, this.histories, replaceAfterMs)
      for (const step of this.inFlight?.steps ?? []) this.check(step)
    }
  }

  settle(): void {
    this.speed = 1
    for (let [round, idle] = [0, 0]; idle < (PlacementIndex.of(this.image).moving.length > 0 ? 30 : 3); round++) {
      assert(round < 1000, `the planner never rests: ${JSON.stringify(this.steps.slice(-6))}`)
      this.run(1)
      idle = this.inFlight === undefined ? idle + 1 : 0
    }
  }

  private deliver(command: ChangePlacement): void {
    const isStale = command.placementVersion !== this.image.cluster!.placementVersion
    const isFilled = command.steps.some(
      (step) => step.do === 'retire' && PlacementIndex.of(this.image).at(step).length > 0,
    )
    if (isStale || isFilled) return assert.throws(() => this.apply(command))
    this.apply(command)
    this.steps.push(...command.steps)
  }

  private check(step: Step): void {
    const cluster = this.image.cluster!
    const receivers = step.do === 'join' ? [step.brokerId] : step.do === 'move' ? brokersAt(cluster, step.to) : []
    for (const id of receivers) assert.equal(this.followed.get(id), cluster.placementVersion, 'a copy comes too early')
    if ('setId' in step && step.do !== 'retire') {
      const set = this.sets[step.setId]!
      assert(this.leaderOf(set) !== undefined, 'a set without a majority is changed')
      if (step.do === 'forget') assert(this.removed.has(step.raftId), 'a copy that still votes is forgotten')
      const rest = this.votersOf(set).filter((one) => one.state !== 'leaving')
      const isVoter = step.do === 'leave' && rest.some(({ raftId }) => raftId === step.raftId)
      if (isVoter) assert(rest.length > set.replicationFactor, 'a copy leaves before its successor votes')
    }
    if (step.do !== 'finish') return
    const { partition } = this.image.partitionById(step.partitionId)!
    const isSynced = (side: string) => (id: number) => this.copied.get(keyOf(partition, side, id)) === 2
    assert(brokersAt(cluster, partition.move!.to).every(isSynced('target')), 'a move ends before its targets have all')
    assert(brokersAt(cluster, homeOf(partition)).some(isSynced('source')), 'a move ends while its source takes writes')
    assert(step.leaderEpoch > partition.leaderEpoch + sourceEpoch, 'a leader epoch falls')
  }

  private runs({ raftId, storageId }: SetMember): boolean {
    return !this.down.has(brokerOfCopy(raftId)) && this.image.brokerById(brokerOfCopy(raftId))?.storageId === storageId
  }

  private votersOf({ members, founders }: SetImage): SetMember[] {
    return members.filter(
      ({ raftId }) => (founders.includes(raftId) || this.promoted.has(raftId)) && !this.removed.has(raftId),
    )
  }

  private leaderOf(set: SetImage): SetMember | undefined {
    const voters = this.votersOf(set)
    const running = voters.filter((member) => this.runs(member))
    if (2 * running.length <= voters.length) return undefined
    return running.find(({ raftId }) => brokerOfCopy(raftId) === set.preferredLeader) ?? running[0]
  }

  private followMembers(set: SetImage): void {
    if (set.members.length === 1) this.removed.delete(set.members[0]!.raftId)
    if (this.leaderOf(set) === undefined || !this.random.chance(this.speed)) return
    const learners = set.members.filter(({ state, raftId }) => state === 'joining' && !this.promoted.has(raftId))
    const ready = learners.find((member) => this.runs(member))
    const leaving = set.members.find(({ state, raftId }) => state === 'leaving' && !this.removed.has(raftId))
    if (ready !== undefined && this.isCopying) this.promoted.add(ready.raftId)
    if (learners.length === 0 && leaving !== undefined) this.removed.add(leaving.raftId)
  }

  private report(brokerId: number, storageId: string): void {
    if (this.down.has(brokerId)) {
      this.reports.set(brokerId, { report: undefined, seenMs: this.reports.get(brokerId)?.seenMs ?? this.nowMs })
      return
    }
    if (this.random.chance(this.speed)) this.followed.set(brokerId, this.image.cluster!.placementVersion)
    const copies = this.sets.flatMap((set) => this.copyReport(set, brokerId) ?? [])
    const moves = PlacementIndex.of(this.image).moving.flatMap(({ partition }) => this.moveReports(partition, brokerId))
    const followedVersion = this.followed.get(brokerId) ?? -1
    const shards = [{ shard: 0, followedVersion, trouble: undefined, copies, moves, pulledBytes: 0 }]
    const report = { storageId, release: '1', uptimeMs: this.nowMs, catchUpBytesPerSecond: 0, shardCount: 1, shards }
    this.reports.set(brokerId, { report, seenMs: this.nowMs })
  }

  private copyReport(set: SetImage, brokerId: number): CopyReport | undefined {
    const member = set.members.find((one) => brokerOfCopy(one.raftId) === brokerId && this.runs(one))
    if (member === undefined) return undefined
    const [leader, voters] = [this.leaderOf(set), this.votersOf(set)]
    const members = voters.map((one) => ({
      raftId: one.raftId,
      isVoter: true,
      isInSync: this.runs(one),
      behindRecords: 0,
      behindMs: 0,
    }))
    return {
      setId: set.setId,
      raftId: member.raftId,
      term: 1,
      leader: leader === undefined ? -1 : brokerOfCopy(leader.raftId),
      lastIndex: 10 + brokerId,
      lastTerm: this.lastTerms.get(brokerId) ?? 1,
      records: 0,
      isInSync: leader !== undefined && voters.includes(member),
      elections: 0,
      lead: member === leader ? { members, removed: [...this.removed] } : undefined,
    }
  }

  private moveReports(partition: PartitionImage, brokerId: number): MoveReport[] {
    const { partitionId } = partition
    const { to, phase, version } = partition.move!
    return (['source', 'target'] as const).flatMap((side) => {
      if (!brokersAt(this.image.cluster!, side === 'source' ? homeOf(partition) : to).includes(brokerId)) return []
      const key = keyOf(partition, side, brokerId)
      const stage = Math.min(2, (this.copied.get(key) ?? 0) + Number(this.isCopying && this.random.chance(this.speed)))
      this.copied.set(key, stage)
      const endOffset = side === 'source' || stage > 0 ? 100 : 50
      // A target that is behind has synced what it has.
      const isFinal = phase === 'closing' && (stage === 2 || endOffset < 100)
      return [{ partitionId, version, side, endOffset, isFinal, leaderEpoch: partition.leaderEpoch + sourceEpoch }]
    })
  }
}

function keyOf({ partitionId, move }: PartitionImage, side: string, brokerId: number): string {
  return `${partitionId} ${move!.version} ${side} ${brokerId}`
}

export function clusterOf(size: number): ModelCluster {
  return new ModelCluster(Array(size).fill(''))
}
