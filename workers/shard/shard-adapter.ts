/**
 * Turns frames in the request rings into calls of partitions. Nothing else in a shard reads them.
 * Runs on: shard worker. Touches: request rings, reply ports. Nothing is allocated per request.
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
  isRead,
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
import { RequesterCache } from './requester-cache.js'
import { ChangeFeed } from './change-feed.js'
import { IncomingBatch } from './incoming-batch.js'
import { standingsOf } from './counts/standings.js'
import { cutPartition } from './cut.js'
import { latest, offsetForTimeInTiers } from './offset-for-time.js'
import { noJournalSpace, Origin, type Partition } from './partition.js'
import { ownerOf, type ReplyPort } from './reply-port.js'
import type { Shard } from './shard.js'
import { abortMarkerFor, producersOf } from './transactions.js'
import { WriteConditions } from './write-conditions.js'
import { type RequestFrame, WriteLines } from './write-lines.js'
import type { Replica } from '#core/storage/replica/replica.js'
import type { Marker } from '#core/storage/transactions/marker.js'

/**
 * A commit is written once it reaches this size, even if more requests wait. This bounds the latency of the requests in
 * it.
 */
const commitBudgetBytes = 1 << 20
const requestsPerTurn = 4096
const readsAheadPerTurn = 256
/**
 * The time limit per front end in a cluster. No heartbeat is sent meanwhile, so a run of costly requests could cost the
 * leadership.
 */
const requestsMs = 20
/** A busy set usually has room again within this time, so its writes are seldom copied to a line. */
const headWaitMs = 5
const never = Number.POSITIVE_INFINITY
const notLeader = errorTable.NOT_LEADER_OR_FOLLOWER.code

interface FrontEnd {
  readonly port: ReplyPort
  readonly produced: ProduceCompletion
  readonly producedTimed: ProduceCompletion
  readonly offset: OffsetCompletion
  readonly stable: OffsetCompletion
  readonly changes: ChangeFeed
  /** Where the request ring ended the last time that the shard caught up. */
  mark: number
  readonly lines: WriteLines
  /** True if its next request waits for a replica set, or for space in the lines. */
  isWaiting: boolean
  /** When that request moves to its set's line, on the steady clock. */
  lineUpMs: number
}

export class ShardAdapter {
  private readonly shard: Shard
  private frontEnds: FrontEnd[]
  private readonly batch = new IncomingBatch()
  private readonly requesters = new RequesterCache()
  readonly conditions = new WriteConditions()
  /** True if the journal is full. Requests stay in their rings until settling frees space. */
  isBlocked = false
  /** The request that is being handled, in a ring or a line. */
  private frame!: RequestFrame
  /** What this turn has handled so far. */
  private takenCount = 0
  private takenBytes = 0
  /** True if a conditional write has held a request back in this turn. */
  private hasHeld = false

  constructor(shard: Shard, ports: readonly ReplyPort[]) {
    this.shard = shard
    this.frontEnds = ports.map((port) => this.frontEndOf(port))
  }

  private frontEndOf(port: ReplyPort): FrontEnd {
    return {
      port,
      produced: new ProduceCompletion(port),
      producedTimed: new ProduceCompletion(port, this.shard.metrics),
      offset: new OffsetCompletion(port),
      stable: new StableOffsetCompletion(port),
      changes: new ChangeFeed(port, (partitionId) => this.endOf(partitionId, Number.POSITIVE_INFINITY, 0)),
      mark: port.requests.mark(),
      lines: new WriteLines(),
      isWaiting: false,
      lineUpMs: never,
    }
  }

  /** Serves another front end from now on. */
  open(port: ReplyPort): void {
    this.frontEnds = [...this.frontEnds, this.frontEndOf(port)]
  }

  /** Call it when the front end has exited. Its unread requests are dropped. */
  close(port: ReplyPort): void {
    this.frontEnds = this.frontEnds.filter((frontEnd) => frontEnd.port !== port)
    this.shard.coordinators.events.close(port)
  }

  /**
   * Returns true once all requests are served that had arrived when it last returned true. Until then, a heartbeat that
   * keeps a member alive may still be queued.
   */
  isCaughtUp(): boolean {
    if (!this.frontEnds.every(({ port, mark, lines }) => port.requests.hasPassed(mark) && lines.hasPassedMark))
      return false
    for (const frontEnd of this.frontEnds) {
      frontEnd.mark = frontEnd.port.requests.mark()
      frontEnd.lines.mark()
    }
    return true
  }

