/**
 * One partition on its shard: appends batches and tracks where they are. Its Replica tracks how far they are safe. Only
 * the partition writes its fields and its replica; other code calls its methods.
 * Runs on: shard worker. Touches: its segmented log, and the open commit of its shard.
 *
 *   log start      settled end                high watermark          log end
 *      |  segments      |  journal, on disk        |  journal, open commit  |
 *
 * In a replica set, everything past the high watermark is in the set's log. The partition learns a batch's position
 * only once it is agreed, so it can't serve or settle a batch that may disappear.
 */
import { copyBytes } from '#core/base/bytes/copy-bytes.js'
import { assert } from '#core/base/errors/assert.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { writeUint64LE } from '#core/base/bytes/int64.js'
import { type Uuid, uuidToBytes } from '#core/base/bytes/uuid.js'
import type { TopicConfig } from '#core/base/config/topic-config.js'
import { EntryType } from '#core/storage/journal/entry-format.js'
import { refusalCode } from '#core/storage/log/batch-refusal.js'
import { isCopied } from '#core/storage/log/copied-batch.js'
import type { KeyRules } from '#core/storage/log/key-rules.js'
import type { ProducerState, ProducerVerdict } from '#core/storage/log/producer-state.js'
import { guardMark } from '#core/storage/log/guarded-batch.js'
import {
  assignBatch,
  BatchAttribute,
  batchBaseOffset,
  BatchLayout,
  batchMaxTimestamp,
  checkProducedBatch,
  correctMaxTimestamp,
  isSequenceMark,
  validateBatch,
} from '#core/storage/log/record-batch.js'
import type { Journal } from '../shared/journal.js'
import type { PartitionFigures } from '#core/threads/mailbox/partition-board.js'
import type { SegmentedLog } from '../shared/segmented-log/segmented-log.js'
import { type Completion, refusalOnceAgreed } from '#core/storage/replica/completions.js'
import { Replica } from '#core/storage/replica/replica.js'
import { anonymousGaps } from '#core/cluster/replica-set/gap-batches.js'
import type { Leadership } from '#core/cluster/replica-set/leadership.js'
import { encodeMarker, type Marker, markerBytes } from '#core/storage/transactions/marker.js'
import { admitBatch } from './batch-admission.js'
import type { BoardUpdater } from './board-updater.js'
import { ExtentIndex } from './extent-index.js'
import { noteGuarded, passesGuard } from './append-guard.js'
import { IncomingBatch } from './incoming-batch.js'
import type { OpenCommit } from './open-commit.js'
import { PartitionReads, type ShardReads } from './partition-reads.js'
import { refusalOfTransaction } from './transactions.js'
import type { WriteGate } from './write-gate.js'

/** Where a batch comes from. */
export const Origin = {
  /** A producer: its batch is validated and its sequence checked; the partition assigns the offsets. */
  client: 0,
  /** A coordinator of this broker: its batch is trusted, and the partition assigns the offsets. */
  coordinator: 1,
  /** The partition's leader: its batch is trusted, and has the offsets that the leader assigned. */
  replication: 2,
} as const
export type Origin = (typeof Origin)[keyof typeof Origin]

/** Returned in place of an error code when the journal has no space yet. Nothing was done, so retry in a later turn. */
export const noJournalSpace = -0x4000_0000

export interface PartitionIdentity {
  readonly partitionId: number
  readonly topicId: Uuid
  readonly topicName: string
  readonly partition: number
  readonly leaderEpoch: number
  /** The topic is the broker's own. */
  readonly isInternal?: boolean
}

/** The parts of its shard that a partition uses. */
export interface PartitionHost extends ShardReads {
  readonly commit: OpenCommit
  readonly gate: WriteGate
  readonly board: BoardUpdater
}

/** The parts of its replica set that a replicated partition uses. */
export interface PartitionSet {
  /** Set while this broker leads the set. */
  readonly leadership: Leadership | undefined
  /** 0 if the set takes a change of this size now; otherwise an error code, or `noJournalSpace`. */
  refusalOf(payloadBytes: number): number
  /** Everything that the set's leaders accepted under older placement versions is applied here. */
  readonly appliedPlacement: number
  /** Ensures that no replica applies the next entry before it knows every topic that this broker knows. */
  announceTopics(): void
  /** Ensures that no replica applies the next entry before it has all the metadata that this broker has. */
  announceImage(): void
  add(partition: Partition): void
  remove(partition: Partition): void
}

