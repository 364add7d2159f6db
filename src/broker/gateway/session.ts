/**
 * What the connections of all subprotocols share: limits, lifecycle and backpressure.
 * Runs on: main. Touches: its socket.
 */
import type { ConnectionFramesPush, ThrottledPush } from '#core/wire/protocol/codecs.generated.js'
import { batchWrappingBytes, largestBatchBytes } from '#core/base/config/batch-limits.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Block } from '#core/base/bytes/block-pool.js'
import { recordCountOf } from '#core/storage/log/record-batch.js'
import type { Fetch, FetchSink } from '#core/frontend/reads/fetch.js'
import { closeCodes } from './origin-policy.js'
import type { Flushable } from '#core/frontend/router.js'
import type { GatewayContext } from './gateway-context.js'
import type { Caller } from '#core/frontend/requests/caller.js'
import { closeCodeOf, reasonOf } from './session-errors.js'
import { SessionInbox } from './session-inbox.js'
import type { Account } from '#core/frontend/fair/account.js'
import { ConnectionTraffic } from '#core/frontend/connections/connection-traffic.js'
import type { Tap } from '#core/frontend/figures/attachments.js'
import type { SeenConnection } from '#core/frontend/figures/connection-state.js'
import { everyCodec } from '#core/frontend/compression/plain-batches.js'
import type { FrontEndServices } from '#core/frontend/front-end-services.js'
import { endForbiddenFetches } from '#core/frontend/operations/fetch.js'
import { endForbidden } from '#core/frontend/operations/subscribe.js'
import { nobody, type Principal } from '#core/frontend/auth/principal.js'
import type { ProduceOutcome } from '#core/frontend/shards/produce-target.js'
import type { Subscription } from '#core/frontend/reads/subscriptions.js'
import { closedAsSlowConsumer } from './slow-consumer.js'
import type { Socket, SocketHandler } from './transport.js'
import { Usage } from '#core/frontend/connections/usage.js'
import { SessionQuota } from '#core/frontend/quotas/session-quota.js'

/** Where a connection comes from, and the callbacks for its lifecycle. */
export interface SessionOrigin {
  readonly connectionId: number
  readonly remoteAddress: string
  /** Whether a page in a browser has opened it. */
  readonly isPage?: boolean
  readonly principal: Principal
  /** Returns an error if the principal can't have this connection because there are too many. */
  admit(session: Session, principal: Principal): StreamBusError | undefined
  onAuthenticated(session: Session): void
  onEnd(session: Session): void
}

export abstract class Session implements SocketHandler, Caller, Flushable, SeenConnection {
  readonly connectionId: number
  principal: Principal
  account: Account
  readonly remoteAddress: string
  clientName = ''
  readableCodecs = everyCodec
  readonly traffic = new ConnectionTraffic(performance.now())
  /** Set while somebody watches this connection's traffic. */
  tap: Tap | undefined
  readonly subscriptions = new Map<number, Subscription>()
  inFlightBytes = 0
  inFlightRequests = 0
  /** Set when the connection is admitted. Until then it can't request anything that counts towards a limit. */
  usage = new Usage()
  isClosed = false
  /** True if authentication failed. The error is sent after a delay, and input is ignored until then. */
  isRejected = false
  lastReceivedMs: number
  readonly openedMs: number
  readonly idleTimeoutMs: number
  protected readonly context: GatewayContext
  protected readonly services: FrontEndServices
  protected readonly socket: Socket
  readonly fetches = new Set<Fetch>()
  /** True once the peer may be writing through a new connection. Only logins and batches with acks 0 still begin. */
  protected isAbandoned = false
  /** The check of a provider's token with which the client logs in. It never rejects. */
  private loginCheck: Promise<void> | undefined
  private ownQuota: SessionQuota | undefined
  private nextSubscription = 1
  private keptBack: Fetch[] = []
  /** True if a sender was refused for lack of buffer space, and must be resumed when the socket drains. */
  private isHeld = false
  /**
   * The number of responses with batches that take several turns and aren't written yet. No more are accepted
   * meanwhile.
   */
  protected unwrittenCount = 0
  /** Callbacks that wait for the socket to drain. */
  private readonly whenDrained: (() => void)[] = []
  private readonly inbox: SessionInbox
  /** The size of the largest unusually large frame that was sent while the buffer had space. */
  private largeFrameBytes = 0
  protected readonly origin: SessionOrigin
  private rejection: NodeJS.Timeout | undefined

