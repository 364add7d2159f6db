/**
 * What the gateway needs of a WebSocket and HTTP server; uws-transport and ws-transport are the two that there are.
 * Runs on: main. Touches: nothing.
 */

import { STATUS_CODES } from 'node:http'
import { isIPv6 } from 'node:net'
import type { Content } from '#core/frontend/http/call.js'
import type { Exchange } from '#core/frontend/http/exchange.js'

export interface Socket {
  /** The bytes are the caller's again when `send` returns. False: the connection is gone. */
  send(bytes: Uint8Array): boolean
  sendText(text: string): boolean
  /** Bytes that were sent and that the peer's system has not taken yet. */
  bufferedBytes(): number
  /** From now on the peer may send as much as it likes: it has said who it is. See maxUnprovenBytes. */
  trust(): void
  /** Ends the connection after what was sent; `onClose` comes before this returns, or soon after. */
  close(code: number, reason: string): void
  /** Drops the connection and its buffers at once. Only `ws` would keep them after `close`. */
  cutOff?(): void
}

/** What becomes of a connection; one for each. */
export interface SocketHandler {
  /** `bytes` are valid during the call only. */
  onMessage(bytes: Uint8Array, isBinary: boolean): void
  /** Roughly this much of the next message has arrived. Only `ws` reports it. */
  onPartial?(sizeBytes: number): void
  /** Some of what was buffered has left. */
  onDrain(): void
  /** The last call; the socket must not be used any more. */
  onClose(): void
}

export interface UpgradeRequest {
  readonly host: string
  /** Undefined: not a web page. */
  readonly origin: string | undefined
  readonly protocols: readonly string[]
  readonly remoteAddress: string
  /** The common name of a client certificate that was verified. */
  readonly certificateName: string | undefined
}

export interface Acceptance {
  /** The subprotocol to answer with; undefined: none was offered. */
  readonly protocol: string | undefined
  open(socket: Socket): SocketHandler
}

export interface HttpRequest {
  readonly method: string
  /** Without query. */
  readonly path: string
  readonly host: string
  /** The header; empty: there is none. */
  readonly authorization: string
  readonly remoteAddress: string
  /** As of UpgradeRequest. */
  readonly certificateName: string | undefined
  /** The header Accept; empty: there is none. */
  readonly accept: string
  /** The header If-None-Match; empty: there is none. */
  readonly ifNoneMatch: string
  /** The header Accept-Encoding; empty: there is none. */
  readonly acceptEncoding: string
}

export interface HttpAnswer {
  readonly status: number
  readonly contentType: string
  /** The transport leaves it out for HEAD, but sends its length. */
  readonly body: string | Uint8Array
  /** Names in lower case. Without `cache-control` nothing may be cached. */
  readonly headers?: Readonly<Record<string, string>>
  /** Answer so much later. */
  readonly delayMs?: number
}

/** A certificate with its key, checked before. */
export interface TlsMaterial {
  /** Absolute paths: uWebSockets.js reads the files itself. */
  readonly certificateFile: string
  readonly keyFile: string
  /** What they held when they were checked. */
  readonly certificate: string
  readonly key: string
  /** Who signs the certificates of clients; undefined: clients need none. */
  readonly clientCa: string | undefined
  readonly expiresAtMs: number
  /** The subjects of those in `clientCa` that have expired, or aren't valid yet. */
  readonly outdatedAuthorities?: readonly string[]
  /** Host names and addresses that it is for, in lower case. */
  readonly names: readonly string[]
}

export interface TransportOptions {
  readonly host: string
  readonly port: number
  /** A larger frame ends the connection without an answer; the gateway refuses smaller ones with one. */
  readonly maxPayloadBytes: number
  /** Sending more than this without the peer taking any is an error of ours: the gateway stops before. */
  readonly maxBackpressureBytes: number
  /**
   * How much a connection may send before `trust` is called; more ends it without an answer. Only `ws` can hold to it:
   * uWebSockets.js shows a frame when it is whole, so there a frame of maxPayloadBytes may lie in memory.
   */
  readonly maxUnprovenBytes: number
  /**
   * Sockets that are not trusted: those that shake hands or have not authenticated. One more closes one
   * from the address with the most. Only `ws` can hold to it.
   */
  readonly maxUntrustedSockets: number
  /** How long a socket stays open between two requests. uWebSockets.js has a fixed 10 s. */
  idleTimeoutMs(): number
  /** Undefined: no TLS. */
  readonly tls: TlsMaterial | undefined
  /** A TLS handshake failed; not known of uWebSockets.js. */
  tlsFailed(remoteAddress: string, reason: string): void
  /** A socket was closed because there were more than `maxUntrustedSockets`. */
  crowdedOut(remoteAddress: string, maxUntrustedSockets: number): void
  upgrade(request: UpgradeRequest): Acceptance
  /** Every request that isn't an upgrade. */
  http(exchange: Exchange): void
}

export interface Transport {
  readonly kind: 'uws' | 'ws'
  /** Resolves with the port. Throws ADDRESS_IN_USE and others. */
  listen(): Promise<number>
  /** New connections get this certificate; those that are open live on. Throws INVALID_CERTIFICATE. */
  replaceTls(material: TlsMaterial): Promise<void>
  /** Accepts nothing new. */
  stopListening(): void
  /** Cuts off what is still connected. */
  close(): Promise<void>
}

/** The header of every answer that does not bring its own. */
export const notCached = { 'cache-control': 'no-store' }

/** For TLS 1.2, which is the oldest that is spoken: forward secrecy and authenticated encryption only. */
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

/** How long a client may go on sending after its answer. Closing at once could destroy the answer on its way. */
export const lingerMs = 1000

export function isApiPath(path: string): boolean {
  return path.startsWith('/v1/') || path === '/v1'
}

/** For HTTP/1. */
export function announcesBody(exchange: Exchange): boolean {
  return exchange.header('transfer-encoding') !== undefined || Number(exchange.header('content-length') ?? 0) !== 0
}

/** Whether an answer goes without Content-Length. */
export function hasNoLength({ method }: Exchange, status: number, body: Content): boolean {
  return status === 204 || status === 304 || (method === 'HEAD' && body.length === 0)
}

/** An address as people write it: IPv6 short, and IPv4 in IPv6's clothes without them. */
export function plainAddress(address: string): string {
  if (!isIPv6(address)) return address
  // URLs know the short form; scopes of link-local addresses are no part of it.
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