/**
 * A `closed` partition is about to move, and is read-only. An `incoming` one is about to arrive, and clients can't see
 * it.
 */
type Access = 'open' | 'closed' | 'incoming'

const ownBatch = new IncomingBatch()
const notLeader = errorTable.NOT_LEADER_OR_FOLLOWER.code
const tooManyProducers = errorTable.TOO_MANY_PRODUCERS.code
/** What a write gets unless the topic is open, or the archive is copying into it. */
const closedCodes = {
  open: 0,
  restoring: errorTable.TOPIC_RESTORING.code,
  standby: errorTable.NOT_PRIMARY.code,
  fenced: errorTable.NOT_PRIMARY.code,
  deleting: errorTable.UNKNOWN_TOPIC_ID.code,
} as const
/** Much longer than a front end relies on a coordinator's confirmation. */
const lateBatchMs = 60_000

export interface PartitionParts {
  readonly identity: PartitionIdentity
  readonly config: TopicConfig
  readonly keyRules: KeyRules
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
  /** Undefined if this is the only copy. */
  set: PartitionSet | undefined
  private access: Access = 'open'
  /** In a set, its leader epoch is this plus the term. */
  private epochBase: number
  readonly reads: PartitionReads
  private readonly shard: PartitionHost
  config: TopicConfig
  keyRules: KeyRules
  /** Where its batches go: the shard's journal, or the shard's memory-only ring. */
  ring: Journal
  /** True while the ring is being changed. Nothing is appended until the old ring's batches are settled and synced. */
  isSwitching = false
  /** True if the open commit changes this partition. */
  isInCommit = false
  /** Bytes appended since the partition was opened. */
  appendedBytes = 0
  /** How many of them JournalBypass has counted. */
  talliedBytes = 0
  /** False once it has got a batch of a transaction or of a coordinator. Those always go through the journal. */
  hasOnlyPlainBatches = true
  private closedToTransactionsUntilMs = 0
  private nextProducerSearchMs = Number.NEGATIVE_INFINITY

  constructor({ identity, config, keyRules, log, producers, ring }: PartitionParts, shard: PartitionHost) {
    this.shard = shard
    this.epochBase = identity.leaderEpoch
    this.ring = ring
    this.identity = identity
    this.config = config
    this.keyRules = keyRules
    this.log = log
    const { logStartOffset, endOffset } = log
    this.replica = new Replica({ logStartOffset, endOffset, leaderEpoch: identity.leaderEpoch, producers })
    this.reads = new PartitionReads(this, shard)
    uuidToBytes(identity.topicId, this.topicIdBytes)
  }

  get logStartOffset(): number {
    return this.replica.logStartOffset
  }

  /** Where the log begins for clients: below `logStartOffset` if the archive serves the older records. */
  get visibleStart(): number {
    return this.replica.visibleStart
  }

  /** 0 if clients and the machine of its streams may write. */
  get closedCode(): number {
    return closedCodes[this.config.access]
  }

  get nextLogStartOffset(): number {
    return this.replica.nextLogStartOffset
  }

  /** The offset after the last record that may be read: everything below is agreed. */
  get highWatermark(): number {
    return this.replica.highWatermark
  }

  /** Where the oldest open transaction begins, or the high watermark. */
  get lastStableOffset(): number {
    return this.replica.lastStableOffset
  }

  get logEndOffset(): number {
    return this.replica.logEndOffset
  }

  /** Includes the unsettled batches, so it runs ahead of the log's own producer state. */
  get producers(): ProducerState {
    return this.replica.producers
  }

  // ---- appending

