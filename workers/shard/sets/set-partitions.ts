/**
 * The partitions of one replica set on this shard: applies agreed entries to them, and says whether they take writes.
 * Runs on: shard worker. Touches: its partitions.
 */
import { errorTable } from '../../../native-free-core/errors/error-table.js'
import { entryBytes } from '../../../native-free-core/journal/entry-format.js'
import {
  changeHeaderBytes,
  partitionsOf,
  readChanges,
  referenceTo,
} from '../../../native-free-core/replica-set/entry-body.js'
import type { Leadership, SetLimits } from '../../../native-free-core/replica-set/leadership.js'
import type { PartitionBounds, PullAnswer, PullRequest } from '../../../native-free-core/replica-set/peer-message.js'
import type { ReplicatedPartitions } from '../../../native-free-core/replica-set/replica-set.js'
import type { PlacedEntry } from '../../../native-free-core/replica-set/set-log.js'
import { setRecordHeaderBytes } from '../../../native-free-core/replica-set/set-record.js'
import type { Journal } from '../../shared/journal.js'
import { IncomingBatch } from '../incoming-batch.js'
import type { OpenCommit } from '../open-commit.js'
import { noRoom, type Partition, type PartitionSet } from '../partition.js'
import type { Settler } from '../settler.js'
import { MissingChanges } from './missing-changes.js'

/** What sets use of their shard. */
export interface SetHost {
  readonly journal: Journal
  readonly commit: OpenCommit
  readonly settler: Settler
  takeOffline(error: unknown): void
}

/** How far the shard has followed the metadata. Opening and deleting many partitions takes several turns. */
export interface ImageProgress {
  /** The newest image that it has begun to follow. */
  begunVersion: number
  /** The newest that it has followed wholly. */
  version: number
  /** Of that image: a partition with a lower id is either open or deleted. */
  nextPartitionId: number
}

const roomCodes = { now: 0, soon: noRoom, stalled: errorTable.NOT_ENOUGH_REPLICAS.code }
/** A pulled body may hold the largest batch and a log start. */
const overheadBytes = setRecordHeaderBytes + 2 * changeHeaderBytes + 8

export class SetPartitions implements ReplicatedPartitions, PartitionSet {
  leadership: Leadership | undefined
  private readonly shard: SetHost
  private readonly image: Readonly<ImageProgress>
  private readonly limits: SetLimits
  private readonly partitions = new Map<number, Partition>()
  private readonly batch = new IncomingBatch()

  constructor(shard: SetHost, image: ImageProgress, limits: SetLimits) {
    this.shard = shard
    this.image = image
    this.limits = limits
  }

  opened(partition: Partition): void {
    this.partitions.set(partition.identity.partitionId, partition)
    if (this.leadership !== undefined) partition.lead(this.leadership.term)
  }

  deleted(partitionId: number): void {
    this.partitions.delete(partitionId)
  }

  // ---- leading

  refusalOf(payloadBytes: number): number {
    if (entryBytes(overheadBytes + payloadBytes) > this.limits.entryBytes) return errorTable.MESSAGE_TOO_LARGE.code
    if (this.leadership === undefined) return errorTable.NOT_LEADER_OR_FOLLOWER.code
    return roomCodes[this.leadership.roomFor(payloadBytes, this.shard.commit.steadyMs)]
  }

  lead(leadership: Leadership): void {
    this.leadership = leadership
    for (const partition of this.partitions.values()) partition.lead(leadership.term)
  }

  takeBack(): void {
    this.leadership = undefined
    for (const partition of this.partitions.values()) partition.unlead()
  }

  // ---- applying

  canApply(body: Uint8Array): boolean {
    return partitionsOf(body).every((id) => id < this.image.nextPartitionId || this.partitions.has(id))
  }

  /** Changes of deleted partitions are left out. */
  apply({ body, position }: PlacedEntry): void {
    const { journal, settler } = this.shard
    const grown = new Set<Partition>()
    readChanges(body, {
      append: (partitionId, { length }, at) => {
        const partition = this.partitions.get(partitionId)
        if (partition === undefined) return
        this.batch.set(journal.bytes, journal.view, journal.indexOf(position + at), length)
        partition.applyBatch(this.batch, position + at)
        grown.add(partition)
      },
      logStart: (partitionId, offset) => {
        const partition = this.partitions.get(partitionId)
        if (partition?.applyLogStart(offset) === true) settler.trim(partition)
      },
    })
    // Only now: a log start at the body's end may hide batches before it.
    for (const partition of grown) partition.reads.serve()
  }

  // ---- catching up

  pullRequest(): PullRequest {
    const bounds = Array.from(this.partitions, ([partitionId, { logStartOffset, highWatermark }]) => ({
      partitionId,
      logStartOffset,
      highWatermark,
    }))
    return { kind: 'pull', imageVersion: this.image.version, bounds }
  }

  isAt({ partitionId, logStartOffset, highWatermark }: PartitionBounds): boolean {
    const partition = this.partitions.get(partitionId)
    return partition?.logStartOffset === logStartOffset && partition.highWatermark === highWatermark
  }

  answerPull({ bounds, imageVersion }: PullRequest, appliedIndex: number): PullAnswer {
    const missing = new MissingChanges(this.limits.bodyBytes)
    const hasAll = bounds.every((theirs) => {
      const partition = this.partitions.get(theirs.partitionId)
      return partition === undefined || missing.add(partition, theirs)
    })
    const body = missing.body.take()
    // With an older image they may not have asked for a new partition, or still serve one that is deleted here.
    const isComplete = hasAll && imageVersion >= this.image.begunVersion
    return { kind: 'pulled', bounds, body, reference: referenceTo(body), completeIndex: isComplete ? appliedIndex : 0 }
  }
}
