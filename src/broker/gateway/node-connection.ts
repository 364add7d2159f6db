/**
 * A socket of node:http or node:http2 that carries requests.
 * Runs on: main. Touches: the socket.
 */
import type { ServerResponse } from 'node:http'
import type { Http2Session } from 'node:http2'
import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { HttpConnection } from '#core/frontend/http/exchange.js'
import { plainAddress } from './transport.js'

export class NodeConnection implements HttpConnection {
  readonly remoteAddress: string
  readonly certificateName: string | undefined
  isRetired = false
  /** Undefined for HTTP/1. */
  session: Http2Session | undefined
  private readonly socket: Socket
  private readonly onTrust: (socket: Socket) => void
  private onClose: (() => void) | undefined
  private pipelinedCount = 0

  constructor(socket: Socket, onTrust: (socket: Socket) => void) {
    this.socket = socket
    this.onTrust = onTrust
    this.remoteAddress = plainAddress(socket.remoteAddress ?? '')
    const name: unknown =
      socket instanceof TLSSocket && socket.authorized ? socket.getPeerCertificate().subject?.CN : ''
    // A certificate with several names identifies no single client.
    this.certificateName = typeof name === 'string' && name !== '' ? name : undefined
  }

  get isTrusted(): boolean {
    return this.onClose !== undefined
  }

  /** Calls `onClose` when the socket closes or becomes a WebSocket, and again when that WebSocket closes. */
  trust(onClose: () => void): void {
    if (this.socket.destroyed) return onClose()
    this.onClose = onClose
    this.socket.on('close', onClose)
    this.onTrust(this.socket)
  }

  /** Call it when the connection becomes a WebSocket, which is counted separately. */
  upgraded(): void {
    this.onClose?.()
  }

  retire(): void {
    this.isRetired = true
    this.session?.close()
  }

  cutOff(): void {
    this.socket.destroy()
  }

  /**
   * Serves a pipelined request only after the earlier ones, because until then it wouldn't notice the socket closing.
   */
  serveInOrder(response: ServerResponse, serve: () => void): void {
    if (response.socket !== null) return serve()
    if (++this.pipelinedCount > fixedLimits.httpRequestsPerSocket) return void this.socket.destroy()
    response.once('socket', () => {
      this.pipelinedCount--
      process.nextTick(serve)
    })
  }
}
