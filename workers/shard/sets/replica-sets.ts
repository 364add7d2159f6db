/**
 * All replica sets of a shard. They share its journal, so one synced write covers them and its other partitions.
 * Runs on: shard worker. Touches: the open commit, the raft module. A broker on its own has none of this.
 */
import { assert } from '../../../native-free-core/errors/assert.js'
import { StreamBusError } from '../../../native-free-core/errors/streambus-error.js'
import type { MetadataImage } from '../../../native-free-core/metadata/metadata-image.js'
import type { RaftInstance } from '../../../native-free-core/metadata/raft/raft-instance.js'
import type { PeerContent, PeerMessage } from '../../../native-free-core/replica-set/peer-message.js'
import { nextTickAfter, ReplicaSet } from '../../../native-free-core/replica-set/replica-set.js'
import { SetLog } from '../../../native-free-core/replica-set/set-log.js'
import { firstPoint, type SetPoint } from '../../../native-free-core/replica-set/set-point.js'
import { type ImageProgress, type SetHost, SetPartitions } from './set-partitions.js'

export interface SetPlan {
  /** The set runs on shard `setId % shardCount`, and so must its partitions. */
  readonly setId: number
  /** Of this broker's copy. */
  readonly raftId: number
  /** Raft ids of all copies. */
  readonly members: readonly number[]
}

/** What a broker needs to hold copies of sets. */
export interface Replication {
  readonly raft: RaftInstance
  readonly sets: readonly SetPlan[]
  /** Of all shards of all brokers: every copy must be able to store every entry. */
  readonly smallestJournalBytes: number
  /** Undefined: the partition has one copy. */
  setOf(partitionId: number): number | undefined
  /** Copies the message before it returns. False: it was dropped. */
  send(message: PeerMessage): boolean
}

/** A copy that ran without its set, or under another id, would break the promises that it gave to the others. */
export function refuseUnplannedSets(points: readonly SetPoint[], plans: readonly SetPlan[]): void {
  for (const { setId, raftId } of points) {
    if (plans.some((plan) => plan.setId === setId && plan.raftId === raftId)) continue
    const what = `the data folder holds copy ${raftId} of replica set ${setId}, which this broker doesn't run`
    throw new StreamBusError('DATA_FORMAT_TOO_NEW', `${what}; start the release and the broker that wrote it`)
  }
}

export class ReplicaSets {
  readonly byId = new Map<number, ReplicaSet>()
  private readonly partitions = new Map<number, SetPartitions>()
  private readonly image: ImageProgress = { begunVersion: 0, version: 0, nextPartitionId: 0 }
  private readonly shard: SetHost
  private readonly replication: Replication
  /** In the order in which they get room in the journal; empty once they are closed. */
  private readonly running: ReplicaSet[]

  /** `replication` names the sets of this shard only. */
  constructor(shard: SetHost, replication: Replication, points: readonly SetPoint[]) {
    this.shard = shard
    this.replication = replication
    const { journal, commit, settler } = shard
    const { raft, sets, smallestJournalBytes } = replication
    assert(journal.capacityBytes >= smallestJournalBytes, 'a journal is smaller than other brokers think')
    const entryBytes = smallestJournalBytes / 4
    const unagreedBytes = Math.min(4 << 20, entryBytes / sets.length)
    const limits = { entryBytes, unagreedBytes, bodyBytes: unagreedBytes / 4 }
    for (const { setId, raftId, members } of sets) {
      const point = points.find((one) => one.setId === setId) ?? firstPoint(setId, raftId)
      const log = new SetLog(point, journal, (payloadBytes) => commit.placeSetRecord(payloadBytes))
      const partitions = new SetPartitions(shard, this.image, limits)
      const send = (to: number, content: PeerContent) => replication.send({ setId, from: raftId, to, content })
      settler.adoptSet(log)
      this.partitions.set(setId, partitions)
      this.byId.set(setId, new ReplicaSet({ raft, point, members, send, log, partitions, limits }))
    }
    this.running = [...this.byId.values()]
  }

  /** Undefined: the partition has one copy. */
  setOf(partitionId: number): SetPartitions | undefined {
    const setId = this.replication.setOf(partitionId)
    if (setId === undefined) return undefined
    const partitions = this.partitions.get(setId)
    assert(partitions !== undefined, 'a partition is on another shard than its set')
    return partitions
  }

  beginImage({ version }: MetadataImage): void {
    this.image.begunVersion = version
  }

  /** Every partition of the image is open, and no other. */
  endImage({ version, nextPartitionId }: MetadataImage): void {
    Object.assign(this.image, { begunVersion: version, version, nextPartitionId })
  }

  /** The set keeps the message's bytes. */
  receive(message: PeerMessage): void {
    this.byId.get(message.setId)?.receive(message)
  }

  get hasWork(): boolean {
    return this.running.some((set) => set.hasWork)
  }

  get nextDeadlineMs(): number {
    return this.running.length > 0 ? nextTickAfter(this.shard.commit.steadyMs) : Number.POSITIVE_INFINITY
  }

  beforeWrite(nowMs: number): void {
    const { running } = this
    if (running.length > 1) running.push(running.shift()!)
    try {
      for (const set of running) set.beforeWrite(nowMs)
    } catch (error) {
      this.shard.takeOffline(error)
    }
  }

  afterWrite(nowMs: number): void {
    for (const set of this.running) set.afterWrite(nowMs)
  }

  /** They neither tick nor send from now on, so other brokers take over. */
  close(code: number): void {
    for (const set of this.running.splice(0)) set.close(code)
  }
}