  constructor(context: GatewayContext, services: FrontEndServices, socket: Socket, origin: SessionOrigin) {
    this.context = context
    this.services = services
    this.socket = socket
    this.origin = origin
    this.inbox = new SessionInbox(this, socket, context)
    this.connectionId = origin.connectionId
    this.remoteAddress = origin.remoteAddress
    this.principal = origin.principal
    this.account = services.accounts.of(this.principal, this.remoteAddress, this)
    if (this.isAuthenticated) socket.trust()
    this.idleTimeoutMs = context.config.idleTimeoutMs
    this.openedMs = performance.now()
    this.lastReceivedMs = this.openedMs
  }

  abstract readonly isJson: boolean
  /** Whether the client has sent Hello, or doesn't need to. */
  abstract readonly isGreeted: boolean
  abstract flush(): void
  /** Sends the reason why the connection is closing. */
  protected abstract sendFailure(error: StreamBusError): void
  /** Processes a frame, or its first messages, and returns the bytes consumed. An exception closes the connection. */
  protected abstract take(bytes: Uint8Array, isBinary: boolean): number
  abstract sendFrames(push: ConnectionFramesPush): void
  abstract sendThrottled(push: ThrottledPush): void
  abstract groupChanged(group: string, memberId: string): void
  protected abstract answerProduce(outcome: ProduceOutcome): void
  protected abstract sendDelivery(
    subscription: Subscription,
    block: Block,
    from: number,
    to: number,
    highWatermark: number,
    isWhole: boolean,
  ): void
  protected abstract sendEnd(subscription: Subscription, code: number, logStartOffset: number): void

  get isAuthenticated(): boolean {
    return this.principal !== nobody
  }

  /** The idle timeout counts from here. */
  get lastActiveMs(): number {
    return this.ownQuota?.isHolding ? performance.now() : this.lastReceivedMs
  }

  /** Called once the connection is counted, for a protocol in which the broker speaks first. */
  start(): void {}

  onMessage(bytes: Uint8Array, isBinary: boolean): void {
    if (this.isClosed || this.isRejected) return
    this.lastReceivedMs = performance.now()
    this.context.metrics.received(bytes.length)
    this.traffic.receivedBytes += bytes.length
    this.account.meter.receivedBytes += bytes.length
    this.inbox.receive(bytes, isBinary)
  }

  leadingProduceBytes(_frame: Uint8Array): number {
    return 0
  }

  takeFrame(bytes: Uint8Array, isBinary: boolean): number {
    let takenBytes = bytes.length
    try {
      this.refuseTooLarge(bytes.length)
      takenBytes = this.take(bytes, isBinary)
    } catch (error) {
      this.context.metrics.malformed()
      this.fail(StreamBusError.from(error))
    }
    this.context.router.flushShards()
    this.flush()
    return takenBytes
  }

  /** Takes no more input until `ready` has settled. Within `take`, return the bytes consumed so far, which may be 0. */
  holdUntil(ready: Promise<unknown>): void {
    this.inbox.holdUntil(ready)
  }

  /** If the setting equals the largest batch size, space is added for the request's header. */
  get maxFrameBytes(): number {
    const { maxFrameBytes } = this.context.config
    return maxFrameBytes === largestBatchBytes ? maxFrameBytes + batchWrappingBytes : maxFrameBytes
  }

  private refuseTooLarge(sizeBytes: number): void {
    const maxBytes = this.isAuthenticated ? this.maxFrameBytes : fixedLimits.unauthenticatedFrameBytes
    if (sizeBytes <= maxBytes) return
    const when = this.isAuthenticated ? '' : ' before a connection has authenticated'
    throw new StreamBusError(
      'FRAME_TOO_LARGE',
      `a frame of ${sizeBytes} bytes; at most ${maxBytes} are accepted${when}`,
    )
  }

  // ---- quotas

