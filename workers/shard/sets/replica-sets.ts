/**
 * All replica sets of a shard, as the metadata lists them. They share its journal, so one synced write covers them and
 * its other partitions.
 * Runs on: shard worker. Touches: the open commit, the raft module. A broker on its own has none of this.
 */
import { peerLimits } from '#core/base/config/peer-limits.js'
import type { SetImage } from '#core/cluster/placement/cluster-image.js'
import { type Holder, replicaRoleOf, memberOf } from '#core/cluster/placement/replica-role.js'
import { assert } from '#core/base/errors/assert.js'
import { errorTable } from '#core/base/errors/error-table.js'
import type { ShardSettings } from '#core/threads/mailbox/control.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import type { SetLimits } from '#core/cluster/replica-set/leadership.js'
import { noSet, type PeerContent, type PeerMessage } from '#core/cluster/replica-set/peer-message.js'
import { ReplicaSet, type ReplicaSetHost } from '#core/cluster/replica-set/replica-set.js'
import { SetLog } from '#core/cluster/replica-set/set-log.js'
import { firstPoint, type SetPoint } from '#core/cluster/replica-set/set-point.js'
import { nextTickAfter } from '#core/cluster/replica-set/set-ticker.js'
import type { Partition } from '../partition.js'
import { type BackgroundPort, ColdPulls } from './cold-pulls.js'
import { PullResponder } from './pull-responder.js'
import { PartitionMoves } from './partition-moves.js'
import { PullBudget } from './pull-budget.js'
import type { PeerNetwork, PeerReceiver, Replication, SetContext, SetHost } from './set-context.js'
import { batchOverheadBytes, SetPartitions } from './set-partitions.js'
import { TombstoneLimits } from './tombstone-limits.js'

export interface ReplicaSetsOptions {
  readonly replication: Replication
  readonly settings: ShardSettings
  readonly image: MetadataImage
  /** The points that recovery left. */
  readonly points: readonly SetPoint[]
  readonly background: BackgroundPort | undefined
  readonly logError: (message: string) => void
}

const notLeader = errorTable.NOT_LEADER_OR_FOLLOWER.code

export class ReplicaSets implements SetContext, ReplicaSetHost, PeerReceiver {
  readonly byId = new Map<number, ReplicaSet>()
  readonly shard: SetHost
  readonly holder: Holder
  readonly network: PeerNetwork
  readonly limits: SetLimits
  readonly budget: PullBudget
  readonly pullAnswers: PullResponder
  readonly coldPulls: ColdPulls | undefined
  readonly moves = new PartitionMoves(this)
  readonly tombstones = new TombstoneLimits(this)
  image: MetadataImage
  openedVersion = 0
  placementVersion = -1
  private readonly options: ReplicaSetsOptions
  private readonly partitions = new Map<number, SetPartitions>()
  /** The sets in the order in which they get journal space. Empty once they are closed. */
  private running: ReplicaSet[] = []
  private isHandingOver = false
  private isClosed = false

  constructor(shard: SetHost, options: ReplicaSetsOptions) {
    const { journal } = shard
    const { smallestJournalBytes, network } = options.replication
    const { config, storageId = '', shardCount } = options.settings
    const { largestBatchBytes = 0, lagMs = peerLimits.followerLagMs } = options.replication
    const hasSpace = journal.lapBytes >= smallestJournalBytes && journal.largestEntryBytes > largestBatchBytes
    assert(hasSpace, 'a journal is smaller than other brokers think')
    this.shard = shard
    this.options = options
    this.network = network
    this.image = options.image
    this.holder = { brokerId: config.brokerId, storageId }
    const entryBytes = smallestJournalBytes / 4
    const unagreedBytes = Math.min(entryBytes, Math.floor(journal.lapBytes / 12))
    this.limits = { entryBytes, unagreedBytes, bodyBytes: unagreedBytes / 4, lagMs }
    this.budget = new PullBudget(shard, config.catchUpBytesPerSecond / shardCount, options.background?.budget)
    this.coldPulls = options.background && new ColdPulls(this, options.background, (message) => this.deliver(message))
    shard.gate.largestBatchBytes = largestBatchBytes || entryBytes - batchOverheadBytes
    this.pullAnswers = new PullResponder(entryBytes / 4, shard.gate.largestBatchBytes, options.logError)
  }

  // ---- metadata

  /** Starts and stops copies, and puts open partitions into their sets. Returns true if the placement has changed. */
  beginImage(image: MetadataImage): boolean {
    const { shard, shardCount } = this.options.settings
    const { placementVersion, sets, slotCount } = image.cluster!
    assert(slotCount % shardCount === 0, 'the partitions of a set would be on several shards')
    this.image = image
    if (placementVersion === this.placementVersion || this.isClosed) return false
    this.placementVersion = placementVersion
    for (const plan of sets) if (plan.slot % shardCount === shard) this.follow(plan)
    this.running = [...this.byId.values()]
    for (const partition of this.shard.partitions.values()) this.place(partition)
    for (const partitions of this.partitions.values()) partitions.announcePlacement()
    return true
  }

  /** Call it once the open partitions are exactly those that the image assigns to this shard. */
  endImage({ version }: MetadataImage): void {
    this.openedVersion = version
  }

