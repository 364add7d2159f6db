/**
 * WebSocket and HTTP by node:http and the package ws.
 * Runs on: main. Touches: sockets.
 */
import {
  createServer,
  IncomingMessage,
  maxHeaderSize,
  type Server,
  type ServerOptions,
  type ServerResponse,
} from 'node:http'
import { createServer as createTlsServer, type Server as TlsServer } from 'node:https'
import type { Socket as NetSocket } from 'node:net'
import { createRequire } from 'node:module'
import type { SecureContextOptions, TLSSocket } from 'node:tls'
import type { WebSocket, WebSocketServer } from 'ws'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { Http2Sessions } from './http2-sessions.js'
import { NodeConnection } from './node-connection.js'
import { NodeExchange } from './node-exchange.js'
import {
  type Acceptance,
  plainAddress,
  protocolsOf,
  tlsCiphers,
  type TlsMaterial,
  type TransportOptions,
  type UpgradeRequest,
} from './transport.js'
import { WsSocket } from './ws-socket.js'

interface WsModule {
  readonly WebSocketServer: typeof WebSocketServer
}

/**
 * Node.js hands every request with an Upgrade header to the WebSocket server. But Java's client and `curl --http2` only
 * offer h2c, and expect an ordinary answer.
 */
class WebSocketOrPlainRequest extends IncomingMessage {
  declare private asksForUpgrade: boolean

  get upgrade(): boolean {
    return this.asksForUpgrade && (this.method === 'CONNECT' || this.headers.upgrade?.toLowerCase() === 'websocket')
  }

  set upgrade(asks: boolean) {
    this.asksForUpgrade = asks
  }
}

/**
 * A peer that takes longer to finish a TLS handshake or a request's headers is disconnected. Routes limit the bodies.
 */
const serverOptions: ServerOptions = {
  IncomingMessage: WebSocketOrPlainRequest,
  // An operator may have raised Node's own limit further, with --max-http-header-size.
  maxHeaderSize: Math.max(maxHeaderSize, fixedLimits.httpHeaderBytes),
  headersTimeout: 10_000,
  requestTimeout: 0,
  connectionsCheckingInterval: 5000,
}
export const handshakeTimeoutMs = 10_000
/** How long a peer may take to answer a close frame. Not in the types of ws yet. */
const closeTimeoutMs = 5000

export class WsServer {
  readonly listener: Server | TlsServer
  private readonly options: TransportOptions
  private readonly webSockets: WebSocketServer
  /**
   * The function that marks each socket as trusted. It is keyed by address and port, because TLS wraps the socket in
   * another.
   */
  private readonly untrusted = new Map<string, () => void>()
  private readonly chosen = new WeakMap<IncomingMessage, string | false>()
  private readonly connections = new WeakMap<NetSocket, NodeConnection>()
  private readonly onTrust = (socket: NetSocket): void => this.trust(keyOf(socket))
  private http2: Http2Sessions | undefined

  constructor(options: TransportOptions) {
    this.options = options
    this.listener = this.createServer((request, response) => this.http(request, response))
    // Load ws only here: with the other front end it would only cost memory and time.
    const ws = createRequire(import.meta.url)('ws') as WsModule
    const webSocketOptions = {
      noServer: true,
      perMessageDeflate: false,
      closeTimeout: closeTimeoutMs,
      maxPayload: options.maxPayloadBytes,
      handleProtocols: (_offered: Set<string>, request: IncomingMessage) => this.chosen.get(request) ?? false,
    }
    this.webSockets = new ws.WebSocketServer(webSocketOptions)
    this.listener.on('upgrade', (request, socket, head) => this.upgrade(request, socket as NetSocket, head))
  }

  /** Call it for each new connection. `onSettled` is called, perhaps twice, when it has authenticated or closed. */
  watch(socket: NetSocket, idleTimeoutMs: number, onSettled: () => void): void {
    // A load balancer answers 502 if the broker closes a socket just as it is reused.
    this.listener.keepAliveTimeout = idleTimeoutMs
    const key = keyOf(socket)
    this.untrusted.set(key, onSettled)
    socket.once('close', () => {
      onSettled()
      if (this.untrusted.get(key) === onSettled) this.untrusted.delete(key)
    })
  }

