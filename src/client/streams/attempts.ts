/**
 * The attempts of one call or one reader: sends a request, and decides after a failure whether and when to try again.
 * Runs on: main thread of clients, browsers. Touches: the carrier, the credentials, the choice of broker.
 */
import { backoffMs, reconnectBackoff } from '#core/client/backoff.js'
import { leavesDoubt } from '#core/base/errors/may-be-stored.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { joinBytes, type TunnelHeaders } from '#core/wire/protocol/tunnel-frame.js'
import type * as checks from '../check-options.js'
import type { Platform } from '../platform/platform.js'
import { delay } from '../waiter.js'
import type { BrokerWatch } from './broker-watch.js'
import type { Brokers } from './brokers.js'
import type { Answer, CarriedRequest, Carrier } from './carriers/carrier.js'
import { slowestBytesPerSecond } from './carriers/tunnel.js'
import type { Credentials } from './credentials.js'
import { errorOf, foreignError, refusalOf } from './refusal.js'
import { Scope } from './scope.js'

export interface StreamProducer {
  readonly id: string
  readonly sequence: number
}

/** Everything needed to reach one stream. */
export interface Endpoint {
  /** Passed in rather than imported, because pages have already loaded them. */
  readonly checks: Pick<typeof checks, 'checkOptions' | 'checkCallOptions'>
  readonly platform: Pick<Platform, 'prepare' | 'causeOf'>
  readonly carrier: Carrier
  readonly brokers: Brokers
  readonly watch: BrokerWatch
  readonly credentials: Credentials
  /** The encoded path of the stream's URL. */
  readonly path: string
  /** A stream remembers a limited number of producers, so all of the client's handles for one stream reuse them. */
  readonly idleProducers: StreamProducer[]
  readonly timeoutMs: number
  /** `closing` aborts when the client begins to close, and `closed` when it has stopped waiting for writes. */
  readonly closing: AbortSignal
  readonly closed: AbortSignal
}

export interface StreamRequest extends Pick<CarriedRequest, 'method' | 'body' | 'isLive'> {
  readonly query?: string
  readonly headers?: TunnelHeaders
}

export interface WholeAnswer {
  readonly headers: TunnelHeaders
  readonly body: Uint8Array
}

const answerTimeoutMs = 15_000
/** The broker sends a comment on an idle live response well within this time. */
export const silenceTimeoutMs = 50_000

export class Attempts {
  /** Whether an attempt failed in a way that leaves it unknown if the broker carried it out. */
  isInDoubt = false
  private readonly endpoint: Endpoint
  private readonly signal: AbortSignal | undefined
  private isSent = false
  private server = ''
  #token: string | undefined
  private failures = 0
  private refusedTokens = 0
  private deadlineMs = Infinity

  constructor(endpoint: Endpoint, signal?: AbortSignal) {
    this.endpoint = endpoint
    this.signal = signal
  }

  /** Retries the request until it has the complete response. */
  async complete(request: StreamRequest, timeoutMs = this.endpoint.timeoutMs): Promise<WholeAnswer> {
    this.deadlineMs = performance.now() + timeoutMs
    for (;;) {
      const scope = this.newScope()
      try {
        const answer = await this.send(request, scope)
        const { headers, status } = answer
        // A captive portal or a development server answers 200 to anything.
        const isOurs = request.method === 'DELETE' ? status === 204 : 'stream-next-offset' in headers
        if (!isOurs) throw foreignError(status)
        return { headers, body: await bodyOf(answer, scope) }
      } catch (error) {
        scope.end()
        await this.recover(error)
      } finally {
        scope.end()
      }
    }
  }

  newScope(): Scope {
    return new Scope(this.signal, this.endpoint.closed)
  }

  /** One attempt, which lasts until the scope ends. */
  async send({ query = '', headers = {}, ...rest }: StreamRequest, scope: Scope): Promise<Answer> {
    const { platform, carrier, brokers, watch, credentials, path } = this.endpoint
    await platform.prepare()
    this.server = brokers.current
    const token = await scope.wait(credentials.get())
    this.#token = token
    const request = { ...rest, server: this.server, target: path + query, headers, token }
    const uploadMs = (1000 * (rest.body?.length ?? 0)) / slowestBytesPerSecond
    const leftMs = Math.max(1000, this.deadlineMs - performance.now())
    this.isSent = true
    const heard = watch.add(request, scope)
    const answer = await scope.wait(carrier.send(request, scope.signal), Math.min(leftMs, answerTimeoutMs + uploadMs))
    if (answer.status < 500) heard()
    if (answer.status >= 300) {
      const error = errorOf(new TextDecoder().decode(await bodyOf(answer, scope)), answer)
      if (refusalOf(error) !== undefined && !error.retriable) brokers.answered(answer.transport)
      throw error
    }
    brokers.answered(answer.transport)
    credentials.accepted(token, Number(answer.headers['credential-expires-in']))
    this.refusedTokens = 0
    const read = async (): Promise<Uint8Array | undefined> => {
      const piece = await answer.read()
      heard()
      return piece
    }
    return { ...answer, read }
  }

  /** Resets the backoff, so that the next failure gets the shortest pause. */
  progressed(): void {
    this.failures = 0
    this.endpoint.watch.progressed()
  }

  /** Resolves when it is time for the next attempt. Throws if there won't be one. */
  async recover(thrown: unknown): Promise<void> {
    const { credentials, brokers, closed } = this.endpoint
    const error = StreamBusError.is(thrown) ? thrown : this.networkError(thrown as Error)
    this.isInDoubt ||= this.isSent && (refusalOf(error) === undefined || leavesDoubt(error))
    this.isSent = false
    this.signal?.throwIfAborted()
    closed.throwIfAborted()
    const status = refusalOf(error)?.status
    if (status === 401 || status === 403) {
      credentials.refused(this.#token)
      // The second try may still use a ticket that was fetched ahead of time. The third has a fresh one.
      if (credentials.isRenewable && ++this.refusedTokens < 3) return
      throw error
    }
    if (!error.retriable || status === 404) throw error
    brokers.failed(this.server, error)
    // The pause grows only after a whole round of the brokers has failed.
    const round = Math.floor(this.failures++ / (1 + brokers.othersThan(brokers.current).length))
    const pauseMs = backoffMs(round, reconnectBackoff, Math.random())
    if (performance.now() + pauseMs >= this.deadlineMs) throw error
    await this.pause(pauseMs)
  }

  pause(durationMs: number): Promise<void> {
    const scope = this.newScope()
    return delay(durationMs, scope.signal).finally(() => scope.end())
  }

  private networkError(error: Error): StreamBusError {
    // Node's fetch wraps the system's error.
    const cause = error instanceof TypeError && error.cause instanceof Error ? error.cause : error
    const isSecure = this.server.startsWith('https')
    const { name, what, remedy } = this.endpoint.platform.causeOf(cause, isSecure)
    // A browser's fetch throws a TypeError that never says why.
    const hint = cause instanceof TypeError && !isSecure ? '; if the broker uses TLS, write wss://HOST:PORT' : ''
    return new StreamBusError(name, `the request to ${this.server} failed: ${what}${hint}`, { cause, remedy })
  }
}

async function bodyOf({ read }: Answer, scope: Scope): Promise<Uint8Array> {
  const pieces: Uint8Array[] = []
  for (;;) {
    const piece = await scope.wait(read(), silenceTimeoutMs)
    if (piece === undefined) return joinBytes(pieces)
    pieces.push(piece)
  }
}
