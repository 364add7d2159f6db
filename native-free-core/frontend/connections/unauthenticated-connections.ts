/**
 * Connections that have not authenticated yet, by address. When there are too many, the address with the most of them
 * loses one: a flood from one address then closes its own connections, not those of other clients.
 * Runs on: front-end threads. Touches: nothing.
 *
 * While that address's oldest connection is young, its newest one is closed. After a restart all clients return at
 * once, and each handshake takes a while: if newer connections displaced older ones, none would ever finish.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { networkOf } from '../auth/addresses.js'

/** When each was added, in ms; the oldest comes first. */
type OfNetwork<Connection> = Map<Connection, number>

export class UnauthenticatedConnections<Connection> {
  private readonly byNetwork = new Map<string, OfNetwork<Connection>>()
  /** The network that the newest connection came from. */
  private latest: OfNetwork<Connection> | undefined
  private connectionCount = 0

  get count(): number {
    return this.connectionCount
  }

  add(connection: Connection, address: string, nowMs: number): void {
    const network = networkOf(address)
    this.latest = this.byNetwork.get(network) ?? new Map<Connection, number>()
    this.latest.set(connection, nowMs)
    this.byNetwork.set(network, this.latest)
    this.connectionCount++
  }

  /** Does nothing if the connection is not here any more. */
  delete(connection: Connection, address: string): void {
    const network = networkOf(address)
    const ofNetwork = this.byNetwork.get(network)
    if (ofNetwork?.delete(connection) !== true) return
    this.connectionCount--
    if (ofNetwork.size === 0) this.byNetwork.delete(network)
  }

  /**
   * Returns the connection to close when there is one too many. It scans every address, and there are at most as many
   * as connections.
   */
  surplus(nowMs: number): Connection | undefined {
    let most: OfNetwork<Connection> | undefined
    for (const ofNetwork of this.byNetwork.values()) {
      if (most === undefined || ofNetwork.size > most.size) most = ofNetwork
    }
    if (most === undefined) return undefined
    const [oldest, addedMs] = most.entries().next().value!
    if (nowMs - addedMs >= fixedLimits.unauthenticatedGraceMs) return oldest
    return newestOf(this.latest?.size === most.size ? this.latest : most)
  }
}

function newestOf<Connection>(connections: OfNetwork<Connection>): Connection | undefined {
  let newest: Connection | undefined
  for (const connection of connections.keys()) newest = connection
  return newest
}
