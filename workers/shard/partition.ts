/**
 * One partition on its shard: what is appended to it, and where its batches are. Its Replica knows how far they are
 * safe. The partition is the only writer of its fields and of its replica: others ask it.
 * Runs on: shard worker. Touches: its segmented log, and the open commit of its shard.
 *
 *   log start      settled end                high watermark          log end
 *      |  segments      |  journal, on disk        |  journal, open commit  |
 */
import { assert } from '../../native-free-core/errors/assert.js'
import { errorTable } from '../../native-free-core/errors/error-table.js'
import { writeUint64LE } from '../../native-free-core/bytes/int64.js'
import { type Uuid, uuidToBytes } from '../../native-free-core/bytes/uuid.js'
import type { TopicConfig } from '../../native-free-core/config/topic-config.js'
import { EntryType } from '../../native-free-core/journal/entry-format.js'
import type { ProducerState } from '../../native-free-core/log/producer-state.js'
import {
  assignBatch,
  batchBaseOffset,
  batchMaxTimestamp,
  correctMaxTimestamp,
} from '../../native-free-core/log/record-batch.js'
import type { Journal } from '../shared/journal.js'
import type { PartitionFigures } from '../../native-free-core/mailbox/partition-board.js'
import type { SegmentedLog } from '../shared/segmented-log/segmented-log.js'
import { Replica } from '../../native-free-core/replica/replica.js'
import { admitBatch } from './batch-admission.js'
import type { Completion } from '../../native-free-core/replica/completions.js'
import type { BoardKeeper } from './board-keeper.js'
import { ExtentIndex } from './extent-index.js'
import type { IncomingBatch } from './incoming-batch.js'
import type { OpenCommit } from './open-commit.js'
import { PartitionReads, type ShardReads } from './partition-reads.js'
import type { WriteGate } from './write-gate.js'

/** Where a batch comes from. */
export const Origin = {
  /** A producer: its batch is validated and its sequence checked; the partition assigns the offsets. */
  client: 0,
  /** A coordinator of this broker: its batch is believed; the partition assigns the offsets. */
  coordinator: 1,
  /** The partition's leader: its batch is believed, and has the offsets that the leader assigned. */
  replication: 2,
} as const
export type Origin = (typeof Origin)[keyof typeof Origin]

/** Instead of an error code: the journal has no room yet, and nothing was done. Try again in a later turn. */
export const noRoom = -0x4000_0000

export interface PartitionIdentity {
  readonly partitionId: number
  readonly topicId: Uuid
  readonly topicName: string
  readonly partition: number
  readonly leaderEpoch: number
  /** The topic is the broker's own. */
  readonly isInternal?: boolean
}

/** What a partition uses of its shard. */
export interface PartitionHost extends ShardReads {
  readonly commit: OpenCommit
  readonly gate: WriteGate
  readonly board: BoardKeeper
}

export interface PartitionParts {
  readonly identity: PartitionIdentity
  readonly config: TopicConfig
  readonly log: SegmentedLog
  readonly producers: ProducerState
  readonly ring: Journal
}

export class Partition {
  readonly identity: PartitionIdentity
  readonly topicIdBytes = new Uint8Array(16)
  readonly extents = new ExtentIndex()
  readonly log: SegmentedLog
  readonly replica: Replica
  readonly reads: PartitionReads
  private readonly shard: PartitionHost
  config: TopicConfig
  /** Where its batches go: the shard's journal, or its ring of memory alone. */
  ring: Journal
  /** The ring is about to change: nothing is appended until all that is in it is settled and synced. */
  isSwitching = false
  /** The open commit changes it. */
  private isInCommit = false
  /** Its figures on the board are about to be written. */
  isNoted = false
  /** Since it was opened. */
  private appendedBytes = 0
  private nextProducerSearchMs = Number.NEGATIVE_INFINITY

  constructor({ identity, config, log, producers, ring }: PartitionParts, shard: PartitionHost) {
    this.shard = shard
    this.ring = ring
    this.identity = identity
    this.config = config
    this.log = log
    const { logStartOffset, endOffset } = log
    this.replica = new Replica({ logStartOffset, endOffset, leaderEpoch: identity.leaderEpoch, producers })
    this.reads = new PartitionReads(this, shard)
    uuidToBytes(identity.topicId, this.topicIdBytes)
  }

  get logStartOffset(): number {
    return this.replica.logStartOffset
  }

  get nextLogStartOffset(): number {
    return this.replica.nextLogStartOffset
  }

  /** The offset after the last record that may be read: everything below is agreed. */
  get highWatermark(): number {
    return this.replica.highWatermark
  }

  get logEndOffset(): number {
    return this.replica.logEndOffset
  }

