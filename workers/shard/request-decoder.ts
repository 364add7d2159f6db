/**
 * Turns one front end's request frames into calls of partitions, and answers on its port.
 * Runs on: shard worker. Touches: partitions, coordinators, the reply port. Nothing is allocated per request.
 */
import { assert } from '#core/base/errors/assert.js'
import { findBadRecords } from '#core/storage/log/bad-records.js'
import { RecordBatchView } from '#core/storage/log/record-batch.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import {
  anySequenceAcks,
  ArchiveRequest,
  CoordinateRequest,
  DeleteRecordsRequest,
  FetchRequest,
  ListOffsetsRequest,
  MarkerRequest,
  ProducersReply,
  type PartitionEnd,
  partitionIdAt,
  ProduceIfRequest,
  ProduceRequest,
  RequestType,
  requestIdAt,
  StreamFrame,
  TakeAnswerRequest,
  UnreadRequest,
} from '#core/threads/mailbox/shard-frames.js'
import { archivePending, ArchiveStep } from '#core/threads/mailbox/archive-messages.js'
import { latestStable } from '#core/storage/transactions/committed-reads.js'
import { OffsetCompletion, ProduceCompletion, StableOffsetCompletion } from './completions.js'
import type { RequesterCache } from './requester-cache.js'
import { ChangeFeed } from './change-feed.js'
import { IncomingBatch } from './incoming-batch.js'
import { standingsOf } from './counts/standings.js'
import { cutPartition } from './cut.js'
import { latest, offsetForTimeInTiers } from './offset-for-time.js'
import { noJournalSpace, Origin, type Partition } from './partition.js'
import { ownerOf, type ReplyPort } from './reply-port.js'
import type { Shard } from './shard.js'
import { abortMarkerFor, producersOf } from './transactions.js'
import type { WriteConditions } from './write-conditions.js'
import type { RequestFrame } from './write-lines.js'
import type { Replica } from '#core/storage/replica/replica.js'
import type { Marker } from '#core/storage/transactions/marker.js'

const notLeader = errorTable.NOT_LEADER_OR_FOLLOWER.code

export class RequestDecoder {
  readonly changes: ChangeFeed
  /** Set when a conditional write has held a request back. The adapter clears it in each turn. */
  hasHeld = false
  private readonly shard: Shard
  private readonly port: ReplyPort
  private readonly conditions: WriteConditions
  private readonly requesters: RequesterCache
  private readonly batch = new IncomingBatch()
  private readonly produced: ProduceCompletion
  private readonly producedTimed: ProduceCompletion
  private readonly offset: OffsetCompletion
  private readonly stable: OffsetCompletion
  /** The request that is being handled, in a ring or a line. */
  private frame!: RequestFrame

  /** All decoders of a shard share `conditions` and `requesters`. */
  constructor(shard: Shard, port: ReplyPort, conditions: WriteConditions, requesters: RequesterCache) {
    this.shard = shard
    this.port = port
    this.conditions = conditions
    this.requesters = requesters
    this.produced = new ProduceCompletion(port)
    this.producedTimed = new ProduceCompletion(port, shard.metrics)
    this.offset = new OffsetCompletion(port)
    this.stable = new StableOffsetCompletion(port)
    this.changes = new ChangeFeed(port, (partitionId) => this.endOf(partitionId, Number.POSITIVE_INFINITY, 0))
  }

  /** False when the next request needs more partitions opened than fit into this turn. */
  openPartitions(): boolean {
    const { unopened } = this.shard
    const { type, view, bodyPosition: at } = this.port.requests
    if (type === RequestType.served) return true
    if (type !== RequestType.survey && type !== RequestType.unread) {
      return unopened.tryOpen(view.getUint32(at + partitionIdAt, true))
    }
    const { countAt, offsetsAt, offsetBytes, partitionIdAt: idAt } = UnreadRequest
    for (let index = 0; index < view.getUint32(at + countAt, true); index++) {
      if (!unopened.tryOpen(view.getUint32(at + offsetsAt + index * offsetBytes + idAt, true))) return false
    }
    return true
  }

