/**
 * The client's protocol state machine, without I/O: handshake, correlation ids, pending requests, pings, limits and
 * reconnect timing. It takes bytes and the time, and returns bytes.
 * Runs on: clients, browsers. Touches: its own buffers. Never: sockets, clocks, randomness.
 *
 *             connecting()          opened()             Hello (and Authenticate) answered
 *   offline --------------> connecting ---> greeting ----------------> ready
 *      ^  at connectAtMs        |               |                        |
 *      +------------------------+---------------+---- disconnected() ----+        close() from anywhere: closed
 *
 * If the broker is too old, refuses the token, requires one, or refuses the page's origin, disconnected() closes the
 * session for good. A token that worked before is replaced instead, if a new one is available.
 */
import type { ByteReader } from '#core/base/bytes/byte-reader.js'
import type { ByteWriter } from '#core/base/bytes/byte-writer.js'
import type { Uuid } from '#core/base/bytes/uuid.js'
import { assert } from '#core/base/errors/assert.js'
import type { ErrorName } from '#core/base/errors/error-table.js'
import { BatchRefusalError } from '#core/base/errors/batch-refusal-error.js'
import { type ReasonFields, withReason } from '#core/base/errors/error-reasons.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { isBeforeOldestRelease, oldestRelease } from '#core/version.js'
import {
  Api,
  type DeliveryPush,
  type ErrorDetail,
  type HelloResponse,
  readDeliveryPush,
  readErrorBody,
  readErrorDetail,
  readFailurePush,
  readHelloResponse,
  readProduceRefusal,
  readSubscriptionEndPush,
  type SubscriptionEndPush,
  writeAcceptCodecsRequest,
  writeAuthenticateRequest,
  writeHelloRequest,
} from '#core/wire/protocol/codecs.generated.js'
import {
  FrameWriter,
  MessageFlag,
  type MessageHeader,
  messageHeaderBytes,
  readFrame,
} from '#core/wire/protocol/frame.js'
import { protocolVersion, reasonProtocolVersion } from '#core/wire/protocol/protocol-version.js'
import { RequestsByNumber } from '#core/wire/protocol/requests-by-number.js'
import { type BackoffOptions, backoffMs, reconnectBackoff } from './backoff.js'

/** Exactly one of the two is called, once. */
export interface ResponseHandler {
  /** The reader is positioned at the body and is valid only during the call. */
  succeeded(body: ByteReader): void
  failed(error: StreamBusError): void
}

export interface SessionListener {
  /** Called when requests can be sent. If `isOtherCluster` is true, all known partition ids are invalid. */
  ready(hello: HelloResponse, isOtherCluster: boolean): void
  /** Called after the pending requests have failed. */
  lost(error: StreamBusError): void
  /** Called after `lost` when the broker rejects this client. The session is closed and won't reconnect. */
  refused(error: StreamBusError): void
  delivered(push: DeliveryPush): void
  subscriptionEnded(push: SubscriptionEndPush): void
  /** Receives any other push. Pushes of later versions may be ignored. The reader is valid only during the call. */
  pushed?(api: number, body: ByteReader): void
}

export interface SessionOptions {
  readonly clientName: string
  /** Whether a new token can be obtained. If so, a token that worked and is later refused gets replaced. */
  readonly isTokenRenewable?: boolean
  /** The connection counts as dead when a request goes unanswered for longer than this. */
  readonly requestTimeoutMs: number
  readonly backoff?: BackoffOptions
  /** The codecs that the client can decompress; all of them if absent. The broker decompresses the others. */
  readonly codecs?: readonly string[] | undefined
  /** How many brokers are tried in turn. The wait grows only after a whole round has failed. */
  readonly serverCount?: number
}

export type SessionState = 'offline' | 'connecting' | 'greeting' | 'ready' | 'closed'

interface PendingRequest {
  readonly api: number
  readonly handler: ResponseHandler
  readonly sentAtMs: number
  readonly produceBytes: number
}

