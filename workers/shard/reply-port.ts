/**
 * The shard's end of one front-end thread's rings: takes requests, writes replies, and rings that thread's doorbell
 * once per round.
 * Runs on: shard worker. Touches: its two rings, the front end's doorbell.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import type { MachineEvent } from '#core/coordinators/common/machine.js'
import { nobodyKnown } from '#core/coordinators/common/shared-budget.js'
import { assert } from '#core/base/errors/assert.js'
import type { RingPair } from '#core/threads/mailbox/control.js'
import type { ProducerFacts } from '#core/storage/log/producer-state.js'
import type { AbortedRange, AbortedWindow } from '#core/storage/transactions/aborted.js'
import { type CompactionCheckpoint, neverCompacted } from '../shared/segmented-log/compaction-checkpoint.js'
import {
  abortedBytes,
  CoordinateReply,
  DescribeReply,
  EndsReply,
  errorCodeAt,
  EventsReply,
  FetchColdReply,
  FetchReply,
  FetchRing,
  OffsetsReply,
  type PartitionEnd,
  ProduceReply,
  ProduceRequest,
  producerFields,
  ProducersReply,
  ReplyType,
  requestIdAt,
  shortAnswerBytes,
  UnreadReply,
} from '#core/threads/mailbox/shard-frames.js'
import { refusalBytesFor, writeRefusal } from '#core/threads/mailbox/refusal-bitmap.js'
import { Doorbell } from '#core/threads/ring/doorbell.js'
import { largestBodyBytes, RingConsumer, RingProducer } from '#core/threads/ring/ring.js'
import type { Journal } from '../shared/journal.js'
import type { ExtentIndex } from './extent-index.js'
import { LongAnswers } from './long-answers.js'

export {
  maxFetchRanges,
  maxFetchRangesBesideAborted,
  maxSurveyed,
  type PartitionEnd,
  shortAnswerBytes,
} from '#core/threads/mailbox/shard-frames.js'

const connections = 2 ** 32
let nextPortId = 1

/** Returns the id by which a coordinator's machine addresses events to a connection. */
export function ownerOf(port: ReplyPort, connection: number): number {
  return port.id * connections + connection
}

export function portIdOf(owner: number): number {
  return Math.floor(owner / connections)
}

export class ReplyPort {
  /** Unique within the shard, and never reused. */
  readonly id = nextPortId++
  readonly requests: RingConsumer
  private readonly replies: RingProducer
  private readonly view: DataView
  private readonly doorbell: Doorbell
  private pending = false
  /** Holds long coordinator replies until the front end has fetched them. */
  readonly answers = new LongAnswers()

  constructor(pair: RingPair) {
    this.requests = new RingConsumer(pair.requests)
    this.replies = new RingProducer(pair.replies)
    this.view = this.replies.view
    this.doorbell = new Doorbell(pair.doorbell)
  }

  /** The largest batch that fits into the request ring. */
  get largestBatchBytes(): number {
    return largestBodyBytes(this.requests.bytes.length) - ProduceRequest.batchAt
  }

  /** Wakes the front end if any reply was written since the last call. */
  flush(): void {
    if (!this.pending) return
    this.pending = false
    this.doorbell.ring()
  }

  private claim(type: number, sizeBytes: number, requestId: number, code: number): number {
    const at = this.replies.claim(type, sizeBytes)
    // The front end reserves space for the reply before it sends a request.
    assert(at >= 0, 'the reply ring is full although the front end reserved room')
    this.view.setUint32(at + requestIdAt, requestId, true)
    this.view.setInt32(at + errorCodeAt, code, true)
    return at
  }

  private publish(): void {
    this.replies.publish()
    this.pending = true
  }

  /** `committedMs` is when the commit ended if the request's stages are timed, or else 0. */
  produce(
    requestId: number,
    code: number,
    baseOffset: number,
    logStartOffset: number,
    committedMs: number,
    appendMs = -1,
  ): void {
    const at = this.claim(ReplyType.produce, ProduceReply.sizeBytes, requestId, code)
    this.finishProduce(at, baseOffset, logStartOffset, committedMs, appendMs)
  }