  /** Returns false if the request must wait for the journal, its set or a conditional write. */
  handle(frame: RequestFrame): boolean {
    this.frame = frame
    const { port } = this
    const { view, bodyPosition } = frame
    const requestId = view.getUint32(bodyPosition + requestIdAt, true)
    const partitionId = view.getUint32(bodyPosition + partitionIdAt, true)
    switch (frame.type) {
      case RequestType.produce:
        return this.produce(requestId, partitionId)
      case RequestType.produceIf:
        return this.produceIf(requestId, partitionId)
      case RequestType.fetch:
        this.fetch(requestId, partitionId)
        return true
      case RequestType.cancelFetch:
        this.partitionOf(partitionId)?.reads.cancel(port, requestId)
        return true
      case RequestType.survey:
        this.survey(requestId)
        return true
      case RequestType.awaitChanges:
        this.changes.await(requestId)
        return true
      case RequestType.listOffsets:
        this.listOffsets(requestId, partitionId)
        return true
      case RequestType.deleteRecords:
        return this.deleteRecords(requestId, partitionId)
      case RequestType.marker:
        return this.marker(requestId, partitionId)
      case RequestType.archive:
        return this.archive(requestId, partitionId)
      case RequestType.producers:
        this.producers(requestId, partitionId)
        return true
      case RequestType.describe:
        this.describe(requestId, partitionId)
        return true
      case RequestType.coordinate:
        return this.coordinate(requestId, partitionId)
      case RequestType.stream:
        return this.stream(requestId, partitionId)
      case RequestType.takeAnswer:
        this.takeAnswer(requestId)
        return true
      case RequestType.unread:
        this.unread(requestId)
        return true
      case RequestType.awaitEvents:
        this.shard.coordinators.events.await(port, requestId)
        return true
      case RequestType.served:
        return true
      default:
        assert(false, 'a request of unknown type in the ring')
    }
  }

  partitionOf(partitionId: number): Partition | undefined {
    const partition = this.shard.partitions.get(partitionId)
    return partition?.isIncoming === true ? undefined : partition
  }

  private unknownCode(partitionId: number): number {
    const { sets, gate } = this.shard
    return gate.failure === undefined && sets?.mayBeElsewhere(partitionId) === true ? notLeader : gate.unknownCode
  }

  private produce(requestId: number, partitionId: number): boolean {
    const { view, bytes, bodyPosition } = this.frame
    const acks = view.getInt32(bodyPosition + ProduceRequest.acksAt, true)
    const length = view.getUint32(bodyPosition + ProduceRequest.lengthAt, true)
    const enteredMs = view.getFloat64(bodyPosition + ProduceRequest.enteredMsAt, true)
    const partition = this.partitionOf(partitionId)
    if (partition !== undefined && this.conditions.holds(partition)) {
      this.hasHeld = true
      return false
    }
    this.batch.set(bytes, view, bodyPosition + ProduceRequest.batchAt, length, enteredMs)
    this.batch.mayHaveAnySequence = acks === anySequenceAcks
    const answer = enteredMs > 0 ? this.producedTimed : this.produced
    return this.append(requestId, partitionId, partition, acks === 0 ? undefined : answer)
  }

  private produceIf(requestId: number, partitionId: number): boolean {
    const { view, bytes, bodyPosition: at } = this.frame
    const { port, conditions, batch } = this
    const { steadyMs } = this.shard.commit
    const sinceOffset = view.getFloat64(at + ProduceIfRequest.sinceOffsetAt, true)
    const partition = this.partitionOf(partitionId)
    batch.set(bytes, view, at + ProduceIfRequest.batchAt, view.getUint32(at + ProduceIfRequest.lengthAt, true))
    if (sinceOffset >= 0 && partition !== undefined && partition.servingEpoch >= 0) {
      if (conditions.mayHaveChanged(partition, batch, sinceOffset)) {
        conditions.hold(partition, view.getUint32(at + ProduceIfRequest.holdMsAt, true), steadyMs)
        port.produce(requestId, errorTable.KEY_CHANGED.code, partition.logEndOffset, partition.visibleStart, 0)
        return true
      }
      if (conditions.holds(partition)) conditions.release(steadyMs)
    }
    return this.append(requestId, partitionId, partition, this.produced)
  }

