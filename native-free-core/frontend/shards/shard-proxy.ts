/**
 * The sending end of one shard's request ring, and the drain of its replies.
 * Runs on: front-end threads. Touches: the shard's two rings and its doorbell. Never blocks, never spins.
 *
 * Invariant: space for the answer is reserved in the reply ring before a request enters the request ring. Otherwise two
 * threads could wait for each other's full ring. Produce requests live in slots of plain arrays, without promises.
 *
 * Requests that don't fit the rings or the window wait at a gate, bounded by maxInFlightBytes. Only those of one
 * sender keep their order. An account's reads have a lane of their own, so a cancel never overtakes its fetch.
 */
import { type Block, snugSizeFor, threadBlocks } from '#core/base/bytes/block-pool.js'
import { copyBytes } from '#core/base/bytes/copy-bytes.js'
import { assert } from '#core/base/errors/assert.js'
import { readRefusal, refusalBytesFor } from '#core/threads/mailbox/refusal-bitmap.js'
import { errorTable } from '#core/base/errors/error-table.js'
import {
  errorCodeAt,
  fetchReplyReserveBytes,
  isRead,
  partitionIdAt,
  ProduceReply,
  ProduceRequest,
  requestIdAt,
  RequestType,
} from '#core/threads/mailbox/shard-frames.js'
import { Doorbell } from '#core/threads/ring/doorbell.js'
import { ringFrameBytes } from '#core/threads/ring/ring-layout.js'
import { largestBodyBytes, RingConsumer, RingProducer } from '#core/threads/ring/ring.js'
import type { ProduceStages } from './produce-stages.js'
import { type Account, brokerAccount } from '../fair/account.js'
import { type LaneItem, OrderedGate } from './ordered-gate.js'
import { estimateMsOf, isAppend, type Passage, RingWindow, windowMs } from './ring-window.js'
import { brokerSender, payerOf, type Sender } from './sender.js'
import { type ProducedBatch, type ProduceOutcome, type ProduceOwner, recordsIn } from './produce-target.js'
import { mayWait, type WaitingBudget, waitingOverheadBytes } from './waiting-budget.js'
import type { OpenSpans, StoreTracer } from '../tracing/store-tracer.js'

/** Receives one answer, and must read it off the ring during the call. */
export interface ReplyHandler {
  /** Absent for the broker's own requests. */
  readonly sender?: Sender
  onReply(replies: RingConsumer): void
}

export interface ShardProxyOptions {
  readonly requests: SharedArrayBuffer
  readonly replies: SharedArrayBuffer
  readonly doorbell: SharedArrayBuffer
  readonly budget: WaitingBudget
  readonly nowMs: () => number
  /** If absent, no request is timed. */
  readonly stages?: ProduceStages
  readonly tracer?: StoreTracer | undefined
  /** Called when a request has to wait. Call `pumpWaiting` regularly from then on. */
  readonly onWaiting?: () => void
}

interface WaitingRequest extends LaneItem {
  readonly account: Account
  readonly type: number
  readonly slot: number
  readonly body: Uint8Array
  /** The body's memory, if it is pooled. */
  readonly block: Block | undefined
}

const throttled = errorTable.THROTTLING_QUOTA_EXCEEDED.code
const tooLarge = errorTable.MESSAGE_TOO_LARGE.code
const onlyRecord = [0]
/** Requests without an answer carry this id. */
const noSlot = 0xffff_ffff
const headBytes = 8
/** New memory for each waiting batch causes full garbage collections, which cost a quarter of the rate. */
const pooledFromBytes = 1024
/** The clock is checked after this many small replies. */
const repliesPerLook = 32

