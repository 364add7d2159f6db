/**
 * The life of one request: its body, its answer, and the time limits on both.
 * Runs on: front-end threads. Touches: its exchange.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { mayBeStored } from '#core/base/errors/may-be-stored.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type ListedConnection, patienceMs } from '../figures/connection-state.js'
import type { FrontEndServices } from '../front-end-services.js'
import { senderOf } from '../auth/principal.js'
import { noMajorityError } from '../requests/no-majority-error.js'
import { addressText } from '../workers/advertised.js'
import type { Backlog } from './backlog.js'
import type { Call, Content, Framing, Headers } from './call.js'
import type { Exchange, ExchangeListener } from './exchange.js'
import { HttpCaller } from './http-caller.js'
import type { CallMetrics } from './http-metrics.js'
import { safetyHeaders } from './browser-security.js'
import { problemHeaders, problemText } from '../validation/problem.js'
import type { RecordFormats } from './record-formats.js'
import { mayBeStoredRepeat } from './records/producer-headers.js'
import { mayBeOldJava } from './registry/old-java-clients.js'
import { bodyTooLarge, requestEnded } from './request-body.js'
import type { Route } from './route.js'
import { beginSse } from './sse.js'
import { CallQuota } from './call-quota.js'
import { quotaLimits } from '../quotas/quota-limits.js'
import { WriteLine } from '../quotas/write-line.js'
import { isRegistryPath, registryProblemOf, registryType } from '../schemas/registry-error.js'

export interface CallOwner {
  readonly services: FrontEndServices
  readonly formats: RecordFormats
  readonly metrics: CallMetrics
  readonly backlog: Backlog
  readonly bodies: Backlog
  warn(message: string): void
  /** Called once the call holds no more resources. */
  release(call: OpenCall): void
}

type Handler = () => void | Promise<void>

const none = {}
const never = Number.POSITIVE_INFINITY
/** Proxies commonly cut an answer that has been quiet for 30 or 60 seconds. */
const keepAliveMs = 15_000
/** How much of the path and of the User-Agent is shown in lists of connections. */
const listedCharacters = 200
/** A larger body waits for another turn once it has arrived. */
const smallBodyBytes = 8 * 1024
const unprintable = /[^\t -~]/g

export class OpenCall extends HttpCaller implements Call, ExchangeListener {
  readonly exchange: Exchange
  // The router sets these before the handler runs.
  route: Route | undefined
  params: Call['params'] = none
  query: Call['query'] = none
  commonHeaders = safetyHeaders
  following: Call['following']
  private readonly owner: CallOwner
  private readonly number: number
  private readonly openedMs: number
  protected isStreaming = false
  isFull = false
  private ownQuota: CallQuota | undefined
  private framing: Framing | undefined
  private closeListeners: (() => void)[] | undefined
  private drainListeners: (() => void)[] | undefined
  private task: (() => void) | undefined
  private taskDueMs = never
  private bodyDueMs = never
  /** When the request began, a piece of its body was read, or the socket was last ready for more of the answer. */
  private activeMs: number

  constructor(owner: CallOwner, exchange: Exchange, number: number) {
    super(owner.services)
    this.number = number
    this.owner = owner
    this.exchange = exchange
    this.openedMs = this.activeMs = this.nowMs()
    exchange.listener = this
  }

  get formats(): RecordFormats {
    return this.owner.formats
  }

  get method(): string {
    return this.exchange.method
  }

  get path(): string {
    return this.exchange.path
  }

  get remoteAddress(): string {
    return this.exchange.remoteAddress
  }

  get clientName(): string {
    return this.clientId || 'HTTP'
  }

  /** If the transport can't tell its sockets apart, they all count as one. */
  protected get carrier(): object {
    return this.exchange.connection ?? this.exchange.tunnel ?? this.owner
  }

  header(name: string): string | undefined {
    return this.exchange.header(name)
  }

