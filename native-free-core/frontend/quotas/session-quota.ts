/**
 * Slows a WebSocket connection down. Writes, reads of keys and other requests wait in three lanes, each in its own
 * order, so a consumer's commits never wait behind a producer's batches. Pings and heartbeats don't wait at all.
 * Runs on: main. Touches: its session, buckets, timers.
 */
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { errorCodeIn } from '#core/storage/log/batch-refusal.js'
import { Api, type ThrottledPush } from '#core/wire/protocol/codecs.generated.js'
import type { Subscription } from '../reads/subscriptions.js'
import type { ProduceOutcome } from '../shards/produce-target.js'
import type { Allowance } from './allowance.js'
import { ClientQuota, type QuotaClient, type WorkKind } from './client-quota.js'
import { quotaLimits } from './quota-limits.js'
import type { Quotas } from './quotas.js'

export interface QuotaSession extends QuotaClient {
  readonly subscriptions: ReadonlyMap<number, Subscription>
  hasSpace(): boolean
  /** Resumes these subscriptions, and the fetches that were kept back. */
  resumeReads(subscriptions: readonly Subscription[]): void
  /** Calls `step` in the account's turns until it returns false. */
  inTurns(step: () => boolean): void
  /** Reads no more frames until the promise resolves. */
  holdUntil(promise: Promise<void>): void
  sendThrottled(push: ThrottledPush): void
  /** Counts a batch with acks 0 that will never be stored. */
  droppedBatch(): void
}

export interface HeldRequest {
  readonly sizeBytes: number
  /** Whether it is a batch that gets no answer. Only those outlive their connection. */
  readonly isAcksZero: boolean
  /** A long request returns the outcome of one slice, and is run again until it is done. */
  run(): IteratorResult<void> | void
  /** Undefined if the client wouldn't repeat the request. It then waits for as long as it takes. */
  readonly refuse?: ((error: StreamBusError) => void) | undefined
}

interface Lane {
  /** Oldest first. */
  readonly held: Map<HeldRequest, { readonly kind: WorkKind; readonly sinceMs: number }>
  readonly resume: () => void
  obstacle: Allowance | undefined
  /** The first request, once it is paid for. */
  begun?: HeldRequest | undefined
}

/** They keep a connection and a group's member alive, or correct a wrong quota. Their time still counts. */
const neverHeld: ReadonlySet<number> = new Set([
  Api.Hello,
  Api.Authenticate,
  Api.Ping,
  Api.GroupHeartbeat,
  Api.SyncGroup,
  Api.RenewJobs,
  Api.DescribeRows,
  Api.ChangeRows,
])
/** Their outcome depends on the writes around them, so they share the lane of writes. Their bytes don't count. */
const amongWrites: ReadonlySet<number> = new Set([
  Api.DeleteRecords,
  Api.ListOffsets,
  Api.AdvanceOffsets,
  Api.RewindOffsets,
  Api.InitTransactions,
  Api.CommitInTransaction,
  Api.EndTransaction,
  Api.AbortTransaction,
])
const outOfSequence: ReadonlySet<number> = new Set([
  errorTable.OUT_OF_ORDER_SEQUENCE_NUMBER.code,
  errorTable.UNKNOWN_PRODUCER_ID.code,
])
/** The heap that a held request takes besides its bytes. */
const overheadBytes = 512
const noticeIntervalMs = 1000
const resumeIntervalMs = 20

function workOf(api: number): WorkKind {
  if (api === Api.Produce || api === Api.PutKey) return 'produce'
  return api === Api.GetKey || api === Api.ListKeys || api === Api.TakeJobs ? 'consume' : 'other'
}

function laneNameOf(api: number): WorkKind {
  return amongWrites.has(api) ? 'produce' : workOf(api)
}

export class SessionQuota extends ClientQuota {
  private readonly session: QuotaSession
  private readonly lanes: Partial<Record<WorkKind, Lane>> = {}
  private heldBytes = 0
  /** The user whose memory the held requests count against. */
  private holder = ''
  private readOn: (() => void) | undefined
  private onEmpty: (() => void) | undefined
  private readObstacle: Allowance | undefined
  private readRound = 0
  private readonly unannounced = new Set<Allowance>()
  private isTicking = false
  private isClosed = false
  private readonly onReadPass = (): void => {
    this.readObstacle = undefined
    this.resumeSome(++this.readRound, 1)
  }

  constructor(quotas: Quotas, session: QuotaSession) {
    super(quotas, session)
    this.session = session
  }

  get isHolding(): boolean {
    return this.heldBytes > 0
  }

  /** Resolves when no request is held any more. Call it only while one is. */
  emptied(): Promise<void> {
    return new Promise((resolve) => (this.onEmpty = resolve))
  }

  /** Charges the request and returns true if it may run now. Otherwise pass it to `hold`. */
  admits(api: number, sizeBytes: number): boolean {
    const kind = workOf(api)
    const mustWait = this.obstacleTo(kind) !== undefined || (this.lanes[laneNameOf(api)]?.held.size ?? 0) > 0
    if (mustWait) return neverHeld.has(api)
    if (kind === 'produce') this.spend(kind, sizeBytes)
    return true
  }

