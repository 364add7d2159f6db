/**
 * A connection that speaks streambus.streams.v1: many requests to the stream routes at once, each with its own token.
 * The connection's principal only decides whose limit the socket counts against. It grants nothing.
 * Runs on: main. Touches: its socket, the routes of /v1.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { FrontEndServices } from '#core/frontend/front-end-services.js'
import { senderOf } from '#core/frontend/auth/principal.js'
import type { Backlog } from '#core/frontend/http/backlog.js'
import { tokenIn } from '#core/frontend/http/bearer.js'
import type { Exchange } from '#core/frontend/http/exchange.js'
import { shown } from '#core/frontend/validation/problem.js'
import { type RequestHead, tunnelFrame, tunnelWindowBytes } from '#core/wire/protocol/tunnel-frame.js'
import { closeCodes } from './origin-policy.js'
import type { GatewayContext } from './gateway-context.js'
import { tokenMissing } from './session-errors.js'
import { Session, type SessionOrigin } from './session.js'
import type { Socket, UpgradeRequest } from './transport.js'
import { TunnelExchange, type TunnelOutlet } from './tunnel-exchange.js'
import { readClientFrame, refusalFrame } from './tunnel-messages.js'

export interface TunnelOrigin extends SessionOrigin {
  readonly upgrade: UpgradeRequest
  readonly serve: (exchange: Exchange) => void
  /** Shared by all of these connections, because any visitor with a ticket can open them. */
  readonly backlog: Backlog
}

const streamTarget = /^\/v1\/(topics\/[^/?]+\/)?stream\//

export class TunnelSession extends Session implements TunnelOutlet {
  readonly isJson = false
  readonly isGreeted = true
  override clientName = 'streams'
  readonly upgrade: UpgradeRequest
  private readonly serve: TunnelOrigin['serve']
  private readonly exchanges = new Map<number, TunnelExchange>()
  /** Exchanges that wait for buffer space in the socket. They are served in order. */
  private readonly waiting = new Set<TunnelExchange>()
  private readonly backlog: Backlog
  private partialBytes = 0
  private refusedTokens = 0
  private lastSuccessMs = this.openedMs

  constructor(context: GatewayContext, services: FrontEndServices, socket: Socket, origin: TunnelOrigin) {
    super(context, services, socket, origin)
    this.upgrade = origin.upgrade
    this.serve = origin.serve
    this.backlog = origin.backlog
  }

  override start(): void {
    this.put(tunnelFrame({ op: 'hello', maxBodyBytes: this.maxFrameBytes - fixedLimits.tunnelLineBytes }))
    if (this.isAuthenticated) this.put(tunnelFrame({ op: 'admitted' }))
  }

  /** The connection stays open for the other browser tabs. Each request ends when its own token does. */
  override credentialEnded(): void {}

  /** Pings alone don't keep the connection open, or a client could stay for ever on a token that is no longer valid. */
  override get lastActiveMs(): number {
    for (const exchange of this.exchanges.values()) if (exchange.hasSucceeded) return this.lastReceivedMs
    return this.lastSuccessMs
  }

  protected take(frame: Uint8Array): number {
    const { message, body } = readClientFrame(frame)
    if (this.waitsForToken(this.tokenOf(message))) return 0
    this.tap?.sawText(message.op, frame.length, false)
    if (message.op === 'request') this.request(message, body)
    else if (message.op === 'credit') this.exchanges.get(message.id)?.credit(message.bytes)
    else if (message.op === 'cancel') this.exchanges.get(message.id)?.finish()
    else if (message.op === 'admit') this.admit(message.id, message.token)
    // Skip the pong if much is unsent: unread pongs take far more memory than their size, and the queued data also
    // proves liveness.
    else if (this.unsentBytes < tunnelWindowBytes) this.put(tunnelFrame({ op: 'pong' }))
    return frame.length
  }

  /** Returns the token that the message will present. Requests wait for it here, so that they keep their order. */
  private tokenOf(message: ReturnType<typeof readClientFrame>['message']): string | undefined {
    if (this.isAuthenticated) return message.op === 'request' ? tokenIn(message.headers['authorization']) : undefined
    return message.op === 'admit' && this.refusedTokens < fixedLimits.tunnelRefusedTokens ? message.token : undefined
  }