  /** Lists live readers, long polls and long uploads as connections. Returns undefined for any other call. */
  listed(nowMs: number): ListedConnection | undefined {
    const staysOpen = this.isStreaming || this.task !== undefined || nowMs - this.openedMs > patienceMs
    if (!staysOpen || this.isClosed || !this.isAdmitted) return undefined
    const { principal, remoteAddress, openedMs, traffic, subscriptions } = this
    return {
      connectionId: this.number,
      protocol: 'HTTP',
      // Without the query, which may hold a filter or a cursor.
      lastRequest: `${this.method} ${this.path.slice(0, listedCharacters)}`,
      clientName: this.clientId,
      principal,
      remoteAddress,
      openedMs,
      traffic,
      subscriptions,
      unsentBytes: -1,
      isFull: this.isFull && nowMs - this.activeMs > patienceMs,
      hasWaitingRequests: false,
    }
  }

  // ---- quotas

  get clientId(): string {
    return this.header('user-agent')?.slice(0, listedCharacters) ?? ''
  }

  /** Undefined until the cluster has a quota. */
  get quota(): CallQuota | undefined {
    const { quotas } = this.services
    if (!quotas.hasAny || this.route === undefined || this.isClosed) return this.ownQuota
    return (this.ownQuota ??= new CallQuota(quotas, this, this.route.work ?? 'other'))
  }

  /** Returns a handler that first waits for the caller's quota. */
  underQuota(handle: Handler, maxWaitMs: number = quotaLimits.requestWaitMs): Handler {
    const { quota } = this
    if (this.route?.isNeverHeld === true) return handle
    const tunnel = this.method === 'GET' || this.method === 'HEAD' ? undefined : this.exchange.tunnel
    const ahead = tunnel && WriteLine.find(tunnel, this.principal.name)
    const obstacle = quota?.obstacle ?? ahead?.obstacle
    const start: Handler = () => {
      // A tunnel's body has already arrived. If it waited again later, the next write could overtake it.
      if (tunnel !== undefined) quota?.spend(quota.kind, Number(this.header('content-length')))
      return handle()
    }
    if (obstacle === undefined) return start
    const refuse = (): void =>
      this.fail(obstacle.refusal(), { 'retry-after': String(Math.ceil(obstacle.bucket.debtMs() / 1000) || 1) })
    if (obstacle.bucket.debtMs() > maxWaitMs) return refuse
    return async () => {
      this.holdBody(this.exchange.body.receivedBytes)
      this.setDeadline(maxWaitMs, refuse)
      const line = ahead ?? (tunnel && new WriteLine(tunnel, this.principal.name, obstacle))
      const first = line?.join(this)
      this.onClose(() => line?.leave(this))
      if (ahead !== undefined) await first
      await quota?.turn()
      this.taskDueMs = never
      await this.services.context.router.turns.next(this.account, 'request')
      line?.leave(this)
      if (!this.isClosed) await start()
    }
  }

  // ---- the body

  async body(maxBytes: number): Promise<Uint8Array> {
    if (Number(this.header('content-length')) > maxBytes) throw bodyTooLarge(maxBytes)
    const reading = this.exchange.body.whole(maxBytes, (sizeBytes) => this.holdBody(sizeBytes))
    const body = await this.within(fixedLimits.httpStallMs, reading)
    if (this.exchange.tunnel !== undefined) return body
    if (this.quota !== undefined) await this.quota.received(body.length)
    const { turns } = this.services.context.router
    this.meter('receivedBytes', body.length)
    if (body.length > smallBodyBytes) await turns.next(this.account, 'request')
    else turns.enter(this.account, 'request')
    if (this.isClosed) throw requestEnded()
    return body
  }

  async nextChunk(maxBytes: number, keptBytes = 0): Promise<Uint8Array | undefined> {
    this.holdBody(keptBytes)
    const chunk = await this.within(fixedLimits.httpQuietBodyMs, this.exchange.body.next(maxBytes))
    this.traffic.receivedBytes += chunk?.length ?? 0
    this.meter('receivedBytes', chunk?.length ?? 0)
    if (this.quota !== undefined) await this.quota.received(chunk?.length ?? 0)
    return chunk
  }

  /** A tunnel counts its own frames. */
  private meter(total: 'receivedBytes' | 'sentBytes', sizeBytes: number): void {
    if (this.exchange.tunnel === undefined) this.account.meter[total] += sizeBytes
  }

  holdBody(sizeBytes: number): void {
    if (!this.isClosed) this.owner.bodies.set(this, sizeBytes, senderOf(this))
  }