  private follow(plan: SetImage): void {
    const { setId, slot } = plan
    const raftId = memberOf(plan, this.holder)?.raftId
    const old = this.byId.get(setId)
    const kept = old?.log.raftId === raftId ? old : undefined
    if (kept?.plan.recoveredVersion === plan.recoveredVersion) return kept.follow(plan)
    old?.close(notLeader)
    if (old !== undefined && kept === undefined) this.shard.settler.deleteSet(old.log)
    this.byId.delete(setId)
    this.partitions.delete(setId)
    if (raftId === undefined) return
    const { replication, settings } = this.options
    const partitions = new SetPartitions(setId, this)
    const set = new ReplicaSet({
      raft: replication.raft,
      electionTimeoutMs: settings.config.electionTimeoutMs,
      log: kept?.log ?? this.openLog(setId, raftId),
      send: (to: number, content: PeerContent) => this.network.send({ slot, setId, from: raftId, to, content }),
      limits: this.limits,
      host: this,
      plan,
      partitions,
    })
    this.partitions.set(setId, partitions)
    this.byId.set(setId, set)
  }

  private openLog(setId: number, raftId: number): SetLog {
    const { journal, commit, settler } = this.shard
    const point = this.options.points.find((one) => one.raftId === raftId) ?? firstPoint(setId, raftId)
    const log = new SetLog(point, journal, (payloadBytes) => commit.placeSetRecord(payloadBytes))
    settler.adoptSet(log)
    return log
  }

  /** Gives an open partition the role that the image assigns to it. */
  place(partition: Partition): void {
    const place = this.image.partitionById(partition.identity.partitionId)
    const holding = place === undefined ? 'none' : replicaRoleOf(this.image, place, this.holder)
    if (place === undefined || holding === 'none' || this.isClosed) return this.remove(partition)
    const { setId, leaderEpoch, move } = place.partition
    const set = holding === 'member' ? this.partitions.get(setId!) : undefined
    assert(holding !== 'member' || set !== undefined, 'a partition is on another shard than its set')
    partition.relocate(set, leaderEpoch)
    partition.restrict(holding === 'incoming' ? holding : move?.phase === 'closing' ? 'closed' : 'open')
    this.moves.note(partition)
  }

  /** Call it before the partition is deleted here. */
  remove(partition: Partition): void {
    partition.restrict('closed')
    partition.set?.remove(partition)
    this.moves.forget(partition.identity.partitionId)
  }

  /** Returns false if the partition was deleted. */
  mayBeElsewhere(partitionId: number): boolean {
    return partitionId >= this.image.nextPartitionId || this.image.partitionById(partitionId) !== undefined
  }

  // ---- what sets ask

  handOver(): void {
    this.isHandingOver = true
  }

  get mayLead(): boolean {
    return !this.isHandingOver && !this.shard.gate.reserve.isReached
  }

  get mayStore(): boolean {
    return !this.shard.gate.reserve.isExhausted
  }

  // ---- turns

  get clockMs(): number {
    return this.options.replication.clockMs()
  }

  receive(message: PeerMessage): void {
    if (message.content.kind === 'pull' && this.coldPulls !== undefined)
      this.coldPulls.receive(message, message.content)
    else this.deliver(message)
  }

  private deliver(message: PeerMessage): void {
    if (this.isClosed) return
    if (message.content.kind === 'expired') this.tombstones.receive(message.setId, message.from, message.content)
    else if (message.setId === noSet) this.moves.receive(message)
    else this.byId.get(message.setId)?.receive(message)
  }

  /** Only sets can keep messages, because moves use theirs within the turn. */
  get keepsMessages(): boolean {
    return this.running.some((set) => set.keepsMessages)
  }

  brokerDown(brokerId: number): void {
    for (const set of this.running) set.brokerDown(brokerId)
  }

  brokerSilent(brokerId: number, silentMs: number): void {
    for (const set of this.running) set.brokerSilent(brokerId, silentMs)
  }

  /** Nothing here needs ticks. */
  get isQuiet(): boolean {
    return this.moves.isEmpty && this.running.every((set) => set.isQuiet)
  }

  get hasWork(): boolean {
    return !this.isClosed && (this.network.hasMessages || this.running.some((set) => set.hasWork))
  }

  get nextDeadlineMs(): number {
    let nextMs = this.isQuiet ? Number.POSITIVE_INFINITY : nextTickAfter(this.shard.commit.steadyMs)
    for (const set of this.running) nextMs = Math.min(nextMs, set.nextDeadlineMs)
    return this.coldPulls === undefined || this.isClosed ? nextMs : Math.min(nextMs, this.coldPulls.dueMs)
  }

  beforeWrite(nowMs: number): void {
    if (this.isClosed) return
    const { running } = this
    if (running.length > 1) running.push(running.shift()!)
    try {
      this.network.drain(this)
      this.coldPulls?.deliverRead(nowMs)
      for (const set of running) set.beforeWrite(nowMs)
      this.moves.beforeWrite(nowMs)
      this.coldPulls?.step(nowMs)
    } catch (error) {
      this.shard.takeOffline(error)
    }
    this.network.flush()
  }

  afterWrite(nowMs: number): void {
    if (this.isClosed) return
    for (const set of this.running) set.afterWrite(nowMs)
    this.moves.afterWrite(nowMs)
    this.network.flush()
  }

  /** Stops the sets from ticking and sending, so that other brokers take over. */
  close(code: number): void {
    this.isClosed = true
    for (const set of this.running.splice(0)) set.close(code)
    this.network.flush()
    this.network.links?.closeAll()
  }
}