  /**
   * Puts a batch into the open commit; call it within the shard turn that writes the commit. Returns 0 and calls the
   * completion once the batch is safe, or returns an error code (see `batch.refusalDetail`) or `noJournalSpace`. For a
   * duplicate that is already safe, the completion is called synchronously.
   */
  append(batch: IncomingBatch, origin: Origin, completion: Completion | undefined, requestId: number): number {
    batch.refusalDetail = -1
    const refusal = (origin === Origin.client && this.skipToStart()) || this.refusalOfChange(batch.lengthBytes, origin)
    if (refusal !== 0) return refusal
    if (origin === Origin.client) {
      const problem = this.refusalOfBatch(batch)
      if (problem !== 0 && !this.isStoredAlready(batch)) return problem
      const known = this.verdictOn(batch)
      if (known.kind === 'error') {
        batch.refusalDetail = known.expected
        return this.refuseSequence(errorTable[known.error].code, known.expected, completion, requestId)
      }
      if (known.kind === 'duplicate') {
        this.repeat(
          batch.producerId,
          known.baseOffset,
          known.lastOffset,
          this.withTime(completion?.asDuplicate?.() ?? completion, known.timestamp),
          requestId,
        )
        return 0
      }
      const misfit = batch.producerId < 0 ? 0 : refusalOfTransaction(this.replica, batch)
      if (misfit !== 0) return misfit
      if (batch.sequenceMark === guardMark && !passesGuard(this, batch)) return errorTable.KEY_CHANGED.code
    } else batch.readHeader()
    const baseOffset = this.logEndOffset
    const leadership = this.set?.leadership
    if (leadership !== undefined) this.propose(batch, origin, leadership)
    else if (!this.place(batch, origin)) return noJournalSpace
    this.replica.append(batch)
    this.noteAppended(batch, origin)
    this.noteGap(batch, baseOffset)
    if (origin === Origin.client && batch.sequenceMark === guardMark) noteGuarded(this)
    const answer = this.withTime(completion, batch.maxTimestamp)
    if (answer !== undefined) this.awaitAgreement(answer, requestId, baseOffset)
    return 0
  }

  /**
   * A tiered log that has lost records can end below the start that the metadata has. Records at those offsets would
   * count as deleted, so empty batches take them. Returns the same as `append`.
   */
  skipToStart(): number {
    if (this.logEndOffset >= this.replica.archiveStart) return 0
    // A copy gets its offsets from its source.
    if (this.config.takesCopies || this.config.access !== 'open') return 0
    for (const gap of anonymousGaps(this.logEndOffset, this.replica.archiveStart)) {
      const code = this.appendOwn(gap, undefined, 0)
      if (code !== 0) return code
    }
    return 0
  }

  private appendOwn(bytes: Uint8Array, completion: Completion | undefined, requestId: number): number {
    const batch = ownBatch.set(bytes, new DataView(bytes.buffer), 0, bytes.length)
    return this.append(batch, Origin.coordinator, completion, requestId)
  }

  /** A placeholder for a deleted batch has the timestamp 0. */
  private withTime(completion: Completion | undefined, timestamp: number): Completion | undefined {
    return this.config.hasAppendTimes && timestamp > 0
      ? (completion?.withAppendTime?.(timestamp) ?? completion)
      : completion
  }

  /** Appends the marker unless the partition already has it or a later one. Returns the same as `append`. */
  endTransaction(marker: Marker, completion: Completion, requestId: number): number {
    const refusal = this.refusalOfChange(markerBytes, Origin.coordinator)
    if (refusal !== 0) return refusal
    if (!this.needsMarker(marker)) {
      this.awaitAgreement(completion, requestId, -1)
      return 0
    }
    const code = this.appendOwn(encodeMarker(marker, this.shard.commit.nowMs), completion, requestId)
    if (code === 0) this.shard.metrics.marked(marker.isCommit)
    return code
  }

  /** If its producer has no records here, a marker only serves to fence off late batches. */
  private needsMarker(marker: Marker): boolean {
    const { producerId } = marker
    const { gate, commit } = this.shard
    const producers = this.replica.newestStateOf(producerId)
    if (producers.isStale(marker)) return false
    // Every offset of a copy belongs to a record of its source, and a fenced log must end where its last point does.
    if (this.config.takesCopies || this.config.access === 'fenced') return producers.isInTransaction(producerId)
    if (producers.has(producerId)) return true
    if (gate.refusalOfProducer(this, producerId, 0, commit.steadyMs) !== tooManyProducers) return true
    // There is no space to remember this producer, so for a while no new producer may begin a transaction here.
    this.closedToTransactionsUntilMs = commit.steadyMs + lateBatchMs
    return false
  }

