/**
 * HTTP/2 for TLS clients that ask for it. Browsers open a connection of HTTP/1.1 for each WebSocket.
 * Runs on: main. Touches: sockets.
 */
import type { createServer, Http2Server, Http2ServerRequest, Http2ServerResponse, Http2Session } from 'node:http2'
import { createRequire } from 'node:module'
import type { TLSSocket } from 'node:tls'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { wrongPortHeaders } from '#core/frontend/connections/wrong-port.js'
import type { NodeConnection } from './node-connection.js'
import { NodeExchange } from './node-exchange.js'
import { limitUntrustedResets, resetOptions } from './stream-resets.js'
import { isApiPath, lingerMs } from './transport.js'

interface Served {
  readonly connection: NodeConnection
  readonly socket: TLSSocket
  openCount: number
  /** The number of open requests outside /v1. They need no token, and each response may hold a copy of the console. */
  pageCount: number
}

const refusedStream = 7

export class Http2Sessions {
  private readonly server: Http2Server
  private readonly serve: (exchange: NodeExchange) => void
  private readonly sessions = new Map<Http2Session | undefined, Served>()

  constructor(serve: (exchange: NodeExchange) => void) {
    this.serve = serve
    const http2: { createServer: typeof createServer } = createRequire(import.meta.url)('node:http2')
    const settings = {
      maxConcurrentStreams: fixedLimits.httpRequestsPerSocket,
      maxHeaderListSize: fixedLimits.httpHeaderBytes,
    }
    this.server = http2.createServer({ settings, ...resetOptions }, (request, response) =>
      this.request(request, response),
    )
  }

  add(socket: TLSSocket, connection: NodeConnection): void {
    this.server.once('session', (session) => {
      const served = { connection, socket, openCount: 0, pageCount: 0 }
      connection.session = session
      limitUntrustedResets(session, connection)
      this.sessions.set(session, served)
      socket.once('close', () => this.sessions.delete(session))
      // Node.js waits for the client to close its side, which it may never do.
      socket.once('finish', () => setTimeout(() => socket.destroy(), lingerMs).unref())
      session.setTimeout(fixedLimits.httpStallMs)
      session.removeAllListeners('timeout').on('timeout', () => {
        if (served.openCount === served.pageCount) session.destroy()
      })
    })
    this.server.emit('connection', socket)
  }

  private request(request: Http2ServerRequest, response: Http2ServerResponse): void {
    const { stream } = request
    const served = this.sessions.get(stream.session)
    const pages = isApiPath(request.url) ? 0 : 1
    if (served === undefined || served.pageCount + pages > fixedLimits.http2PageRequests)
      return stream.close(refusedStream)
    served.openCount++
    served.pageCount += pages
    stream.on('close', () => {
      served.openCount--
      served.pageCount -= pages
    })
    if (pages > 0 && !stream.closed && request.headers['content-type']?.startsWith('application/grpc')) {
      stream.respond(wrongPortHeaders('main port'), { endStream: true })
      return void request.resume()
    }
    this.serve(new NodeExchange(request, response, served.connection))
  }

  retire(): void {
    for (const { connection } of this.sessions.values()) connection.retire()
  }

  close(): void {
    for (const { socket } of this.sessions.values()) socket.destroy()
  }
}
