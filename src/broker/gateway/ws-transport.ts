/**
 * The front end `ws` on the main thread: for every Node.js that uWebSockets.js has no binary for.
 * Runs on: main. Touches: sockets.
 */
import type { Socket as NetSocket } from 'node:net'
import { listenOn } from './listen-error.js'
import type { TlsMaterial, Transport, TransportOptions } from './transport.js'
import { UntrustedSockets } from './untrusted-sockets.js'
import { WsServer } from './ws-server.js'

export function createWsTransport(options: TransportOptions): Transport {
  return new WsTransport(options)
}

class WsTransport implements Transport {
  readonly kind = 'ws'
  private readonly options: TransportOptions
  private readonly server: WsServer
  private readonly unauthenticated: UntrustedSockets

  constructor(options: TransportOptions) {
    this.options = options
    this.unauthenticated = new UntrustedSockets(options)
    this.server = new WsServer(options, {
      tlsFailed: (address, reason) => options.tlsFailed(address, reason),
      upgrade: (request, complete) => complete(options.upgrade(request)),
      http: (exchange) => options.http(exchange),
    })
    this.server.listener.on('connection', (socket: NetSocket) => {
      const onSettled = this.unauthenticated.add(socket, () => socket.destroy())
      this.server.watch(socket, options.idleTimeoutMs(), onSettled)
    })
  }

  listen(): Promise<number> {
    return listenOn(this.server.listener, this.options.host, this.options.port)
  }

  async replaceTls(material: TlsMaterial): Promise<void> {
    this.server.replaceTls(material)
  }

  stopListening(): void {
    this.server.stopListening()
  }

  async close(): Promise<void> {
    this.server.close()
  }
}