  hold(api: number, request: HeldRequest): void {
    const kind = workOf(api)
    const lane = this.laneOf(laneNameOf(api))
    if (!this.isHolding) this.holder = this.session.principal.name
    const isFull = this.quotas.hold(this.holder, 0) >= quotaLimits.heldBytes && lane.held.size > 0
    if (isFull && request.refuse !== undefined && lane.obstacle !== undefined) {
      return request.refuse(lane.obstacle.refusal())
    }
    lane.held.set(request, { kind, sinceMs: this.quotas.loop.nowMs() })
    this.count(request.sizeBytes + overheadBytes)
    if (isFull && this.readOn === undefined) this.session.holdUntil(new Promise((resolve) => (this.readOn = resolve)))
    if (lane.held.size === 1 && !this.waits(lane, kind)) this.quotas.loop.nextTurn(lane.resume)
  }

  /** If it returns false, the session's reads are resumed later. */
  mayRead(): boolean {
    const obstacle = this.obstacleTo('consume')
    if (obstacle === undefined) return true
    this.readObstacle = obstacle
    this.waitFor(obstacle, this.onReadPass)
    return false
  }

  /** Refunds a batch that was out of sequence, as those behind a refused one are. The client sends it again. */
  produced({ code, batchBytes }: ProduceOutcome): void {
    if (code !== 0 && outOfSequence.has(errorCodeIn(code))) this.bytesOf('produce')?.bucket.spend(-batchBytes)
  }

  answered(api: number, sizeBytes: number): void {
    if (workOf(api) === 'consume') this.spend('consume', sizeBytes)
  }

  /** A client that expects no acknowledgement leaves as soon as it has sent everything, so such writes go on. */
  override close(): void {
    this.isClosed = true
    const hasRoom = this.quotas.hold(this.holder, 0) <= 2 * quotaLimits.heldBytes
    this.discard(({ isAcksZero }) => !hasRoom || !isAcksZero)
    if (!this.isHolding) super.close()
  }

  discard(matches: (request: HeldRequest) => boolean = () => true): void {
    for (const lane of Object.values(this.lanes)) {
      for (const request of lane.held.keys()) {
        if (!matches(request)) continue
        this.release(lane, request)
        if (request.isAcksZero) this.session.droppedBatch()
      }
    }
  }

  private laneOf(kind: WorkKind): Lane {
    const resume = (): void => this.session.inTurns(() => this.runNext(lane))
    const lane: Lane = (this.lanes[kind] ??= { held: new Map(), resume, obstacle: undefined })
    return lane
  }

  private waits(lane: Lane, kind: WorkKind): boolean {
    const obstacle = this.obstacleTo(kind)
    if (obstacle === undefined) return false
    lane.obstacle = obstacle
    this.waitFor(obstacle, lane.resume)
    return true
  }

  private runNext(lane: Lane): boolean {
    const [first] = lane.held
    if (first === undefined) return false
    const [request, { kind }] = first
    if (lane.begun !== request) {
      if (this.waits(lane, kind)) return false
      if (kind === 'produce') this.spend('produce', request.sizeBytes)
      lane.begun = request
    }
    if (request.run()?.done !== false) this.release(lane, request)
    return true
  }

  private release(lane: Lane, request: HeldRequest): void {
    if (!lane.held.delete(request)) return
    if (lane.begun === request) lane.begun = undefined
    const userBytes = this.count(-request.sizeBytes - overheadBytes)
    if (!this.isHolding) this.onEmpty?.()
    if (this.isHolding && userBytes >= quotaLimits.heldBytes) return
    this.readOn?.()
    this.readOn = undefined
  }

  private count(changeBytes: number): number {
    this.heldBytes += changeBytes
    return this.quotas.hold(this.holder, changeBytes)
  }

  /**
   * Resumes the subscriptions that have waited longest, and twice as many later if the quota still has room. If all
   * resumed at once, each would fetch its records, and all but the first would have to drop them.
   */
  private resumeSome(round: number, count: number): void {
    const { session } = this
    if (round !== this.readRound || !session.hasSpace()) return
    const blocked = [...session.subscriptions.values()].filter((one) => one.state === 'blocked' && one.creditBytes > 0)
    session.resumeReads(blocked.sort((one, other) => one.blockedMs - other.blockedMs).slice(0, count))
    if (blocked.length > count) this.quotas.loop.after(resumeIntervalMs, () => this.resumeSome(round, 2 * count))
  }

  private waitFor(obstacle: Allowance, resume: () => void): void {
    obstacle.wait(resume)
    this.unannounced.add(obstacle)
    if (!this.isTicking) this.announce()
  }

  private announce(): void {
    this.isTicking = this.unannounced.size > 0 && !this.isClosed
    if (!this.isTicking) return
    for (const { bucket, text } of this.unannounced) this.session.sendThrottled({ quota: bucket.key, message: text })
    this.unannounced.clear()
    this.quotas.loop.after(noticeIntervalMs, () => this.tick())
  }

  private tick(): void {
    const tooOldMs = this.quotas.loop.nowMs() - quotaLimits.webSocketWaitMs
    if (this.readObstacle !== undefined) this.unannounced.add(this.readObstacle)
    for (const lane of Object.values(this.lanes)) {
      if (lane.obstacle === undefined || lane.held.size === 0) continue
      this.unannounced.add(lane.obstacle)
      const error = lane.obstacle.refusal()
      for (const [request, { sinceMs }] of lane.held) {
        if (sinceMs > tooOldMs) break
        if (request.refuse === undefined) continue
        this.release(lane, request)
        request.refuse(error)
      }
      // The request that is first now may need no bytes.
      lane.resume()
    }
    this.announce()
  }
}
