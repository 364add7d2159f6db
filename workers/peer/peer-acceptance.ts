/**
 * Decides which brokers this one talks to, and reports refusals on both sides. Main has the policy.
 * Runs on: peer worker. Touches: connections that are refused.
 */
import { randomUUID } from 'node:crypto'
import type { FromPeerWorker, PeerSettings, Refusal, RefusalCause } from '#core/threads/mailbox/peer-messages.js'
import type { Connection } from './connection.js'
import type { HandshakeHost, Introduction } from './handshake.js'
import type { Peer } from './peer.js'
import { refusalIn, sendRefusal } from './refusal-frames.js'
import { Warnings } from './warnings.js'

export class Admission implements HandshakeHost {
  secrets: readonly string[]
  readonly warnings: Warnings
  /** Releases 0.26 to 0.28 send heartbeats only to a broker that announces `canRelay`. */
  self: Introduction & { readonly canRelay: true }
  /** Kept separate, so that unauthenticated peers can't crowd out warnings about brokers. */
  private readonly strangerWarnings: Warnings
  private readonly peers: ReadonlyMap<number, Peer>
  private readonly say: (message: FromPeerWorker) => void
  private readonly questions = new Map<number, (refusal: Refusal | undefined) => void>()
  private nextId = 0

  constructor(settings: PeerSettings, peers: ReadonlyMap<number, Peer>, say: (message: FromPeerWorker) => void) {
    const log = (message: string): void => say({ kind: 'warning', message })
    this.secrets = settings.secrets
    const { brokerId, identity } = settings
    this.self = { brokerId, identity, processId: randomUUID(), revision: 0, canRelay: true }
    this.peers = peers
    this.say = say
    this.warnings = new Warnings(log)
    this.strangerWarnings = new Warnings(log)
  }

  setIdentity(identity: unknown): void {
    this.self = { ...this.self, identity, revision: this.self.revision + 1 }
  }

  async check(other: Introduction): Promise<Refusal | undefined> {
    if (other.processId === this.self.processId) return undefined
    return this.conflictOf(other) ?? (await this.askMain(other)) ?? this.conflictOf(other)
  }

  /** If two processes have the same broker id, the first keeps it for as long as it responds. */
  conflictOf({ brokerId, processId }: Introduction): Refusal | undefined {
    const known = this.peers.get(brokerId)
    const isTaken = brokerId === this.self.brokerId || (known?.isUp && known.introduction.processId !== processId)
    if (!isTaken) return undefined
    const text = `two running brokers have brokerId ${brokerId}. Stop one, or give it a new id and an empty data folder`
    return { text, cause: 'other' }
  }

  takeVerdict(id: number, refusal: Refusal | undefined): void {
    this.questions.get(id)?.(refusal)
    this.questions.delete(id)
  }

  refuse(connection: Connection, other: Introduction | undefined, refusal: Refusal): void {
    const warnings = other === undefined ? this.strangerWarnings : this.warnings
    warnings.warn(`refused ${nameOf(connection, other)}: ${refusal.text}`)
    sendRefusal(connection, refusal)
    connection.finish(closeCodeOf(refusal.cause))
  }

  wasRefused(connection: Connection, other: Introduction | undefined, kind: number, body: Buffer): void {
    const { text: reason, cause } = refusalIn(kind, body)
    const who = { brokerId: other?.brokerId ?? -1, identity: other?.identity, isAuthenticated: other !== undefined }
    this.warnings.warn(`${nameOf(connection, other)} refuses this broker: ${reason}`)
    this.say({ kind: 'refused', refusal: { ...who, address: connection.address, reason, cause } })
    connection.close(closeCodeOf(cause))
  }

  private askMain({ brokerId, identity }: Introduction): Promise<Refusal | undefined> {
    const id = this.nextId++
    return new Promise((resolve) => {
      this.questions.set(id, resolve)
      this.say({ kind: 'admit', id, peer: { brokerId, identity } })
    })
  }
}

function closeCodeOf(cause: RefusalCause): string {
  return cause === 'wrong secret' ? 'SECRET' : 'REFUSAL'
}

function nameOf({ address, via }: Connection, other: Introduction | undefined): string {
  const where = via === undefined ? `at ${address}` : `behind broker ${via}`
  return `${other === undefined ? 'the peer' : `broker ${other.brokerId}`} ${where}`
}
