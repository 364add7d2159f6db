/**
 * Takes a request under /v1 through its steps: Host and Origin, route, token, limits, fields, authorization, and then
 * the handler.
 * Runs on: front-end threads. Touches: open requests, the audit log, counters.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { AuthenticationFailures } from '../auth/authentication-failures.js'
import type { Authenticator } from '../auth/authenticator.js'
import { refusal, rowOf } from '../auth/authorize.js'
import type { ListedConnection } from '../figures/connection-state.js'
import type { FrontEndServices } from '../front-end-services.js'
import { stopping } from '../requests/operation-texts.js'
import { Backlog } from './backlog.js'
import { authorizationOf, bearerOf, prepareBearer, requireKnown } from './bearer.js'
import type { Call } from './call.js'
import { RequestTurns } from '../fair/request-turns.js'
import type { Exchange } from './exchange.js'
import { readQuery } from '../validation/fields.js'
import { type CallMetrics, HttpMetrics } from './http-metrics.js'
import { type CallOwner, OpenCall } from './open-call.js'
import { Cors, embeddingRefusal } from './browser-security.js'
import { shown } from '../validation/problem.js'
import type { RecordFormats } from './record-formats.js'
import { RouteFinder } from './route-finder.js'
import type { Route } from './route.js'
import { type SlotCounter, HttpConnectionSlots } from './http-connection-slots.js'

export interface HttpApiOptions {
  readonly services: FrontEndServices
  readonly authenticator: Authenticator
  readonly failures: AuthenticationFailures
  readonly connections: SlotCounter
  /** Returns why this Host or Origin is refused, or undefined if it is allowed. */
  originRefusal(host: string, origin: string | undefined, remoteAddress: string): StreamBusError | undefined
  warn(message: string): void
}

/** One timer serves all requests: a timer each would cost more than the rest of a waiting request. */
const tickMs = 250

export class HttpApi implements CallOwner {
  readonly services: FrontEndServices
  readonly formats: RecordFormats
  readonly metrics: CallMetrics
  readonly backlog = new Backlog()
  readonly bodies = new Backlog()
  readonly warn: (message: string) => void
  private readonly options: HttpApiOptions
  private readonly finder: RouteFinder
  private readonly requests: RequestTurns
  private readonly cors: Cors
  private readonly connectionSlots: HttpConnectionSlots
  private readonly calls = new Set<OpenCall>()
  /** Calls that no principal's limit counts, oldest first. Over HTTP/2 a client can leave many refusals unread. */
  private readonly strangers = new Set<OpenCall>()
  private delayedRefusals = 0
  private lastNumber = 0
  private stopTicking: (() => void) | undefined

  constructor(options: HttpApiOptions, routes: readonly Route[], formats: RecordFormats, metrics?: CallMetrics) {
    this.formats = formats
    this.options = options
    this.services = options.services
    this.warn = options.warn
    this.metrics = metrics ?? new HttpMetrics(options.services.context.metrics.writer)
    this.finder = new RouteFinder(routes)
    this.requests = new RequestTurns(options.services.context.router.turns)
    this.cors = new Cors(routes)
    this.connectionSlots = new HttpConnectionSlots(options.connections)
    this.services.connections.callLists.push(() => this.listed())
  }

  private *listed(): Generator<ListedConnection> {
    const nowMs = this.services.context.loop.nowMs()
    for (const call of this.calls) {
      const listed = call.listed(nowMs)
      if (listed !== undefined) yield listed
    }
  }

  /** Never throws. */
  serve(exchange: Exchange): void {
    const account = this.requests.accountOfBacklog(exchange)
    if (account === undefined) this.verifyAndOpen(exchange)
    else this.requests.runUnadmitted(exchange, account, () => this.verifyAndOpen(exchange))
  }

  private verifyAndOpen(exchange: Exchange): void {
    const ready = exchange.isOver ? undefined : prepareBearer(this.options.authenticator, exchange)
    if (ready === undefined) this.open(exchange)
    else void ready.then(() => this.open(exchange))
  }

  private open(exchange: Exchange): void {
    if (exchange.isOver) return
    this.lastNumber = (this.lastNumber + 1) >>> 0
    const call = this.newCall(exchange, this.lastNumber)
    this.calls.add(call)
    this.metrics.setOpen(this.calls.size)
    this.stopTicking ??= this.services.context.loop.every(tickMs, () => this.tick())
    call.attempt(() => {
      try {
        return this.dispatch(call)
      } catch (error) {
        this.answerInTurn(call, () => call.fail(error))
      }
    })
  }

  /** The checks before this are cheap, and they find the account. Everything after them waits for its turn. */
  private inTurn(call: OpenCall, task: () => void | Promise<void>): void {
    const { exchange, account } = call
    const step = (): void => {
      if (!call.isClosed) call.attempt(task)
      if (exchange.isOver || call.isAdmitted) return
      this.strangers.add(call)
      if (this.strangers.size > fixedLimits.httpUnadmittedRequests) this.strangers.values().next().value?.cutOff()
    }
    if (call.isAdmitted) this.requests.run(exchange, account, step)
    else this.requests.runUnadmitted(exchange, account, step)
  }

  private answerInTurn(call: OpenCall, answer: () => void): void {
    call.exchange.body.discard()
    this.inTurn(call, answer)
  }

