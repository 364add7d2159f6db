/**
 * A WebSocket in Node.js, using ws.
 * Runs on: main thread of clients. Touches: its socket.
 *
 * ws copies a frame while masking it, so the caller may reuse its bytes when `send` returns. An all-zero mask would
 * skip that copy, so it is never used.
 */
import { randomFillSync } from 'node:crypto'
import type { Socket as NetSocket } from 'node:net'
import type * as Ws from 'ws'
import { checkOptions, type OptionNames } from '../check-options.js'
import { largeFrameBytes, writeLargeFrame } from './node-frame-writer.js'
import { loadMasking } from './node-masking.js'
import type { Pem, Socket, SocketListener, SocketRequest, TlsOptions } from './platform.js'

let ws: typeof Ws | undefined

/**
 * Loads ws lazily. That takes longer than loading the rest of the client, and a program that only imports the client
 * shouldn't wait for it.
 */
export async function loadWebSocket(): Promise<void> {
  ws ??= await import('ws')
}

/** A broker that does not answer the closing handshake must not keep the process alive. */
const closeTimeoutMs = 1000
/** A broker that has stopped reading because of a quota says so every second. */
const maxSilenceMs = 5000

export class NodeSocket implements Socket {
  private readonly socket: Ws.WebSocket
  private listener: SocketListener | undefined
  private error: Error | undefined
  private raw: NetSocket | undefined
  private hasSentAcksZero = false
  private isClosing = false
  private isUnreferenced = false

  constructor(request: SocketRequest, listener: SocketListener) {
    this.listener = listener
    const socket = new ws!.WebSocket(request.url, [request.protocol], {
      perMessageDeflate: false,
      maxPayload: request.maxFrameBytes,
      skipUTF8Validation: true,
      generateMask: fillMask,
      ...tlsFields(request.tls),
    })
    this.socket = socket
    socket.on('upgrade', (response) => {
      this.raw = response.socket
      if (this.isUnreferenced) this.unref()
    })
    socket.on('open', () => this.listener?.opened())
    socket.on('message', (data) => this.listener?.received(data as Buffer))
    socket.on('error', (error) => {
      this.error = error
    })
    socket.on('close', (code, reason) => this.listener?.ended(code, reason.toString(), this.error))
  }

  get isOpen(): boolean {
    return this.socket.readyState === this.socket.OPEN
  }

  send(bytes: Uint8Array, sent?: (error: Error | undefined) => void): void {
    this.hasSentAcksZero ||= sent !== undefined
    const masking = bytes.length >= largeFrameBytes && this.isOpen ? loadMasking() : undefined
    if (masking !== undefined && this.raw !== undefined)
      return writeLargeFrame(this.raw, bytes, masking, fillMask, sent)
    const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
    if (sent === undefined) this.socket.send(buffer)
    else this.socket.send(buffer, (error) => sent(error ?? undefined))
  }

  /**
   * Delays `close` until the broker has read the batches with acks 0, which its pong shows. Resolves to false at the
   * timeout. Without one, it waits for as long as the broker keeps sending.
   */
  async closeWhenRead(timeoutMs: number | undefined): Promise<boolean> {
    if (!this.hasSentAcksZero || !this.isOpen) return true
    const { socket } = this
    let timer: NodeJS.Timeout | undefined
    this.isClosing = true
    const isInTime = await new Promise<boolean>((resolve) => {
      timer = setTimeout(resolve, timeoutMs ?? maxSilenceMs, false)
      if (timeoutMs === undefined) socket.on('message', () => timer?.refresh())
      for (const event of ['pong', 'close']) socket.once(event, () => resolve(true))
      socket.ping()
    })
    clearTimeout(timer)
    this.isClosing = false
    this.close()
    return isInTime
  }

  /** Lets the process end although this socket is open. */
  unref(): void {
    this.isUnreferenced = true
    this.raw?.unref()
  }

  get isClosed(): boolean {
    return this.socket.readyState === this.socket.CLOSED
  }

  close(): void {
    if (this.isClosing) return
    this.socket.close(1000)
    setTimeout(() => this.socket.terminate(), closeTimeoutMs).unref()
  }

  terminate(): void {
    this.listener = undefined
    this.socket.terminate()
  }
}

const tlsOptionNames: OptionNames<TlsOptions> = { ca: 1, cert: 1, key: 1, serverName: 1, rejectUnauthorized: 1 }

export function checkTls(tls: TlsOptions | undefined): void {
  checkOptions('tls', tls, tlsOptionNames)
}

/** What ws hands to tls.connect. */
type TlsFields = Pick<Ws.ClientOptions, 'ca' | 'cert' | 'key' | 'rejectUnauthorized'> & { servername?: string }

/** Converts the options to the form that tls.connect takes. */
export function tlsFields(tls: TlsOptions | undefined): TlsFields {
  const fields: TlsFields = {}
  if (tls === undefined) return fields
  if (tls.ca !== undefined) fields.ca = isList(tls.ca) ? tls.ca.map(pemOf) : pemOf(tls.ca)
  if (tls.cert !== undefined) fields.cert = pemOf(tls.cert)
  if (tls.key !== undefined) fields.key = pemOf(tls.key)
  if (tls.serverName !== undefined) fields.servername = tls.serverName
  if (tls.rejectUnauthorized !== undefined) fields.rejectUnauthorized = tls.rejectUnauthorized
  return fields
}

function isList(value: Pem | readonly Pem[]): value is readonly Pem[] {
  return Array.isArray(value)
}

function pemOf(pem: Pem): string | Buffer {
  return typeof pem === 'string' ? pem : Buffer.from(pem)
}

const masks = Buffer.alloc(8192)
let nextMask = masks.length

/**
 * The mask is never all zeros, because ws would then skip the copy that frees the buffer. Random bytes are drawn in
 * bulk, which takes 0.04 µs per mask instead of 2 to 3 µs.
 */
function fillMask(mask: Uint8Array): void {
  if (nextMask === masks.length) {
    randomFillSync(masks)
    nextMask = 0
  }
  mask[0] = masks[nextMask]! | 1
  for (let index = 1; index < mask.length; index++) mask[index] = masks[nextMask + index]!
  nextMask += mask.length
}
