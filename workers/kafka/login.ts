/**
 * A connection's identity. The connection gets one SASL attempt, and closes when its token expires or is revoked.
 * With OAUTHBEARER it may log in again under the same name (KIP-368).
 * Runs on: Kafka worker. Touches: its connection, the audit log.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { encodeUtf8, textOfUtf8 } from '#core/base/bytes/utf8.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { recentOutage } from '#core/frontend/auth/identity-provider.js'
import { nobody, type Principal } from '#core/frontend/auth/principal.js'
import { noBytes } from '#core/wire/kafka/kafka-wire.js'
import * as kafka from '#core/wire/kafka/messages.generated.js'
import { eventLoop } from '../shared/event-loop.js'
import { listenerApi } from './api.js'
import type { KafkaConnection } from './connection.js'
import { failureOf, kafkaOnly, success } from './kafka-errors.js'
import type { KafkaThread } from './kafka-thread.js'
import { bearerMechanism, failed, mechanismsOf, otherUser, type SaslStep, type SentToken } from './sasl.js'

const openToAll = new Set(['ApiVersions', 'SaslHandshake', 'SaslAuthenticate'])
/** SCRAM needs four requests, and a client may try several versions of ApiVersions. */
const maxRequestsBeforeLogin = 16
/** Java's client doesn't log in twice within a second. */
const minLifetimeMs = 1200
/** How often a client logs in again while it can't replace its expired token. */
const outageLifetimeMs = 5000

export class Login {
  principal: Principal
  /** If set, the connection closes for this reason after its next response. */
  failure: string | undefined
  private readonly broker: KafkaThread
  private readonly connection: KafkaConnection
  private readonly openedMs = performance.now()
  /** Why the client's certificate can't be used now. Its first request closes the connection. */
  private readonly refusal: StreamBusError | undefined
  private handshakeVersion: number | undefined
  private next: SaslStep | undefined
  private requestCount = 0
  private mechanism = ''
  private isRenewable = false
  /** Clients log in again only when they have a request to send. So, as in Kafka, an idle connection stays open. */
  hasLapsed = false

  constructor(broker: KafkaThread, connection: KafkaConnection, certificateName: string | undefined) {
    this.broker = broker
    this.connection = connection
    try {
      this.principal = broker.credentials.authenticator.atOpening(certificateName)
    } catch (error) {
      this.principal = nobody
      this.refusal = StreamBusError.from(error)
    }
  }

  get expectsBareFrame(): boolean {
    return this.handshakeVersion === 0 && this.next !== undefined
  }

  /** The time within which the client must log in again, or 0 if it need not. */
  get lifetimeMs(): number {
    const { expiresAtMs } = this.principal
    if (!this.isRenewable || expiresAtMs === undefined) return 0
    const leftMs = Math.floor(expiresAtMs - eventLoop.timeMs())
    return leftMs > 0 ? Math.max(minLifetimeMs, leftMs) : outageLifetimeMs
  }

  /** Throws AUTHENTICATION_REQUIRED, SASL_AUTHENTICATION_FAILED. */
  admit({ name }: { readonly name: string }): void {
    if (this.refusal !== undefined) throw this.refusal
    if (this.hasLapsed && !name.startsWith('Sasl')) throw this.broker.authenticator.whyEnded(this.principal)
    if (this.principal !== nobody || (openToAll.has(name) && ++this.requestCount <= maxRequestsBeforeLogin)) return
    this.broker.failures.add(this.connection.remoteAddress, 'missing', performance.now())
    const what = `the client sent ${name} without logging in. It needs SASL, with a token as its password`
    throw new StreamBusError('AUTHENTICATION_REQUIRED', what)
  }

  handshake(mechanism: string, version: number): kafka.SaslHandshakeResponse {
    const known = mechanismsOf(this.broker)
    const mechanisms = [...known.keys()]
    const isRenewal = this.isRenewable && this.next === undefined && mechanism === this.mechanism && version > 0
    if (this.handshakeVersion !== undefined && !isRenewal) {
      this.failure = 'the client sent a second SaslHandshake'
      return { errorCode: kafkaOnly.ILLEGAL_SASL_STATE, mechanisms }
    }
    this.handshakeVersion = version
    this.mechanism = mechanism
    this.next = known.get(mechanism)
    if (this.next !== undefined) return { errorCode: 0, mechanisms }
    this.broker.failures.add(this.connection.remoteAddress, 'mechanism', performance.now())
    this.failure = `sasl.mechanism is ${JSON.stringify(mechanism.slice(0, 40))}; use ${mechanisms.join(', ')}`
    return { errorCode: errorTable.UNSUPPORTED_SASL_MECHANISM.code, mechanisms }
  }