  protected newCall(exchange: Exchange, number: number): OpenCall {
    return new OpenCall(this, exchange, number)
  }

  release(call: OpenCall): void {
    this.calls.delete(call)
    this.strangers.delete(call)
    this.metrics.setOpen(this.calls.size)
    this.connectionSlots.release(call.exchange, this.services.context.loop.nowMs())
  }

  /** Call this after the tokens change. It ends requests that have lost their token or their right. */
  reauthorize(): void {
    for (const call of this.calls) {
      const { route } = call
      if (route === undefined || call.isClosed) continue
      call.attempt(() => {
        const principal = this.options.authenticator.again(call.principal)
        if (principal === undefined) throw this.options.authenticator.whyEnded(call.principal)
        if (principal === call.principal) return
        call.become(principal)
        requireRight(call, route)
      })
    }
  }

  close(): void {
    for (const call of this.calls) call.fail(stopping())
    this.rest()
  }

  private dispatch(call: OpenCall): void | Promise<void> {
    const refusal = this.pageRefusal(call)
    if (call.method === 'OPTIONS') return this.answerInTurn(call, () => call.answer(204, this.cors.preflightHeaders))
    if (refusal !== undefined) throw refusal
    this.services.admission.capacity.requireRunning()
    const found = this.finder.find(call.path)
    if (found === undefined) throw new StreamBusError('UNKNOWN_ROUTE', `there is nothing at ${shown(call.path)}`)
    const route = found.byMethod.get(call.method)
    if (route === undefined)
      return this.answerInTurn(call, () => refuseMethod(call, [...found.byMethod.keys()].join(', ')))
    if (route.right !== 'public') {
      if (!this.authenticate(call)) return
      call.usage = this.connectionSlots.take(call.exchange, call.principal)
    }
    call.route = route
    call.params = found.params
    call.query = readQuery(call.exchange.query, route)
    requireRight(call, route)
    refuseEncodedBody(call)
    this.inTurn(
      call,
      call.underQuota(() => route.handle(call)),
    )
  }

  private pageRefusal(call: OpenCall): StreamBusError | undefined {
    const origin = call.header('origin')
    const refusal = this.options.originRefusal(call.header('host') ?? '', origin, call.remoteAddress)
    if (refusal === undefined && origin !== undefined) call.commonHeaders = this.cors.headersFor(origin)
    return refusal ?? embeddingRefusal(call.exchange)
  }

  /** Returns false on failure, in which case the request is answered after a delay. */
  private authenticate(call: OpenCall): boolean {
    try {
      call.become(bearerOf(this.options.authenticator, authorizationOf(call.exchange), call.exchange.certificateName))
      requireKnown(call.principal)
      return true
    } catch (error) {
      this.answerInTurn(call, () => this.refuseSlowly(call, StreamBusError.from(error)))
      return false
    }
  }

  private refuseSlowly(call: OpenCall, error: StreamBusError): void {
    const reason = error.name === 'AUTHENTICATION_REQUIRED' ? 'missing' : 'token'
    const delayMs = this.options.failures.add(call.remoteAddress, reason, this.services.context.loop.nowMs(), error)
    if (this.delayedRefusals >= fixedLimits.httpDelayedRefusals) return call.fail(error)
    this.delayedRefusals++
    call.onClose(() => this.delayedRefusals--)
    call.setDeadline(delayMs, () => this.inTurn(call, () => call.fail(error)))
  }

  private tick(): void {
    const nowMs = this.services.context.loop.nowMs()
    const { authenticator } = this.options
    const isCutOff = this.services.context.cluster.leaders?.minority !== undefined
    for (const call of this.calls) {
      if (isCutOff) call.failIfNoMajority()
      if (!call.isClosed && authenticator.hasExpired(call.principal)) call.fail(authenticator.whyEnded(call.principal))
      call.tick(nowMs)
    }
    this.connectionSlots.tick(nowMs, this.services.context.config.idleTimeoutMs)
    if (this.calls.size === 0 && !this.connectionSlots.hasIdle) this.rest()
  }

  private rest(): void {
    this.stopTicking?.()
    this.stopTicking = undefined
  }
}

function requireRight(call: Call, { right }: Route): void {
  if (right === 'public') return
  if (typeof right !== 'string') return right.check(call)
  const row = rowOf(right)
  if (call.principal.ticket !== undefined && row.operation === 'none')
    throw refusal(call.principal, rowOf('ClusterStatus'), '')
  call.services.admission.rights.enforce(call, row, call.params[row.resource])
}

function refuseMethod(call: Call, allow: string): void {
  const what = `the method is ${shown(call.method)}; this path takes ${allow}`
  call.fail(new StreamBusError('INVALID_REQUEST', what, { remedy: 'Use one of these methods.' }), { allow }, 405)
}

/** Otherwise the compressed bytes would be stored as if they were the data. */
function refuseEncodedBody(call: Call): void {
  const encoding = call.header('content-encoding')
  if (encoding === undefined || encoding === 'identity') return
  const remedy = 'Send the body uncompressed.'
  throw new StreamBusError('UNSUPPORTED_COMPRESSION_TYPE', `Content-Encoding is ${shown(encoding)}`, { remedy })
}