  get hasRequests(): boolean {
    if (this.isBlocked) return false
    if (this.hasHeld && !this.conditions.isHolding) return true
    return this.frontEnds.some(({ port, isWaiting }) => !isWaiting && !port.requests.isEmpty())
  }

  /** When a waiting request needs a turn, on the steady clock. */
  get nextDeadlineMs(): number {
    let nextMs = this.conditions.holdEndMs
    for (const { lineUpMs } of this.frontEnds) {
      if (lineUpMs > this.shard.commit.steadyMs) nextMs = Math.min(nextMs, lineUpMs)
    }
    return nextMs
  }

  /** Wakes the front ends that have answers. */
  flush(): void {
    for (const { port, changes } of this.frontEnds) {
      changes.flush()
      port.flush()
    }
  }

  /** Handles requests until the open commit is big enough. Returns how many. */
  drain(): number {
    const {
      frontEnds,
      shard: { commit },
    } = this
    if (commit.steadyMs >= this.conditions.holdEndMs) this.conditions.release(commit.steadyMs)
    this.isBlocked = !commit.putMetadataEntries()
    if (this.isBlocked) return 0
    this.takenCount = 0
    this.hasHeld = false
    let busiestIndex = frontEnds.length - 1
    let busiestBytes = 0
    for (let index = 0; index < frontEnds.length; index++) {
      this.takenBytes = 0
      this.serve(frontEnds[index]!)
      if (this.takenBytes < busiestBytes) continue
      busiestBytes = this.takenBytes
      busiestIndex = index
    }
    // Otherwise a front end that uses up every commit, every turn or a set's room would starve the others.
    if (busiestIndex < frontEnds.length - 1) frontEnds.push(...frontEnds.splice(busiestIndex, 1))
    return this.takenCount
  }

  private get hasBudget(): boolean {
    return this.takenCount < requestsPerTurn && this.shard.commit.openBytes < commitBudgetBytes
  }

  private serve(frontEnd: FrontEnd): void {
    const { sets, unopened } = this.shard
    const { port, lines } = frontEnd
    const { requests } = port
    const untilMs = (sets?.clockMs ?? 0) + requestsMs
    frontEnd.isWaiting = false
    if (!lines.isEmpty) this.serveLines(frontEnd, untilMs)
    while (this.hasBudget && requests.next()) {
      if ((unopened.size > 0 && !this.openPartitionsOf(port)) || !this.takeHead(frontEnd)) {
        requests.retry()
        break
      }
      requests.release()
      frontEnd.lineUpMs = never
      if (sets !== undefined && sets.clockMs > untilMs) break
    }
    if (this.isBlocked || frontEnd.isWaiting || !this.hasBudget) this.takenCount += this.serveReadsAhead(frontEnd)
  }

  private serveLines(frontEnd: FrontEnd, untilMs: number): void {
    const hasTime = (): boolean => this.takenBytes === 0 || (this.shard.sets?.clockMs ?? 0) <= untilMs
    frontEnd.lines.serve((frame) => this.hasBudget && hasTime() && this.take(frontEnd, frame))
  }

  /** Handles the ring's next request, or moves it to a line. Returns false if it stays in the ring. */
  private takeHead(frontEnd: FrontEnd): boolean {
    const { lines, port } = frontEnd
    const { type, view, bodyPosition } = port.requests
    const partitionId = view.getUint32(bodyPosition + partitionIdAt, true)
    if (!lines.isEmpty && keepsPartitionOrder(type)) {
      // Small writes for other partitions of the set would otherwise take the room that a large one waits for.
      const isAppend = type === RequestType.produce || type === RequestType.stream
      const cause = lines.causeFor(partitionId, isAppend ? this.partitionOf(partitionId)?.set : undefined)
      if (cause !== undefined) return this.lineUp(frontEnd, cause, partitionId)
    }
    const isTaken =
      type === RequestType.produce || isRead(type) ? this.take(frontEnd, port.requests) : this.takeTimed(frontEnd)
    return isTaken || this.postpone(frontEnd, partitionId)
  }

  /** The front end charges the time to the request's sender. */
  private takeTimed(frontEnd: FrontEnd): boolean {
    const { sets } = this.shard
    const { requests } = frontEnd.port
    const startedMs = sets?.clockMs ?? performance.now()
    if (!this.take(frontEnd, requests)) return false
    requests.noteCost((sets?.clockMs ?? performance.now()) - startedMs)
    return true
  }

  private take(frontEnd: FrontEnd, frame: RequestFrame): boolean {
    if (!this.handle(frontEnd, frame)) return false
    this.takenCount++
    this.takenBytes += frame.bodyBytes
    return true
  }

