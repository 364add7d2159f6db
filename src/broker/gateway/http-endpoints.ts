/**
 * The read-only HTTP endpoints outside /v1: the console's files, health and metrics.
 * Runs on: main. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { errorTable } from '#core/base/errors/error-table.js'
import type { AuthenticationFailures } from '#core/frontend/auth/authentication-failures.js'
import type { Authenticator } from '#core/frontend/auth/authenticator.js'
import { consoleAnswer, type ConsoleFiles } from './console-page.js'
import { signInOffers, tokenOrigins } from './console-sign-in.js'
import type { LazyOidc } from '#core/frontend/oidc/lazy-oidc.js'
import type { Requester } from '#core/frontend/auth/audit.js'
import type { Account } from '#core/frontend/fair/account.js'
import type { RequestTurns } from '#core/frontend/fair/request-turns.js'
import type { OriginPolicy } from './origin-policy.js'
import { nobody, type Principal } from '#core/frontend/auth/principal.js'
import { bearerOf, prepareBearer } from '#core/frontend/http/bearer.js'
import type { Exchange } from '#core/frontend/http/exchange.js'
import { type HttpAnswer, type HttpRequest, notCached } from './transport.js'

export interface HttpSources {
  readonly requests: RequestTurns
  /** Pays for all of these requests. */
  readonly account: Account
  readonly originPolicy: OriginPolicy
  readonly authenticator: Authenticator
  readonly oidc: Pick<LazyOidc, 'issuers'>
  readonly failures: AuthenticationFailures
  /** Throws CLUSTER_AUTHORIZATION_FAILED. */
  requireStatusRight(requester: Requester): void
  /** Returns why the broker is not ready, or undefined if it is. */
  notReady(): StreamBusError | undefined
  /** Like `notReady`, but ignores a disk that has reached its reserve. */
  notServing(): StreamBusError | undefined
  /** Damaged segments affect only their own readers, so the broker stays ready. */
  damagedSegments(): number
  metrics(viewer: Principal): Uint8Array
  /** Returns undefined if the console is turned off. */
  console(): ConsoleFiles | undefined
}

const jsonType = 'application/json; charset=utf-8'
const metricsType = 'text/plain; version=0.0.4; charset=utf-8'

export function serveEndpoint(exchange: Exchange, sources: HttpSources): void {
  exchange.body.discard()
  const run = (): void =>
    sources.requests.runUnadmitted(exchange, sources.account, () => answerEndpoint(exchange, sources))
  const ready = exchange.path === '/metrics' ? prepareBearer(sources.authenticator, exchange) : undefined
  if (ready === undefined) run()
  else ready.then(run).catch(() => exchange.abort())
}

function answerEndpoint(exchange: Exchange, sources: HttpSources): void {
  const { status, contentType, body, headers, delayMs } = answerHttp(requestOf(exchange), sources)
  const answer = (): void => exchange.answer(status, { 'content-type': contentType, ...notCached, ...headers }, body)
  if (delayMs === undefined) return answer()
  const timer = setTimeout(answer, delayMs).unref()
  exchange.listener = { onDrain: () => undefined, onOver: () => clearTimeout(timer) }
}

function requestOf(exchange: Exchange): HttpRequest {
  const { method, path, remoteAddress, certificateName } = exchange
  const header = (name: string): string => exchange.header(name) ?? ''
  return {
    method,
    path,
    remoteAddress,
    certificateName,
    host: header('host'),
    authorization: header('authorization'),
    accept: header('accept'),
    ifNoneMatch: header('if-none-match'),
    acceptEncoding: header('accept-encoding'),
  }
}