  private refusalOfChange(payloadBytes: number, origin: Origin): number {
    if (origin !== Origin.replication && this.servingEpoch < 0) return notLeader
    if (origin === Origin.client && !this.config.takesCopies) {
      if (this.config.access !== 'open') return this.closedCode
      if (this.config.kind === 'streams') return errorTable.INVALID_REQUEST.code
    }
    const { gate } = this.shard
    const refusal =
      origin === Origin.coordinator
        ? gate.refusalOfOwnEntry(this, payloadBytes)
        : gate.refusalOfEntry(this, payloadBytes)
    return refusal !== 0 || this.set === undefined ? refusal : this.set.refusalOf(payloadBytes)
  }

  /** Waits for everything that was accepted so far. In a set, that also proves that this broker still leads. */
  awaitAgreement(completion: Completion, requestId: number, offset: number): void {
    const waiting = this.set?.leadership ?? this.shard.commit.completions
    waiting.push(completion, requestId, this.replica, offset)
  }

  /** A retry can break the topic's rules by now, or be too old, although its first attempt is in the log. */
  private isStoredAlready(batch: IncomingBatch): boolean {
    const { bytes, view, at, lengthBytes } = batch
    if (this.config.takesCopies || isCopied(view, at, lengthBytes)) return false
    if (validateBatch(bytes, view, at, lengthBytes) !== 'ok' || checkProducedBatch(view, at) !== 'ok') return false
    batch.readHeader()
    return this.verdictOn(batch).kind === 'duplicate'
  }

  private verdictOn(batch: IncomingBatch): ProducerVerdict {
    const { producerId, producerEpoch, baseSequence, recordCount, sequenceMark } = batch
    if (!isSequenceMark(sequenceMark)) return this.replica.check(batch)
    const producers = this.replica.newestStateOf(producerId)
    return producers.check(producerId, producerEpoch, baseSequence, recordCount, sequenceMark)
  }

  private refusalOfBatch(batch: IncomingBatch): number {
    const { commit, gate } = this.shard
    const { bytes, view, at, lengthBytes } = batch
    if (this.config.access !== 'open' && !isCopied(view, at, lengthBytes)) return this.closedCode
    const nowMs = this.config.hasAppendTimes ? commit.clock.timeMs() : commit.nowMs
    const problem = admitBatch(bytes, view, at, lengthBytes, this.config, nowMs, batch, this.keyRules)
    if (problem !== 0) return problem
    if (this.config.takesCopies && batchBaseOffset(view, at) !== this.logEndOffset) return refusalCode('misplaced')
    const isClosed = batch.serial >= 0 && commit.steadyMs < this.closedToTransactionsUntilMs
    if (isClosed && !this.replica.newestStateOf(batch.producerId).has(batch.producerId)) return tooManyProducers
    const mayBeFirst = batch.mayHaveAnySequence || isSequenceMark(batch.sequenceMark)
    return gate.refusalOfProducer(this, batch.producerId, mayBeFirst ? 0 : batch.baseSequence, commit.steadyMs)
  }

  /**
   * A leader may have been replaced without knowing it, and then lacks the producer's latest batches. Its refusal would
   * make the producer restart with a new id and store records twice. So it confirms its leadership with a majority
   * first.
   */
  private refuseSequence(
    code: number,
    expected: number,
    completion: Completion | undefined,
    requestId: number,
  ): number {
    if (this.set === undefined || completion === undefined) return code
    this.shard.metrics.produceError()
    this.awaitAgreement(refusalOnceAgreed(completion, code, expected), requestId, -1)
    return 0
  }

  /** A duplicate is acknowledged once the original is safe. In a set, it also queues behind all waiting completions. */
  private repeat(
    producerId: number,
    baseOffset: number,
    lastOffset: number,
    completion: Completion | undefined,
    requestId: number,
  ): void {
    this.producers.markActive(producerId)
    this.shard.metrics.duplicate()
    if (completion === undefined) return
    if (this.set === undefined && this.isAgreed(lastOffset + 1)) completion.agreed(requestId, this.replica, baseOffset)
    else this.awaitAgreement(completion, requestId, baseOffset)
  }