export class ShardProxy {
  private readonly requests: RingProducer
  private readonly replies: RingConsumer
  private readonly doorbell: Doorbell
  private readonly budget: WaitingBudget
  /** Reserved bytes may grow to this: the rest of the ring is for the padding at the end of a lap. */
  private readonly reserveLimit: number
  private reservedBytes = 0
  private readonly largestBody: number
  private needsRing = false
  private readonly gate: OrderedGate<WaitingRequest>
  private readonly window: RingWindow
  private readonly onWaiting: (() => void) | undefined
  /** True while the next waiting request lacks space in a ring. Small ones could keep a large one out for ever. */
  private isOutOfSpace = false
  /** The time of the request that is being placed. */
  private placingMs = 0
  /** Cancels that wait, by the slot of their fetch. */
  private readonly cancels = new Map<number, Uint8Array>()
  // Slots: the request id is the index.
  private readonly freeSlots: number[] = []
  private readonly owners: (ProduceOwner | undefined)[] = []
  private readonly handlers: (ReplyHandler | undefined)[] = []
  private readonly tokens: number[] = []
  private readonly partitionIds: number[] = []
  private readonly sizes: number[] = []
  private readonly startTimes: number[] = []
  private readonly reserves: number[] = []
  private readonly passages: (Passage | undefined)[] = []
  /** The slot's request is timed, stage by stage. */
  private readonly isTimed: boolean[] = []
  /** Reused. */
  private readonly outcome: ProduceOutcome = {
    token: 0,
    code: 0,
    baseOffset: 0,
    logStartOffset: 0,
    appendMs: -1,
    isDuplicate: false,
    partitionId: 0,
    batchBytes: 0,
    startedMs: 0,
  }
  private readonly stages: ProduceStages | undefined
  private readonly nowMs: () => number
  private readonly tracer: StoreTracer | undefined

  constructor(options: ShardProxyOptions) {
    this.requests = new RingProducer(options.requests)
    this.replies = new RingConsumer(options.replies)
    this.doorbell = new Doorbell(options.doorbell)
    this.budget = options.budget
    this.stages = options.stages
    this.tracer = options.tracer
    this.nowMs = options.nowMs
    this.onWaiting = options.onWaiting
    this.gate = new OrderedGate('ring', windowMs, options.nowMs)
    this.window = new RingWindow(this.requests, (account, costMs) => this.gate.charge(account, costMs))
    this.largestBody = largestBodyBytes(this.requests.bytes.length)
    const replyCapacity = this.replies.bytes.length
    this.reserveLimit = replyCapacity - ringFrameBytes(fetchReplyReserveBytes)
  }

  /** The largest record batch that fits into the ring. */
  get largestBatchBytes(): number {
    return this.largestBody - ProduceRequest.batchAt
  }

  get usedBytes(): number {
    return this.requests.usedBytes()
  }

  get capacityBytes(): number {
    return this.requests.capacityBytes
  }

  /** Long polls, which may wait for a long time, can reserve half of the reply ring. */
  get longPollLimitBytes(): number {
    return this.reserveLimit / 2
  }

  /** Takes this part of the window, from 0 to 1. */
  shareWindow(part: number): void {
    this.window.sizeMs = part * windowMs
  }

  get hasWaiting(): boolean {
    return !this.gate.isEmpty
  }

  waitingBytesOf(account: Account): number {
    return this.gate.waitingBytesOf(account)
  }

  isWaiting(sender: Sender): boolean {
    return this.gate.waitingBytesIn(sender) > 0
  }

  /** See ProduceTarget. The batches of one `sender` stay in order. */
  produce(owner: ProduceOwner, batch: ProducedBatch, sender: Sender = owner): number {
    const spans = this.tracer?.begin(sender, batch)
    return spans === undefined ? this.send(owner, batch, sender) : this.sendTraced(owner, batch, sender, spans)
  }

  /** Spans need the outcome, so the shard is asked for it even if the owner wants none. */
  private sendTraced(owner: ProduceOwner, batch: ProducedBatch, sender: Sender, spans: OpenSpans): number {
    const { acks } = batch
    const produced = (outcome: ProduceOutcome): void => {
      if (outcome.isDuplicate !== true) spans.end(outcome.code, outcome.baseOffset)
      if (acks !== 0) owner.produced(outcome)
    }
    const code = this.send({ produced }, acks === 0 ? { ...batch, acks: 1 } : batch, sender)
    if (code !== 0) spans.end(code, -1)
    return code
  }