  /** Appends `this.batch`. Without `answer`, not even a refusal is sent. */
  private append(
    requestId: number,
    partitionId: number,
    partition: Partition | undefined,
    answer: ProduceCompletion | undefined,
  ): boolean {
    const { port, batch } = this
    const baseOffset = partition?.logEndOffset ?? -1
    const code = partition?.append(batch, Origin.client, answer, requestId) ?? this.unknownCode(partitionId)
    if (code === noJournalSpace) return false
    if (code === 0) {
      this.conditions.appended(partition!, batch, baseOffset)
      return true
    }
    this.shard.metrics.produceError()
    const detail = partition === undefined ? -1 : batch.refusalDetail
    if (answer === undefined || (detail !== -1 && this.refuseRecords(requestId, code, partition!))) return true
    port.produce(requestId, code, detail, partition?.visibleStart ?? -1, 0)
    return true
  }

  /** Answers with the bad records of `this.batch`. Returns false if there is nothing to list. */
  private refuseRecords(requestId: number, code: number, { config, keyRules }: Partition): boolean {
    const { bytes, at, lengthBytes, refusalDetail } = this.batch
    const batch = new RecordBatchView(bytes.subarray(at, at + lengthBytes))
    if (batch.recordCount < 2 || batch.codec !== 0) return false
    const indexes = findBadRecords(batch, { code, keys: keyRules, limits: config, nowMs: this.shard.commit.nowMs })
    if (indexes.length > 0) this.port.refuseRecords(requestId, code, refusalDetail, batch.recordCount, indexes)
    return indexes.length > 0
  }

  private fetch(requestId: number, partitionId: number): void {
    const { port } = this
    const { view, bodyPosition } = this.frame
    const offset = view.getFloat64(bodyPosition + FetchRequest.offsetAt, true)
    const maxBytes = view.getUint32(bodyPosition + FetchRequest.maxBytesAt, true)
    const minBytes = view.getUint32(bodyPosition + FetchRequest.minBytesAt, true)
    const maxWaitMs = view.getUint32(bodyPosition + FetchRequest.maxWaitMsAt, true)
    const { commit } = this.shard
    const partition = this.partitionOf(partitionId)
    if (partition === undefined) return port.fetchNothing(requestId, this.unknownCode(partitionId), -1, -1)
    const enoughBytes = maxWaitMs > 0 ? minBytes : 0
    const flags = view.getUint32(bodyPosition + FetchRequest.flagsAt, true)
    partition.reads.fetch(port, requestId, offset, maxBytes, enoughBytes, commit.steadyMs + maxWaitMs, flags)
  }

  private survey(requestId: number): void {
    const { port, changes } = this
    const { view, bodyPosition: at } = this.frame
    const { countAt, offsetsAt, offsetBytes, partitionIdAt: idAt } = UnreadRequest
    const ends: PartitionEnd[] = []
    for (let index = 0; index < view.getUint32(at + countAt, true); index++) {
      const from = at + offsetsAt + index * offsetBytes
      const partitionId = view.getUint32(from + idAt, true)
      this.partitionOf(partitionId)?.reads.watch(changes)
      ends.push(
        this.endOf(partitionId, view.getFloat64(from, true), view.getUint32(from + UnreadRequest.flagsAt, true)),
      )
    }
    port.ends(requestId, ends)
  }

  private endOf(partitionId: number, offset: number, flags: number): PartitionEnd {
    const partition = this.partitionOf(partitionId)
    if (partition === undefined || partition.servingEpoch < 0 || partition.config.access === 'restoring') {
      const code = partition === undefined ? this.unknownCode(partitionId) : notLeader
      return { partitionId, code, highWatermark: -1, lastStableOffset: -1, logStartOffset: -1, availableBytes: 0 }
    }
    const { highWatermark, lastStableOffset, visibleStart: logStartOffset, reads } = partition
    const availableBytes = reads.availableBytes(offset, Number.POSITIVE_INFINITY, flags)
    return { partitionId, code: 0, highWatermark, lastStableOffset, logStartOffset, availableBytes }
  }

