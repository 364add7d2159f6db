/**
 * One connection to a broker that speaks Kafka's protocol. Requests may be pipelined, and responses arrive in request
 * order.
 * Runs on: main. Touches: its socket.
 */
import { connect, isIP, type Socket } from 'node:net'
import { type ConnectionOptions, connect as connectTls } from 'node:tls'
import type { HostAndPort } from '#core/cluster/reports/broker-report.js'
import { migrationLimits } from '#core/base/config/migration-limits.js'
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import { addressText } from '#core/frontend/workers/advertised.js'
import { expected, failure, retriableFailure } from '../failure.js'
import {
  type ApiName,
  apis,
  highestVersionOf,
  readResponse,
  requestFrame,
  type RequestOf,
  type ResponseOf,
} from './apis.js'
import { logIn, type SaslOptions } from './sasl.js'

export interface Access {
  /** The cluster's name in messages. */
  readonly name: string
  readonly tls?: ConnectionOptions | undefined
  readonly sasl?: SaslOptions | undefined
  /** What the user should check if a broker closes a new connection without responding. */
  readonly securityHint: string
}

interface Pending {
  readonly correlationId: number
  resolve(frame: Uint8Array): void
  reject(error: StreamBusError): void
}

const connectMs = 10_000
/** Longer than the timeout that requests carry. */
const silenceMs = 40_000
const clientAddress = 'Use the address in the bootstrap.servers of your clients.'
const otherPort = "This may also be another kind of port, such as the one for StreamBus's own clients."
const untrusted = /CERT|SELF_SIGNED|UNABLE_TO_VERIFY|UNABLE_TO_GET_ISSUER/

export class KafkaConnection {
  readonly ready: Promise<void>
  private readonly access: Access
  /** Describes the broker in messages. */
  private readonly peer: string
  private readonly socket: Socket
  private readonly pending: Pending[] = []
  private readonly versions = new Map<number, readonly [number, number]>()
  private readonly head = Buffer.alloc(4)
  /** The buffer being filled: `head`, or the frame whose size it announced. */
  private incoming: Buffer = this.head
  private receivedBytes = 0
  private nextId = 1
  private answeredCount = 0
  /** A broker with connections.max.reauth.ms ends the connection soon after this. */
  private expiresMs = Number.POSITIVE_INFINITY
  private error: StreamBusError | undefined

  constructor(address: HostAndPort, access: Access) {
    this.access = access
    this.peer = `${access.name} at ${addressText(address)}`
    const { host, port } = address
    const name = isIP(host) === 0 ? { servername: host } : {}
    // The socket reads straight into the frame, which saves a copy and most of the calls.
    const buffer = () => this.incoming.subarray(this.receivedBytes)
    const place = { host, port, onread: { buffer, callback: (sizeBytes: number) => this.receive(sizeBytes) } }
    this.socket = access.tls === undefined ? connect(place) : connectTls({ ...place, ...name, ...access.tls })
    this.socket.setNoDelay().setTimeout(connectMs)
    this.socket.on('timeout', () => this.fail(this.silent()))
    this.socket.on('error', (error) => this.fail(this.errorOf(error)))
    this.socket.on('close', () => this.fail(this.ended()))
    this.ready = this.greet().catch((error: unknown) => {
      this.fail(expected(error))
      throw error
    })
  }

  get isUsable(): boolean {
    return this.error === undefined && performance.now() < this.expiresMs
  }

  private async greet(): Promise<void> {
    const { apiKeys } = await this.send('ApiVersions', 0, {})
    for (const { apiKey, minVersion, maxVersion } of apiKeys) this.versions.set(apiKey, [minVersion, maxVersion])
    const { sasl, name } = this.access
    const lifetimeMs = sasl === undefined ? 0 : await logIn(this, name, sasl)
    if (lifetimeMs > 0) this.expiresMs = performance.now() + 0.8 * lifetimeMs
    this.socket.setTimeout(silenceMs)
  }

  /** Returns the broker's newest version of a request, or -1 if it has none. Await `ready` first. */
  newestVersionOf(name: ApiName): number {
    return this.versions.get(apis[name][0].key)?.[1] ?? -1
  }