  /** Refuses a batch of `recordCount` records, at least two, because of those at `indexes`. */
  refuseRecords(requestId: number, code: number, detail: number, recordCount: number, indexes: number[]): void {
    const refusalBytes = refusalBytesFor(recordCount)
    const at = this.claim(ReplyType.produce, ProduceReply.sizeBytes + refusalBytes, requestId, code)
    writeRefusal(this.view, at + ProduceReply.sizeBytes, refusalBytes, indexes)
    this.finishProduce(at, detail, -1, 0, -1)
  }

  private finishProduce(
    at: number,
    baseOffset: number,
    logStartOffset: number,
    committedMs: number,
    appendMs: number,
  ): void {
    this.view.setFloat64(at + ProduceReply.baseOffsetAt, baseOffset, true)
    this.view.setFloat64(at + ProduceReply.logStartOffsetAt, logStartOffset, true)
    this.view.setFloat64(at + ProduceReply.committedMsAt, committedMs, true)
    this.view.setFloat64(at + ProduceReply.appendMsAt, appendMs, true)
    this.publish()
  }

  /** Both kinds of fetch reply begin with these fields. */
  private setOffsets(at: number, highWatermark: number, logStartOffset: number, abortedCount = 0): void {
    this.view.setFloat64(at + FetchReply.highWatermarkAt, highWatermark, true)
    this.view.setFloat64(at + FetchReply.logStartOffsetAt, logStartOffset, true)
    this.view.setUint32(at + FetchReply.abortedCountAt, abortedCount, true)
  }

  private setAborted(start: number, aborted: readonly AbortedRange[]): void {
    for (let index = 0; index < aborted.length; index++) {
      const at = start + index * abortedBytes
      const { producerId, firstOffset, markerOffset } = aborted[index]!
      this.view.setFloat64(at, producerId, true)
      this.view.setFloat64(at + 8, firstOffset, true)
      this.view.setFloat64(at + 16, markerOffset, true)
    }
  }

  /** Replies to a fetch without ranges, because there is no data or an error occurred. */
  fetchNothing(requestId: number, code: number, highWatermark: number, logStartOffset: number): void {
    const at = this.claim(ReplyType.fetch, FetchReply.rangesAt, requestId, code)
    this.setOffsets(at, highWatermark, logStartOffset)
    this.view.setUint32(at + FetchReply.rangeCountAt, 0, true)
    this.view.setUint32(at + FetchReply.totalBytesAt, 0, true)
    this.publish()
  }

  /** Replies with `rangeCount` extents of the ring, starting at `first` and totalling `totalBytes`. */
  fetchRanges(
    requestId: number,
    highWatermark: number,
    logStartOffset: number,
    ring: Journal,
    extents: ExtentIndex,
    first: number,
    rangeCount: number,
    totalBytes: number,
    aborted: readonly AbortedRange[],
  ): void {
    const abortedAt = FetchReply.rangesAt + rangeCount * FetchReply.rangeBytes
    const at = this.claim(ReplyType.fetch, abortedAt + aborted.length * abortedBytes, requestId, 0)
    this.setOffsets(at, highWatermark, logStartOffset, aborted.length)
    this.setAborted(at + abortedAt, aborted)
    this.view.setUint32(at + FetchReply.rangeCountAt, rangeCount, true)
    this.view.setUint32(at + FetchReply.totalBytesAt, totalBytes, true)
    const kind = ring.isDurable ? FetchRing.journal : FetchRing.volatile
    for (let index = 0; index < rangeCount; index++) {
      const range = at + FetchReply.rangesAt + index * FetchReply.rangeBytes
      this.view.setFloat64(range, extents.positionAt(first + index), true)
      this.view.setUint32(range + FetchReply.rangeLengthAt, extents.lengthAt(first + index), true)
      this.view.setUint32(range + FetchReply.rangeRingAt, kind, true)
    }
    this.publish()
  }

