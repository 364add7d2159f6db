/**
 * The listening sockets, and the beginning of a connection with or without TLS.
 * Runs on: Kafka worker. Touches: sockets.
 */
import { once } from 'node:events'
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net'
import { type SecureContextOptions, Server as TlsServer } from 'node:tls'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { UnauthenticatedConnections } from '#core/frontend/connections/unauthenticated-connections.js'
import type { FrontEndTls } from '#core/frontend/workers/front-end-messages.js'
import type { KafkaPorts } from '#core/frontend/workers/kafka-messages.js'

type ListenerName = keyof KafkaPorts

export interface Origin {
  readonly listener: ListenerName
  readonly remoteAddress: string
  /** The common name of a verified client certificate. */
  readonly certificateName?: string | undefined
}

interface ServersOptions {
  readonly host: string
  readonly tls: FrontEndTls | undefined
  readonly maxHandshakes: number
  /** Returns true if another thread has taken the new socket. */
  passOn(socket: Socket, listener: ListenerName): boolean
  accept(socket: Socket, origin: Origin): void
  refused(address: string, why: string): void
}

const socketOptions = { noDelay: true, keepAlive: true, keepAliveInitialDelay: 60_000, pauseOnConnect: true }
const settingNames = { internal: 'kafkaPort', external: 'kafkaExternalPort' }
/** Large, because after a restart all clients reconnect at once. */
const backlog = 4096

export class Servers {
  /** If false, new connections are reset. Nothing else makes kafkajs try the next address in its list. */
  isOpen = true
  private readonly options: ServersOptions
  private readonly listening: Server[] = []
  /** They don't listen, and get their sockets from `adopt`. */
  private readonly tlsServers: Readonly<Record<ListenerName, TlsServer>> | undefined
  private readonly handshakes = new UnauthenticatedConnections<Socket>()
  /** Keyed by both ends of the connection, because TLS wraps the original socket in another. */
  private readonly onHandshakeEnd = new Map<string, () => void>()

  constructor(options: ServersOptions) {
    this.options = options
    const { tls } = options
    this.tlsServers = tls && { internal: this.createTls(tls, 'internal'), external: this.createTls(tls, 'external') }
  }

  /** Returns the ports that were taken. Throws ADDRESS_IN_USE. */
  async listen({ internal, external }: KafkaPorts): Promise<KafkaPorts> {
    return { internal: await this.open('internal', internal), external: await this.open('external', external) }
  }

  replaceTls(tls: FrontEndTls): void {
    for (const server of Object.values(this.tlsServers ?? {})) server.setSecureContext(contextOf(tls))
  }

  close(): void {
    for (const server of this.listening) server.close()
  }

  /** Starts serving a newly accepted socket. It must still be unread. */
  adopt(socket: Socket, listener: ListenerName): void {
    if (!this.isOpen) return void socket.resetAndDestroy()
    if (this.tlsServers === undefined) {
      this.options.accept(socket, { listener, remoteAddress: addressOf(socket) })
      return void socket.resume()
    }
    this.tlsServers[listener].emit('connection', socket)
    this.beginHandshake(socket)
  }

  private async open(listener: ListenerName, port: number): Promise<number> {
    if (port < 0) return port
    const { host, refused, passOn } = this.options
    const server = createServer(socketOptions, (socket) => passOn(socket, listener) || this.adopt(socket, listener))
    this.listening.push(server.listen({ host, port, backlog, exclusive: true }))
    await once(server, 'listening').catch(({ code }: NodeJS.ErrnoException) => {
      const setting = settingNames[listener]
      const why = code === 'EADDRINUSE' ? 'is already in use' : `can't be opened (${code})`
      const remedy = `Stop what listens there, or choose another ${setting}.`
      throw new StreamBusError('ADDRESS_IN_USE', `${setting} is ${port}, but ${host}:${port} ${why}`, { remedy })
    })
    server.on('error', (error) => refused('a client', error.message))
    return (server.address() as AddressInfo).port
  }

  private createTls(tls: FrontEndTls, listener: ListenerName): TlsServer {
    const { accept, refused } = this.options
    const rules = { requestCert: tls.ca !== undefined, handshakeTimeout: fixedLimits.helloTimeoutMs }
    const server = new TlsServer({ ...contextOf(tls), ...rules, ALPNCallback: protocolFor }, (socket) => {
      this.onHandshakeEnd.get(keyOf(socket))?.()
      const name: unknown = socket.authorized ? socket.getPeerCertificate().subject?.CN : undefined
      const certificateName = typeof name === 'string' ? name : undefined
      socket.disableRenegotiation()
      accept(socket, { listener, remoteAddress: addressOf(socket), certificateName })
    })
    return server.on('tlsClientError', ({ code, message }: NodeJS.ErrnoException, socket) => {
      const hint = /UNKNOWN_CA|CERTIFICATE/.test(code ?? '')
        ? "Check the certificates, and that the client trusts the broker's authority"
        : 'Clients need security.protocol SSL or SASL_SSL'
      const why = `the TLS handshake failed (${code ?? message}). ${hint}`
      if (socket.remoteAddress !== undefined) refused(addressOf(socket), why)
      socket.destroy()
    })
  }

  private beginHandshake(socket: Socket): void {
    const { maxHandshakes, refused } = this.options
    const [address, key] = [addressOf(socket), keyOf(socket)]
    const end = (): void => {
      this.handshakes.delete(socket, address)
      this.onHandshakeEnd.delete(key)
    }
    this.handshakes.add(socket, address, performance.now())
    this.onHandshakeEnd.set(key, end)
    socket.once('close', end)
    if (this.handshakes.count <= maxHandshakes) return
    const surplus = this.handshakes.surplus(performance.now())!
    refused(addressOf(surplus), `${maxHandshakes} TLS handshakes are in progress, most of them from this address`)
    this.handshakes.delete(surplus, addressOf(surplus))
    surplus.destroy()
  }
}

/** Kafka clients offer no protocol. A stray gRPC client needs h2 to get its error, and no other offer is refused. */
function protocolFor({ protocols }: { protocols: string[] }): string | undefined {
  return protocols.includes('h2') ? 'h2' : protocols[0]
}

/** The cast is needed because the core, which declares the message, has no Node.js types. */
function contextOf(tls: FrontEndTls): SecureContextOptions {
  return tls as SecureContextOptions
}

function addressOf({ remoteAddress = '' }: Socket): string {
  return remoteAddress.replace(/^::ffff:(?=\d+\.)/, '')
}

function keyOf({ remoteAddress, remotePort, localAddress, localPort }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress} ${localPort}`
}
