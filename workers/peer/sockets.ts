/**
 * Listens and connects, with or without TLS, and limits the number of unauthenticated connections.
 * Runs on: peer worker. Touches: the listener, new sockets.
 */
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { connect as connectTls, createSecureContext, type SecureContext, TLSSocket } from 'node:tls'
import { peerLimits } from '#core/base/config/peer-limits.js'
import { isLoopbackAddress, networkOf } from '#core/frontend/auth/addresses.js'
import type { PeerSettings, PeerTls } from '#core/threads/mailbox/peer-messages.js'
import { Connection } from './connection.js'
import { LinkArrivals } from './link-arrivals.js'

export interface Endpoint {
  /** HOST:PORT, for the log. */
  readonly address: string
  readonly ip: string
  readonly port: number
}

/** The kernel retransmits a lost SYN with growing delays, so a new attempt notices a repaired network sooner. */
const minConnectMs = 1000

export class Sockets {
  readonly arrivals = new LinkArrivals()
  tls: PeerTls | undefined
  private readonly settings: PeerSettings
  private readonly server = createServer({ noDelay: true })
  /** Oldest first, each with its network. */
  private readonly pendingConnections = new Map<Connection, string>()
  private secureContext: SecureContext | undefined

  constructor(settings: PeerSettings) {
    this.settings = settings
    if (settings.tls !== undefined) this.replaceTls(settings.tls)
  }

  replaceTls({ certificate, key }: PeerTls): void {
    this.secureContext = createSecureContext({ cert: certificate, key, ca: certificate, minVersion: 'TLSv1.3' })
    this.tls = { certificate, key }
  }

  /** Resolves with the port. */
  listen(onConnection: (connection: Connection) => void): Promise<number> {
    const { server, settings } = this
    server.on('connection', (socket) => this.arrivals.sort(socket, () => onConnection(this.accept(socket))))
    return new Promise((resolve, reject) => {
      server.on('error', reject)
      server.listen(settings.port, settings.host, () => resolve((server.address() as AddressInfo).port))
    })
  }

  admit(connection: Connection): void {
    this.pendingConnections.delete(connection)
  }

  connect({ address, ip: host, port }: Endpoint, onConnected: () => void): Connection {
    const { secureContext } = this
    const connection = new Connection(address, (onread) => {
      const options = { host, port, onread }
      // The handshake's proofs authenticate the channel, so the certificate needs no matching name or trusted
      // authority.
      if (secureContext !== undefined) return connectTls({ ...options, secureContext, rejectUnauthorized: false })
      return connect(options)
    })
    const { socket } = connection
    const connectMs = Math.max(minConnectMs, 2 * this.settings.electionTimeoutMs)
    const timer = setTimeout(() => connection.close('ETIMEDOUT'), connectMs)
    socket.once('connect', () => clearTimeout(timer))
    connection.onClose(() => clearTimeout(timer))
    socket.once(secureContext === undefined ? 'connect' : 'secureConnect', () => {
      const isSafe = secureContext !== undefined || isLoopbackAddress(socket.remoteAddress ?? host)
      if (isSafe || this.settings.allowInsecure) onConnected()
      else connection.close('INSECURE')
    })
    return connection
  }

  close(): void {
    this.server.close()
    this.arrivals.close()
    for (const connection of this.pendingConnections.keys()) connection.close('STOPPED')
  }

  private accept(socket: Socket): Connection {
    const { secureContext, pendingConnections } = this
    const address = (socket.remoteAddress ?? '').replace(/^::ffff:/, '')
    const network = networkOf(address)
    this.evictIfFull(network)
    const secured = secureContext === undefined ? socket : new TLSSocket(socket, { isServer: true, secureContext })
    const connection = new Connection(address, secured)
    pendingConnections.set(connection, network)
    connection.onClose(() => pendingConnections.delete(connection))
    return connection
  }

  /**
   * Evicts the oldest. A real broker needs only milliseconds, so idle unauthenticated connections can't lock it out.
   */
  private evictIfFull(network: string): void {
    const all = [...this.pendingConnections.keys()]
    const neighbours = all.filter((connection) => this.pendingConnections.get(connection) === network)
    if (neighbours.length >= peerLimits.pendingConnectionsPerAddress) neighbours[0]!.close('CROWDED')
    else if (all.length >= peerLimits.pendingConnections) all[0]!.close('CROWDED')
  }
}