/** Connecting again with the same token, from the same page or to the same name, would change nothing. */
const refusals: ReadonlySet<ErrorName> = new Set([
  'AUTHENTICATION_REQUIRED',
  'SASL_AUTHENTICATION_FAILED',
  'UNSUPPORTED_SASL_MECHANISM',
  'ORIGIN_NOT_ALLOWED',
  'HOST_NOT_ALLOWED',
  'UNSUPPORTED_SUBPROTOCOL',
  'UNSUPPORTED_VERSION',
])
/** The requests did not cause the disconnect, so they get an error that allows a retry on the next connection. */
function interruptedBy(cause: StreamBusError): StreamBusError {
  const message = `the connection ended before the answer: ${cause.message}`
  return withReason(new StreamBusError('NETWORK_EXCEPTION', message, { cause }), cause)
}

/** `detail` is false before Hello has been answered. A reason of a later release equals none of ours. */
function explained(error: StreamBusError, detail: ErrorDetail | false): StreamBusError {
  return detail ? withReason(error, detail as ReasonFields) : error
}

/** A frame is sent once it reaches this size, because packing more messages into it saves nothing. */
const fullFrameBytes = 512 * 1024
/** The size of the partition id, acks and batch length fields. */
const produceFieldBytes = 10

export class ClientSession {
  state: SessionState = 'offline'
  /** When to connect, in state offline. */
  connectAtMs = 0
  hello: HelloResponse | undefined
  private readonly output = new FrameWriter(64 * 1024)
  private readonly pending = new RequestsByNumber<PendingRequest>()
  private readonly options: SessionOptions
  private readonly listener: SessionListener
  private nextCorrelationId = 1
  private attemptCount = 0
  private lastSentAtMs = 0
  private lastReceivedAtMs = 0
  private hasHeard = false
  private isPinging = false
  private produceBytesInFlight = 0
  private clusterId: Uuid | undefined
  private farewell: StreamBusError | undefined
  private hasToken = false

  constructor(options: SessionOptions, listener: SessionListener) {
    this.options = options
    this.listener = listener
  }

  /** Call this when you start to open a connection. */
  connecting(): void {
    assert(this.state === 'offline', 'a connection is opened while there is one')
    this.state = 'connecting'
  }

  /**
   * Call this when the connection is open. It queues the first frame: Hello, plus Authenticate if there is a token. If
   * several connections race, call it for each. They all get the same correlation ids, so responses from any of them
   * match.
   */
  opened(nowMs: number, token?: string): void {
    this.state = 'greeting'
    this.lastReceivedAtMs = nowMs
    this.isPinging = false
    this.hasToken = token !== undefined
    this.farewell = undefined
    this.output.reset()
    this.pending.clear()
    this.nextCorrelationId = 1
    const writer = this.begin(Api.Hello, { succeeded: (body) => this.greeted(body), failed: () => {} }, nowMs)
    writeHelloRequest(writer, { protocolVersion, clientName: this.options.clientName })
    this.end()
    if (token !== undefined) this.authenticate(token, nowMs)
  }

  private authenticate(token: string, nowMs: number): void {
    const handler = { succeeded: () => this.becomeReady(), failed: () => {} }
    writeAuthenticateRequest(this.begin(Api.Authenticate, handler, nowMs), { mechanism: 'TOKEN', token })
    this.end()
  }

  private greeted(body: ByteReader): void {
    const hello = readHelloResponse(body)
    if (isBeforeOldestRelease(hello.brokerVersion)) {
      throw new StreamBusError('UNSUPPORTED_VERSION', `the broker runs release ${hello.brokerVersion}`, {
        remedy: `Upgrade it to ${oldestRelease} or later.`,
      })
    }
    this.hello = hello
    if (!this.hasToken) this.becomeReady()
  }

  private becomeReady(): void {
    const hello = this.hello!
    const isOtherCluster = this.clusterId !== undefined && this.clusterId !== hello.clusterId
    this.clusterId = hello.clusterId
    this.state = 'ready'
    this.attemptCount = 0
    this.nameCodecs()
    this.listener.ready(hello, isOtherCluster)
  }

