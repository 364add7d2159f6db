/**
 * The partitions of one replica set on this shard: applies agreed entries to them, and decides whether they accept
 * writes.
 * Runs on: shard worker. Touches: its partitions.
 */
import { errorTable } from '#core/base/errors/error-table.js'
import { entryBytes } from '#core/storage/journal/entry-format.js'
import { changeHeaderBytes, isBodyOf, readChanges } from '#core/cluster/replica-set/entry-body.js'
import type { Leadership } from '#core/cluster/replica-set/leadership.js'
import type { PartitionBounds, PullAnswer, PullRequest } from '#core/cluster/replica-set/peer-message.js'
import type { ReplicatedPartitions } from '#core/cluster/replica-set/replica-set.js'
import type { PlacedEntry } from '#core/cluster/replica-set/set-log.js'
import { setRecordHeaderBytes } from '#core/cluster/replica-set/set-record.js'
import { IncomingBatch } from '../incoming-batch.js'
import { noJournalSpace, type Partition, type PartitionSet } from '../partition.js'
import { boundsOf, isAt } from './pull-responder.js'
import type { SetContext } from './set-context.js'

const spaceCodes = { now: 0, soon: noJournalSpace, stalled: errorTable.NOT_ENOUGH_REPLICAS.code }
/** A pulled body may hold the largest batch and a log start. */
export const batchOverheadBytes = entryBytes(setRecordHeaderBytes + 2 * changeHeaderBytes + 8)

/** A request with this high watermark lacks no batch. */
const beyondAll = Number.MAX_SAFE_INTEGER
/** A smaller segment isn't worth the files of its successor. */
const sealBytes = 1 << 20

export class SetPartitions implements ReplicatedPartitions, PartitionSet {
  leadership: Leadership | undefined
  appliedPlacement = 0
  /** The image's `nextPartitionId` when this leadership last announced its topics. */
  private announcedPartitionId = -1
  /** The image's version when this leadership last announced all of it. */
  private announcedVersion = -1
  /** The sum of the open partitions' high watermarks. Heartbeats ask for it, so it is not added up each time. */
  private openRecords = 0
  private readonly setId: number
  private readonly context: SetContext
  private readonly partitions = new Map<number, Partition>()
  private readonly batch = new IncomingBatch()

  constructor(setId: number, context: SetContext) {
    this.setId = setId
    this.context = context
  }

  add(partition: Partition): void {
    this.partitions.set(partition.identity.partitionId, partition)
    this.openRecords += partition.highWatermark
    if (this.leadership !== undefined) partition.lead(this.leadership.term)
  }

  remove(partition: Partition): void {
    if (!this.partitions.delete(partition.identity.partitionId)) return
    this.openRecords -= partition.highWatermark
    if (this.leadership !== undefined) partition.unlead()
  }

  get records(): number {
    return this.openRecords + this.context.shard.unopened.recordsOf(this.setId)
  }

  // ---- leading

  refusalOf(payloadBytes: number): number {
    if (this.leadership === undefined) return errorTable.NOT_LEADER_OR_FOLLOWER.code
    return spaceCodes[this.leadership.capacityFor(payloadBytes, this.context.shard.commit.steadyMs)]
  }

  lead(leadership: Leadership): void {
    this.leadership = leadership
    this.announcedPartitionId = -1
    this.announcedVersion = -1
    for (const partition of this.partitions.values()) partition.lead(leadership.term)
    this.announcePlacement()
  }

  /**
   * Stops every copy from continuing with an older placement, so that no later leader writes to a partition that this
   * one has closed.
   */
  announcePlacement(): void {
    this.leadership?.body.placement(this.context.image.cluster!.placementVersion)
  }

  announceTopics(): void {
    const { nextPartitionId, version } = this.context.image
    if (nextPartitionId !== this.announcedPartitionId) this.leadership!.body.placement(version)
    this.announcedPartitionId = nextPartitionId
  }

  announceImage(): void {
    const { version } = this.context.image
    if (version !== this.announcedVersion) this.leadership?.body.placement(version)
    this.announcedVersion = version
  }

