/**
 * The front end `ws` on the main thread: for every Node.js that uWebSockets.js has no binary for.
 * Runs on: main. Touches: sockets.
 */
import type { Socket as NetSocket } from 'node:net'
import { listenOn } from './listen-error.js'
import type { Transport, TransportOptions } from './transport.js'
import { UntrustedSockets } from './untrusted-sockets.js'
import { WsServer } from './ws-server.js'

export function createWsTransport(options: TransportOptions): Transport {
  const untrusted = new UntrustedSockets(options)
  const server = new WsServer(options, {
    tlsFailed: (address, reason) => options.tlsFailed(address, reason),
    upgrade: (request, complete) => complete(options.upgrade(request)),
    http: (exchange) => options.http(exchange),
  })
  server.listener.on('connection', (socket: NetSocket) => {
    const onSettled = untrusted.add(socket, () => socket.destroy())
    server.watch(socket, options.idleTimeoutMs(), onSettled)
  })
  return {
    kind: 'ws',
    listen: () => listenOn(server.listener, options.host, options.port),
    replaceTls: async (material) => server.replaceTls(material),
    stopListening: () => server.stopListening(),
    close: async () => server.close(),
  }
}