  /** Undefined until the cluster has a quota. */
  get quota(): SessionQuota | undefined {
    const { quotas } = this.services
    return (this.ownQuota ??= quotas.hasAny ? new SessionQuota(quotas, this) : undefined)
  }

  get clientId(): string {
    return this.clientName
  }

  inTurns(step: () => boolean): void {
    const { turns, router } = this.context
    turns.wait(this.account, 'frame', () => {
      try {
        if (this.isRejected || (this.isClosed && !this.mayWriteOn())) this.ownQuota?.discard()
        let hasMore = step()
        while (hasMore && !turns.isOver()) hasMore = step()
        if (hasMore) this.inTurns(step)
      } catch (error) {
        this.fail(StreamBusError.from(error))
      }
      router.flushShards()
      this.flush()
    })
  }

  /** The gateway reviews only open connections, so a closed one looks up its current rights itself. */
  private mayWriteOn(): boolean {
    const principal = this.context.authenticator.again(this.principal)
    this.principal = principal ?? this.principal
    return principal !== undefined && !this.context.isStopping()
  }

  droppedBatch(): void {
    this.context.metrics.droppedBatch()
  }

  resumeReads(subscriptions: readonly Subscription[]): void {
    this.onDrain()
    for (const subscription of subscriptions) this.context.router.subscriptions.resume(subscription)
    this.context.router.flushShards()
  }

  // ---- identity

  /** Returns true if the token can't be used yet. `take` then leaves its message, and gets it again later. */
  protected waitsForToken(token: unknown): boolean {
    if (typeof token !== 'string') return false
    const ready = this.context.authenticator.prepare(token, this.remoteAddress) ?? this.heldBeforeLogin(token)
    if (ready === undefined) return false
    this.holdUntil(ready)
    if (!this.isAuthenticated) this.loginCheck = ready
    return true
  }

  /** Streams that begin together each offer their token, which may exceed the limit while the first is checked. */
  afterMessages(task: () => void): void {
    if (this.loginCheck === undefined) task()
    else void this.loginCheck.then(() => this.inbox.whenTaken(task))
  }

  /** Held requests run as the user that sent them, so another user's login waits for them. A renewal doesn't. */
  private heldBeforeLogin(token: string): Promise<void> | undefined {
    if (!this.ownQuota?.isHolding) return undefined
    try {
      const { name } = this.context.authenticator.authenticate(token)
      return name === this.principal.name ? undefined : this.ownQuota.emptied()
    } catch {
      // The login itself reports the error.
      return undefined
    }
  }

  /** Assigns the connection to `principal`, and ends the reads that it is no longer allowed. */
  become(principal: Principal): void {
    const refusal = this.origin.admit(this, principal)
    if (refusal !== undefined) {
      // The rest of the frame must not be processed.
      this.isRejected = true
      return this.fail(refusal)
    }
    const wasAuthenticated = this.isAuthenticated
    this.principal = principal
    this.account = this.services.accounts.of(principal, this.remoteAddress, this)
    if (wasAuthenticated) {
      this.context.produceSockets?.check(this)
      endForbiddenFetches(this.services, this, this.fetches)
      return endForbidden(this.services, this)
    }
    this.socket.trust()
    this.origin.onAuthenticated(this)
  }

  /** Called when the connection's token has expired or been revoked. */
  credentialEnded(): void {
    this.fail(this.context.authenticator.whyEnded(this.principal))
  }

  /** A postponed renewal leaves the connection with its old token. */
  protected outlasts(error: unknown): boolean {
    return StreamBusError.from(error).retriable && this.context.authenticator.provider?.owns(this.principal) === true
  }

  /** Rejects the connection after a delay: `answer` responds to the failed request, and then the connection closes. */
  protected reject(error: StreamBusError, answer: () => void): void {
    this.isRejected = true
    this.context.produceSockets?.check(this)
    const delayMs = this.context.failures.add(this.remoteAddress, reasonOf(error), performance.now(), error)
    this.rejection = setTimeout(() => {
      answer()
      this.fail(error)
    }, delayMs).unref()
  }

