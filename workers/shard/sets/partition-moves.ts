/**
 * Partitions that move from or to this shard's broker. A broker that lacks one pulls its agreed records, and stores
 * them as it would for a partition with one copy.
 * Runs on: shard worker. Touches: partitions that move.
 *
 *   copying -> closing: the source takes no more writes -> every target has it all in synced segments -> the metadata
 *   names the new home. So no recovery ever has to join entries of the old home and of the new one.
 */
import { brokerOfCopy, type PartitionMove } from '#core/cluster/placement/cluster-image.js'
import type { MoveReport } from '#core/cluster/reports/shard-report.js'
import { readChanges } from '#core/cluster/replica-set/entry-body.js'
import { noSet, type PeerMessage, type PullAnswer, type PullRequest } from '#core/cluster/replica-set/peer-message.js'
import { RecordPuller } from '#core/cluster/replica-set/record-puller.js'
import { IncomingBatch } from '../incoming-batch.js'
import { Origin, type Partition } from '../partition.js'
import { boundsOf, isAt } from './pull-responder.js'
import type { SetContext } from './set-context.js'

interface Moving {
  readonly partition: Partition
  readonly move: PartitionMove
  /** Partitions of one slot, home and phase are pulled together. */
  readonly groupKey: string
  readonly sources: readonly number[]
  /** For an incoming partition, true once a source has confirmed that no more records can follow. */
  hasAll: boolean
  /** Once the journal's head reaches this position, all the partition's records are in synced segments. */
  settledAt: number | undefined
}

export class PartitionMoves {
  private readonly context: SetContext
  private readonly moving = new Map<number, Moving>()
  private readonly pullings = new Map<string, RecordPuller>()
  private readonly batch = new IncomingBatch()

  constructor(context: SetContext) {
    this.context = context
  }

  get isEmpty(): boolean {
    return this.moving.size === 0
  }

  /** Updates the partition's move from the current image. */
  note(partition: Partition): void {
    const { image } = this.context
    const { partitionId } = partition.identity
    const { move, setId, leader } = image.partitionById(partitionId)!.partition
    if (move === undefined) return this.forget(partitionId)
    if (this.moving.get(partitionId)?.move.version === move.version) return
    const sources =
      setId === undefined ? [leader] : image.cluster!.sets[setId]!.members.map(({ raftId }) => brokerOfCopy(raftId))
    const groupKey = `${this.slotOf(partition)}/${sources}/${move.phase}`
    this.moving.set(partitionId, { partition, move, groupKey, sources, hasAll: false, settledAt: undefined })
    // What is settled while the partition is copied needn't be while its producers wait.
    const { settler, journal } = this.context.shard
    settler.settleUpTo(journal.committedPosition)
  }

  forget(partitionId: number): void {
    this.moving.delete(partitionId)
    if (this.moving.size === 0) this.pullings.clear()
  }

  private slotOf({ identity }: Partition): number {
    return identity.partitionId % this.context.image.cluster!.slotCount
  }

  receive(message: PeerMessage): void {
    const { content, from, to } = message
    if (content.kind === 'pulled') {
      const first = this.moving.get(content.bounds[0]?.partitionId ?? -1)
      if (first !== undefined) this.pullings.get(first.groupKey)?.receive(content)
    } else if (content.kind === 'pull') {
      const answer = this.answer(content)
      if (answer !== undefined) this.context.network.send({ ...message, from: to, to: from, content: answer })
    }
  }

  // ---- as a source

  private answer({ bounds }: PullRequest): PullAnswer | undefined {
    const { context } = this
    const served = (partitionId: number): Moving | undefined => {
      const one = this.moving.get(partitionId)
      return one?.partition.isSynced === true && !one.partition.isIncoming ? one : undefined
    }
    const areFinal = bounds.map(({ partitionId }) => served(partitionId)).every((one) => one && this.hasAll(one))
    const finalVersion = areFinal ? context.image.cluster!.placementVersion : 0
    return context.pullAnswers.answer(bounds, (id) => served(id)?.partition, finalVersion)
  }