  fetchCold(
    requestId: number,
    highWatermark: number,
    logStartOffset: number,
    { path, limit, limitOffset, rewrites, aborted, endOffset, isProbe }: ColdStretch,
  ): void {
    const named = isProbe ? [] : aborted
    const abortedAt = FetchColdReply.pathAt + path.length
    const at = this.claim(ReplyType.fetchCold, abortedAt + named.length * abortedBytes, requestId, 0)
    this.setOffsets(at, highWatermark, logStartOffset, aborted.length)
    this.setAborted(at + abortedAt, named)
    this.view.setFloat64(at + FetchColdReply.endOffsetAt, endOffset, true)
    this.view.setFloat64(at + FetchColdReply.limitAt, limit, true)
    this.view.setFloat64(at + FetchColdReply.limitOffsetAt, limitOffset, true)
    this.view.setUint32(at + FetchColdReply.rewritesAt, rewrites, true)
    this.view.setUint32(at + FetchColdReply.pathLengthAt, path.length, true)
    this.replies.bytes.set(path, at + FetchColdReply.pathAt)
    this.publish()
  }

  ends(requestId: number, ends: readonly PartitionEnd[]): void {
    const { view } = this
    const start = this.claim(ReplyType.ends, EndsReply.endsAt + ends.length * EndsReply.endBytes, requestId, 0)
    view.setUint32(start + EndsReply.countAt, ends.length, true)
    let at = start + EndsReply.endsAt
    for (const end of ends) {
      view.setUint32(at, end.partitionId, true)
      view.setInt32(at + EndsReply.codeAt, end.code, true)
      view.setFloat64(at + EndsReply.highWatermarkAt, end.highWatermark, true)
      view.setFloat64(at + EndsReply.logStartOffsetAt, end.logStartOffset, true)
      view.setFloat64(at + EndsReply.availableBytesAt, end.availableBytes, true)
      view.setFloat64(at + EndsReply.lastStableOffsetAt, end.lastStableOffset, true)
      at += EndsReply.endBytes
    }
    this.publish()
  }

  offsets(requestId: number, code: number, offset: number, timestamp: number, isRough = false): void {
    const at = this.claim(ReplyType.offsets, OffsetsReply.sizeBytes, requestId, code)
    this.view.setFloat64(at + OffsetsReply.offsetAt, offset, true)
    this.view.setFloat64(at + OffsetsReply.timestampAt, timestamp, true)
    this.view.setUint32(at + OffsetsReply.isRoughAt, Number(isRough), true)
    this.publish()
  }

  /**
   * Sends a coordinator's reply: a response body or an error message. A long one counts against the budget of
   * `principal`.
   */
  coordinated(requestId: number, code: number, answer: Uint8Array, principal = nobodyKnown): void {
    const answerId = answer.length > shortAnswerBytes ? this.answers.keep(answer.slice(), principal) : 0
    this.answerPart(requestId, code, answer, answerId, 0, shortAnswerBytes)
  }

  /** Sends one part of a long reply. Sending the last part drops the reply. */
  restOfAnswer(requestId: number, answerId: number, from: number, maxBytes: number): void {
    const answer = this.answers.take(answerId, from + maxBytes)
    const isLast = from + maxBytes >= answer.length
    this.answerPart(requestId, 0, answer, isLast ? 0 : answerId, from, maxBytes)
  }

  private answerPart(
    requestId: number,
    code: number,
    answer: Uint8Array,
    answerId: number,
    from: number,
    maxBytes: number,
  ): void {
    const part = answer.subarray(from, from + maxBytes)
    const at = this.claim(ReplyType.coordinate, CoordinateReply.bytesAt + part.length, requestId, code)
    this.view.setUint32(at + CoordinateReply.totalLengthAt, answer.length, true)
    this.view.setUint32(at + CoordinateReply.answerIdAt, answerId, true)
    this.view.setUint32(at + CoordinateReply.lengthAt, part.length, true)
    this.replies.bytes.set(part, at + CoordinateReply.bytesAt)
    this.publish()
  }