  protected async within<Read>(limitMs: number, reading: Promise<Read>): Promise<Read> {
    this.bodyDueMs = this.nowMs() + limitMs
    const read = await reading
    this.bodyDueMs = never
    if (!this.isFull) this.activeMs = this.nowMs()
    return read
  }

  // ---- the answer

  answer(status: number, headers: Headers = none, body: Content = ''): void {
    if (this.isClosed) return
    if (this.isStreaming) return this.fail(new Error('a request was answered twice'))
    const isWrite = this.route !== undefined && this.method !== 'GET' && this.method !== 'HEAD'
    if (isWrite && status < 300) this.owner.metrics.wrote(this.nowMs() - this.activeMs)
    this.meter('sentBytes', body.length)
    if (status < 300) this.quota?.sent(body.length)
    this.exchange.answer(status, this.headOf(status, headers), body)
    this.close()
    this.hold(body)
  }

  json(status: number, value: unknown, headers?: Headers): void {
    this.answer(status, { 'content-type': 'application/json', ...headers }, `${JSON.stringify(value)}\n`)
  }

  fail(thrown: unknown, headers?: Headers, ownStatus?: number): void {
    if (!StreamBusError.is(thrown)) {
      const what = thrown instanceof Error ? thrown.stack : String(thrown)
      this.owner.warn(`the HTTP route ${this.route?.name} failed for ${this.remoteAddress}: ${what}`)
    }
    if (this.isClosed) return
    const error = StreamBusError.from(thrown)
    this.refuse(this.unreportedWrites > 0 ? mayBeStored(error) : error, headers, ownStatus)
  }

  protected refuse(error: StreamBusError, headers?: Headers, ownStatus?: number): void {
    const status = ownStatus ?? errorTable[error.name].http
    const elsewhere = status === 503 && this.isAdmitted ? this.otherBrokers() : undefined
    const problem = problemText(error, status, elsewhere, error.mayBeStored ?? mayBeStoredRepeat(this, error))
    if (elsewhere !== undefined) this.sendAway()
    if (isRegistryPath(this.path) && !this.isStreaming) {
      const [code, text] = registryProblemOf(error, status, mayBeOldJava(this) ? {} : { name: error.name })
      return this.answer(code, { ...problemHeaders(code), 'content-type': registryType, ...headers }, text)
    }
    if (!this.isStreaming) return this.answer(status, { ...problemHeaders(status), ...headers }, `${problem}\n`)
    if (this.framing === undefined) return this.abort()
    this.exchange.write(this.framing.failure(problem))
    this.end()
  }

  /** Returns the addresses of the brokers that this one is cut off from, or undefined if it has a majority. */
  private otherBrokers(): string[] | undefined {
    const { cluster } = this.services.context
    const minority = cluster.leaders?.minority?.brokers
    if (minority === undefined) return undefined
    return cluster.image().brokers.flatMap((broker) => (minority.includes(broker.brokerId) ? [] : addressText(broker)))
  }

  /** Behind a load balancer, only a new connection reaches another broker. */
  private sendAway(): void {
    this.exchange.connection?.retire()
    // An EventSource that reconnects gives up for good at a 503, but tries again after an answer that ends.
    const isEventSource = this.header('accept') === 'text/event-stream' && this.header('last-event-id') !== undefined
    if (isEventSource && !this.isStreaming) beginSse(this)
  }

  /** Call it while the broker is cut off. */
  failIfNoMajority(): void {
    if (this.isClosed) return
    const { services, following } = this
    const error = noMajorityError(services, following === undefined ? this.subscriptions.values() : [following])
    if (error !== undefined) this.fail(error)
  }

  begin(status: number, headers: Headers, framing?: Framing): void {
    if (this.isClosed || this.isStreaming || this.method === 'HEAD') return this.answer(status, headers)
    this.isStreaming = true
    this.framing = framing
    // Otherwise nginx would hold the pieces back until its buffer is full.
    const head = this.headOf(status, { 'x-accel-buffering': 'no', ...headers })
    this.exchange.begin(status, head, framing?.keepAlive ?? '')
  }