  /** Resolves with the reply to a SASL message. On failure, rejects after a delay. */
  async step(message: Uint8Array): Promise<Uint8Array> {
    const { next } = this
    this.next = undefined
    try {
      if (next === undefined) throw failed('SaslHandshake must come first')
      const result = next(textOfUtf8(message, 0, Math.min(message.length, fixedLimits.unauthenticatedFrameBytes)))
      if ('token' in result) return await this.takeToken(result).then(() => noBytes)
      if ('next' in result) this.next = result.next
      else this.become(result.principal)
      return encodeUtf8(result.reply)
    } catch (error) {
      // Clients give up after a SASL error, but try again after a lost connection.
      if (StreamBusError.is(error) && error.name === 'NO_MAJORITY') this.connection.fail(error)
      await delay(this.broker.failures.add(this.connection.remoteAddress, 'token', performance.now(), error))
      this.failure = StreamBusError.from(error).message
      throw error
    }
  }

  private async takeToken({ token, actAs }: SentToken): Promise<void> {
    const { authenticator } = this.broker
    await authenticator.prepare(token, this.connection.remoteAddress)
    if (this.connection.isClosed) return
    let principal: Principal
    try {
      principal = authenticator.authenticate(token)
    } catch (error) {
      return this.outlast(StreamBusError.from(error))
    }
    const { name } = principal
    // The client doesn't know its issuer's prefix.
    if (actAs && actAs !== name && actAs !== name.slice(name.indexOf(':') + 1)) throw failed(otherUser)
    if (this.isRenewable && name !== this.principal.name) {
      throw failed(`the connection belongs to ${this.principal.name}, and the new token to ${name}`)
    }
    this.isRenewable = this.mechanism === bearerMechanism && this.handshakeVersion !== 0
    this.become(principal)
  }

  /**
   * Clients give up after a SASL error. So while the provider is down, a connection keeps the principal that it has, or
   * closes without an answer. Throws any other error.
   */
  private outlast(error: StreamBusError): void {
    if (!error.retriable && error.cause !== recentOutage) throw error
    if (!this.isRenewable || this.broker.authenticator.again(this.principal) === undefined) this.connection.fail(error)
  }

  review(nowMs: number): void {
    const { authenticator } = this.broker.credentials
    const successor = authenticator.again(this.principal)
    this.hasLapsed = successor === undefined && this.isRenewable && authenticator.hasExpired(this.principal)
    if (this.hasLapsed && !authenticator.isDisabled(this.principal.name)) return
    if (successor === undefined) this.connection.fail(authenticator.whyEnded(this.principal))
    else if (successor !== this.principal) this.become(successor)
    else if (successor === nobody && nowMs - this.openedMs > fixedLimits.authenticationTimeoutMs) {
      this.connection.drop('timeout', `the client didn't log in within ${fixedLimits.authenticationTimeoutMs} ms`)
    }
  }

  /** A principal with too many connections gets no SASL error, because clients would never try again. */
  private become(principal: Principal): void {
    const { connections } = this.broker
    const refusal = connections.admit(this.connection, principal)
    if (refusal !== undefined) return this.connection.fail(refusal)
    this.principal = principal
    this.hasLapsed = false
    connections.authenticated(this.connection)
  }
}

export const saslHandshake = listenerApi(kafka.saslHandshakeMessage, {
  note: 'PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, and OAUTHBEARER if `oidcIssuers` is set.',
  handle: ({ mechanism }, { caller, version }) => caller.login.handshake(mechanism, version),
})

export const saslAuthenticate = listenerApi(kafka.saslAuthenticateMessage, {
  note: 'Re-authentication with OAUTHBEARER only. Other connections end with their token.',
  handle: (request, { caller }) =>
    caller.login.step(request.authBytes).then(
      (authBytes) => ({ ...success, authBytes, sessionLifetimeMs: caller.login.lifetimeMs }),
      (error: unknown) => ({ ...failureOf(error, 'admin'), authBytes: noBytes, sessionLifetimeMs: 0 }),
    ),
})