  /** Must run before any request that could return records. */
  private nameCodecs(): void {
    const { codecs } = this.options
    if (codecs === undefined) return
    const ignored = { succeeded: () => {}, failed: () => {} }
    writeAcceptCodecsRequest(this.begin(Api.AcceptCodecs, ignored, this.lastReceivedAtMs), { codecs })
    this.end()
  }

  /** Starts a request. Write its body to the returned writer, then call `end`. */
  begin(api: number, handler: ResponseHandler, nowMs: number, produceBytes = 0): ByteWriter {
    const correlationId = this.takeCorrelationId()
    this.pending.add(correlationId, { api, handler, sentAtMs: nowMs, produceBytes })
    this.produceBytesInFlight += produceBytes
    this.lastSentAtMs = nowMs
    return this.output.begin(api, 0, correlationId)
  }

  /** Starts a message that gets no response. */
  beginOneway(api: number, nowMs: number): ByteWriter {
    this.lastSentAtMs = nowMs
    return this.output.begin(api, 0, 0)
  }

  end(): void {
    this.output.end()
  }

  private takeCorrelationId(): number {
    do {
      this.nextCorrelationId = (this.nextCorrelationId + 1) >>> 0
    } while (this.nextCorrelationId === 0 || this.pending.get(this.nextCorrelationId) !== undefined)
    return this.nextCorrelationId
  }

  /** Whether a response is outstanding. */
  get isWaiting(): boolean {
    return this.pending.count > 0
  }

  /** Whether a batch of this size fits alongside the batches already in flight. */
  hasSpaceFor(batchBytes: number): boolean {
    if (this.state !== 'ready') return false
    return this.produceBytesInFlight === 0 || this.produceBytesInFlight + batchBytes <= this.hello!.maxInFlightBytes
  }

  /** Whether the frame must be taken before a batch of this size is added. */
  mustSendBefore(batchBytes: number): boolean {
    if (this.output.messageCount === 0) return false
    const sizeBytes = this.output.sizeBytes + messageHeaderBytes + produceFieldBytes + batchBytes
    return sizeBytes > Math.min(fullFrameBytes, this.hello!.maxFrameBytes)
  }

  /**
   * Returns the messages since the last call as one frame, or undefined if there are none. The frame is valid until the
   * next message.
   */
  takeFrame(): Uint8Array | undefined {
    if (this.output.messageCount === 0) return undefined
    const frame = this.output.view()
    this.output.reset()
    return frame
  }

  /**
   * Handles a received frame. Throws MALFORMED_FRAME or the handshake's error, and the caller must then close the
   * connection.
   */
  received(frame: Uint8Array): void {
    this.hasHeard = true
    readFrame(frame, (header, body) => this.message(header, body))
  }

  private message(header: MessageHeader, body: ByteReader): void {
    if ((header.flags & MessageFlag.response) !== 0) return this.response(header, body)
    if (header.api === Api.Delivery) return this.listener.delivered(readDeliveryPush(body))
    if (header.api === Api.SubscriptionEnd) return this.listener.subscriptionEnded(readSubscriptionEndPush(body))
    if (header.api === Api.Failure) {
      const { code, message } = readFailurePush(body)
      const detail = body.remainingBytes > 0 && readErrorDetail(body)
      this.farewell = explained(StreamBusError.fromFailure(code, message), detail)
      return
    }
    this.listener.pushed?.(header.api, body)
  }