  /** Returns false if the ring has no space. */
  private place(batch: IncomingBatch, origin: Origin): boolean {
    if (origin !== Origin.client || batch.isTransactional) {
      this.hasOnlyPlainBatches = false
      if (this.isBypassing && !this.isSwitching) this.shard.commit.bypass?.end(this)
    }
    if (this.isSwitching) return false
    const { ring, logEndOffset: baseOffset } = this
    const { lengthBytes, recordCount, maxTimestamp } = batch
    const position = this.shard.commit.place(ring, this, EntryType.append, lengthBytes)
    if (position < 0) return false
    const at = ring.indexOf(position)
    copyBytes(batch.bytes.subarray(batch.at, batch.at + lengthBytes), ring.bytes, at)
    this.stamp(ring.bytes, ring.view, at, maxTimestamp, origin)
    if (origin === Origin.client) {
      ring.knowCrc(at + BatchLayout.attributesAt, at + lengthBytes, ring.view.getInt32(at + BatchLayout.crcAt))
    }
    this.extents.push(baseOffset, recordCount, position, lengthBytes, maxTimestamp, ring.floorPosition)
    this.joinCommit()
    return true
  }

  private propose({ bytes, at, lengthBytes, maxTimestamp }: IncomingBatch, origin: Origin, { body }: Leadership): void {
    // Otherwise a successor would mistake the offsets of a topic that it doesn't know for those of a deleted one.
    if (origin === Origin.coordinator) this.set!.announceTopics()
    const copy = body.append(this.identity.partitionId, bytes.subarray(at, at + lengthBytes))
    this.stamp(copy, new DataView(copy.buffer, copy.byteOffset), 0, maxTimestamp, origin)
  }

  /** Writes the broker-assigned fields into the copy of a batch. */
  private stamp(bytes: Uint8Array, view: DataView, at: number, maxTimestamp: number, origin: Origin): void {
    const { logEndOffset, leaderEpoch } = this.replica
    if (origin === Origin.replication) {
      assert(batchBaseOffset(view, at) === logEndOffset, 'a batch of the leader does not follow the last one')
    } else assignBatch(view, at, logEndOffset, leaderEpoch)
    const hasAppendTime = origin === Origin.client && this.config.hasAppendTimes
    // As in Kafka, the records stay as they are: readers give each the batch's largest timestamp.
    if (hasAppendTime) bytes[at + BatchLayout.attributesAt + 1]! |= BatchAttribute.logAppendTime
    if (hasAppendTime || batchMaxTimestamp(view, at) !== maxTimestamp)
      correctMaxTimestamp(bytes, view, at, maxTimestamp)
  }

  private noteAppended({ recordCount, lengthBytes, enteredMs }: IncomingBatch, origin: Origin): void {
    const { metrics, gate } = this.shard
    this.appendedBytes += lengthBytes
    // The metrics count only what clients produce.
    const isOfClient = origin === Origin.client && this.identity.isInternal !== true
    if (isOfClient) metrics.appended(recordCount, lengthBytes)
    gate.reserve.appended(lengthBytes)
    if (enteredMs > 0) metrics.taken(enteredMs)
  }

  /** A standby is left out. It gets a gap for every transaction, and is copied again if it misses a tombstone. */
  private noteGap({ view, at, recordCount: offsetCount }: IncomingBatch, baseOffset: number): void {
    if (!this.config.isCompacted || this.config.access === 'standby') return
    if (view.getInt32(at + BatchLayout.recordCountAt) < offsetCount)
      this.log.compaction.noteGap(baseOffset + offsetCount)
  }

  private joinCommit(): void {
    if (this.isInCommit) return
    this.isInCommit = true
    this.shard.commit.add(this)
  }

  /**
   * Deletes the records below `beforeOffset`, or all readable records if it is -1. Returns the same as `append`. The
   * completion receives the log start offset.
   */
  deleteRecords(beforeOffset: number, completion: Completion, requestId: number): number {
    const refusal = this.closedCode || this.refusalOfChange(8, Origin.client)
    if (refusal !== 0) return refusal
    const offset = beforeOffset === -1 ? this.highWatermark : beforeOffset
    if (!(offset >= 0 && offset <= this.highWatermark)) {
      const { code } = errorTable.OFFSET_OUT_OF_RANGE
      if (this.set === undefined) return code
      this.awaitAgreement(refusalOnceAgreed(completion, code, this.highWatermark), requestId, -1)
      return 0
    }
    // A front end first moves the start of a tiered partition in the metadata. This shard has not seen that yet.
    if (this.config.isTiered && offset > this.replica.archiveStart) return notLeader
    return this.trim(offset, completion, requestId)
  }

