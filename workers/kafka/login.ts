/**
 * A connection's identity. The connection gets one SASL attempt, and closes when its token expires or is revoked.
 * Runs on: Kafka worker. Touches: its connection, the audit log.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { encodeUtf8, textOfUtf8 } from '#core/base/bytes/utf8.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { nobody, type Principal } from '#core/frontend/auth/principal.js'
import { noBytes } from '#core/wire/kafka/kafka-wire.js'
import * as kafka from '#core/wire/kafka/messages.generated.js'
import { listenerApi } from './api.js'
import type { KafkaConnection } from './connection.js'
import { failureOf, kafkaOnly, success } from './kafka-errors.js'
import type { KafkaThread } from './kafka-thread.js'
import { mechanismsOf, type SaslStep } from './sasl.js'

const openToAll = new Set(['ApiVersions', 'SaslHandshake', 'SaslAuthenticate'])
/** SCRAM needs four requests, and a client may try several versions of ApiVersions. */
const maxRequestsBeforeLogin = 16

export class Login {
  principal: Principal
  /** If set, the connection closes for this reason after its next response. */
  failure: string | undefined
  private readonly broker: KafkaThread
  private readonly connection: KafkaConnection
  private readonly openedMs = performance.now()
  private handshakeVersion: number | undefined
  private next: SaslStep | undefined
  private requestCount = 0

  constructor(broker: KafkaThread, connection: KafkaConnection, certificateName: string | undefined) {
    this.broker = broker
    this.connection = connection
    this.principal = broker.credentials.authenticator.atOpening(certificateName)
  }

  get expectsBareFrame(): boolean {
    return this.handshakeVersion === 0 && this.next !== undefined
  }

  /** Throws AUTHENTICATION_REQUIRED. */
  admit({ name }: { readonly name: string }): void {
    if (this.principal !== nobody || (openToAll.has(name) && ++this.requestCount <= maxRequestsBeforeLogin)) return
    this.broker.failures.add(this.connection.remoteAddress, 'missing', performance.now())
    const what = `the client sent ${name} without logging in. It needs SASL, with a token as its password`
    throw new StreamBusError('AUTHENTICATION_REQUIRED', what)
  }

  handshake(mechanism: string, version: number): kafka.SaslHandshakeResponse {
    const known = mechanismsOf(this.broker.credentials)
    const mechanisms = [...known.keys()]
    if (this.handshakeVersion !== undefined) {
      this.failure = 'the client sent a second SaslHandshake'
      return { errorCode: kafkaOnly.ILLEGAL_SASL_STATE, mechanisms }
    }
    this.handshakeVersion = version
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
      if (next === undefined) throw new StreamBusError('SASL_AUTHENTICATION_FAILED', 'SaslHandshake must come first')
      const result = next(textOfUtf8(message, 0, Math.min(message.length, fixedLimits.unauthenticatedFrameBytes)))
      if ('next' in result) this.next = result.next
      else this.become(result.principal)
      return encodeUtf8(result.reply)
    } catch (error) {
      await delay(this.broker.failures.add(this.connection.remoteAddress, 'token', performance.now()))
      this.failure = StreamBusError.from(error).message
      throw error
    }
  }

  review(nowMs: number): void {
    const { authenticator } = this.broker.credentials
    const successor = authenticator.again(this.principal)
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
    connections.authenticated(this.connection)
  }
}

export const saslHandshake = listenerApi(kafka.saslHandshakeMessage, {
  note: 'PLAIN, SCRAM-SHA-256 and SCRAM-SHA-512.',
  handle: ({ mechanism }, { caller, version }) => caller.login.handshake(mechanism, version),
})

export const saslAuthenticate = listenerApi(kafka.saslAuthenticateMessage, {
  note: 'No re-authentication: a connection ends with its token.',
  handle: (request, { caller }) =>
    caller.login.step(request.authBytes).then(
      (authBytes) => ({ ...success, authBytes, sessionLifetimeMs: 0 }),
      (error: unknown) => ({ ...failureOf(error, 'admin'), authBytes: noBytes, sessionLifetimeMs: 0 }),
    ),
})