  private listOffsets(requestId: number, partitionId: number): void {
    const { port, offset, stable } = this
    const { view, bodyPosition, bodyBytes } = this.frame
    const { timestampAt, fromOffsetAt, longBytes } = ListOffsetsRequest
    const timestamp = view.getFloat64(bodyPosition + timestampAt, true)
    const fromOffset = bodyBytes < longBytes ? 0 : view.getFloat64(bodyPosition + fromOffsetAt, true)
    const partition = this.partitionOf(partitionId)
    if (partition === undefined) return port.offsets(requestId, this.unknownCode(partitionId), -1, -1)
    if (partition.config.access === 'restoring') return port.offsets(requestId, partition.closedCode, -1, -1)
    if (timestamp === latest || timestamp === latestStable) {
      if (partition.servingEpoch < 0) return port.offsets(requestId, notLeader, -1, -1)
      const answer = timestamp === latest ? offset : stable
      if (partition.set !== undefined) return partition.awaitAgreement(answer, requestId, partition.logEndOffset)
    }
    try {
      const found = offsetForTimeInTiers(partition, this.shard.archive, timestamp, fromOffset)
      if (found === 'pending') port.offsets(requestId, 0, -1, -archivePending)
      else if (found === 'failed') port.offsets(requestId, errorTable.ARCHIVE_UNAVAILABLE.code, -1, -1)
      else port.offsets(requestId, 0, found.offset, found.timestamp, found.isRough)
    } catch (error) {
      port.offsets(requestId, StreamBusError.from(error).code, -1, -1)
    }
  }

  private deleteRecords(requestId: number, partitionId: number): boolean {
    const { port, offset } = this
    const { view, bodyPosition } = this.frame
    const beforeOffset = view.getFloat64(bodyPosition + DeleteRecordsRequest.beforeOffsetAt, true)
    const partition = this.partitionOf(partitionId)
    if (partition === undefined) {
      port.offsets(requestId, this.unknownCode(partitionId), -1, -1)
      return true
    }
    const isInUse = this.shard.coordinators.hostOf(partitionId)?.isDamaged === false
    const code = isInUse
      ? errorTable.TOPIC_AUTHORIZATION_FAILED.code
      : partition.deleteRecords(beforeOffset, offset, requestId)
    if (code === noJournalSpace) return false
    if (code === errorTable.OFFSET_OUT_OF_RANGE.code) {
      port.offsets(requestId, code, partition.visibleStart, partition.highWatermark)
    } else if (code !== 0) port.offsets(requestId, code, -1, -1)
    return true
  }

  private archive(requestId: number, partitionId: number): boolean {
    const { shard, port, offset } = this
    const { view, bodyPosition: at } = this.frame
    const step = view.getUint32(at + ArchiveRequest.stepAt, true)
    const partition = this.partitionOf(partitionId)
    let code = 0
    if (partition === undefined || shard.failure !== undefined) code = this.unknownCode(partitionId)
    else if (partition.servingEpoch < 0 || shard.gate.isStopping) code = notLeader
    else if (step === ArchiveStep.trim) {
      code = partition.trim(view.getFloat64(at + ArchiveRequest.offsetAt, true), offset, requestId)
    } else if (step === ArchiveStep.holdForks) {
      shard.streams.forkHolds.begin(partition)
      port.offsets(requestId, 0, -1, -1)
    } else {
      if (step === ArchiveStep.cutAndSync && !partition.isSynced) shard.settler.syncSoon(partition)
      cutPartition(shard, partition, port, requestId)
    }
    if (code !== 0 && code !== noJournalSpace) port.offsets(requestId, code, -1, -1)
    return code !== noJournalSpace
  }