  /** True if no record can follow those that are here. */
  private hasAll({ partition, move, hasAll }: Moving): boolean {
    if (move.phase !== 'closing' || !partition.isSynced) return false
    if (partition.set !== undefined) return partition.set.appliedPlacement >= move.version
    return !partition.isInCommit && (hasAll || !partition.isIncoming)
  }

  // ---- as a target

  beforeWrite(nowMs: number): void {
    for (const pulling of this.pullings.values()) {
      const isCurrent = pulling.answerIf((bounds) => {
        const partition = this.moving.get(bounds.partitionId)?.partition
        return partition?.isIncoming === true && !partition.isInCommit && isAt(partition, bounds)
      })
      if (isCurrent !== undefined) this.store(pulling.taken(nowMs), nowMs)
    }
  }

  /** Whatever doesn't fit is pulled again. */
  private store({ body, bounds, completeIndex }: PullAnswer, nowMs: number): void {
    const view = new DataView(body.buffer, body.byteOffset, body.length)
    const asked = new Map(bounds.map(({ partitionId }) => [partitionId, this.moving.get(partitionId)!]))
    let isStored = true
    readChanges(body, {
      append: (partitionId, { length }, at) => {
        const batch = this.batch.set(body, view, at, length)
        isStored &&= asked.get(partitionId)?.partition.append(batch, Origin.replication, undefined, 0) === 0
      },
      logStart: (partitionId, offset) => {
        isStored &&= asked.get(partitionId)?.partition.writeLogStart(offset) === true
      },
    })
    this.context.budget.pulled(body.length, nowMs)
    for (const one of asked.values()) one.hasAll ||= isStored && completeIndex >= one.move.version
  }

  afterWrite(nowMs: number): void {
    if (this.moving.size === 0) return
    const { journal, settler } = this.context.shard
    const asked = new Set<string>()
    for (const one of this.moving.values()) {
      if (this.hasAll(one)) settler.hurryUpTo((one.settledAt ??= journal.committedPosition))
      else if (one.partition.isIncoming && !asked.has(one.groupKey)) {
        asked.add(one.groupKey)
        this.askForMore(one, nowMs)
      }
    }
  }

  private askForMore({ groupKey, sources, move, partition }: Moving, nowMs: number): void {
    const { budget, image, network, holder, shard } = this.context
    // A closing partition isn't throttled, because producers are waiting for it.
    if (shard.gate.reserve.isReached || (move.phase === 'copying' && !budget.mayPull(nowMs))) return
    if (!this.pullings.has(groupKey)) this.pullings.set(groupKey, new RecordPuller())
    const to = this.pullings.get(groupKey)!.takeRequest(sources, nowMs)
    if (to === undefined) return
    const group = [...this.moving.values()].filter((one) => one.groupKey === groupKey && one.partition.isIncoming)
    const content = {
      kind: 'pull',
      imageVersion: image.version,
      bounds: group.map((one) => boundsOf(one.partition)),
    } as const
    network.send({ slot: this.slotOf(partition), setId: noSet, from: holder.brokerId, to, content })
  }

  private isSettled({ settledAt }: Moving): boolean {
    return settledAt !== undefined && this.context.shard.journal.headPosition >= settledAt
  }

  /** Changes when a report is worth sending at once. */
  get readyCount(): number {
    let count = 0
    for (const one of this.moving.values()) count += Number(one.settledAt !== undefined) + Number(this.isSettled(one))
    return count
  }

  report(): MoveReport[] {
    const { image, holder } = this.context
    const reports: MoveReport[] = []
    for (const [partitionId, one] of this.moving) {
      const { highWatermark: endOffset, replica, set, isIncoming } = one.partition
      const { version, to } = one.move
      const common = { partitionId, version, endOffset, leaderEpoch: replica.leaderEpoch }
      const isSource = set === undefined ? !isIncoming : set.leadership !== undefined
      const targets =
        'setId' in to ? image.cluster!.sets[to.setId]!.members.map(({ raftId }) => brokerOfCopy(raftId)) : [to.brokerId]
      if (isSource) reports.push({ ...common, side: 'source', isFinal: this.hasAll(one) })
      if (targets.includes(holder.brokerId)) reports.push({ ...common, side: 'target', isFinal: this.isSettled(one) })
    }
    return reports
  }
}
