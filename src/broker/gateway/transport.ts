/**
 * The interface between the gateway and a WebSocket and HTTP server. uws-transport and ws-transport implement it.
 * Runs on: main. Touches: nothing.
 */

import { STATUS_CODES } from 'node:http'
import { isIPv6, type Socket as NetSocket } from 'node:net'
import type { Content } from '#core/frontend/http/call.js'
import type { Exchange } from '#core/frontend/http/exchange.js'

export interface Socket {
  /** The caller may reuse the bytes once `send` returns. Returns false if the connection is gone. */
  send(bytes: Uint8Array): boolean
  sendText(text: string): boolean
  /** Returns the bytes that were sent but not yet accepted by the peer's system. */
  bufferedBytes(): number
  /** Lifts the maxUnprovenBytes limit, because the peer has authenticated. */
  trust(): void
  /** Closes the connection after the data already sent. `onClose` is called before this returns, or soon after. */
  close(code: number, reason: string): void
  /** Drops the connection and its buffers at once. Only `ws` would keep them after `close`. */
  cutOff?(): void
  /** Stops reading. Messages that were already read still arrive. uWebSockets.js can't do this. */
  pause?(): void
  resume?(): void
}

/** Receives the events of one connection. */
export interface SocketHandler {
  /** `bytes` are valid during the call only. */
  onMessage(bytes: Uint8Array, isBinary: boolean): void
  /** Roughly this much of the next message has arrived. Only `ws` reports it. */
  onPartial?(sizeBytes: number): void
  /** For a handler that acts on messages later: calls `task` once it has acted on all that it has got. */
  afterMessages?(task: () => void): void
  /** Called when some of the buffered data has been sent. */
  onDrain(): void
  /** The peer has asked to close. Only `ws` can delay its answer, which `confirm` sends. */
  onCloseAsked?(confirm: () => void): void
  /** Precedes `onClose` if the peer may have ended the connection. */
  onPeerLeft?(): void
  /** The last call; the socket must not be used any more. */
  onClose(): void
}

export interface UpgradeRequest {
  readonly host: string
  /** Undefined if the client is not a web page. */
  readonly origin: string | undefined
  readonly protocols: readonly string[]
  readonly remoteAddress: string
  /** The common name of a client certificate that was verified. */
  readonly certificateName: string | undefined
}

export interface Acceptance {
  /** The subprotocol for the response, or undefined if none was offered. */
  readonly protocol: string | undefined
  open(socket: Socket): SocketHandler
}

export interface HttpRequest {
  readonly method: string
  /** The path without the query string. */
  readonly path: string
  readonly host: string
  /** The Authorization header, or empty if there is none. */
  readonly authorization: string
  readonly remoteAddress: string
  /** See UpgradeRequest.certificateName. */
  readonly certificateName: string | undefined
  /** The Accept header, or empty if there is none. */
  readonly accept: string
  /** The If-None-Match header, or empty if there is none. */
  readonly ifNoneMatch: string
  /** The Accept-Encoding header, or empty if there is none. */
  readonly acceptEncoding: string
}

export interface HttpAnswer {
  readonly status: number
  readonly contentType: string
  /** The transport leaves it out for HEAD, but sends its length. */
  readonly body: string | Uint8Array
  /** Names in lower case. Without `cache-control` nothing may be cached. */
  readonly headers?: Readonly<Record<string, string>>
  /** How long to wait before responding. */
  readonly delayMs?: number
}

/** A certificate and its key, already validated. */
export interface TlsMaterial {
  /** Absolute paths: uWebSockets.js reads the files itself. */
  readonly certificateFile: string
  readonly keyFile: string
  /** The contents of the files when they were validated. */
  readonly certificate: string
  readonly key: string
  /** The authorities that sign client certificates, or undefined if clients need none. */
  readonly clientCa: string | undefined
  readonly expiresAtMs: number
  /** The subjects of the authorities in `clientCa` that have expired, or aren't valid yet. */
  readonly outdatedAuthorities?: readonly string[]
  /** The host names and addresses that the certificate covers, in lower case. */
  readonly names: readonly string[]
}