  private send(owner: ProduceOwner, batch: ProducedBatch, sender: Sender): number {
    const { acks, length, sentBytes = length, startedMs } = batch
    const bodyBytes = ProduceRequest.batchAt + length
    if (bodyBytes > this.largestBody) return tooLarge
    const reserve = acks === 0 ? 0 : ringFrameBytes(ProduceReply.sizeBytes + refusalBytesFor(recordsIn(batch)))
    const at = this.claim(sender, RequestType.produce, bodyBytes, reserve)
    if (at < 0 && !this.hasBudget(sender, RequestType.produce, bodyBytes)) return throttled
    const slot =
      acks === 0 ? noSlot : this.takeSlot(owner, undefined, batch.token, batch.partitionId, sentBytes, startedMs)
    const enteredMs = acks === 0 || this.stages === undefined ? 0 : this.stages.enter(startedMs)
    if (acks !== 0) {
      this.isTimed[slot] = enteredMs > 0
      this.reserves[slot] = reserve
    }
    if (at < 0) {
      const block = bodyBytes >= pooledFromBytes ? threadBlocks.take(bodyBytes, snugSizeFor(bodyBytes)) : undefined
      const body = block?.bytes.subarray(0, bodyBytes) ?? new Uint8Array(bodyBytes)
      writeProduce(body, new DataView(body.buffer), 0, slot, enteredMs, batch)
      this.wait(sender, RequestType.produce, slot, body, block)
      return 0
    }
    const { requests } = this
    writeProduce(requests.bytes, requests.view, at, slot, enteredMs, batch)
    this.enter(payerOf(sender), RequestType.produce, bodyBytes, slot)
    return 0
  }

  /**
   * Sends any other request. `fill` writes what follows the request id and partition id. `handler` gets the one answer,
   * for which `replyBytes` are reserved. Returns the request's id, or -1 if it is throttled.
   */
  request(
    type: number,
    partitionId: number,
    bodyBytes: number,
    replyBytes: number,
    handler: ReplyHandler,
    isNeverThrottled: boolean,
    fill: (view: DataView, at: number) => void,
  ): number {
    const reserve = ringFrameBytes(replyBytes)
    const { sender = brokerSender } = handler
    const at = this.claim(sender, type, bodyBytes, reserve)
    if (at < 0 && !isNeverThrottled && !this.hasBudget(sender, type, bodyBytes)) return -1
    const slot = this.takeSlot(undefined, handler, 0, partitionId, 0, 0)
    this.reserves[slot] = reserve
    if (at < 0) {
      const view = new DataView(new ArrayBuffer(bodyBytes))
      writeHead(view, 0, slot, partitionId)
      fill(view, 0)
      this.wait(sender, type, slot, new Uint8Array(view.buffer))
    } else {
      writeHead(this.requests.view, at, slot, partitionId)
      fill(this.requests.view, at)
      this.enter(payerOf(sender), type, bodyBytes, slot)
    }
    return slot
  }

  /** Makes the shard answer a fetch that it hasn't answered yet. Always accepted. */
  cancelFetch(requestId: number): void {
    const { sender = brokerSender } = this.handlers[requestId]!
    const partitionId = this.partitionIds[requestId]!
    const at = this.claim(sender, RequestType.cancelFetch, headBytes, 0)
    if (at >= 0) {
      writeHead(this.requests.view, at, requestId, partitionId)
      return this.enter(payerOf(sender), RequestType.cancelFetch, headBytes, noSlot)
    }
    const body = new Uint8Array(headBytes)
    writeHead(new DataView(body.buffer), 0, requestId, partitionId)
    this.cancels.set(requestId, body)
    this.wait(sender, RequestType.cancelFetch, noSlot, body)
  }

  /** Wakes the shard if anything was put into its ring since the last call. Call it once for each frame of a socket. */
  flush(): void {
    if (!this.needsRing) return
    this.needsRing = false
    this.doorbell.ring()
    // Batches with acks 0 never lead to a drain.
    this.window.review(this.placingMs)
  }

  /** Whether the shard is between turns, has taken every request, and all its replies have been read. */
  get isAtRest(): boolean {
    // The order matters, because the shard may be running.
    return !this.hasWaiting && this.requests.isEmpty() && this.doorbell.isParked && this.replies.isEmpty()
  }

  hasReplies(): boolean {
    return !this.replies.isEmpty()
  }