  /** Sends the error to the peer and closes this connection. Other connections are unaffected. */
  fail(error: StreamBusError): void {
    this.ownQuota?.discard()
    if (this.isClosed) return
    this.flush()
    // The flush may have closed the connection as a slow consumer.
    if (this.isClosed) return
    this.sendFailure(error)
    this.socket.close(closeCodeOf(error), error.name)
    this.end()
  }

  private end(): void {
    this.inbox.clear()
    this.onClose()
  }

  onCloseAsked(confirm: () => void): void {
    this.inbox.whenTaken(confirm)
  }

  onPeerLeft(): void {
    this.inbox.hasPeerLeft = true
    // A transport may call this in the middle of a frame, if that frame closes the socket.
    queueMicrotask(() => {
      this.inbox.takeLast()
      this.isAbandoned = true
      this.ownQuota?.discard(({ isAcksZero }) => !isAcksZero)
      this.onClose()
    })
  }

  onClose(): void {
    if (this.isClosed || this.inbox.outlivesPeer) return
    this.isClosed = true
    clearTimeout(this.rejection)
    for (const subscription of this.subscriptions.values()) this.context.router.subscriptions.remove(subscription)
    this.usage.addSubscriptions(-this.subscriptions.size)
    this.subscriptions.clear()
    for (const fetch of this.fetches) this.context.router.fetches.cancel(fetch)
    this.usage.addFetches(-this.fetches.size)
    this.fetches.clear()
    this.keptBack = []
    this.inbox.clear()
    this.ownQuota?.close()
    for (const resolve of this.whenDrained.splice(0)) resolve()
    this.origin.onEnd(this)
  }

  // ---- results from shards. A failed response closes at most this connection, because others share the thread.

  produced(outcome: ProduceOutcome): void {
    this.ownQuota?.produced(outcome)
    this.inFlightBytes -= outcome.batchBytes
    this.inFlightRequests--
    if (outcome.code !== 0) this.services.countRefusal(this, outcome.partitionId, outcome)
    if (this.isClosed) return
    try {
      this.answerProduce(outcome)
    } catch (error) {
      this.breakOff(error)
    }
  }

  deliver(
    subscription: Subscription,
    block: Block,
    from: number,
    to: number,
    highWatermark: number,
    isWhole: boolean,
  ): void {
    if (this.isClosed) return
    try {
      this.quota?.spend('consume', to - from)
      this.sendDelivery(subscription, block, from, to, highWatermark, isWhole)
    } catch (error) {
      this.breakOff(error)
    }
  }

  endSubscription(subscription: Subscription, code: number, logStartOffset: number): void {
    if (this.subscriptions.delete(subscription.id)) this.usage.addSubscriptions(-1)
    if (this.isClosed) return
    try {
      this.sendEnd(subscription, code, logStartOffset)
    } catch (error) {
      this.breakOff(error)
    }
  }

  /** Ends the connection after an error that no answer can report. */
  protected breakOff(thrown: unknown): void {
    if (this.isClosed) return
    const what = thrown instanceof Error ? (thrown.stack ?? thrown.message) : String(thrown)
    this.context.warn(`an answer to ${this.remoteAddress} failed, and its connection ends: ${what}`)
    try {
      this.fail(StreamBusError.from(thrown))
    } catch {
      this.socket.close(closeCodes.internal, 'UNKNOWN_SERVER_ERROR')
      this.end()
    }
  }

  // ---- backpressure

  hasSpace(): boolean {
    const hasSpace = this.unwrittenCount === 0 && this.isDrained()
    if (!hasSpace) this.isHeld = true
    return hasSpace && this.quota?.mayRead() !== false
  }

  protected isDrained(): boolean {
    return !this.isClosed && !this.isFull
  }

  get unsentBytes(): number {
    return this.socket.bufferedBytes()
  }

  get isFull(): boolean {
    return this.socket.bufferedBytes() >= this.context.config.maxSendBufferBytes
  }

  get hasWaitingRequests(): boolean {
    return this.inbox.isWaiting || this.isAboveQuota
  }

  get isAboveQuota(): boolean {
    return this.ownQuota?.isHolding === true
  }

  protected get heldBytes(): number {
    return this.inbox.heldBytes + this.unsentBytes
  }