  takeBack(): void {
    this.leadership = undefined
    for (const partition of this.partitions.values()) partition.unlead()
  }

  // ---- applying

  canApply(body: Uint8Array): boolean {
    const { image, shard } = this.context
    let isKnown = true
    const check = (id: number): void => {
      if (this.partitions.has(id)) return
      if (shard.unopened.tryOpen(id) && this.partitions.has(id)) return
      isKnown &&= id < image.nextPartitionId && image.partitionById(id)?.partition.setId !== this.setId
    }
    const placement = (version: number): void => void (isKnown &&= version <= image.version)
    readChanges(body, { append: check, logStart: check, placement })
    return isKnown
  }

  /** Skips changes to partitions that were deleted or have moved. */
  apply({ body, position }: PlacedEntry): void {
    const { journal, settler } = this.context.shard
    const grown = new Set<Partition>()
    readChanges(body, {
      append: (partitionId, { length }, at) => {
        const partition = this.partitions.get(partitionId)
        if (partition === undefined) return
        this.batch.set(journal.bytes, journal.view, journal.indexOf(position + at), length)
        const { highWatermark } = partition
        partition.applyBatch(this.batch, position + at)
        this.openRecords += partition.highWatermark - highWatermark
        grown.add(partition)
      },
      logStart: (partitionId, offset) => {
        const partition = this.partitions.get(partitionId)
        if (partition?.applyLogStart(offset) === true) settler.trim(partition)
      },
      placement: (version) => void (this.appliedPlacement = version),
    })
    // Serve reads last, because a log start at the end of the body may hide batches before it.
    for (const partition of grown) partition.reads.serve()
  }

  // ---- catching up

  pullRequest(): PullRequest {
    const bounds = Array.from(this.partitions.values(), boundsOf)
    return { kind: 'pull', imageVersion: this.context.openedVersion, bounds }
  }

  logStartsRequest(): PullRequest {
    const request = this.pullRequest()
    return { ...request, bounds: request.bounds.map((bounds) => ({ ...bounds, highWatermark: beyondAll })) }
  }

  /** The starts are agreed, so this copy may delete below them before it has their entries, as with retention. */
  takeLogStarts({ bounds, body, reference }: PullAnswer): boolean {
    if (bounds[0]?.highWatermark !== beyondAll) return false
    const { shard } = this.context
    // A leader's starts move with its own entries.
    if (this.leadership !== undefined || shard.gate.failure !== undefined || !isBodyOf(reference, body)) return true
    const logStart = (partitionId: number, offset: number): void => {
      const partition = this.partitions.get(partitionId)
      partition?.applyLogStart(Math.min(offset, partition.highWatermark))
    }
    readChanges(body, { append: () => undefined, logStart })
    try {
      for (const partition of this.partitions.values()) this.trim(partition)
    } catch (error) {
      shard.takeOffline(error)
    }
    return true
  }

  /** No append will seal the active segment, so that is done here once all its records are deleted. */
  private trim(partition: Partition): void {
    const { settler, commit } = this.context.shard
    const { log, logStartOffset } = partition
    if (logStartOffset >= log.endOffset && log.endPosition >= sealBytes) {
      log.roll(commit.nowMs)
      settler.syncSoon(partition)
    }
    settler.trim(partition)
  }

  isAt(bounds: PartitionBounds): boolean {
    return isAt(this.partitions.get(bounds.partitionId), bounds)
  }

  answerPull({ bounds, imageVersion }: PullRequest, appliedIndex: number): PullAnswer | undefined {
    const { image, pullAnswers, shard } = this.context
    // A partition that isn't open, or failed to open, would look as if the requester lacked nothing of it.
    if (shard.unopened.size > 0 || shard.gate.failure !== undefined) return undefined
    // A requester with an older image may not have asked for a new partition, or may still serve one that is deleted
    // here.
    return pullAnswers.answer(bounds, (id) => this.partitions.get(id), imageVersion >= image.version ? appliedIndex : 0)
  }
}