  /** Sends as many events as fit into one reply, and returns how many. */
  events(requestId: number, events: readonly MachineEvent[]): number {
    const { countAt, eventsAt, eventHeadBytes, sizeBytes } = EventsReply
    const encoded = new Uint8Array(sizeBytes - eventsAt)
    const view = new DataView(encoded.buffer)
    let end = 0
    let count = 0
    for (const { owner, group, memberId } of events) {
      const [groupBytes, memberBytes] = [encodeUtf8(group), encodeUtf8(memberId)]
      const next = end + eventHeadBytes + groupBytes.length + memberBytes.length
      if (next > encoded.length) break
      view.setUint32(end, owner % connections, true)
      view.setUint16(end + 4, groupBytes.length, true)
      view.setUint16(end + 6, memberBytes.length, true)
      encoded.set(groupBytes, end + eventHeadBytes)
      encoded.set(memberBytes, end + eventHeadBytes + groupBytes.length)
      end = next
      count++
    }
    const at = this.claim(ReplyType.events, eventsAt + end, requestId, 0)
    this.view.setUint32(at + countAt, count, true)
    this.replies.bytes.set(encoded.subarray(0, end), at + eventsAt)
    this.publish()
    return count
  }

  /** `states` is laid out as in UnreadReply, or holds a cut. */
  unread(requestId: number, states: Float64Array): void {
    const { statesAt } = UnreadReply
    const at = this.claim(ReplyType.unread, statesAt + states.length * 8, requestId, 0)
    for (const [index, state] of states.entries()) this.view.setFloat64(at + statesAt + index * 8, state, true)
    this.publish()
  }

  /** `state` is undefined for an error. */
  describe(requestId: number, code: number, state: DescribedPartition | undefined): void {
    const at = this.claim(ReplyType.describe, DescribeReply.sizeBytes, requestId, code)
    this.view.setFloat64(at + DescribeReply.logStartOffsetAt, state?.visibleStart ?? -1, true)
    this.view.setFloat64(at + DescribeReply.highWatermarkAt, state?.highWatermark ?? -1, true)
    this.view.setFloat64(at + DescribeReply.sizeBytesAt, state?.sizeBytes ?? 0, true)
    this.view.setUint32(at + DescribeReply.segmentCountAt, state?.log.segmentCount ?? 0, true)
    this.view.setFloat64(at + DescribeReply.lastStableOffsetAt, state?.lastStableOffset ?? -1, true)
    const { removedOffset, uniqueOffset } = state?.log.compaction.checkpoint ?? neverCompacted
    // A log that has lost its end must not refuse the readers who are at its new end.
    const removed = Math.min(removedOffset, state?.lastStableOffset ?? 0)
    this.view.setFloat64(at + DescribeReply.removedOffsetAt, removed, true)
    this.view.setFloat64(at + DescribeReply.compactedOffsetAt, Math.max(removedOffset, uniqueOffset), true)
    this.publish()
  }

  producers(requestId: number, code: number, producers: readonly ProducerFacts[]): void {
    const { countAt, producersAt, producerBytes } = ProducersReply
    const at = this.claim(ReplyType.producers, producersAt + producers.length * producerBytes, requestId, code)
    const numbers = producers.flatMap((producer) => producerFields.map((field) => producer[field]))
    this.view.setUint32(at + countAt, producers.length, true)
    for (const [index, number] of numbers.entries()) this.view.setFloat64(at + producersAt + 8 * index, number, true)
    this.publish()
  }
}

interface DescribedPartition {
  readonly visibleStart: number
  readonly highWatermark: number
  readonly lastStableOffset: number
  readonly sizeBytes: number
  readonly log: { readonly segmentCount: number; readonly compaction: { readonly checkpoint: CompactionCheckpoint } }
}

/** Where a fetch continues in a segment. */
interface ColdStretch extends AbortedWindow {
  readonly path: Uint8Array
  readonly limit: number
  readonly limitOffset: number
  readonly rewrites: number
  readonly isProbe: boolean
}