  /** Ahead of the log's own producer state by what is not settled yet. */
  get producers(): ProducerState {
    return this.replica.producers
  }

  // ---- appending

  /**
   * Puts a batch into the open commit: call it within the turn of the shard that writes it. Returns 0, and the
   * completion is called once the batch is safe; or an error code that goes with `batch.refusalDetail`; or `noRoom`.
   * The completion is called from within if the batch is a repeated one that is safe already.
   */
  append(batch: IncomingBatch, origin: Origin, completion: Completion | undefined, ticket: number): number {
    const { commit, gate } = this.shard
    batch.refusalDetail = -1
    const refusal =
      origin === Origin.coordinator
        ? gate.refusalOfOwnEntry(this, batch.lengthBytes)
        : gate.refusalOfEntry(this, batch.lengthBytes)
    if (refusal !== 0) return refusal
    if (origin === Origin.client) {
      const problem = this.refusalOfBatch(batch)
      if (problem !== 0) return problem
      const known = this.replica.check(batch)
      if (known.kind === 'error') {
        batch.refusalDetail = known.expected
        return errorTable[known.error].code
      }
      if (known.kind === 'duplicate') {
        this.repeat(batch.producerId, known.baseOffset, known.lastOffset, completion, ticket)
        return 0
      }
    } else batch.readHeader()
    const baseOffset = this.logEndOffset
    if (!this.place(batch, origin)) return noRoom
    if (completion !== undefined) commit.completions.push(completion, ticket, this.replica, baseOffset)
    return 0
  }

  private refusalOfBatch(batch: IncomingBatch): number {
    const { commit, gate } = this.shard
    const { bytes, view, at, lengthBytes } = batch
    const problem = admitBatch(bytes, view, at, lengthBytes, this.config, commit.nowMs, batch)
    if (problem !== 0) return problem
    return gate.refusalOfProducer(this, batch.producerId, batch.baseSequence, commit.steadyMs)
  }

  /** A repeated batch is acknowledged only when the original is safe. */
  private repeat(
    producerId: number,
    baseOffset: number,
    lastOffset: number,
    completion: Completion | undefined,
    ticket: number,
  ): void {
    this.producers.hear(producerId)
    this.shard.metrics.duplicate()
    if (completion === undefined) return
    if (this.isAgreed(lastOffset + 1)) completion.agreed(ticket, this.replica, baseOffset)
    else this.shard.commit.completions.push(completion, ticket, this.replica, baseOffset)
  }

  /** False when the ring has no room. */
  private place(batch: IncomingBatch, origin: Origin): boolean {
    if (this.isSwitching) return false
    const { ring, logEndOffset: baseOffset } = this
    const { lengthBytes, recordCount, maxTimestamp } = batch
    const position = this.shard.commit.place(ring, this, EntryType.append, lengthBytes)
    if (position < 0) return false
    const at = ring.indexOf(position)
    ring.bytes.set(batch.bytes.subarray(batch.at, batch.at + lengthBytes), at)
    if (origin === Origin.replication) {
      assert(batchBaseOffset(ring.view, at) === baseOffset, 'a batch of the leader does not follow the last one')
    } else assignBatch(ring.view, at, baseOffset, this.replica.leaderEpoch)
    if (batchMaxTimestamp(ring.view, at) !== maxTimestamp) {
      correctMaxTimestamp(ring.bytes, ring.view, at, maxTimestamp)
    }
    this.extents.push(baseOffset, recordCount, position, lengthBytes, maxTimestamp, ring.floorPosition)
    this.replica.append(batch)
    this.joinCommit()
    this.noteAppended(batch, origin)
    return true
  }

  private noteAppended({ recordCount, lengthBytes, enteredMs }: IncomingBatch, origin: Origin): void {
    const { metrics, gate } = this.shard
    this.appendedBytes += lengthBytes
    // Metrics tell what clients produce.
    const isOfClient = origin !== Origin.coordinator && this.identity.isInternal !== true
    if (isOfClient) metrics.appended(recordCount, lengthBytes)
    gate.reserve.appended(lengthBytes)
    if (enteredMs > 0) metrics.taken(enteredMs)
  }

  private joinCommit(): void {
    if (this.isInCommit) return
    this.isInCommit = true
    this.shard.commit.add(this)
  }