  mayWatch(): boolean {
    return !this.isClosed && this.context.authorize(this.principal, 'alter', 'cluster', '')
  }

  /** Sends a frame, or ends the connection of a client that does not read. */
  protected put(bytes: Uint8Array): void {
    if (!this.mayPut(bytes.length)) return
    this.context.metrics.sent(bytes.length)
    this.traffic.sentBytes += bytes.length
    this.account.meter.sentBytes += bytes.length
    this.tapSent(bytes)
    this.socket.send(bytes)
  }

  protected tapSent(frame: Uint8Array): void {
    this.tap?.sawFrame(frame, true)
  }

  protected putText(text: string): void {
    if (!this.mayPut(text.length)) return
    this.context.metrics.sent(text.length)
    this.traffic.sentBytes += text.length
    this.account.meter.sentBytes += text.length
    this.tap?.sawText(/^\{"op":"(\w+)/.exec(text)?.[1] ?? 'answer', text.length, true)
    this.socket.sendText(text)
  }

  private mayPut(sizeBytes: number): boolean {
    if (this.isClosed || this.inbox.hasPeerLeft) return false
    if (sizeBytes > this.largeFrameBytes && sizeBytes > fixedLimits.jsonFrameBytes && !this.isFull)
      this.largeFrameBytes = sizeBytes
    if (!closedAsSlowConsumer(this.socket, sizeBytes, this.context.config, this.largeFrameBytes)) return true
    this.end()
    return false
  }

  /** Resolves when the socket can accept more data, or the connection has closed. */
  protected async drained(): Promise<void> {
    while (!this.isClosed && this.isFull) await new Promise<void>((resolve) => this.whenDrained.push(resolve))
  }

  onDrain(): void {
    for (const resolve of this.whenDrained.splice(0)) resolve()
    if (!this.isHeld || !this.hasSpace()) return
    this.isHeld = false
    const { keptBack } = this
    this.keptBack = []
    for (const fetch of keptBack) this.context.router.fetches.again(fetch)
    for (const subscription of this.subscriptions.values()) this.context.router.subscriptions.resume(subscription)
  }

  newSubscriptionId(): number {
    while (this.subscriptions.has(this.nextSubscription)) this.nextSubscription++
    return this.nextSubscription++
  }

  // ---- fetches of this connection

  /** Tracks the fetch until it is answered, so that it is cancelled if the connection closes. */
  protected track(startedBy: (sink: FetchSink) => Fetch, sink: SessionFetchSink): void {
    this.inFlightRequests++
    let isDone = false
    let fetch: Fetch | undefined
    const done = (): void => {
      isDone = true
      this.inFlightRequests--
      if (fetch !== undefined && this.fetches.delete(fetch)) this.usage.addFetches(-1)
    }
    try {
      fetch = startedBy({
        canTake: () => this.hasSpace(),
        keepBack: (kept) => this.keepBack(kept),
        onBatches: (block, highWatermark, logStartOffset) => {
          done()
          if (block !== undefined) {
            const recordCount = recordCountOf(block)
            this.traffic.sentRecords += recordCount
            this.quota?.spend('consume', block.end - block.start)
            this.context.metrics.fetched(fetch!.partitionId, recordCount, block.end - block.start)
          }
          try {
            sink.onBatches(block, highWatermark, logStartOffset)
          } catch (error) {
            this.breakOff(error)
          }
          if (block !== undefined) this.context.router.blocks.release(block)
          this.context.router.flushLater(this)
        },
        onFetchError: (code, highWatermark, logStartOffset) => {
          done()
          try {
            sink.onFetchError(code, highWatermark, logStartOffset)
          } catch (error) {
            this.breakOff(error)
          }
          this.context.router.flushLater(this)
        },
      })
    } catch (error) {
      done()
      throw error
    }
    if (isDone) return
    this.fetches.add(fetch)
    this.usage.addFetches(1)
  }

  private keepBack(fetch: Fetch): void {
    this.keptBack.push(fetch)
    this.isHeld = true
    // The socket may have drained in the meantime.
    if (this.hasSpace()) setImmediate(() => this.onDrain())
  }
}

export type SessionFetchSink = Pick<FetchSink, 'onBatches' | 'onFetchError'>
