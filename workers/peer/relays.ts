/**
 * Relays: connections to a broker that pass through a third one while the direct link fails.
 * Runs on: peer worker. Touches: connections until both ends have admitted each other.
 *
 *   this broker              the third broker              the far end
 *        |------ handshake ------>|                             |
 *        |------ relay(to) ------>|--------- handshake -------->|
 *        |<------ spliced --------|---------- spliced --------->|
 *        |-------------- handshake, then one lane ------------->|
 */
import { RelaySearch } from '#core/cluster/links/relay-search.js'
import type { Admission } from './peer-acceptance.js'
import type { ChannelRelay } from './channel-relay.js'
import type { Connection } from './connection.js'
import type { FaultyLinks } from './faulty-links.js'
import { Handshake, type Introduction } from './handshake.js'
import type { Peer } from './peer.js'
import type { Sockets } from './sockets.js'
import { canRelayTo, type SpliceHost, Splices } from './splices.js'
import { jsonBytes, Kind, Lane, lanes, objectIn, relayLane } from '../shared/peer-wire/wire.js'

export interface RelayParts {
  readonly peers: ReadonlyMap<number, Peer>
  readonly sockets: Sockets
  readonly admission: Admission
  readonly channels: ChannelRelay
  readonly faults: FaultyLinks
  /** Called when both ends have admitted each other. */
  open(connection: Connection, other: Introduction, lane: number): void
}

/** The relay that this broker dials to one other broker. */
interface Relay {
  readonly search: RelaySearch
  /** By lane. */
  readonly connections: Map<number, Connection>
  dialledMs: number
}

const redialMs = 600

export class Relays implements SpliceHost {
  readonly faults: FaultyLinks
  /** The brokers to which this one can relay traffic, in ascending order. The array is replaced on each change. */
  reaches: readonly number[] = []
  private readonly parts: RelayParts
  private readonly splices = new Splices(this)
  private readonly relays = new Map<number, Relay>()

  constructor(parts: RelayParts) {
    this.parts = parts
    this.faults = parts.faults
  }

  /** Handles a relay connection that `other` dialled, either as the near end or as the third broker. */
  accept(connection: Connection, other: Introduction): void {
    const { peers, sockets, admission, open } = this.parts
    connection.onFrame = (kind, body) => {
      connection.onFrame = () => connection.close('MALFORMED')
      if (kind === Kind.spliced) {
        connection.via = other.brokerId
        new Handshake(connection, admission, (far, lane) => open(connection, far, lane))
      } else if (kind === Kind.relay) {
        sockets.admit(connection)
        const { to } = objectIn(body)
        this.splices.open(peers.get(other.brokerId), connection, typeof to === 'number' ? peers.get(to) : undefined)
      } else connection.close('MALFORMED')
    }
  }

  dialRelay(peer: Peer, onAdmitted: () => void): Connection {
    const connection = this.parts.sockets.connect(peer.endpoint!, () => handshake.greet(relayLane))
    const handshake: Handshake = new Handshake(connection, this.parts.admission, ({ processId }) => {
      if (processId === peer.introduction.processId) onAdmitted()
      else connection.close('REPLACED')
    })
    return connection
  }

  warn(message: string): void {
    this.parts.admission.warnings.warn(message)
  }

  tick(nowMs: number): void {
    const { peers, admission } = this.parts
    const self = admission.self.brokerId
    const thirdBrokers = [...peers.values()].filter(canRelayTo).sort((one, other) => one.brokerId - other.brokerId)
    const reaches = thirdBrokers.map(({ brokerId }) => brokerId)
    if (reaches.join() !== this.reaches.join()) this.reaches = reaches
    this.splices.tick()
    // The others' lists also name brokers that this one has never reached.
    for (const { direct } of thirdBrokers) {
      for (const brokerId of direct.reaches) {
        if (brokerId === self || this.relays.has(brokerId) || peers.get(brokerId)?.direct.health === 'good') continue
        const search = new RelaySearch(self + brokerId)
        this.relays.set(brokerId, { search, connections: new Map(), dialledMs: Number.NEGATIVE_INFINITY })
      }
    }
    for (const [brokerId, relay] of this.relays) this.step(brokerId, relay, thirdBrokers, nowMs)
  }

  close(): void {
    this.splices.close()
    for (const { connections } of this.relays.values()) for (const one of connections.values()) one.finish('STOPPED')
  }

  private step(brokerId: number, relay: Relay, neighbours: readonly Peer[], nowMs: number): void {
    const { search, connections } = relay
    const peer = this.parts.peers.get(brokerId)
    const before = search.via
    const thirdBrokers = neighbours.filter(({ direct }) => direct.reaches.includes(brokerId))
    const facts = {
      direct: peer?.direct.health ?? 'failed',
      isRelayed: peer?.via !== undefined,
      relay: peer?.healthVia(before) ?? 'failed',
      thirdBrokers: thirdBrokers.map((one) => one.brokerId),
    }
    search.step(facts, nowMs)
    if (search.via !== before) {
      this.retire(connections, facts.direct === 'good' && facts.relay === 'good' ? peer : undefined)
      relay.dialledMs = Number.NEGATIVE_INFINITY
    }
    if (search.via === undefined && (facts.direct === 'good' || thirdBrokers.length === 0)) this.relays.delete(brokerId)
    const third = thirdBrokers.find((one) => one.brokerId === search.via)
    if (third === undefined || connections.size === lanes.length || nowMs - relay.dialledMs < redialMs) return
    relay.dialledMs = nowMs
    for (const lane of lanes.filter((one) => !connections.has(one))) {
      const connection = this.dial(third, brokerId, lane)
      connections.set(lane, connection)
      connection.onClose(() => {
        if (connections.get(lane) === connection) connections.delete(lane)
      })
    }
  }

  private dial(third: Peer, to: number, lane: number): Connection {
    const { admission, open } = this.parts
    const connection = this.dialRelay(third, () => {
      connection.send(Kind.relay, jsonBytes({ to }))
      connection.onFrame = (kind) => {
        if (kind !== Kind.spliced) return connection.close('MALFORMED')
        connection.via = third.brokerId
        new Handshake(connection, admission, (far) => open(connection, far, lane)).greet(lane)
      }
    })
    return connection
  }

  /** `peer` is the broker whose direct route takes over the forwarded requests. If it is undefined, they are lost. */
  private retire(connections: Map<number, Connection>, peer: Peer | undefined): void {
    const all = [...connections.values()]
    const forward = connections.get(Lane.forward)
    const finish = (): void => {
      for (const connection of all) connection.finish('RETIRED')
    }
    connections.clear()
    if (peer === undefined || forward === undefined) finish()
    else this.parts.channels.move(forward, peer.direct.connectionsOf(Lane.forward), finish)
  }
}