  /** Decides where the ring's next request waits. Returns true if it has moved to a line. */
  private postpone(frontEnd: FrontEnd, partitionId: number): boolean {
    const { commit, gate } = this.shard
    const partition = this.partitionOf(partitionId)
    if (
      partition !== undefined &&
      frontEnd.port.requests.type === RequestType.produce &&
      this.conditions.holds(partition)
    ) {
      return this.lineUp(frontEnd, partition, partitionId)
    }
    // After a failure, don't block: the request is refused in the very next turn.
    if (gate.failure !== undefined) return false
    if (partition?.set?.leadership === undefined) {
      this.isBlocked = true
      return false
    }
    frontEnd.isWaiting = true
    frontEnd.lineUpMs = Math.min(frontEnd.lineUpMs, commit.steadyMs + headWaitMs)
    return commit.steadyMs >= frontEnd.lineUpMs && this.lineUp(frontEnd, partition.set, partitionId)
  }

  private lineUp(frontEnd: FrontEnd, cause: object, partitionId: number): boolean {
    frontEnd.isWaiting = !frontEnd.lines.add(cause, partitionId, frontEnd.port.requests)
    return !frontEnd.isWaiting
  }

  /**
   * Serves the reads behind writes that must wait for a later commit. A consumer needs a round trip for each fetch, so
   * it would get a tenth of what a fast producer writes. Reads keep their order, and see only agreed records anyway.
   */
  private serveReadsAhead(frontEnd: FrontEnd): number {
    if (this.shard.unopened.size > 0) return 0
    const { requests } = frontEnd.port
    let served = 0
    for (const mark = requests.mark(); served < readsAheadPerTurn && requests.lookAhead(mark);) {
      if (!isRead(requests.type)) continue
      this.handle(frontEnd, requests)
      requests.retype(RequestType.served)
      served++
    }
    return served
  }

