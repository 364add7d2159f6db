/**
 * One WebSocket to a broker, reopened whenever it ends. It carries everything that a client does. In a cluster, the
 * code in cluster/ adds connections to other brokers.
 * Runs on: main thread of clients, browsers. Touches: its socket and timer, the session of the core.
 *
 * Everything written in one event-loop turn is sent as one frame. Every platform's socket guarantees that the session's
 * buffer can be reused once `send` returns.
 */
// oxlint-disable no-unused-labels -- The bundles for browsers leave out the labelled statements.
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import type { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { backoffMs, retryBackoff } from '#core/client/backoff.js'
import { ClientSession, type ResponseHandler } from '#core/client/client-session.js'
import type { ErrorName } from '#core/base/errors/error-table.js'
import { leavesDoubt, mayBeStored } from '#core/base/errors/may-be-stored.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Decompress } from '#core/storage/log/record-batch.js'
import {
  Api,
  type DeliveryPush,
  type HelloResponse,
  type SubscriptionEndPush,
  writeProduceRequest,
} from '#core/wire/protocol/codecs.generated.js'
import { withCallerStack } from './caller-stack.js'
import { checkCallOptions, checkOptions } from './check-options.js'
import type { Cluster } from './cluster/cluster.js'
import { decompressWith } from './compression.js'
import { inspect, type InspectArguments, inspectAs } from './inspect.js'
import { Link, type Token } from './link.js'
import type { Platform, ProduceSockets, TlsOptions } from './platform/platform.js'
import { type ServerAddress, ServerList } from './server-address.js'
import { planRenewal, renewIfDue } from './token-renewal.js'
import { abortable, delay, type Waiter } from './waiter.js'

export interface ConnectionOptions {
  readonly platform: Platform
  /** HOST:PORT, tried in turn. */
  readonly servers: readonly string[]
  /** Whether to use the other brokers of a cluster too. */
  readonly discover?: boolean
  readonly tls: TlsOptions | undefined
  /** Program and version, for the broker's log. */
  readonly clientName: string
  readonly token: Token | undefined
  readonly connectTimeoutMs: number
  /** Whether to keep retrying the first connection, as the client does for later ones. */
  readonly waitForBroker?: boolean | undefined
  /** The connection counts as dead when a request goes unanswered for longer than this. */
  readonly requestTimeoutMs: number
  readonly onStateChange?: ((state: ConnectionState, error?: StreamBusError) => void) | undefined
}

/** What `onStateChange` reports. */
export type ConnectionState = 'connected' | 'lost' | 'refused'

/** A producer or consumer on the connection. */
export interface ConnectionUser {
  ready(isOtherCluster: boolean): void
  lost(error: StreamBusError): void
  /** Called when the broker has refused the client for good. */
  refused(error: StreamBusError): void
  tick(nowMs: number): void
  /** Receives pushes that are not for subscriptions. The reader is valid only during the call. */
  pushed?(api: number, body: ByteReader): void
}

export interface DeliveryHandler {
  delivered(push: DeliveryPush): void
  subscriptionEnded(push: SubscriptionEndPush): void
}

/** A request with its codecs. */
export interface Call<Response> {
  readonly api: number
  readonly write: (writer: ByteWriter) => void
  readonly read: (reader: ByteReader) => Response
  /** Whether the request is safe to repeat, and so is resent after a lost connection. */
  readonly isRepeatable: boolean
}

/** The options of every call that waits. `signal` cancels the wait, but the broker may still carry out the request. */
export interface CallOptions {
  readonly signal?: AbortSignal | undefined
}

const tickIntervalMs = 100
/** After this time without an answer to Hello, the next server is tried as well. */
const nextServerAfterMs = 750

/** These errors mean that the broker did nothing, so any request may be resent. */
const notDoneErrors: ReadonlySet<ErrorName> = new Set(['NOT_CONTROLLER', 'STARTING', 'TOO_MANY_CONNECTIONS'])
const unknownOutcomeErrors: ReadonlySet<ErrorName> = new Set([
  'NETWORK_EXCEPTION',
  'REQUEST_TIMED_OUT',
  'SHUTTING_DOWN',
])
/** In a cluster, these errors clear once a leader is elected. */
const electionErrors: ReadonlySet<ErrorName> = new Set([
  'NOT_LEADER_OR_FOLLOWER',
  'NOT_ENOUGH_REPLICAS',
  'NOT_COORDINATOR',
  'COORDINATOR_NOT_AVAILABLE',
  'KAFKA_STORAGE_ERROR',
])
/** The pauses are short, so that they add little delay after an election. */
const electionBackoff = { firstMs: 50, maxMs: 200 }
const longestElectionMs = 6000

export class Connection {
  /** As of the last handshake. */
  isInCluster = false
  /** The body of the last Leaders push on this socket. */
  private leadersBody: Uint8Array | undefined
  /** The number of frames received, across reconnects. */
  frameCount = 0
  /** Counts deliveries and new subscriptions. */
  deliveryCount = 0
  cluster: Cluster | undefined
  declare produceSockets: ProduceSockets | undefined
  private loadingCluster: Promise<void> | undefined
  readonly platform: Platform
  readonly decompress: Decompress
  /** Exposed for lazily loaded modules, because an import would copy this code into each of their bundles. */
  readonly checkOptions = checkOptions
  /** Private at run time too, because it holds the token and the key, which must stay out of logs. */
  readonly #options: ConnectionOptions
  private readonly session: ClientSession
  private readonly users = new Set<ConnectionUser>()
  private readonly subscriptions = new Map<number, DeliveryHandler>()
  private readonly waiters = new Set<Waiter>()
  readonly servers: ServerList
  private refusal: StreamBusError | undefined
  /** There is more than one link only while they race for the first response. */
  private links: Link[] = []
  private raceTimer: ReturnType<typeof setTimeout> | undefined
  private timer: ReturnType<typeof setInterval> | undefined
  private isFlushScheduled = false
  private hasReportedWaiting = false
  private nextSubscriptionId = 1
  private unansweredSends: ResponseHandler[] = []

  private constructor(options: ConnectionOptions) {
    this.#options = options
    this.platform = options.platform
    this.decompress = decompressWith(options.platform)
    this.servers = new ServerList(options.servers, options.tls !== undefined)
    this.session = new ClientSession(
      {
        clientName: options.clientName,
        codecs: options.platform.codecs,
        requestTimeoutMs: options.requestTimeoutMs,
        serverCount: this.servers.count,
        isTokenRenewable: typeof options.token === 'function',
      },
      {
        ready: (hello, isOtherCluster) => this.ready(hello, isOtherCluster),
        lost: (error) => this.lost(error),
        refused: (error) => this.refused(error),
        delivered: (push) => {
          withSockets: if (this.produceSockets?.carries(push.subscriptionId)) return
          this.delivered(push)
        },
        subscriptionEnded: (push) => this.subscriptions.get(push.subscriptionId)?.subscriptionEnded(push),
        pushed: (api, body) => {
          if (api === Api.Leaders) this.leadersPushed(body)
          withSockets: if (api === Api.ProduceSocket || api === Api.DataSocket) {
            const { tls, requestTimeoutMs } = options
            const { maxInFlightBytes, maxCreditBytes } = this.hello!
            this.produceSockets ??= this.platform.produceSockets?.({
              url: this.address.url,
              tls,
              requestTimeoutMs,
              maxInFlightBytes,
              maxCreditBytes,
              drop: (error) => this.drop(error),
              delivered: (push) => this.delivered(push),
              start: (...request) => this.start(...request),
            })
            this.produceSockets?.offered(api, body)
          }
          nodeOnly: this.platform.pushed?.(api, body)
          for (const user of this.users) user.pushed?.(api, body)
        },
      },
    )
  }

  /**
   * Resolves when a broker has answered. Rejects if none does, unless `waitForBroker` is set. After that, the
   * connection reconnects automatically.
   */
  static async open(options: ConnectionOptions, signal?: AbortSignal): Promise<Connection> {
    const connection = new Connection(options)
    signal?.throwIfAborted()
    // This wait needs no timeout, because every attempt has its own.
    const isReady = connection.whenReady(signal)
    if (options.waitForBroker) connection.startTimer()
    connection.connect()
    try {
      await isReady
      await connection.loadingCluster
    } catch (error) {
      connection.close()
      throw error
    }
    connection.startTimer()
    return connection
  }

  private delivered(push: DeliveryPush): void {
    this.deliveryCount++
    this.subscriptions.get(push.subscriptionId)?.delivered(push)
  }

  private leadersPushed(body: ByteReader): void {
    this.leadersBody = body.copyRest()
    this.isInCluster = true
    if (!this.mayDiscover && this.servers.count === 1) return
    // A page that can't load this module keeps working through its one broker.
    this.loadingCluster ??= import('./cluster/cluster.js').then(({ Cluster }) => {
      this.cluster = new Cluster(this)
    }, console.warn)
  }

  /** Returns a reader over the last Leaders push. Importing ByteReader would copy its code into the cluster bundle. */
  leaders(): ByteReader | undefined {
    return this.leadersBody && new ByteReader(this.leadersBody)
  }

  /** Opens a connection to another broker, with the same credentials. */
  openAnother(
    server: string,
    signal: AbortSignal,
    credentials?: Pick<ConnectionOptions, 'token'>,
  ): Promise<Connection> {
    const alone = { servers: [server], discover: false, waitForBroker: false, onStateChange: undefined }
    return Connection.open({ ...this.#options, ...alone, ...credentials }, signal)
  }

  /** Abandons the current broker or connection attempt, and connects to another broker at once. */
  moveTo(address: ServerAddress, reason: StreamBusError): void {
    this.drop(reason)
    this.servers.tryNext(address)
    if (this.session.state !== 'offline') return
    this.connect()
    // The cluster watches this attempt, and can choose the next broker better than the server list.
    clearTimeout(this.raceTimer)
  }

  private startTimer(): void {
    this.timer ??= setInterval(() => this.tick(), tickIntervalMs)
    nodeOnly: this.platform.ticksBy?.(this, this.timer)
  }

  /** The address of the broker that is connected, was last connected, or is being tried. */
  get address(): ServerAddress {
    return this.links[0]?.address ?? this.servers.current
  }

  /** The state for display. */
  get state(): ConnectionState | 'closed' {
    if (this.refusal !== undefined) return 'refused'
    if (this.session.state === 'closed') return 'closed'
    return this.isReady ? 'connected' : 'lost'
  }

  /** @internal */
  [inspect](...how: InspectArguments): string {
    return inspectAs('Connection', { server: this.address.text, state: this.state }, how)
  }

  get isReady(): boolean {
    return this.session.state === 'ready'
  }

  /** Whether a response is outstanding. */
  get isWaiting(): boolean {
    withSockets: if (this.produceSockets?.isWaiting) return true
    return this.session.isWaiting
  }

  get isSubscribed(): boolean {
    return this.subscriptions.size > 0
  }

  get mayDiscover(): boolean | undefined {
    return this.#options.discover
  }

  get requestTimeoutMs(): number {
    return this.#options.requestTimeoutMs
  }

  get clientName(): string {
    return this.#options.clientName
  }

  /** Returns the credentials for another connection to the broker. Rejects if the program can't supply a token now. */
  async credentials(): Promise<{ tls: TlsOptions | undefined; token: string | undefined }> {
    const { tls, token } = this.#options
    return { tls, token: (typeof token === 'function' ? await token() : token)?.trim() }
  }

  get hello(): HelloResponse | undefined {
    return this.session.hello
  }

  get userCount(): number {
    return this.users.size
  }

  addUser(user: ConnectionUser): void {
    this.users.add(user)
  }

  removeUser(user: ConnectionUser): void {
    this.users.delete(user)
  }

  /** Registers the handler for a subscription's deliveries, and returns the subscription id. */
  addSubscription(handler: DeliveryHandler): number {
    const subscriptionId = this.nextSubscriptionId++
    this.deliveryCount++
    this.subscriptions.set(subscriptionId, handler)
    return subscriptionId
  }

  removeSubscription(subscriptionId: number): void {
    this.subscriptions.delete(subscriptionId)
  }

  private connect(): void {
    this.session.connecting()
    this.leadersBody = undefined
    this.dial()
  }

  /**
   * Starts an attempt on the current server, and after a delay on the next. A slow attempt continues and may still win.
   */
  private dial(): void {
    const { servers } = this
    this.raceTimer = setTimeout(() => {
      // Before the tick timer starts, each server gets only one attempt.
      if (this.timer === undefined && servers.failureCount + this.links.length >= servers.count) return
      servers.advance()
      this.dial()
    }, nextServerAfterMs)
    if (this.links.some(({ address }) => address === servers.current)) return
    const link: Link = new Link(servers.current, this.#options, {
      opened: (token) => {
        this.session.opened(Date.now(), token)
        link.send(this.session.takeFrame()!)
        nodeOnly: if (typeof this.#options.token === 'function') planRenewal(this, link, token)
      },
      received: (frame) => {
        if (!this.isReady) this.dropLinks(link)
        this.received(frame)
      },
      ended: (error) => {
        if (this.links.length === 1) return this.drop(error)
        this.links = this.links.filter((other) => other !== link)
        servers.notReached(error)
        if (this.hello === undefined && this.timer !== undefined) this.stillWaiting()
      },
    })
    this.links.push(link)
    link.start()
  }

  private dropLinks(kept?: Link): void {
    clearTimeout(this.raceTimer)
    for (const link of this.links) if (link !== kept) link.drop()
    this.links = kept === undefined ? [] : [kept]
  }

  private received(frame: Uint8Array): void {
    this.frameCount++
    try {
      this.session.received(frame)
    } catch (error) {
      this.drop(StreamBusError.from(error))
    }
  }

  /** Closes the connection, or handles its loss. It is reopened later. */
  private drop(error: StreamBusError): void {
    if (this.links.length === 0) return
    this.dropLinks()
    this.unansweredSends = []
    const reason = this.session.disconnected(error, Date.now(), Math.random())
    this.servers.notReached(reason)
    this.servers.advance()
    if (this.session.state === 'closed') return
    if (this.hello === undefined && this.timer !== undefined) return this.stillWaiting()
    // Before the first handshake, there is no timer to retry.
    if (this.timer !== undefined) return
    if (this.servers.isExhausted) this.failWaiters(this.servers.error!)
    else this.connect()
  }

  /** Handles a failure before any broker has answered. Reports the reason once, and stops if waiting can't help. */
  private stillWaiting(): void {
    const { error, isExhausted } = this.servers
    if (error === undefined || !isExhausted) return
    if (!error.retriable) return this.failWaiters(error)
    if (this.hasReportedWaiting) return
    this.hasReportedWaiting = true
    this.reportState('lost', error)
  }

  private ready(_hello: HelloResponse, isOtherCluster: boolean): void {
    this.isInCluster = this.leadersBody !== undefined
    this.servers.reached()
    this.links[0]?.established()
    const waiters = [...this.waiters]
    this.waiters.clear()
    for (const waiter of waiters) waiter.resolve()
    this.reportState('connected')
    for (const user of this.users) user.ready(isOtherCluster)
    this.scheduleFlush()
  }

  private lost(error: StreamBusError): void {
    withSockets: {
      this.produceSockets?.close(error)
      this.produceSockets = undefined
    }
    for (const user of this.users) user.lost(error)
    this.reportState('lost', error)
  }

  /** An error from the program's callback is not a connection failure, so it is rethrown as an uncaught error. */
  private reportState(state: ConnectionState, error?: StreamBusError): void {
    try {
      this.#options.onStateChange?.(state, error)
    } catch (thrown) {
      queueMicrotask(() => {
        throw thrown
      })
    }
  }

  /** Handles the broker's rejection of this client: fails all waiters and stops retrying. */
  private refused(error: StreamBusError): void {
    this.refusal = error
    clearInterval(this.timer)
    this.failWaiters(error)
    for (const user of this.users) user.refused(error)
    this.reportState('refused', error)
  }

  /** Lets producers and consumers try again. The timer calls it, and the cluster when a leader changes. */
  tick(): void {
    const nowMs = Date.now()
    if (this.session.state === 'offline' && nowMs >= this.session.connectAtMs) this.connect()
    const error = this.session.tick(nowMs)
    if (error !== undefined) this.drop(error)
    withSockets: this.produceSockets?.tick(nowMs)
    nodeOnly: renewIfDue(this, this.links[0], nowMs)
    for (const user of this.users) user.tick(nowMs)
    this.flush()
  }

  /** Sends the buffered messages. It runs automatically at the end of the turn. */
  flush(): void {
    withSockets: this.produceSockets?.flush()
    const link = this.links[0]
    if (link === undefined || !link.isOpen) return
    const frame = this.session.takeFrame()
    if (frame === undefined) return
    if (this.unansweredSends.length === 0) return link.send(frame)
    const handlers = this.unansweredSends
    this.unansweredSends = []
    link.send(frame, (error) => {
      for (const handler of handlers) settleUnanswered(handler, error)
    })
  }

  private scheduleFlush(): void {
    if (this.isFlushScheduled) return
    this.isFlushScheduled = true
    queueMicrotask(() => {
      this.isFlushScheduled = false
      this.flush()
    })
  }

  /** Sends a request whose response is handled synchronously, in frame order. The connection must be ready. */
  start(api: number, write: (writer: ByteWriter) => void, handler: ResponseHandler): void {
    const writer = this.session.begin(api, handler, Date.now())
    write(writer)
    this.session.end()
    this.scheduleFlush()
  }

  /** Sends a one-way message, if the connection is ready. */
  tell(api: number, write: (writer: ByteWriter) => void): void {
    if (!this.isReady) return
    write(this.session.beginOneway(api, Date.now()))
    this.session.end()
    this.scheduleFlush()
  }

  /**
   * Sends a record batch. Call `flush` after the last one. Returns false if the connection can't take the batch now.
   * With acks 0, the handler is called when the system has accepted the bytes.
   */
  produce(partitionId: number, acks: number, batch: Uint8Array, handler: ResponseHandler): boolean {
    const { session } = this
    if (!session.hasSpaceFor(batch.length)) return false
    if (session.mustSendBefore(batch.length)) this.flush()
    const nowMs = Date.now()
    const writer =
      acks === 0 ? session.beginOneway(Api.Produce, nowMs) : session.begin(Api.Produce, handler, nowMs, batch.length)
    writeProduceRequest(writer, { partitionId, acks, batch })
    session.end()
    if (acks === 0) this.unansweredSends.push(handler)
    return true
  }

  /** Sends a request and returns its response. Waits for a connection, and retries where that is safe. */
  async request<Response>(call: Call<Response>, options: CallOptions = {}): Promise<Response> {
    checkCallOptions(options)
    try {
      return await this.requestInTime(call, options.signal)
    } catch (error) {
      throw withCallerStack(error)
    }
  }

  private async requestInTime<Response>(call: Call<Response>, signal: AbortSignal | undefined): Promise<Response> {
    const startMs = Date.now()
    const deadlineMs = startMs + this.#options.requestTimeoutMs
    for (let attempt = 0; ; attempt++) {
      // Loop, because the connection may be lost again before this resumes.
      while (!this.isReady) await this.whenReady(signal, this.#options.requestTimeoutMs)
      try {
        return await this.attempt(call, signal)
      } catch (error) {
        const mayBeElection = this.isInCluster && Date.now() - startMs < longestElectionMs
        const passes = mayBeElection && call.isRepeatable && StreamBusError.is(error) && electionErrors.has(error.name)
        if (!(passes || mayRepeat(error, call.isRepeatable)) || Date.now() >= deadlineMs) throw error
        await delay(backoffMs(attempt, mayBeElection ? electionBackoff : retryBackoff, Math.random()), signal)
      }
    }
  }

  private async attempt<Response>(call: Call<Response>, signal: AbortSignal | undefined): Promise<Response> {
    let response: Response
    await abortable((waiter) => {
      this.start(call.api, call.write, {
        succeeded: (body) => {
          try {
            response = call.read(body)
            waiter.resolve()
          } catch (error) {
            waiter.reject(error)
            throw error
          }
        },
        failed: (error) => {
          const isInDoubt = call.api === Api.PutKey && (!this.isReady || leavesDoubt(error))
          waiter.reject(isInDoubt ? mayBeStored(error) : error)
        },
      })
      return undefined
    }, signal)
    return response!
  }

  /** Waits for a connection, forever if no timeout is given. */
  private whenReady(signal: AbortSignal | undefined, timeoutMs?: number): Promise<void> {
    if (this.isReady) return Promise.resolve()
    if (this.session.state === 'closed') return Promise.reject(this.refusal ?? closedError())
    return abortable((waiter) => {
      this.waiters.add(waiter)
      const fail = () => waiter.reject(this.notConnected())
      const timer = timeoutMs === undefined ? undefined : setTimeout(fail, timeoutMs)
      return () => {
        clearTimeout(timer)
        this.waiters.delete(waiter)
      }
    }, signal)
  }

  private notConnected(): StreamBusError {
    const { servers, address } = this
    return (
      servers.error ??
      new StreamBusError(
        'NETWORK_EXCEPTION',
        `no handshake with ${address.text} in ${this.#options.requestTimeoutMs} ms`,
      )
    )
  }

  private failWaiters(error: StreamBusError): void {
    for (const waiter of this.waiters) waiter.reject(error)
  }

  close(): void {
    if (this.session.state === 'closed') return
    clearInterval(this.timer)
    this.flush()
    this.session.close(closedError())
    withSockets: this.produceSockets?.close(closedError())
    this.cluster?.close()
    this.failWaiters(closedError())
    this.links.shift()?.close()
    this.dropLinks()
  }
}

function closedError(): StreamBusError {
  return new StreamBusError('NETWORK_EXCEPTION', 'the client is closed', { remedy: 'Connect again with connect().' })
}

function mayRepeat(error: unknown, isRepeatable: boolean): boolean {
  if (!StreamBusError.is(error)) return false
  return (notDoneErrors.has(error.name) && !error.mayBeStored) || (isRepeatable && unknownOutcomeErrors.has(error.name))
}

function settleUnanswered(handler: ResponseHandler, error: Error | undefined): void {
  if (error === undefined) handler.succeeded(noBody)
  else handler.failed(new StreamBusError('NETWORK_EXCEPTION', error.message, { cause: error }))
}

/** Handlers for acks 0 never read the body. */
const noBody = undefined as unknown as ByteReader
