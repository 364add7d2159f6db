/**
 * How two brokers prove to each other that they know the cluster's secret, and admit each other.
 * Runs on: peer worker. Touches: one connection.
 *
 *   dialler:   greeting             proof          welcome or refusal
 *   listener:            greeting          proof   welcome or refusal
 *
 * A proof is an HMAC over its sender's role, the TLS channel, and the transcript so far. The listener proves second, so
 * an unauthenticated dialler gets nothing from which to guess the secret. The ends of a relay share no TLS channel.
 * Each has authenticated the third broker, so their proofs cover its id instead.
 */
import { createHash, createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import type { TLSSocket } from 'node:tls'
import { peerLimits } from '#core/base/config/peer-limits.js'
import { assert } from '#core/base/errors/assert.js'
import type { PeerIdentity, Refusal, RefusalCause } from '#core/threads/mailbox/peer-messages.js'
import type { Connection, Prover } from './connection.js'
import { isRefusal } from './refusal-frames.js'
import { jsonBytes, Kind, lanes, noBytes, objectIn, peerProtocol, relayLane } from '../shared/peer-wire/wire.js'

export interface Introduction extends PeerIdentity {
  /** A new random id for each start of a broker. */
  readonly processId: string
  /** Increases with each change of the identity. */
  readonly revision: number
}

export interface HandshakeHost {
  /** A dialler proves the first. A listener accepts any, and answers with the one that matched. */
  readonly secrets: readonly string[]
  readonly self: Introduction
  /** Resolves with a refusal, or with undefined to admit the broker. */
  check(other: Introduction): Promise<Refusal | undefined>
  refuse(connection: Connection, other: Introduction | undefined, refusal: Refusal): void
  wasRefused(connection: Connection, other: Introduction | undefined, kind: number, body: Buffer): void
}

/** `other` is this broker itself if it dialled its own address. */
export type OnAdmitted = (other: Introduction, lane: number) => void

export const macBytes = 32

export function introductionIn(body: Buffer): Introduction | undefined {
  const { brokerId, processId, revision, identity } = objectIn(body)
  if (!isCount(brokerId) || !isCount(revision) || typeof processId !== 'string') return undefined
  return { brokerId, processId, revision, identity }
}

function isCount(value: unknown): value is number {
  return Number.isInteger(value) && (value as number) >= 0 && (value as number) < 2 ** 31
}

export class Handshake {
  private readonly connection: Connection
  private readonly host: HandshakeHost
  private readonly onAdmitted: OnAdmitted
  private readonly timer: NodeJS.Timeout
  private readonly transcript: string[] = []
  private expected: number | undefined = Kind.greeting
  private lane = 0
  private secret: string
  private other: Introduction | undefined
  private missingWelcomes = 2

  constructor(connection: Connection, host: HandshakeHost, onAdmitted: OnAdmitted) {
    this.connection = connection
    this.host = host
    this.secret = host.secrets[0]!
    this.onAdmitted = onAdmitted
    this.timer = setTimeout(() => connection.close('ETIMEDOUT'), peerLimits.handshakeMs)
    connection.onClose(() => clearTimeout(this.timer))
    connection.onFrame = (kind, body) => this.receive(kind, body)
  }

  /** The dialler calls this once it is connected. */
  greet(lane: number): void {
    const { brokerId } = this.host.self
    const challenge = randomBytes(32).toString('hex')
    // Releases 0.26 to 0.28 send the cause of a refusal only if the greeting has `readsCauses`.
    const body = jsonBytes({ ...peerProtocol, brokerId, lane, challenge, readsCauses: true })
    this.lane = lane
    this.note(body)
    this.connection.send(Kind.greeting, body)
  }

  private receive(kind: number, body: Buffer): void {
    const mayRefuse = this.connection.isDialled || this.other !== undefined
    if (isRefusal(kind) && mayRefuse) return this.host.wasRefused(this.connection, this.other, kind, body)
    if (kind !== this.expected) return this.connection.close('MALFORMED')
    if (kind === Kind.greeting) return this.onGreeting(body)
    if (kind === Kind.proof) return this.onProof(body)
    this.expected = undefined
    this.countWelcome()
  }

  private onGreeting(body: Buffer): void {
    const { oldest, newest, lane } = objectIn(body)
    if (!isCount(oldest) || !isCount(newest)) return this.connection.close('MALFORMED')
    if (oldest > peerProtocol.newest || newest < peerProtocol.oldest) {
      return this.refuse(
        `broker ${this.host.self.brokerId} speaks versions ${peerProtocol.oldest} to ${peerProtocol.newest} of the ` +
          `protocol between brokers, the other one ${oldest} to ${newest}. Upgrade one release at a time`,
        'other',
      )
    }
    const isRelay = lane === relayLane && this.connection.via === undefined
    if (!lanes.includes(lane as number) && !isRelay) return this.connection.close('MALFORMED')
    this.note(body)
    this.expected = Kind.proof
    if (this.connection.isDialled) this.prove('dialler')
    else this.greet(lane as number)
  }

  private prove(role: string): void {
    const body = jsonBytes(this.host.self)
    this.note(body)
    this.connection.send(Kind.proof, Buffer.concat([macOf(this.secret, this.textOf(role)), body]))
  }

  private onProof(body: Buffer): void {
    const { connection, host } = this
    if (body.length < macBytes) return connection.close('MALFORMED')
    this.note(body.subarray(macBytes))
    const text = this.textOf(connection.isDialled ? 'listener' : 'dialler')
    const accepted = connection.isDialled ? [this.secret] : host.secrets
    const secret = accepted.find((one) => timingSafeEqual(body.subarray(0, macBytes), macOf(one, text)))
    if (secret === undefined) {
      const remedy = 'Give all brokers the same one, and let no proxy end TLS between them'
      return this.refuse(`clusterSecret differs. ${remedy}`, 'wrong secret')
    }
    this.secret = secret
    this.other = introductionIn(body.subarray(macBytes))
    if (this.other === undefined) return connection.close('MALFORMED')
    if (!connection.isDialled) this.prove('listener')
    connection.prover = this.prover()
    this.expected = Kind.welcome
    void host.check(this.other).then((refusal) => {
      if (refusal !== undefined) return this.refuse(refusal.text, refusal.cause)
      if (connection.send(Kind.welcome, noBytes)) this.countWelcome()
    })
  }

  private countWelcome(): void {
    assert(this.connection.prover !== undefined, 'a broker is welcomed without a proof of the secret')
    if (--this.missingWelcomes > 0) return
    clearTimeout(this.timer)
    this.connection.admit(createHash('sha256').update(this.transcript[0]!).digest().readUIntLE(0, 6))
    this.onAdmitted(this.other!, this.lane)
  }

  private refuse(text: string, cause: RefusalCause): void {
    this.host.refuse(this.connection, this.other, { text, cause })
  }

  private note(said: Buffer): void {
    this.transcript.push(said.toString('base64'))
  }

  private prover(): Prover {
    const [dialler, listener] = [this.textOf('admitted dialler'), this.textOf('admitted listener')]
    const [own, other] = this.connection.isDialled ? [dialler, listener] : [listener, dialler]
    return { secret: this.secret, own: (secret) => macOf(secret, own), other: (secret) => macOf(secret, other) }
  }

  private textOf(role: string): string {
    return ['streambus peers', role, channelOf(this.connection), ...this.transcript].join('\n')
  }
}

function macOf(secret: string, text: string): Buffer {
  return createHmac('sha256', secret).update(text).digest()
}

function channelOf({ socket, via }: Connection): string {
  if (via !== undefined) return `through ${via}`
  // Only a TLS socket has the method.
  const secured = socket as Partial<TLSSocket>
  return secured.exportKeyingMaterial?.(32, 'EXPORTER-Channel-Binding', noBytes).toString('base64') ?? ''
}