export interface TransportOptions {
  readonly host: string
  readonly port: number
  /**
   * A larger frame closes the connection without a response. Below this size, the gateway rejects oversized frames with
   * an error.
   */
  readonly maxPayloadBytes: number
  /** Buffering more than this for a peer is a bug, because the gateway stops sending earlier. */
  readonly maxBackpressureBytes: number
  /**
   * How much a connection may send before `trust` is called. More closes it without a response. Only `ws` enforces
   * this: uWebSockets.js delivers only complete frames, so it may buffer one of maxPayloadBytes.
   */
  readonly maxUnprovenBytes: number
  /**
   * The limit on sockets that are still in their handshake or haven't authenticated. Exceeding it closes a socket from
   * the address that has the most. Only `ws` enforces this.
   */
  readonly maxUntrustedSockets: number
  /** How long a socket stays open between two requests. uWebSockets.js has a fixed 10 s. */
  idleTimeoutMs(): number
  /** Undefined if TLS is off. */
  readonly tls: TlsMaterial | undefined
  /** Called when a TLS handshake fails. uWebSockets.js doesn't report this. */
  tlsFailed(remoteAddress: string, reason: string): void
  /** Called when a socket is closed because there were more than `maxUntrustedSockets`. */
  crowdedOut(remoteAddress: string, maxUntrustedSockets: number): void
  /**
   * Returns true if the new connection may be a produce socket. `serve` is then called later, unless it is one. Only
   * `ws` asks.
   */
  holdsBack?(socket: NetSocket, serve: () => void): boolean
  upgrade(request: UpgradeRequest): Acceptance
  /** Called for every request that isn't an upgrade. */
  http(exchange: Exchange): void
}

export interface Transport {
  readonly kind: 'uws' | 'ws'
  /** Resolves with the port. Throws ADDRESS_IN_USE and others. */
  listen(): Promise<number>
  /** New connections get this certificate; open ones are unaffected. Throws INVALID_CERTIFICATE. */
  replaceTls(material: TlsMaterial): Promise<void>
  /** Stops accepting connections. */
  stopListening(): void
  /** Drops the remaining connections. */
  close(): Promise<void>
}

/** The default for responses that don't set this header themselves. */
export const notCached = { 'cache-control': 'no-store' }

/**
 * The ciphers for TLS 1.2, the oldest supported version: only those with forward secrecy and authenticated encryption.
 */
export const tlsCiphers = [
  'ECDHE-ECDSA-AES128-GCM-SHA256',
  'ECDHE-RSA-AES128-GCM-SHA256',
  'ECDHE-ECDSA-AES256-GCM-SHA384',
  'ECDHE-RSA-AES256-GCM-SHA384',
  'ECDHE-ECDSA-CHACHA20-POLY1305',
  'ECDHE-RSA-CHACHA20-POLY1305',
].join(':')

export function statusLineOf(status: number): string {
  return `${status} ${STATUS_CODES[status] ?? 'Status'}`
}

/** How long a client may keep sending after its response. Closing at once could destroy the response in transit. */
export const lingerMs = 1000

export function isApiPath(path: string): boolean {
  return path.startsWith('/v1/') || path === '/v1'
}

/** Whether the headers of an HTTP/1 request announce a body. */
export function announcesBody(exchange: Exchange): boolean {
  return exchange.header('transfer-encoding') !== undefined || Number(exchange.header('content-length') ?? 0) !== 0
}

/** Whether a response is sent without Content-Length. */
export function hasNoLength({ method }: Exchange, status: number, body: Content): boolean {
  return status === 204 || status === 304 || (method === 'HEAD' && body.length === 0)
}

/** Normalizes an address: IPv6 in its short form, and IPv4-mapped IPv6 as plain IPv4. */
export function plainAddress(address: string): string {
  if (!isIPv6(address)) return address
  // The URL parser produces the short form. The scope of a link-local address is dropped.
  const short = new URL(`http://[${address.split('%')[0]}]`).hostname.slice(1, -1)
  const mapped = /^::ffff:([0-9a-f]{1,4}):([0-9a-f]{1,4})$/.exec(short)
  if (mapped === null) return short
  const [high, low] = [Number.parseInt(mapped[1]!, 16), Number.parseInt(mapped[2]!, 16)]
  return `${high >> 8}.${high & 255}.${low >> 8}.${low & 255}`
}

/** The subprotocols of a Sec-WebSocket-Protocol header. */
export function protocolsOf(header: string | undefined): string[] {
  return (header ?? '')
    .split(',')
    .map((name) => name.trim())
    .filter((name) => name !== '')
}
