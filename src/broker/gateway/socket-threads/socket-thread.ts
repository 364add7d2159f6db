/**
 * A socket thread: runs the front end `ws` on the connections that main hands over, and decides nothing itself.
 * Runs on: socket threads. Touches: its sockets, the link to main.
 */
import type { Socket as NetSocket } from 'node:net'
import type { NodeConnection } from '../node-connection.js'
import type { NodeExchange } from '../node-exchange.js'
import type { Acceptance, TlsMaterial, UpgradeRequest } from '../transport.js'
import { WsServer } from '../ws-server.js'
import { ExchangeAdapter } from './exchange-adapter.js'
import { linkPump } from './link-pump.js'
import { jsonOf } from './link.js'
import { SocketAdapter } from './socket-adapter.js'
import { type Adoption, type RequestHead, type SocketThreadSettings, ToMain, ToThread } from './socket-messages.js'
import { ThreadLink } from './thread-link.js'

/** The time for the last messages to leave, in case they came in the same turn as the order to exit. */
const lastSendsMs = 10

export class SocketThread {
  private readonly settings: SocketThreadSettings
  private readonly link: ThreadLink
  private readonly server: WsServer
  private readonly untrusted = new Map<number, NetSocket>()
  private readonly sockets = new Map<number, SocketAdapter>()
  private readonly exchanges = new Map<number, ExchangeAdapter>()
  private readonly connections = new Map<number, NodeConnection>()
  private readonly connectionIds = new Map<NodeConnection, number>()
  private lastId = 0

  constructor(settings: SocketThreadSettings) {
    this.settings = settings
    this.link = new ThreadLink(settings.link, (type, id, value, bytes) => this.receive(type, id, value, bytes))
    this.server = new WsServer(settings, {
      tlsFailed: (address, reason) => this.link.postJson(ToMain.tlsFailed, 0, [address, reason]),
      upgrade: (request, complete, raw) => this.upgrade(request, complete, raw),
      http: (exchange) => this.request(exchange),
    })
  }

  start(): void {
    this.server.startWithoutPort()
    this.link.post(ToMain.ready)
    linkPump(this.settings.link.doorbell, [this.link]).start()
  }

  private receive(type: number, id: number, value: number, bytes: Uint8Array): void {
    switch (type) {
      case ToThread.replaceTls:
        return this.server.replaceTls(jsonOf<TlsMaterial>(bytes))
      case ToThread.stopListening:
        return this.server.stopListening()
      case ToThread.exit:
        // In a worker, this ends only the thread. Node.js closes its sockets.
        return void setTimeout(() => process.exit(), lastSendsMs)
      case ToThread.adopt:
        return this.adopt(id, jsonOf<Adoption>(bytes))
      case ToThread.crowdOut:
        return void this.untrusted.get(id)?.destroy()
      case ToThread.trustConnection:
        return this.connections.get(id)?.markTrusted()
      case ToThread.retireConnection:
        return this.connections.get(id)?.retire()
      case ToThread.cutOffConnection:
        return this.connections.get(id)?.cutOff()
      default:
        this.sockets.get(id)?.receive(type, value, bytes)
        this.exchanges.get(id)?.receive(type, bytes)
    }
  }

  private adopt(id: number, { descriptor, idleTimeoutMs }: Adoption): void {
    // This comes first: if the thread dies in between, a leaked descriptor is harmless, but one closed twice is not.
    this.settings.lastAdopted[0] = id
    const socket = this.server.adopt(descriptor)
    this.link.post(ToMain.adopted, id)
    this.untrusted.set(id, socket)
    socket.once('close', () => {
      this.untrusted.delete(id)
      this.link.post(ToMain.disconnected, id)
    })
    this.server.watch(socket, idleTimeoutMs, () => {
      if (this.untrusted.delete(id)) this.link.post(ToMain.trusted, id)
    })
  }

  private upgrade(request: UpgradeRequest, complete: (acceptance: Acceptance) => void, raw: NetSocket): void {
    const id = ++this.lastId
    const adapter = new SocketAdapter(this.link, id, complete)
    this.sockets.set(id, adapter)
    // Until ws has the socket, nothing else listens for its errors.
    raw.on('error', () => undefined)
    // The adapter outlives its session, which may still cut the connection off after closing it.
    raw.once('close', () => {
      this.sockets.delete(id)
      adapter.disconnected()
    })
    this.link.postJson(ToMain.upgrade, id, request)
  }

  private request(exchange: NodeExchange): void {
    const id = ++this.lastId
    const { method, path, query, remoteAddress, certificateName, headers, connection } = exchange
    const hasBody = !exchange.body.isComplete
    const head: RequestHead = { method, path, query, remoteAddress, certificateName, headers, hasBody }
    // A connection takes the id of its first request.
    const connectionId = this.connectionIds.get(connection) ?? id
    this.link.postJson(ToMain.request, id, head, connectionId)
    this.exchanges.set(id, new ExchangeAdapter(this.link, id, exchange, () => this.exchanges.delete(id)))
    if (connectionId === id) this.addConnection(id, connection)
  }

  private addConnection(id: number, connection: NodeConnection): void {
    this.connections.set(id, connection)
    this.connectionIds.set(connection, id)
    connection.whenGone(() => {
      this.connectionIds.delete(connection)
      if (this.connections.delete(id)) this.link.post(ToMain.connectionGone, id)
    })
  }
}