  private response(header: MessageHeader, body: ByteReader): void {
    // Correlation id 0 marks a response to a message that didn't ask for one.
    if (header.correlationId === 0) return
    const request = this.pending.get(header.correlationId)
    if (request === undefined || request.api !== header.api) {
      const answer = `an answer of api ${header.api} to request ${header.correlationId}`
      throw new StreamBusError('MALFORMED_FRAME', `${answer} came, which was not asked for`)
    }
    this.pending.take(header.correlationId)
    this.produceBytesInFlight -= request.produceBytes
    const version = (body.protocolVersion = this.hello?.protocolVersion ?? 0)
    if ((header.flags & MessageFlag.error) === 0) return request.handler.succeeded(body)
    const { code, message } = readErrorBody(body)
    const detail = request.api !== Api.Hello && version >= reasonProtocolVersion && readErrorDetail(body)
    let error = StreamBusError.fromCode(code, message)
    if (request.api === Api.Produce && body.remainingBytes > 0) {
      const { records, nextSequence } = readProduceRefusal(body)
      error = new BatchRefusalError(error.name, message, records, nextSequence)
    }
    request.handler.failed(explained(error, detail))
    // The broker decides whether a refused renewal ends the connection.
    if (request.api === Api.Hello || (request.api === Api.Authenticate && this.state !== 'ready')) throw error
  }

  /**
   * Call this when the connection ends or can't be opened. `random` is in [0, 1). Returns the most specific known
   * reason.
   */
  disconnected(error: StreamBusError, nowMs: number, random: number): StreamBusError {
    if (this.state === 'closed' || this.state === 'offline') return error
    const wasReady = this.state === 'ready'
    const reason = this.farewell ?? error
    const isOutdated = wasReady && this.options.isTokenRenewable === true
    const isRefused = refusals.has(reason.name) && !isOutdated
    this.state = isRefused ? 'closed' : 'offline'
    this.farewell = undefined
    this.connectAtMs = nowMs + this.waitMs(random)
    this.output.reset()
    this.failPending(isRefused || reason.retriable ? reason : interruptedBy(reason))
    if (wasReady) this.listener.lost(reason)
    if (isRefused) this.listener.refused(reason)
    return reason
  }

  private waitMs(random: number): number {
    const { backoff = reconnectBackoff, serverCount = 1 } = this.options
    const attempt = this.attemptCount++
    const isRoundOver = (attempt + 1) % serverCount === 0
    // Try the next broker soon, with jitter so that the lost broker's clients don't all arrive at once.
    if (!isRoundOver) return Math.round(random * backoff.firstMs)
    return backoffMs(Math.floor(attempt / serverCount), backoff, random)
  }

  private failPending(error: StreamBusError): void {
    const requests = this.pending.all()
    this.pending.clear()
    this.produceBytesInFlight = 0
    for (const request of requests) request.handler.failed(error)
  }

  /**
   * Call this several times a second. It sends Ping if nothing was sent or nothing was received for a while, to detect
   * a connection that died silently. If it returns an error, close the connection.
   */
  tick(nowMs: number): StreamBusError | undefined {
    if (this.state !== 'greeting' && this.state !== 'ready') return undefined
    if (this.hasHeard) this.lastReceivedAtMs = nowMs
    this.hasHeard = false
    const [oldest] = this.pending.all()
    if (oldest !== undefined && nowMs - oldest.sentAtMs > this.options.requestTimeoutMs) {
      return new StreamBusError('REQUEST_TIMED_OUT', `no answer came within ${this.options.requestTimeoutMs} ms`)
    }
    if (this.state === 'ready' && this.isPingDue(nowMs)) this.ping(nowMs)
    return undefined
  }

  /**
   * The interval is a third of the broker's idle timeout, so that two pings may be late, and at most half the request
   * timeout.
   */
  private isPingDue(nowMs: number): boolean {
    if (this.isPinging) return false
    const intervalMs = Math.min(this.hello!.idleTimeoutMs / 3, this.options.requestTimeoutMs / 2)
    return nowMs - Math.min(this.lastSentAtMs, this.lastReceivedAtMs) >= intervalMs
  }

  private ping(nowMs: number): void {
    const done = () => {
      this.isPinging = false
    }
    this.isPinging = true
    this.begin(Api.Ping, { succeeded: done, failed: done }, nowMs)
    this.end()
  }

  close(error: StreamBusError): void {
    if (this.state === 'closed') return
    this.state = 'closed'
    this.failPending(error)
  }
}
