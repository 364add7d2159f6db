/**
 * The port for gRPC. HTTP/2 is loaded with the first connection, and the API with the first call.
 * Runs on: main. Touches: sockets.
 */
import type {
  createServer as createHttp2Server,
  Http2Server,
  Http2Session,
  IncomingHttpHeaders,
  ServerHttp2Stream,
} from 'node:http2'
import { createRequire } from 'node:module'
import { createServer, type Server, type Socket } from 'node:net'
import type { createServer as createTlsServer, Server as TlsServer } from 'node:tls'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { HttpApiOptions } from '#core/frontend/http/http-api.js'
import type { ThreadGate } from '#core/frontend/fair/thread-gate.js'
import { listenOn } from '../gateway/listen-error.js'
import { NodeConnection } from '../gateway/node-connection.js'
import { limitUntrustedResets, resetOptions } from '../gateway/stream-resets.js'
import { lingerMs, plainAddress, type TlsMaterial, type TransportOptions } from '../gateway/transport.js'
import { UntrustedSockets } from '../gateway/untrusted-sockets.js'
import { clientRule, handshakeTimeoutMs, keyOf, secureContextOf } from '../gateway/ws-server.js'
import type { GrpcApi } from './grpc-api.js'

export interface GrpcOptions {
  readonly api: HttpApiOptions
  readonly sockets: Pick<TransportOptions, 'maxUntrustedSockets' | 'crowdedOut' | 'tlsFailed'>
  readonly tls: TlsMaterial | undefined
  readonly turns: ThreadGate
  isServing(): boolean
  /** Returns the gRPC address of a broker of the cluster, if it is known. A standalone broker knows none. */
  addressOf(brokerId: number): string | undefined
}

export interface IncomingCall {
  readonly stream: ServerHttp2Stream
  readonly headers: IncomingHttpHeaders
  readonly connection: NodeConnection
  /** The connection's open calls, including this one. */
  readonly openCount: number
  /** On the event loop's clock. */
  readonly arrivedMs: number
}

const load = createRequire(import.meta.url)
const socketOptions = { noDelay: true, keepAlive: true, keepAliveInitialDelay: 60_000 }
const http2Options = {
  ...resetOptions,
  // Clients wait silently at HTTP/2's own limit. Ours is lower, so that they get an error.
  settings: {
    maxConcurrentStreams: fixedLimits.grpcCallsPerSocket + 100,
    maxHeaderListSize: fixedLimits.httpHeaderBytes,
  },
  // In MB. It counts unsent messages, which the backlog already limits, and would refuse other calls because of them.
  maxSessionMemory: (2 * fixedLimits.httpBacklogBytes) >> 20,
}

export class GrpcListener {
  api: GrpcApi | undefined
  private readonly options: GrpcOptions
  private readonly server: Server | TlsServer
  /** By address and port, because TLS wraps the socket in another. */
  private readonly sockets = new Map<string, { readonly socket: Socket; trust(): void }>()
  private readonly sessions = new Set<Http2Session>()
  private http2: Http2Server | undefined

  constructor(options: GrpcOptions) {
    this.options = options
    this.server = this.createServer()
    const untrusted = new UntrustedSockets(options.sockets)
    this.server.prependListener('connection', (socket: Socket) => {
      const key = keyOf(socket)
      const entry = { socket, trust: untrusted.add(socket, () => socket.destroy()) }
      this.sockets.set(key, entry)
      socket.once('close', () => {
        entry.trust()
        if (this.sockets.get(key) === entry) this.sockets.delete(key)
      })
    })
  }

  /** Resolves with the port. Throws ADDRESS_IN_USE. */
  async listen({ host, port, grpcPort, grpcPortOffset }: BrokerConfig): Promise<number> {
    this.server.on('error', ({ message }) => this.server.listening && this.options.api.warn(`gRPC: ${message}`))
    try {
      return await listenOn(this.server, host, grpcPort >= 0 ? grpcPort : port && port + grpcPortOffset)
    } catch (error) {
      if (grpcPort < 0) return listenOn(this.server, host, 0)
      const { name, message } = StreamBusError.from(error)
      const remedy = 'Stop what listens there, or choose another port with --grpc-port.'
      throw new StreamBusError(name, message.replace(/^port/, 'grpcPort'), { remedy })
    }
  }

  replaceTls(material: TlsMaterial): void {
    if ('setSecureContext' in this.server) this.server.setSecureContext(secureContextOf(material))
  }

  stopListening(): void {
    this.server.close()
    for (const session of this.sessions) session.close()
  }

  close(): void {
    for (const session of this.sessions) session.destroy()
    for (const { socket } of this.sockets.values()) socket.destroy()
  }

  private createServer(): Server | TlsServer {
    const { tls, sockets } = this.options
    if (tls === undefined) return createServer(socketOptions, (socket) => this.accept(socket))
    const secure = { ...secureContextOf(tls), ...clientRule(tls), handshakeTimeout: handshakeTimeoutMs }
    const create: typeof createTlsServer = load('node:tls').createServer
    const server = create({ ...socketOptions, ...secure, ALPNProtocols: ['h2'] }, (socket) => this.accept(socket))
    return server.on('tlsClientError', ({ code, message }: NodeJS.ErrnoException, socket) => {
      if (socket.remoteAddress !== undefined) sockets.tlsFailed(plainAddress(socket.remoteAddress), code ?? message)
      socket.destroy()
    })
  }

  private accept(socket: Socket): void {
    // gRPC requires ALPN. Node's HTTP/2 server would start no session without it.
    if (socket.destroyed || ('alpnProtocol' in socket && socket.alpnProtocol !== 'h2')) return void socket.destroy()
    this.http2 ??= (load('node:http2').createServer as typeof createHttp2Server)(http2Options)
    this.http2.once('session', (session) => this.watch(session, socket)).emit('connection', socket)
  }

  private watch(session: Http2Session, socket: Socket): void {
    const connection = new NodeConnection(socket, () => {
      this.sockets.get(keyOf(socket))?.trust()
      if (session.destroyed) return
      // The default of 64 KiB would limit a producer to 3 MB/s at a round trip of 20 ms.
      session.settings({ initialWindowSize: fixedLimits.grpcWindowBytes })
      session.setLocalWindowSize(4 * fixedLimits.grpcWindowBytes)
    })
    let openCount = 0
    connection.session = session
    limitUntrustedResets(session, connection)
    this.sessions.add(session)
    socket.once('close', () => this.sessions.delete(session))
    // Node.js waits for the client to close its side, which it may never do.
    socket.once('finish', () => setTimeout(() => socket.destroy(), lingerMs).unref())
    session.setTimeout(fixedLimits.httpStallMs)
    session.removeAllListeners('timeout').on('timeout', () => openCount === 0 && session.destroy())
    session.on('stream', (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => {
      // `close` follows every error, and ends the call.
      stream.on('error', () => undefined).on('close', () => openCount--)
      const incoming = { stream, headers, connection, openCount: ++openCount, arrivedMs: performance.now() }
      if (this.api === undefined) void this.loadAndServe(incoming)
      else this.api.accept(incoming)
    })
  }

  private async loadAndServe(incoming: IncomingCall): Promise<void> {
    try {
      const { GrpcApi } = await import('./grpc-api.js')
      this.api ??= new GrpcApi(this.options)
      this.api.accept(incoming)
    } catch (error) {
      this.options.api.warn(`the gRPC API can't be loaded: ${String(error)}`)
      incoming.connection.cutOff()
    }
  }
}