  private trust(key: string): void {
    this.untrusted.get(key)?.()
    this.untrusted.delete(key)
  }

  private createServer(onRequest: (request: IncomingMessage, response: ServerResponse) => void): Server | TlsServer {
    const { tls } = this.options
    if (tls === undefined) return createServer(serverOptions, onRequest)
    const server = createTlsServer(
      {
        ...serverOptions,
        ...secureContextOf(tls),
        ...clientRule(tls),
        handshakeTimeout: handshakeTimeoutMs,
        ALPNProtocols: ['h2', 'http/1.1', 'http/1.0'],
      },
      onRequest,
    )
    server.on('tlsClientError', (error, socket) => {
      // A socket without an address is already closed: the client left, or the broker dropped it and has logged why.
      if (socket.remoteAddress === undefined) return
      this.options.tlsFailed(plainAddress(socket.remoteAddress), (error as { code?: string }).code ?? error.message)
    })
    this.divertHttp2(server)
    return server
  }

  /** Node's HTTP/2 server can serve HTTP/1 too, but not every version applies the timeouts then. */
  private divertHttp2(server: TlsServer): void {
    const http1Listeners = server.listeners('secureConnection')
    server.removeAllListeners('secureConnection').on('secureConnection', (socket: TLSSocket) => {
      if (socket.alpnProtocol !== 'h2') return http1Listeners.forEach((listener) => listener.call(server, socket))
      this.http2 ??= new Http2Sessions((exchange) => this.options.http(exchange))
      this.http2.add(socket, this.connectionOf(socket))
    })
  }

  private connectionOf(socket: NetSocket): NodeConnection {
    let connection = this.connections.get(socket)
    if (connection === undefined) this.connections.set(socket, (connection = new NodeConnection(socket, this.onTrust)))
    return connection
  }

  replaceTls(material: TlsMaterial): void {
    if ('setSecureContext' in this.listener) this.listener.setSecureContext(secureContextOf(material))
  }

  private upgrade(request: IncomingMessage, socket: NetSocket, head: Buffer): void {
    const connection = this.connectionOf(socket)
    connection.upgraded()
    const upgrade: UpgradeRequest = {
      host: request.headers.host ?? '',
      origin: request.headers.origin,
      protocols: protocolsOf(request.headers['sec-websocket-protocol']),
      remoteAddress: connection.remoteAddress,
      certificateName: connection.certificateName,
    }
    const acceptance = this.options.upgrade(upgrade)
    this.chosen.set(request, acceptance.protocol ?? false)
    this.webSockets.handleUpgrade(request, socket, head, (ws) => this.open(ws, socket, acceptance))
  }

  private open(ws: WebSocket, raw: NetSocket, acceptance: Acceptance): void {
    const key = keyOf(raw)
    new WsSocket(ws, raw, this.options, () => this.trust(key)).open(acceptance)
  }

  private http(request: IncomingMessage, response: ServerResponse): void {
    const connection = this.connectionOf(request.socket)
    connection.serveInOrder(response, () => this.options.http(new NodeExchange(request, response, connection)))
  }

  stopListening(): void {
    this.listener.close()
    this.listener.closeIdleConnections()
    this.http2?.retire()
  }

  close(): void {
    this.stopListening()
    for (const ws of this.webSockets.clients) ws.terminate()
    this.listener.closeAllConnections()
    this.http2?.close()
  }
}

export function secureContextOf({ certificate, key, clientCa }: TlsMaterial): SecureContextOptions {
  const ca = clientCa === undefined ? {} : { ca: clientCa }
  return { cert: certificate, key, minVersion: 'TLSv1.2', ciphers: nodeCiphers, honorCipherOrder: true, ...ca }
}

/** Node's cipher list must include the TLS 1.3 suites too. */
const nodeCiphers = `TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256:TLS_AES_128_GCM_SHA256:${tlsCiphers}`

export function clientRule({ clientCa }: TlsMaterial): { requestCert: boolean; rejectUnauthorized: boolean } {
  const isAsked = clientCa !== undefined
  return { requestCert: isAsked, rejectUnauthorized: isAsked }
}

export function keyOf({ remoteAddress, remotePort }: NetSocket): string {
  return `${remoteAddress} ${remotePort}`
}