function answerHttp(request: HttpRequest, sources: HttpSources): HttpAnswer {
  const { originPolicy } = sources
  // Health paths skip the Host check: probes connect by address, and a foreign page may learn that a broker is up.
  const isHealth = request.path.startsWith('/health/')
  if (!isHealth && !originPolicy.isAllowedHost(request.host))
    return errorAnswer(403, originPolicy.hostError(request.host))
  if (/^\/(subjects|compatibility|schemas\/(ids|guids))(\/|$)/.test(request.path)) {
    const message = "The schema registry is under /v1/registry. Add that to the registry's URL."
    return { status: 404, contentType: 'application/json', body: JSON.stringify({ error_code: 404, message }) }
  }
  if (request.method !== 'GET' && request.method !== 'HEAD') {
    const error = new StreamBusError('INVALID_REQUEST', `${request.method} ${request.path}: expected GET or HEAD`)
    return { ...errorAnswer(405, error), headers: { allow: 'GET, HEAD' } }
  }
  switch (request.path) {
    case '/health/live':
      return jsonAnswer(200, { status: 'live' })
    case '/health/ready':
    case '/health/serving': {
      const reason = request.path === '/health/ready' ? sources.notReady() : sources.notServing()
      if (reason !== undefined) return errorAnswer(503, reason)
      const damagedSegments = sources.damagedSegments()
      return jsonAnswer(200, { status: 'ready', ...(damagedSegments === 0 ? {} : { damagedSegments }) })
    }
    case '/metrics':
      return metricsAnswer(request, sources)
    default:
      return pageAnswer(request, sources)
  }
}

function pageAnswer(request: HttpRequest, sources: HttpSources): HttpAnswer {
  const files = sources.console()
  const offers = signInOffers(sources.oidc.issuers)
  if (files !== undefined && request.path === '/sign-in.json') return jsonAnswer(200, offers)
  const origins = tokenOrigins(offers)
  const page = files === undefined ? undefined : consoleAnswer(request, files, origins)
  if (page !== undefined) return page
  // For a mistyped address, serve the console, which explains the error and links onward.
  if (files !== undefined && request.accept.includes('text/html')) {
    return { ...consoleAnswer({ ...request, path: '/', ifNoneMatch: '' }, files, origins)!, status: 404 }
  }
  const isOff = request.path === '/' && files === undefined
  const message = isOff ? 'the console is turned off' : `there is nothing at ${request.path.slice(0, 200)}`
  const remedy = isOff
    ? 'Set console: true in the configuration of the broker.'
    : 'Ask for /health/live, /health/ready or /metrics; data is under /v1 and at ws:// on this port.'
  return errorAnswer(404, new StreamBusError('INVALID_REQUEST', message, { remedy }))
}

/** Metrics reveal as much about the broker as ClusterStatus does, so they need the same right. */
function metricsAnswer(request: HttpRequest, sources: HttpSources): HttpAnswer {
  let principal: Principal
  try {
    principal = principalOf(request, sources.authenticator)
    sources.requireStatusRight({ principal, remoteAddress: request.remoteAddress })
  } catch (thrown) {
    const error = StreamBusError.from(thrown)
    if (errorTable[error.name].http !== 401) return errorAnswer(errorTable[error.name].http, error)
    const reason = error.name === 'AUTHENTICATION_REQUIRED' ? 'missing' : 'token'
    const delayMs = sources.failures.add(request.remoteAddress, reason, performance.now(), error)
    return { ...errorAnswer(401, error), headers: { 'www-authenticate': 'Bearer realm="streambus"' }, delayMs }
  }
  return { status: 200, contentType: metricsType, body: sources.metrics(principal) }
}

/** Throws AUTHENTICATION_REQUIRED, SASL_AUTHENTICATION_FAILED. */
function principalOf({ path, authorization, certificateName }: HttpRequest, authenticator: Authenticator): Principal {
  const principal = bearerOf(authenticator.forMetrics, authorization, certificateName)
  if (principal !== nobody) return principal
  throw new StreamBusError('AUTHENTICATION_REQUIRED', `GET ${path} came without a token`, {
    remedy:
      'Send the header Authorization: Bearer TOKEN, with the token of a principal that has the role metrics or admin.',
  })
}

function jsonAnswer(status: number, body: object): HttpAnswer {
  return { status, contentType: jsonType, body: `${JSON.stringify(body)}\n` }
}

function errorAnswer(status: number, { code, name, message, remedy }: StreamBusError): HttpAnswer {
  return jsonAnswer(status, { error: { code, name, message, remedy, retriable: errorTable[name].retriable } })
}