  /** Sends a request in the newest version that both sides support. Await `ready` first. */
  async ask<Name extends ApiName>(name: Name, fields: RequestOf<Name>): Promise<ResponseOf<Name>> {
    const [{ key }, low] = apis[name]
    const high = highestVersionOf(name, fields)
    const [itsLow, itsHigh] = this.versions.get(key) ?? [0, -1]
    const version = Math.min(high, itsHigh)
    if (version >= Math.max(low, itsLow)) return this.send(name, version, fields)
    if (name === 'Metadata' && !this.versions.has(key))
      throw failure(`${this.peer} doesn't serve clients`, `It may be the port of a controller. ${clientAddress}`)
    throw failure(`${this.peer} lacks versions ${low} to ${high} of ${name}`, 'Upgrade it to Kafka 2.8 or later.')
  }

  private async send<Name extends ApiName>(name: Name, version: number, fields: RequestOf<Name>) {
    if (this.error !== undefined) throw this.error
    const correlationId = this.nextId++ & 0x7fff_ffff
    this.socket.cork()
    for (const part of requestFrame(name, version, correlationId, fields)) this.socket.write(part)
    this.socket.uncork()
    const frame = await new Promise<Uint8Array>((resolve, reject) =>
      this.pending.push({ correlationId, resolve, reject }),
    )
    try {
      return readResponse(name, version, frame)
    } catch (error) {
      throw failure(
        `the answer of ${this.peer} to ${name} can't be read: ${expected(error).message}`,
        'Check the address.',
      )
    }
  }

  /** Returns whether to keep reading. */
  private receive(sizeBytes: number): boolean {
    this.receivedBytes += sizeBytes
    if (this.receivedBytes < this.incoming.length) return true
    this.receivedBytes = 0
    if (this.incoming === this.head) this.beginFrame(this.head.readUInt32BE(0))
    else this.endFrame(this.incoming)
    return true
  }

  private beginFrame(sizeBytes: number): void {
    const most = migrationLimits.responseBytes
    if (sizeBytes >= 4 && sizeBytes <= most) this.incoming = Buffer.allocUnsafe(sizeBytes)
    else if (this.head[0] === 0x15) this.fail(failure(`${this.peer} expects TLS`, this.access.securityHint))
    else if (this.answeredCount === 0) this.fail(this.notKafka())
    else this.fail(failure(`${this.peer} sent an answer of ${sizeBytes} bytes; at most ${most}`, 'Check the address.'))
  }

  private endFrame(frame: Buffer): void {
    this.incoming = this.head
    if (this.pending[0]?.correlationId !== frame.readInt32BE(0)) return this.fail(this.notKafka())
    this.answeredCount++
    this.pending.shift()!.resolve(frame)
  }

  private notKafka(): StreamBusError {
    return failure(`${this.peer} doesn't speak Kafka's protocol`, clientAddress)
  }

  private silent(): StreamBusError {
    const isMute = this.answeredCount === 0 && !this.socket.connecting
    const mute = `It accepts connections, so it may hang. ${otherPort}`
    return retriableFailure(`${this.peer} doesn't answer`, isMute ? mute : 'Check the address and the network.')
  }

  private errorOf({ code = '', message }: NodeJS.ErrnoException): StreamBusError {
    if (untrusted.test(code)) {
      return failure(`the certificate of ${this.peer} isn't trusted: ${message}`, this.access.securityHint)
    }
    if (code.startsWith('ERR_SSL')) return failure(`TLS with ${this.peer} failed: ${code}`, this.access.securityHint)
    if (code === 'ECONNRESET' || code === 'EPIPE') return this.ended()
    return retriableFailure(
      `${this.peer} can't be reached: ${code || message}`,
      'Check the address, and that the broker runs.',
    )
  }

  /** A broker that expects a login answers ApiVersions, and nothing after it. */
  private ended(): StreamBusError {
    const { securityHint } = this.access
    const remedy = [`${securityHint} ${otherPort}`, securityHint][this.answeredCount] ?? ''
    return retriableFailure(`${this.peer} closed the connection`, remedy)
  }

  private fail(error: StreamBusError): void {
    this.error ??= error
    this.socket.destroy()
    for (const { reject } of this.pending.splice(0)) reject(this.error)
  }

  /** Lets pending requests complete until the timeout closes the connection, without keeping the process alive. */
  retire(): void {
    this.socket.unref()
  }

  close(): void {
    this.fail(failure(`the connection to ${this.peer} was closed`, ''))
  }
}