  /** Like `deleteRecords`, without its checks. The archive worker calls it for the topics that it fills. */
  trim(offset: number, completion: Completion, requestId: number): number {
    const refusal = this.refusalOfChange(8, Origin.coordinator)
    if (refusal !== 0) return refusal
    const start = Math.min(offset, this.highWatermark)
    if (start > this.nextLogStartOffset && !this.moveLogStart(start)) return noJournalSpace
    this.awaitAgreement(completion, requestId, this.config.isTiered ? this.visibleStart : this.nextLogStartOffset)
    return 0
  }

  /** Returns false if there is no space, or another broker leads. */
  moveLogStart(offset: number): boolean {
    const { set } = this
    if (this.access !== 'open') return false
    if (set === undefined) return this.writeLogStart(offset)
    if (set.refusalOf(8) !== 0) return false
    // Otherwise a successor that doesn't know the archive's start would take the local one for it.
    if (this.config.isTiered) set.announceImage()
    set.leadership!.body.logStart(this.identity.partitionId, offset)
    this.replica.moveLogStart(offset)
    return true
  }

  /** For a partition outside any replica set. Returns false if there is no space. */
  writeLogStart(offset: number): boolean {
    const payload = new Uint8Array(8)
    writeUint64LE(new DataView(payload.buffer), 0, offset)
    if (!this.shard.commit.put(this, EntryType.logStart, payload)) return false
    this.replica.moveLogStart(offset)
    this.joinCommit()
    return true
  }

  /**
   * Call it once the open commit is on disk, which for a single copy is agreement. Returns true if the log start moved.
   */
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

  /** True if the records below `endOffset` can't be rolled back any more, so replies may reveal them. */
  isAgreed(endOffset: number): boolean {
    return endOffset <= this.highWatermark
  }

  // ---- in a cluster

  /** The leader epoch in which this broker accepts writes for the partition, or -1 if it accepts none. */
  get servingEpoch(): number {
    const isLed = this.set === undefined || this.set.leadership !== undefined
    return isLed && this.access === 'open' ? this.replica.leaderEpoch : -1
  }

  get isIncoming(): boolean {
    return this.access === 'incoming'
  }

  /** True if a power cut can't lose anything below the high watermark. */
  get isSynced(): boolean {
    return this.ring.isDurable && !this.isSwitching
  }

  /** True if its topic asks for synced writes, but they go straight to its segment. See JournalBypass. */
  get isBypassing(): boolean {
    return this.config.flush === 'commit' && !this.ring.isDurable
  }

  restrict(access: Access): void {
    this.access = access
  }

  relocate(set: PartitionSet | undefined, epochBase: number): void {
    if (set === this.set && epochBase === this.epochBase) return
    this.set?.remove(this)
    this.set = set
    this.epochBase = epochBase
    this.replica.restartEpochs(epochBase)
    set?.add(this)
  }

  lead(term: number): void {
    this.replica.lead(this.epochBase + term)
  }

  unlead(): void {
    this.replica.takeBack()
  }

  /**
   * Applies a batch that the set has agreed on, which is in the journal at `position`. Skips a batch that is already
   * here.
   */
  applyBatch(batch: IncomingBatch, position: number): void {
    batch.readHeader()
    const baseOffset = batchBaseOffset(batch.view, batch.at)
    if (baseOffset >= this.logEndOffset) this.noteAppended(batch, Origin.replication)
    if (!this.replica.agree(batch, baseOffset)) return
    this.noteGap(batch, baseOffset)
    const { recordCount, lengthBytes, maxTimestamp } = batch
    this.extents.push(baseOffset, recordCount, position, lengthBytes, maxTimestamp, this.ring.floorPosition)
    this.shard.board.note(this)
  }