  /** Takes replies until there are none or `deadlineMs` has passed. Returns true in the latter case. */
  drain(deadlineMs: number): boolean {
    const { replies } = this
    if (!this.window.isEmpty) this.window.review(this.nowMs())
    let untilLook = repliesPerLook
    while (replies.next()) {
      if (this.takeReply()) untilLook--
      else untilLook = 0
      if (untilLook > 0) continue
      if (this.nowMs() >= deadlineMs) return true
      untilLook = repliesPerLook
    }
    return false
  }

  /** Call it while the shard syncs all that it has read. The requests for its next commit can then enter the ring. */
  refill(): void {
    this.window.endRead(this.nowMs())
    this.pumpWaiting()
  }

  /** Moves waiting requests into the ring, as long as there is space. */
  pumpWaiting(): void {
    this.placingMs = this.nowMs()
    this.isOutOfSpace = false
    for (let request = this.gate.peek(); request !== undefined; request = this.gate.peek()) {
      const { account, type, body, slot, block } = request
      if (!this.fitsWindow(account, type, body.length)) return
      // The window may have charged an account, so that another one is next.
      if (this.gate.peek() !== request) continue
      const reserve = slot === noSlot ? 0 : this.reserves[slot]!
      const at = this.reservedBytes + reserve > this.reserveLimit ? -1 : this.requests.claim(type, body.length)
      this.isOutOfSpace = at < 0
      if (at < 0) return
      copyBytes(body, this.requests.bytes, at)
      this.budget.usedBytes -= this.gate.take().sizeBytes
      this.enter(account, type, body.length, slot)
      if (block !== undefined) threadBlocks.release(block)
    }
  }

  /** Returns where a new request goes in the ring, or -1 if it has to wait. */
  private claim(sender: Sender, type: number, bodyBytes: number, reserve: number): number {
    const { gate } = this
    const account = payerOf(sender)
    const reservedBytes = this.reservedBytes + reserve
    if (isRead(type)) {
      // A read may pass waiting requests, as long as it leaves them room for their answers.
      const mayPass = gate.isEmpty || (gate.waitingBytesIn(account) === 0 && reservedBytes < this.reserveLimit * 0.75)
      if (!mayPass) return -1
    } else {
      this.placingMs = this.nowMs()
      if (account !== brokerAccount) gate.noteUse(account, this.placingMs, this.doorbell.visit())
      if (this.isOutOfSpace || !gate.isNext(account, sender) || !this.fitsWindow(account, type, bodyBytes)) return -1
    }
    const at = reservedBytes > this.reserveLimit ? -1 : this.requests.claim(type, bodyBytes)
    if (at >= 0) gate.pass(account, estimateMsOf(type, bodyBytes))
    return at
  }

  /** The reply ring limits reads. A lone producer keeps the whole ring, because waiting outside costs a copy. */
  private isCounted(type: number): boolean {
    return isAppend(type) ? this.gate.isShared(this.placingMs) : !isRead(type)
  }

  private fitsWindow(account: Account, type: number, bodyBytes: number): boolean {
    return !this.isCounted(type) || this.window.hasRoom(account, type, estimateMsOf(type, bodyBytes), this.placingMs)
  }

  private enter(account: Account, type: number, bodyBytes: number, slot: number): void {
    this.requests.publish()
    this.needsRing = true
    const passage = this.isCounted(type)
      ? this.window.enter(account, type, estimateMsOf(type, bodyBytes), slot !== noSlot, this.placingMs)
      : undefined
    if (slot === noSlot) return
    this.passages[slot] = passage
    this.reservedBytes += this.reserves[slot]!
  }

  private wait(sender: Sender, type: number, slot: number, body: Uint8Array, block?: Block): void {
    const account = payerOf(sender)
    const sizeBytes = body.length + waitingOverheadBytes
    if (this.gate.isEmpty) this.onWaiting?.()
    this.budget.usedBytes += sizeBytes
    const request = { lane: laneOf(sender, type), sizeBytes, account, type, slot, body, block }
    this.gate.wait(account, request, estimateMsOf(type, body.length))
  }

  private hasBudget(sender: Sender, type: number, bodyBytes: number): boolean {
    const { gate } = this
    const laneBytes = gate.waitingBytesIn(laneOf(sender, type))
    return mayWait(this.budget, laneBytes, bodyBytes + waitingOverheadBytes, gate.waitingBytesOf(payerOf(sender)))
  }

