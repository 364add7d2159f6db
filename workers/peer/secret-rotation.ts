/**
 * Keeps connections open while the cluster's secret changes, and closes those that depend on a deleted secret.
 * Runs on: peer worker. Touches: admitted connections.
 *
 * Each side repeats its proof of the handshake for every secret that it has. Reconnecting instead would fail the
 * forwarded requests under way.
 */
import { timingSafeEqual } from 'node:crypto'
import type { SendToMain } from './channel-relay.js'
import type { Connection } from './connection.js'
import { macBytes } from './handshake.js'
import type { Admission } from './peer-acceptance.js'
import type { Peer } from './peer.js'
import { Kind } from '../shared/peer-wire/wire.js'

export class SecretRotation {
  private readonly admission: Admission
  private readonly peers: ReadonlyMap<number, Peer>
  private readonly say: SendToMain
  /** The other side's latest proofs, in the order of its secrets. */
  private readonly received = new WeakMap<Connection, Buffer>()

  constructor(admission: Admission, peers: ReadonlyMap<number, Peer>, say: SendToMain) {
    this.admission = admission
    this.peers = peers
    this.say = say
  }

  replace(secrets: readonly string[]): void {
    this.admission.secrets = secrets
    const peers = [...this.peers.values()]
    for (const peer of peers) {
      for (const connection of peer.connections) {
        this.compare(peer, connection)
        if (this.isProved(connection)) this.prove(connection)
        else connection.close('RENEWED')
      }
    }
    // A third broker can read what it passes on, so its relays end with its own connections.
    for (const route of peers.flatMap(({ routes }) => routes)) {
      if (route.via !== undefined && !this.peers.get(route.via)?.connections.length) route.close('RENEWED')
    }
  }

  opened(peer: Peer, connection: Connection): void {
    this.compare(peer, connection)
    if (this.admission.secrets.length > 1) this.prove(connection)
  }

  takeProofs(peer: Peer, connection: Connection, body: Buffer): void {
    if (body.length !== macBytes && body.length !== 2 * macBytes) return connection.close('MALFORMED')
    this.received.set(connection, Buffer.from(body))
    this.compare(peer, connection)
  }

  /** Whether the other side has proved a secret that this broker still accepts. */
  isProved(connection: Connection): boolean {
    const all = this.proofsOn(connection)
    const proofs = [all.subarray(0, macBytes), all.subarray(-macBytes)]
    return this.expectedOn(connection).some((expected) => proofs.some((proof) => timingSafeEqual(proof, expected)))
  }

  private prove(connection: Connection): void {
    connection.send(Kind.proofs, Buffer.concat(this.admission.secrets.map((secret) => connection.prover!.own(secret))))
  }

  private compare({ brokerId }: Peer, connection: Connection): void {
    const [proofs, expected] = [this.proofsOn(connection), Buffer.concat(this.expectedOn(connection))]
    const areSame = proofs.length === expected.length && timingSafeEqual(proofs, expected)
    this.say({ kind: 'secretsCompared', brokerId, areSame })
  }

  private proofsOn(connection: Connection): Buffer {
    return this.received.get(connection) ?? connection.prover!.other(connection.prover!.secret)
  }

  private expectedOn({ prover }: Connection): Buffer[] {
    return this.admission.secrets.map((secret) => prover!.other(secret))
  }
}
