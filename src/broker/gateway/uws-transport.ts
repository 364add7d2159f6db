/**
 * WebSocket and HTTP by uWebSockets.js. Only its own binary is loaded, never the package's fallback.
 * Runs on: main (a worker that ends with it open aborts the process). Touches: sockets.
 */
import { existsSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import type { HttpRequest, HttpResponse, TemplatedApp, us_listen_socket, WebSocket } from 'uWebSockets.js'
import { assert } from '#core/base/errors/assert.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { listenError, probePort } from './listen-error.js'
import {
  type Acceptance,
  protocolsOf,
  type Socket,
  type SocketHandler,
  tlsCiphers,
  type TlsMaterial,
  type Transport,
  type TransportOptions,
} from './transport.js'
import { addressOf, UwsExchange } from './uws-exchange.js'

export interface UwsModule {
  App(): TemplatedApp
  SSLApp(options: { cert_file_name: string; key_file_name: string; ssl_ciphers: string }): TemplatedApp
  us_listen_socket_close(socket: us_listen_socket): void
}

interface UserData {
  readonly acceptance: Acceptance
  socket?: UwsSocket
  handler?: SocketHandler
}

const maxListenAttempts = 10

/**
 * Returns the path of the binary for exactly this Node.js and platform, or undefined if there is none. It searches
 * every folder of packages, because npm nests our pinned copy where it would hide a release that the user installed.
 */
export function uwsBinaryPath(): string | undefined {
  const name = `uws_${process.platform}_${process.arch}_${process.versions.modules}.node`
  const folders = createRequire(import.meta.url).resolve.paths('uWebSockets.js') ?? []
  return folders.map((folder) => join(folder, 'uWebSockets.js', name)).find(existsSync)
}

/** Throws the loader's errors, for example if the C library is too old. */
export function createUwsTransport(options: TransportOptions): Transport {
  return new UwsTransport(loadUws(), options)
}

/** Loads the uWebSockets.js binary, once per process. Throws the loader's errors. */
export function loadUws(): UwsModule {
  const path = uwsBinaryPath()
  assert(path !== undefined, 'the binary of uWebSockets.js was not looked for')
  return createRequire(import.meta.url)(path) as UwsModule
}

/** The time allowed for accepting connections that the kernel has already queued. */
const handOverMs = 5

class UwsSocket implements Socket {
  private ws: WebSocket<UserData> | undefined

  constructor(ws: WebSocket<UserData>) {
    this.ws = ws
  }

  forget(): void {
    this.ws = undefined
  }

  send(bytes: Uint8Array): boolean {
    return this.put(bytes, true)
  }

  sendText(text: string): boolean {
    return this.put(text, false)
  }

  private put(message: Uint8Array | string, isBinary: boolean): boolean {
    if (this.ws === undefined) return false
    // 0 means buffered: the frame must not be sent again. 2 means dropped, which the gateway's own limits prevent.
    if (this.ws.send(message, isBinary) !== 2) return true
    this.close(4500, 'a frame was dropped')
    return false
  }

  bufferedBytes(): number {
    return this.ws?.getBufferedAmount() ?? 0
  }

  /** Does nothing: frames arrive whole, so there is no partial input to limit. */
  trust(): void {}

  close(code: number, reason: string): void {
    // The close handler runs within end().
    this.ws?.end(code, reason.slice(0, 100))
  }
}

class UwsTransport implements Transport {
  readonly kind = 'uws'
  private readonly uws: UwsModule
  private readonly options: TransportOptions
  private app: TemplatedApp
  private readonly sockets = new Set<WebSocket<UserData>>()
  private listening: us_listen_socket | undefined
  private port = 0
  private isStopped = false

  constructor(uws: UwsModule, options: TransportOptions) {
    this.uws = uws
    this.options = options
    this.app = this.createApp(options.tls)
  }

  /** Throws INVALID_CERTIFICATE. */
  private createApp(tls: TlsMaterial | undefined): TemplatedApp {
    const { options } = this
    const app = tls === undefined ? this.uws.App() : this.createTlsApp(tls)
    app.ws<UserData>('/*', {
      maxPayloadLength: options.maxPayloadBytes,
      maxBackpressure: options.maxBackpressureBytes,
      // The gateway detects idle connections itself, so that it can send the reason before closing.
      idleTimeout: 0,
      sendPingsAutomatically: false,
      upgrade: (response, request, context) => this.upgrade(response, request, context),
      open: (ws) => this.open(ws),
      message: (ws, message, isBinary) => ws.getUserData().handler?.onMessage(new Uint8Array(message), isBinary),
      drain: (ws) => ws.getUserData().handler?.onDrain(),
      close: (ws) => this.closed(ws),
    })
    app.any('/*', (response, request) => this.http(response, request))
    return app
  }

  private createTlsApp({ certificateFile, keyFile }: TlsMaterial): TemplatedApp {
    try {
      return this.uws.SSLApp({ cert_file_name: certificateFile, key_file_name: keyFile, ssl_ciphers: tlsCiphers })
    } catch (cause) {
      const what = `uWebSockets.js can't use ${certificateFile} with ${keyFile}`
      const remedy = 'It reads the files itself: save them as UTF-8 without a byte order mark, or set frontEnd: ws.'
      throw new StreamBusError('INVALID_CERTIFICATE', what, { cause, remedy })
    }
  }

  private upgrade(response: HttpResponse, request: HttpRequest, context: Parameters<HttpResponse['upgrade']>[4]): void {
    const origin = request.getHeader('origin')
    const acceptance = this.options.upgrade({
      host: request.getHeader('host'),
      origin: origin === '' ? undefined : origin,
      protocols: protocolsOf(request.getHeader('sec-websocket-protocol')),
      remoteAddress: addressOf(response),
      certificateName: undefined,
    })
    const userData: UserData = { acceptance }
    const key = request.getHeader('sec-websocket-key')
    const extensions = request.getHeader('sec-websocket-extensions')
    response.upgrade(userData, key, acceptance.protocol ?? '', extensions, context)
  }

  private open(ws: WebSocket<UserData>): void {
    const data = ws.getUserData()
    this.sockets.add(ws)
    data.socket = new UwsSocket(ws)
    const handler = data.acceptance.open(data.socket)
    // The socket may have been closed during `open`.
    if (this.sockets.has(ws)) data.handler = handler
    else handler.onClose()
  }

  private closed(ws: WebSocket<UserData>): void {
    const data = ws.getUserData()
    this.sockets.delete(ws)
    data.socket?.forget()
    data.handler?.onPeerLeft?.()
    data.handler?.onClose()
  }

  private http(response: HttpResponse, request: HttpRequest): void {
    const exchange = new UwsExchange(response, request)
    if (!exchange.isOver) this.options.http(exchange)
  }

  async listen(): Promise<number> {
    for (let attempt = 1; ; attempt++) {
      this.port = await probePort(this.options.host, this.options.port)
      try {
        this.listening = await this.listenWith(this.app)
        return this.port
      } catch (error) {
        // Someone has taken the port since the probe. With port 0, any other will do.
        if (this.options.port !== 0 || attempt === maxListenAttempts) throw error
      }
    }
  }

  private listenWith(app: TemplatedApp): Promise<us_listen_socket> {
    const { host } = this.options
    return new Promise((resolve, reject) => {
      app.listen(host, this.port, (listening) => {
        if (listening === false) reject(listenError({ code: 'EADDRINUSE' }, host, this.port))
        else resolve(listening)
      })
    })
  }

  /**
   * Starts a second app on the same port (uWebSockets.js shares ports), then stops the first from listening; it keeps
   * its connections. In between, both accept. A connection queued for the first just as it stops is reset, and its
   * client reconnects (none in 30 replacements at 500 connections a second).
   */
  async replaceTls(material: TlsMaterial): Promise<void> {
    const app = this.createApp(material)
    const listening = await this.listenWith(app)
    if (this.isStopped) return this.uws.us_listen_socket_close(listening)
    const before = this.listening
    this.app = app
    this.listening = listening
    // Give the old listener a turn to accept the connections in its queue.
    await new Promise((resolve) => setTimeout(resolve, handOverMs))
    if (before !== undefined) this.uws.us_listen_socket_close(before)
  }

  stopListening(): void {
    this.isStopped = true
    if (this.listening !== undefined) this.uws.us_listen_socket_close(this.listening)
    this.listening = undefined
  }

  close(): Promise<void> {
    this.stopListening()
    for (const ws of this.sockets) ws.close()
    // Close the HTTP sockets. The type declarations lack this method.
    if ('close' in this.app && typeof this.app.close === 'function') this.app.close()
    return Promise.resolve()
  }
}