  private marker(requestId: number, partitionId: number): boolean {
    const { port, offset } = this
    const partition = this.partitionOf(partitionId)
    let code = this.unknownCode(partitionId)
    if (partition !== undefined) {
      const { replica, logEndOffset } = partition
      const marker = requestedMarker(replica, this.frame.view, this.frame.bodyPosition)
      code = marker ? partition.endTransaction(marker, offset, requestId) : errorTable.INVALID_TXN_STATE.code
      if (code === 0) this.conditions.appendedMarker(partition, logEndOffset)
    }
    if (code === noJournalSpace) return false
    if (code !== 0) port.offsets(requestId, code, -1, -1)
    return true
  }

  private producers(requestId: number, partitionId: number): void {
    const { port } = this
    const partition = this.partitionOf(partitionId)
    if (partition === undefined) port.producers(requestId, this.unknownCode(partitionId), [])
    else port.producers(requestId, 0, producersOf(partition.replica, ProducersReply.maxProducers))
  }

  private unread(requestId: number): void {
    const partitionOf = (partitionId: number) => this.partitionOf(partitionId)
    this.port.unread(requestId, standingsOf(this.frame, partitionOf, this.shard.commit.nowMs))
  }

  private coordinate(requestId: number, partitionId: number): boolean {
    const { port } = this
    const { view, bytes, bodyPosition: at } = this.frame
    const addressAt = at + CoordinateRequest.partsAt + view.getUint32(at + CoordinateRequest.principalLengthAt, true)
    const readableAt = addressAt + view.getUint32(at + CoordinateRequest.addressLengthAt, true)
    const bodyAt = readableAt + view.getUint32(at + CoordinateRequest.readableLengthAt, true)
    const owner = ownerOf(port, view.getUint32(at + CoordinateRequest.connectionAt, true))
    return this.shard.coordinators.take(partitionId, {
      port,
      requestId,
      api: view.getUint32(at + CoordinateRequest.apiAt, true),
      owner,
      requester: this.requesters.read(owner, bytes, at + CoordinateRequest.partsAt, addressAt, readableAt, bodyAt),
      body: bytes.subarray(bodyAt, bodyAt + view.getUint32(at + CoordinateRequest.bodyLengthAt, true)),
    })
  }

  private stream(requestId: number, partitionId: number): boolean {
    const { port } = this
    const { view, bytes, bodyPosition } = this.frame
    const start = bodyPosition + StreamFrame.requestAt
    const request = bytes.subarray(start, start + view.getUint32(bodyPosition + StreamFrame.lengthAt, true))
    const partition = this.partitionOf(partitionId)
    if (partition !== undefined) return this.shard.streams.take(partition, request, port, requestId)
    port.coordinated(requestId, this.unknownCode(partitionId), new Uint8Array(0))
    return true
  }

  private takeAnswer(requestId: number): void {
    const { view, bodyPosition } = this.frame
    const answerId = view.getUint32(bodyPosition + TakeAnswerRequest.answerIdAt, true)
    const from = view.getUint32(bodyPosition + TakeAnswerRequest.fromAt, true)
    this.port.restOfAnswer(requestId, answerId, from, view.getUint32(bodyPosition + TakeAnswerRequest.maxBytesAt, true))
  }

  private describe(requestId: number, partitionId: number): void {
    const partition = this.partitionOf(partitionId)
    this.port.describe(requestId, partition === undefined ? this.unknownCode(partitionId) : 0, partition)
  }
}

function requestedMarker(replica: Replica, view: DataView, at: number): Marker | undefined {
  const producerId = view.getFloat64(at + MarkerRequest.producerIdAt, true)
  const firstOffset = view.getFloat64(at + MarkerRequest.firstOffsetAt, true)
  if (firstOffset >= 0) return abortMarkerFor(replica, producerId, firstOffset)
  return {
    producerId,
    epoch: view.getInt32(at + MarkerRequest.epochAt, true),
    serial: view.getInt32(at + MarkerRequest.serialAt, true),
    isCommit: view.getUint32(at + MarkerRequest.isCommitAt, true) === 1,
  }
}