  /** Applies a log start that the set has agreed on. Returns true if it moved. */
  applyLogStart(offset: number): boolean {
    this.shard.board.note(this)
    return this.replica.agreeLogStart(offset)
  }

  // ---- settling

  /**
   * Appends the ring's batches below `endPosition` to the segments, stopping after `maxBatches` or once it reaches
   * `budgetBytes`. Returns their size. `nowMs` is wall-clock time, by which segments age.
   */
  settle(endPosition: number, budgetBytes: number, maxBatches: number, nowMs = this.shard.commit.nowMs): number {
    const { extents, ring, log } = this
    const views: Uint8Array[] = []
    let bytes = 0
    let index = extents.settledCount
    while (index < extents.count && bytes < budgetBytes && views.length < maxBatches) {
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
    this.replica.settled(log.endOffset)
    this.boundLogProducers()
    extents.settledCount = index
    return bytes
  }

  /**
   * Records age only in a segment, so they may stay in the journal for only a small part of retention.ms. A batch that
   * isn't due yet would hide the age of those behind it.
   */
  hasAgedInJournal(nowMs: number): boolean {
    const { extents, config } = this
    if (this.isSettled || config.retentionMs < 0) return false
    const timestamp = extents.maxTimestampAt(extents.settledCount)
    return timestamp < 0 || nowMs - timestamp > config.retentionMs / 64 || (config.hasDelays && timestamp > nowMs)
  }

  get isSettled(): boolean {
    return this.extents.settledCount === this.extents.count
  }

  configure(config: TopicConfig, keyRules: KeyRules): void {
    this.config = config
    this.keyRules = keyRules
    this.log.configure(config)
  }

  /** Blocks appends until `finishSwitch`. */
  beginSwitch(): void {
    this.isSwitching = true
  }

  /** Continues in `ring`. Call it once all of the partition's records are in synced segments. */
  finishSwitch(ring: Journal): void {
    assert(this.isSettled, 'a partition leaves a ring that holds records of it')
    this.extents.clear()
    this.ring = ring
    this.isSwitching = false
  }

  /** The size of its records, both those in segments and those only in the journal. */
  get sizeBytes(): number {
    const { extents, log } = this
    const { settledCount, count } = extents
    return log.sizeBytes + (settledCount < count ? extents.bytesBetween(settledCount, count - 1) : 0)
  }

  /** Returns the figures that are shown to operators. */
  figures(): PartitionFigures {
    const { visibleStart: logStartOffset, highWatermark, sizeBytes, appendedBytes, log, extents } = this
    let oldestMs = log.oldestTimestamp
    // Until the first batch settles, the newest one stands in for the largest timestamp of the first segment.
    if (oldestMs < 0 && extents.settledCount < extents.count) oldestMs = extents.maxTimestampAt(extents.count - 1)
    // The shard doesn't know the times of records that are only in the archive.
    if (logStartOffset < this.logStartOffset) oldestMs = -1
    return { logStartOffset, highWatermark, sizeBytes, appendedBytes, oldestMs }
  }

  /** Returns true at most once per `intervalMs`, because a search for idle producers reads all of them. */
  maySearchProducers(nowMs: number, intervalMs: number): boolean {
    if (nowMs < this.nextProducerSearchMs) return false
    this.nextProducerSearchMs = nowMs + intervalMs
    return true
  }

  /** Expires producers that were idle for `expirationMs`. `nowMs` is monotonic time. */
  expireProducers(nowMs: number, expirationMs: number): void {
    this.producers.expire(nowMs, expirationMs)
    this.log.producers.deleteUnknownTo(this.producers)
  }

  /** Evicts all but the `most` producers whose last batches are the newest. */
  keepNewestProducers(most: number): void {
    this.producers.keepNewest(most)
    this.log.producers.deleteUnknownTo(this.producers)
  }

  /**
   * Call it after settling. The log's producer state only follows the partition's: it gets its batches later, from the
   * journal, some after their producer was evicted. Those producers are evicted again at the next check, or here before
   * they pile up.
   */
  private boundLogProducers(): void {
    const { log, producers } = this
    if (log.producers.producerCount > 2 * producers.producerCount + 16) log.producers.deleteUnknownTo(producers)
  }

  get name(): string {
    return `${this.identity.topicName}-${this.identity.partition}`
  }
}