  /** False when the next request needs more partitions opened than fit into this turn. */
  private openPartitionsOf({ requests }: ReplyPort): boolean {
    const { unopened } = this.shard
    const { type, view, bodyPosition: at } = requests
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
  private handle(frontEnd: FrontEnd, frame: RequestFrame): boolean {
    this.frame = frame
    const { port } = frontEnd
    const { view, bodyPosition } = frame
    const requestId = view.getUint32(bodyPosition + requestIdAt, true)
    const partitionId = view.getUint32(bodyPosition + partitionIdAt, true)
    switch (frame.type) {
      case RequestType.produce:
        return this.produce(frontEnd, requestId, partitionId)
      case RequestType.produceIf:
        return this.produceIf(frontEnd, requestId, partitionId)
      case RequestType.fetch:
        this.fetch(port, requestId, partitionId)
        return true
      case RequestType.cancelFetch:
        this.partitionOf(partitionId)?.reads.cancel(port, requestId)
        return true
      case RequestType.survey:
        this.survey(frontEnd, requestId)
        return true
      case RequestType.awaitChanges:
        frontEnd.changes.await(requestId)
        return true
      case RequestType.listOffsets:
        this.listOffsets(frontEnd, requestId, partitionId)
        return true
      case RequestType.deleteRecords:
        return this.deleteRecords(frontEnd, requestId, partitionId)
      case RequestType.marker:
        return this.marker(frontEnd, requestId, partitionId)
      case RequestType.archive:
        return this.archive(frontEnd, requestId, partitionId)
      case RequestType.producers:
        this.producers(port, requestId, partitionId)
        return true
      case RequestType.describe:
        this.describe(port, requestId, partitionId)
        return true
      case RequestType.coordinate:
        return this.coordinate(port, requestId, partitionId)
      case RequestType.stream:
        return this.stream(port, requestId, partitionId)
      case RequestType.takeAnswer:
        this.takeAnswer(port, requestId)
        return true
      case RequestType.unread:
        this.unread(port, requestId)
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

  private partitionOf(partitionId: number): Partition | undefined {
    const partition = this.shard.partitions.get(partitionId)
    return partition?.isIncoming === true ? undefined : partition
  }

  private unknownCode(partitionId: number): number {
    const { sets, gate } = this.shard
    return gate.failure === undefined && sets?.mayBeElsewhere(partitionId) === true ? notLeader : gate.unknownCode
  }

  private produce(frontEnd: FrontEnd, requestId: number, partitionId: number): boolean {
    const { port, produced, producedTimed } = frontEnd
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
    const answer = enteredMs > 0 ? producedTimed : produced
    return this.append(port, requestId, partitionId, partition, acks === 0 ? undefined : answer)
  }

  private produceIf({ port, produced }: FrontEnd, requestId: number, partitionId: number): boolean {
    const { view, bytes, bodyPosition: at } = this.frame
    const { conditions, batch } = this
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
    return this.append(port, requestId, partitionId, partition, produced)
  }

  /** Appends `this.batch`. Without `answer`, not even a refusal is sent. */
  private append(
    port: ReplyPort,
    requestId: number,
    partitionId: number,
    partition: Partition | undefined,
    answer: ProduceCompletion | undefined,
  ): boolean {
    const { batch } = this
    const baseOffset = partition?.logEndOffset ?? -1
    const code = partition?.append(batch, Origin.client, answer, requestId) ?? this.unknownCode(partitionId)
    if (code === noJournalSpace) return false
    if (code === 0) {
      this.conditions.appended(partition!, batch, baseOffset)
      return true
    }
    this.shard.metrics.produceError()
    const detail = partition === undefined ? -1 : batch.refusalDetail
    if (answer === undefined || (detail !== -1 && this.refuseRecords(port, requestId, code, partition!))) return true
    port.produce(requestId, code, detail, partition?.visibleStart ?? -1, 0)
    return true
  }

  /** Answers with the bad records of `this.batch`. Returns false if there is nothing to list. */
  private refuseRecords(port: ReplyPort, requestId: number, code: number, { config, keyRules }: Partition): boolean {
    const { bytes, at, lengthBytes, refusalDetail } = this.batch
    const batch = new RecordBatchView(bytes.subarray(at, at + lengthBytes))
    if (batch.recordCount < 2 || batch.codec !== 0) return false
    const indexes = findBadRecords(batch, { code, keys: keyRules, limits: config, nowMs: this.shard.commit.nowMs })
    if (indexes.length > 0) port.refuseRecords(requestId, code, refusalDetail, batch.recordCount, indexes)
    return indexes.length > 0
  }

  private fetch(port: ReplyPort, requestId: number, partitionId: number): void {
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

  private survey({ port, changes }: FrontEnd, requestId: number): void {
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

  private listOffsets({ port, offset, stable }: FrontEnd, requestId: number, partitionId: number): void {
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

  private deleteRecords({ port, offset }: FrontEnd, requestId: number, partitionId: number): boolean {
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

  private archive({ port, offset }: FrontEnd, requestId: number, partitionId: number): boolean {
    const { view, bodyPosition: at } = this.frame
    const { shard } = this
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

  private marker({ port, offset }: FrontEnd, requestId: number, partitionId: number): boolean {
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

  private producers(port: ReplyPort, requestId: number, partitionId: number): void {
    const partition = this.partitionOf(partitionId)
    if (partition === undefined) port.producers(requestId, this.unknownCode(partitionId), [])
    else port.producers(requestId, 0, producersOf(partition.replica, ProducersReply.maxProducers))
  }

  private unread(port: ReplyPort, requestId: number): void {
    const partitionOf = (partitionId: number) => this.partitionOf(partitionId)
    port.unread(requestId, standingsOf(this.frame, partitionOf, this.shard.commit.nowMs))
  }

  private coordinate(port: ReplyPort, requestId: number, partitionId: number): boolean {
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

  private stream(port: ReplyPort, requestId: number, partitionId: number): boolean {
    const { view, bytes, bodyPosition } = this.frame
    const start = bodyPosition + StreamFrame.requestAt
    const request = bytes.subarray(start, start + view.getUint32(bodyPosition + StreamFrame.lengthAt, true))
    const partition = this.partitionOf(partitionId)
    if (partition !== undefined) return this.shard.streams.take(partition, request, port, requestId)
    port.coordinated(requestId, this.unknownCode(partitionId), new Uint8Array(0))
    return true
  }

  private takeAnswer(port: ReplyPort, requestId: number): void {
    const { view, bodyPosition } = this.frame
    const answerId = view.getUint32(bodyPosition + TakeAnswerRequest.answerIdAt, true)
    const from = view.getUint32(bodyPosition + TakeAnswerRequest.fromAt, true)
    port.restOfAnswer(requestId, answerId, from, view.getUint32(bodyPosition + TakeAnswerRequest.maxBytesAt, true))
  }

  private describe(port: ReplyPort, requestId: number, partitionId: number): void {
    const partition = this.partitionOf(partitionId)
    port.describe(requestId, partition === undefined ? this.unknownCode(partitionId) : 0, partition)
  }
}

/** The other requests only read what is agreed, or name no partition. */
function keepsPartitionOrder(type: number): boolean {
  const { takeAnswer, awaitEvents, unread, served } = RequestType
  return !isRead(type) && type !== takeAnswer && type !== awaitEvents && type !== unread && type !== served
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