  private admit(id: number, token: string): void {
    // Ignore further tokens, so that the refusals still arrive before the authentication timeout.
    if (this.isAuthenticated || this.refusedTokens >= fixedLimits.tunnelRefusedTokens) return
    try {
      if (token === '') throw tokenMissing('the request has no token')
      this.become(this.context.authenticator.authenticate(token))
      this.put(tunnelFrame({ op: 'admitted' }))
    } catch (error) {
      this.refusedTokens++
      const delayMs = this.context.failures.add(
        this.remoteAddress,
        token ? 'token' : 'missing',
        performance.now(),
        error,
      )
      setTimeout(() => {
        // After admission, the id belongs to a request that gets its own answer.
        if (!this.isAuthenticated) this.put(refusalFrame(StreamBusError.from(error), id))
      }, delayMs).unref()
    }
  }

  private request(head: RequestHead & { id: number }, body: Uint8Array): void {
    if (!this.isAuthenticated) throw tokenMissing('a request came before the connection was admitted')
    if (this.exchanges.has(head.id)) throw new StreamBusError('MALFORMED_FRAME', `request ${head.id} is still open`)
    const refusal = this.refusalOf(head)
    if (refusal !== undefined) return this.put(refusalFrame(refusal, head.id))
    const exchange = new TunnelExchange(this, head, body)
    this.exchanges.set(head.id, exchange)
    this.serve(exchange)
  }

  private refusalOf({ target }: RequestHead): StreamBusError | undefined {
    if (!streamTarget.test(target)) return new StreamBusError('UNKNOWN_ROUTE', `${shown(target)} is not a stream`)
    if (this.exchanges.size < fixedLimits.tunnelRequests) return undefined
    const what = `${this.exchanges.size} requests are open on this WebSocket`
    return new StreamBusError('THROTTLING_QUOTA_EXCEEDED', what, { remedy: 'Spread the streams over several clients.' })
  }

  schedule(exchange: TunnelExchange): void {
    if (this.isFull) this.waiting.add(exchange)
    else exchange.flush()
  }

  send(frame: Uint8Array): void {
    this.put(frame)
  }

  forget(exchange: TunnelExchange): void {
    if (exchange.hasSucceeded) this.lastSuccessMs = performance.now()
    this.exchanges.delete(exchange.id)
    this.waiting.delete(exchange)
  }

  protected override put(frame: Uint8Array): void {
    super.put(frame)
    this.reportMemory()
  }

  onPartial(sizeBytes: number): void {
    this.partialBytes = sizeBytes
    this.reportMemory()
  }

  private reportMemory(): void {
    if (!this.isClosed) this.backlog.set(this, this.partialBytes + this.heldBytes, senderOf(this))
  }

  cutOff(): void {
    this.context.metrics.throttled()
    this.socket.close(closeCodes.slow, 'THROTTLING_QUOTA_EXCEEDED')
    this.socket.cutOff?.()
    this.onClose()
  }

  override onDrain(): void {
    this.reportMemory()
    for (const exchange of this.waiting) {
      if (this.isFull) return
      this.waiting.delete(exchange)
      exchange.flush()
    }
  }

  /** Its requests end with the socket, as those of HTTP do. */
  override onPeerLeft(): void {}

  override onClose(): void {
    super.onClose()
    this.backlog.delete(this)
    for (const exchange of this.exchanges.values()) exchange.finish()
  }

  protected override tapSent(frame: Uint8Array): void {
    this.tap?.sawText('answer', frame.length, true)
  }

  protected sendFailure(error: StreamBusError): void {
    this.put(refusalFrame(error))
  }

  // Each request is a caller of its own, so shards and groups never address the connection.
  flush(): void {}
  sendFrames(): void {}
  sendThrottled(): void {}
  groupChanged(): void {}
  protected answerProduce(): void {}
  protected sendDelivery(): void {}
  protected sendEnd(): void {}
}