  write(piece: Content): void {
    if (this.isClosed || piece.length === 0) return
    if (!this.isFull) this.activeMs = this.nowMs()
    this.traffic.sentBytes += piece.length
    this.meter('sentBytes', piece.length)
    this.quota?.sent(piece.length)
    if (this.exchange.write(piece)) return
    this.isFull = true
    this.hold(piece)
  }

  private hold({ length }: Content): void {
    if (length > 0 && !this.exchange.isOver) this.owner.backlog.add(this, length, senderOf(this))
  }

  hasSpace(): boolean {
    return !this.isClosed && !this.isFull && (this.receiver?.hasSpace?.() ?? !this.quota?.holdsAnswer)
  }

  drained(): Promise<void> {
    const { quota } = this
    return quota?.kind === 'consume' ? this.socketDrained().then(() => quota.turn()) : this.socketDrained()
  }

  private socketDrained(): Promise<void> {
    if (this.isClosed || !this.isFull) return Promise.resolve()
    return new Promise((resolve) => (this.drainListeners ??= []).push(resolve))
  }

  end(): void {
    if (this.isClosed) return
    this.exchange.end()
    this.close()
  }

  private headOf(status: number, headers: Headers): Headers {
    this.owner.metrics.answered(status)
    const head = { ...this.commonHeaders, ...this.quota?.headers }
    const leftMs = (this.principal.expiresAtMs ?? never) - this.services.context.loop.timeMs()
    if (leftMs !== never) head['credential-expires-in'] = String(Math.max(0, Math.floor(leftMs / 1000)))
    // A line break in a stored value must not become a header of its own.
    for (const name in headers) head[name] = headers[name]!.replace(unprintable, '?')
    return head
  }

  // ---- time and the end

  onClose(listener: () => void): void {
    if (this.isClosed) listener()
    else this.closeListeners = this.closeListeners?.concat(listener) ?? [listener]
  }

  setDeadline(delayMs: number, task: () => void): void {
    this.task = task
    this.taskDueMs = this.nowMs() + delayMs
  }

  tick(nowMs: number): void {
    const quietMs = nowMs - this.activeMs
    if ((this.isClosed || this.isFull) && quietMs > fixedLimits.httpStallMs) return this.cutOff()
    if (this.isClosed) return
    if (this.isStreaming) this.traffic.refresh(nowMs)
    if (nowMs >= this.bodyDueMs) {
      this.owner.metrics.stalled()
      const remedy = 'Send the request again. docs/reference/limits.md says how long a body may take.'
      return this.fail(new StreamBusError('IDLE_TIMEOUT', "the rest of the body didn't arrive in time", { remedy }))
    }
    if (this.framing !== undefined && !this.isFull && quietMs >= keepAliveMs) this.write(this.framing.keepAlive)
    if (nowMs < this.taskDueMs) return
    this.taskDueMs = never
    this.attempt(this.task!)
  }

  onDrain(): void {
    this.owner.backlog.delete(this)
    this.isFull = false
    this.activeMs = this.nowMs()
    this.wakeWriters()
    this.resumeSubscriptions()
  }

  onOver(): void {
    this.owner.backlog.delete(this)
    this.close()
    this.owner.release(this)
  }

  cutOff(): void {
    this.owner.metrics.stalled()
    this.abort()
  }

  private abort(): void {
    this.exchange.abort()
    this.close()
  }

  /** Marks the route as done with the call. The answer may still be in transit. */
  private close(): void {
    if (this.isClosed) return
    this.isClosed = true
    this.activeMs = this.nowMs()
    this.exchange.body.discard()
    this.owner.bodies.delete(this)
    this.closeSubscriptions()
    this.ownQuota?.close()
    this.wakeWriters()
    for (const listener of this.closeListeners?.splice(0) ?? []) this.attempt(listener)
  }

  private wakeWriters(): void {
    for (const resolve of this.drainListeners?.splice(0) ?? []) resolve()
  }

  attempt(task: () => void | Promise<void>): void {
    try {
      const result = task()
      if (result instanceof Promise) result.catch((error: unknown) => this.fail(error))
    } catch (error) {
      this.fail(error)
    }
  }

  private nowMs(): number {
    return this.services.context.loop.nowMs()
  }
}