  private takeSlot(
    owner: ProduceOwner | undefined,
    handler: ReplyHandler | undefined,
    token: number,
    partitionId: number,
    sizeBytes: number,
    startedMs: number,
  ): number {
    const slot = this.freeSlots.pop() ?? this.owners.length
    this.owners[slot] = owner
    this.handlers[slot] = handler
    this.tokens[slot] = token
    this.partitionIds[slot] = partitionId
    this.sizes[slot] = sizeBytes
    this.startTimes[slot] = startedMs
    this.passages[slot] = undefined
    return slot
  }

  private freeSlot(slot: number): void {
    this.owners[slot] = undefined
    this.handlers[slot] = undefined
    this.reservedBytes -= this.reserves[slot]!
    this.freeSlots.push(slot)
    const passage = this.passages[slot]
    if (passage !== undefined) this.window.end(passage)
    if (this.cancels.size === 0) return
    // A cancel that still waits must not hit the next fetch in this slot, so it gets the id `noSlot`.
    this.cancels.get(slot)?.fill(0xff, requestIdAt, partitionIdAt)
    this.cancels.delete(slot)
  }

  /** Returns true for a small reply, which is that of a produce. */
  private takeReply(): boolean {
    const { replies } = this
    const at = replies.bodyPosition
    const slot = replies.view.getUint32(at + requestIdAt, true)
    const owner = this.owners[slot]
    const handler = this.handlers[slot]
    assert(owner !== undefined || handler !== undefined, 'an answer to a request that nobody sent')
    if (owner !== undefined) this.takeProduceReply(owner, slot, at)
    else handler!.onReply(replies)
    this.freeSlot(slot)
    replies.release()
    return owner !== undefined
  }

  private takeProduceReply(owner: ProduceOwner, slot: number, at: number): void {
    const { view } = this.replies
    const startedMs = this.startTimes[slot]!
    // It is 0 if the batch was refused or not timed, and -1 if it was a duplicate.
    const committedMs = view.getFloat64(at + ProduceReply.committedMsAt, true)
    if (this.isTimed[slot] === true && committedMs > 0) this.stages?.taken(startedMs, committedMs)
    const { outcome } = this
    outcome.isDuplicate = committedMs < 0
    outcome.token = this.tokens[slot]!
    outcome.code = view.getInt32(at + errorCodeAt, true)
    outcome.baseOffset = view.getFloat64(at + ProduceReply.baseOffsetAt, true)
    outcome.logStartOffset = view.getFloat64(at + ProduceReply.logStartOffsetAt, true)
    outcome.appendMs = view.getFloat64(at + ProduceReply.appendMsAt, true)
    outcome.badRecords = outcome.code === 0 ? undefined : this.badRecordsAt(at, slot)
    outcome.partitionId = this.partitionIds[slot]!
    outcome.batchBytes = this.sizes[slot]!
    outcome.startedMs = startedMs
    owner.produced(outcome)
  }

  private badRecordsAt(at: number, slot: number): readonly number[] | undefined {
    const { view, bodyBytes } = this.replies
    const { sizeBytes } = ProduceReply
    if (bodyBytes > sizeBytes) return readRefusal(view, at + sizeBytes, bodyBytes - sizeBytes)
    // Only a batch of one record has no space reserved for the list.
    return this.reserves[slot] === ringFrameBytes(sizeBytes) ? onlyRecord : undefined
  }
}

function laneOf(sender: Sender, type: number): object {
  return isRead(type) ? payerOf(sender) : sender
}

function writeHead(view: DataView, at: number, requestId: number, partitionId: number): void {
  view.setUint32(at + requestIdAt, requestId, true)
  view.setUint32(at + partitionIdAt, partitionId, true)
}

function writeProduce(
  into: Uint8Array,
  view: DataView,
  at: number,
  slot: number,
  enteredMs: number,
  { partitionId, acks, bytes, start, length }: ProducedBatch,
): void {
  writeHead(view, at, slot, partitionId)
  view.setInt32(at + ProduceRequest.acksAt, acks, true)
  view.setUint32(at + ProduceRequest.lengthAt, length, true)
  view.setFloat64(at + ProduceRequest.enteredMsAt, enteredMs, true)
  copyBytes(bytes.subarray(start, start + length), into, at + ProduceRequest.batchAt)
}