  /**
   * Deletes the records below `beforeOffset`; -1: all that may be read. Returns as `append` does; the completion gets
   * the log start.
   */
  deleteRecords(beforeOffset: number, completion: Completion, ticket: number): number {
    const { commit, gate } = this.shard
    const refusal = gate.refusalOfEntry(this, 8)
    if (refusal !== 0) return refusal
    const offset = beforeOffset === -1 ? this.highWatermark : beforeOffset
    if (!(offset >= 0 && offset <= this.highWatermark)) return errorTable.OFFSET_OUT_OF_RANGE.code
    if (offset > this.nextLogStartOffset && !this.moveLogStart(offset)) return noRoom
    commit.completions.push(completion, ticket, this.replica, this.nextLogStartOffset)
    return 0
  }

  /** False when the journal has no room. */
  moveLogStart(offset: number): boolean {
    const payload = new Uint8Array(8)
    writeUint64LE(new DataView(payload.buffer), 0, offset)
    if (!this.shard.commit.put(this, EntryType.logStart, payload)) return false
    this.replica.moveLogStart(offset)
    this.joinCommit()
    return true
  }

  /** The open commit is on disk; with one copy, that is agreement. True when the log start moved. */
  written(): boolean {
    this.isInCommit = false
    const hasStartMoved = this.replica.agreeWithItself()
    this.shard.board.note(this)
    return hasStartMoved
  }

  /** The open commit failed, and with it the shard. */
  takenBack(): void {
    this.isInCommit = false
  }

  /** Nothing takes back the records below `endOffset` any more: answers may tell of them. */
  isAgreed(endOffset: number): boolean {
    return endOffset <= this.highWatermark
  }

  // ---- settling

  /**
   * Appends batches that lie in the ring below `endPosition` to its segments: so many at most, and none after the one
   * that reaches `budgetBytes`. Returns their bytes. `nowMs` is of the wall clock, by which segments have an age.
   */
  settle(endPosition: number, budgetBytes: number, mostBatches: number, nowMs?: number): number {
    const { extents, ring, log } = this
    const views: Uint8Array[] = []
    let bytes = 0
    let index = extents.settledCount
    while (index < extents.count && bytes < budgetBytes && views.length < mostBatches) {
      const position = extents.positionAt(index)
      if (position >= endPosition) break
      const at = ring.indexOf(position)
      const length = extents.lengthAt(index)
      views.push(ring.bytes.subarray(at, at + length))
      bytes += length
      index++
    }
    if (views.length === 0) return 0
    log.append(views, nowMs)
    this.boundLogProducers()
    extents.settledCount = index
    return bytes
  }

  get isSettled(): boolean {
    return this.extents.settledCount === this.extents.count
  }

  configure(config: TopicConfig): void {
    this.config = config
    this.log.configure(config)
  }

  /** From now on nothing is appended, until `finishSwitch`. */
  beginSwitch(): void {
    this.isSwitching = true
  }

  /** All that it has is in synced segments: it goes on in `ring`. */
  finishSwitch(ring: Journal): void {
    assert(this.isSettled, 'a partition leaves a ring that holds records of it')
    this.extents.clear()
    this.ring = ring
    this.isSwitching = false
  }

  /** The bytes of its records, in segments and in the journal alone. */
  get sizeBytes(): number {
    const { extents, log } = this
    const { settledCount, count } = extents
    return log.sizeBytes + (settledCount < count ? extents.bytesBetween(settledCount, count - 1) : 0)
  }

  /** For people to look at. */
  figures(): PartitionFigures {
    const { logStartOffset, highWatermark, sizeBytes, appendedBytes, log } = this
    return { logStartOffset, highWatermark, sizeBytes, appendedBytes, oldestMs: log.oldestTimestamp }
  }

  /** True once in `intervalMs`: a search for silent producers reads all of them. */
  maySearchProducers(nowMs: number, intervalMs: number): boolean {
    if (nowMs < this.nextProducerSearchMs) return false
    this.nextProducerSearchMs = nowMs + intervalMs
    return true
  }

  /** Expires producers that were silent for `expirationMs`; `nowMs` is of a clock that never jumps. */
  expireProducers(nowMs: number, expirationMs: number): void {
    this.producers.expire(nowMs, expirationMs)
    this.log.producers.deleteUnknownTo(this.producers)
  }

  /** Forgets all but the `most` producers whose last batches are the newest. */
  keepNewestProducers(most: number): void {
    this.producers.keepNewest(most)
    this.log.producers.deleteUnknownTo(this.producers)
  }

  /**
   * After batches moved into segments. The log's copy follows the partition's and decides nothing: its batches come
   * later, out of the journal, some after their producer was forgotten. Those are forgotten again at the next look, or
   * before they are many.
   */
  private boundLogProducers(): void {
    const { log, producers } = this
    if (log.producers.producerCount > 2 * producers.producerCount + 16) log.producers.deleteUnknownTo(producers)
  }

  get name(): string {
    return `${this.identity.topicName}-${this.identity.partition}`
  }
}
