/**
 * The front end `ws`: for every Node.js that uWebSockets.js has no binary for.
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
    this.server = new WsServer(options)
    const { listener } = this.server
    const servers = listener.listeners('connection')
    listener.removeAllListeners('connection').on('connection', (socket: NetSocket) => {
      const serve = (): void => {
        if (!listener.listening) return void socket.destroy()
        for (const server of servers) server.call(listener, socket)
      }
      if (!options.holdsBack?.(socket, serve)) serve()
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
