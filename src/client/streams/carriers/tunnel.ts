/**
 * One WebSocket that carries many requests, each with its own token and flow control. It never reconnects.
 * Runs on: main thread of clients, browsers, the shared worker. Touches: its socket and timer.
 */
import {
  type BrokerMessage,
  type ClientMessage,
  readTunnelFrame,
  tunnelFrame,
  tunnelWindowBytes,
} from '#core/wire/protocol/tunnel-frame.js'
import type { Socket, SocketListener } from '../../platform/platform.js'
import { type Answer, type AnswerHead, type CarriedRequest, headersOf } from './carrier.js'
import { Inbox } from './inbox.js'

export type TunnelSocket = Pick<Socket, 'send' | 'terminate'>
export type OpenSocket = (url: string, listener: SocketListener) => TunnelSocket

interface Exchange {
  readonly request: CarriedRequest
  readonly head: Inbox<AnswerHead>
  readonly pieces: Inbox<Uint8Array | undefined>
}

/** Seconds are counted in ticks of a timer, so that a device that wakes from sleep doesn't blame the broker. */
const pingAfterSeconds = 5
const deadAfterSeconds = 15
const unusedSeconds = 30
/** The slowest upload rate that we allow for. It matters because a ping queues behind the data sent before it. */
export const slowestBytesPerSecond = 16_384

export class Tunnel {
  /** Resolves to undefined on the broker's first message, or else to the error that prevented it. */
  readonly opened: Promise<Error | undefined>
  hasEnded = false
  private settleOpened!: (error: Error | undefined) => void
  private readonly exchanges = new Map<number, Exchange>()
  private readonly timer = setInterval(() => this.tick(), 1000)
  private socket: TunnelSocket | undefined
  /** The broker's reason for ending the connection. It becomes the response to every request. */
  private failure: { readonly status: number; readonly body: Uint8Array } | undefined
  private maxBodyBytes: number | undefined
  private isAdmitted = false
  private nextId = 1
  private silentSeconds = 0
  private idleSeconds = 0
  private bytesSinceLastReceive = 0

  constructor(server: string, openSocket: OpenSocket) {
    this.opened = new Promise((resolve) => (this.settleOpened = resolve))
    try {
      this.socket = openSocket(`${server.replace('http', 'ws')}/`, {
        opened: () => {},
        received: (frame) => this.received(frame),
        ended: (code, _, error) => this.end(error ?? new Error(`the WebSocket closed with code ${code}`)),
      })
    } catch (error) {
      this.end(error as Error)
    }
  }

  /** Call it after `opened`. */
  async send(request: CarriedRequest, signal: AbortSignal): Promise<Answer> {
    signal.throwIfAborted()
    const id = this.nextId++
    const exchange: Exchange = { request, head: new Inbox(), pieces: new Inbox() }
    this.exchanges.set(id, exchange)
    this.idleSeconds = 0
    signal.addEventListener('abort', () => {
      if (this.exchanges.has(id)) this.post({ op: 'cancel', id })
      this.fail(id, signal.reason)
    })
    if (this.hasEnded) this.end(new Error('the WebSocket is closed'))
    else if (this.isAdmitted) this.start(id, request)
    // Every request offers its token, so one tab with a bad token can't keep the others out.
    else this.post({ op: 'admit', id, token: request.token ?? '' })
    return { ...(await exchange.head.take()), read: this.readerOf(id, exchange) }
  }

  private start(id: number, request: CarriedRequest): void {
    const { method, target, body } = request
    // A frame that is too large would end the connection for all tabs.
    if (body !== undefined && body.length > this.maxBodyBytes!) {
      return this.take({ op: 'answer', id, status: 413, headers: {} }, new Uint8Array())
    }
    this.post({ op: 'request', id, method, target, headers: headersOf(request) }, body)
  }

  private readerOf(id: number, { pieces }: Exchange): Answer['read'] {
    let bytes = 0
    return async () => {
      const piece = await pieces.take()
      bytes += piece?.length ?? 0
      if (bytes >= tunnelWindowBytes / 2 && this.exchanges.has(id)) {
        this.post({ op: 'credit', id, bytes })
        bytes = 0
      }
      return piece
    }
  }

  private post(message: ClientMessage, body?: Uint8Array): void {
    this.bytesSinceLastReceive += body?.length ?? 0
    this.socket?.send(tunnelFrame(message, body))
  }

  private received(frame: Uint8Array): void {
    this.silentSeconds = 0
    this.bytesSinceLastReceive = 0
    try {
      const { message, body } = readTunnelFrame(frame, frame.length)
      this.take(message as BrokerMessage, body)
    } catch (cause) {
      this.end(new Error('the other side does not serve streams over a WebSocket', { cause }))
    }
  }

  private take(message: BrokerMessage, body: Uint8Array): void {
    if ('id' in message) return this.answered(message, body)
    if (message.op === 'hello') this.maxBodyBytes = message.maxBodyBytes
    this.settleOpened(undefined)
    if (message.op === 'admitted') {
      this.isAdmitted = true
      for (const [id, { request }] of this.exchanges) this.start(id, request)
    } else if (message.op === 'failure') {
      // Only before admission is it certain that no request has been carried out. A 401 here is a timeout.
      if (!this.isAdmitted && message.status !== 401) this.failure = { status: message.status, body }
      this.end(new Error(`the broker closed the WebSocket with status ${message.status}`))
    }
  }

  private answered(message: BrokerMessage & { readonly id: number }, body: Uint8Array): void {
    const { op, id } = message
    const exchange = this.exchanges.get(id)
    if (exchange === undefined) return
    if (op === 'abort') return this.fail(id, new Error('the broker broke off its answer'))
    if ('headers' in message)
      exchange.head.put({ status: message.status, headers: message.headers, transport: 'websocket' })
    if (body.length > 0) exchange.pieces.put(body)
    if (op !== 'answer' && op !== 'end') return
    exchange.pieces.put(undefined)
    this.exchanges.delete(id)
  }

  private fail(id: number, error: unknown): void {
    const exchange = this.exchanges.get(id)
    this.exchanges.delete(id)
    exchange?.head.fail(error)
    exchange?.pieces.fail(error)
  }

  private tick(): void {
    if (this.exchanges.size === 0 && ++this.idleSeconds > unusedSeconds) return this.close()
    if (++this.silentSeconds > deadAfterSeconds + this.bytesSinceLastReceive / slowestBytesPerSecond) {
      return this.end(new Error(`the WebSocket was silent for ${this.silentSeconds} s`))
    }
    if (this.silentSeconds === pingAfterSeconds && this.maxBodyBytes !== undefined) this.post({ op: 'ping' })
  }

  close(): void {
    this.end(new Error('the WebSocket is closed'))
  }

  private end(error: Error): void {
    const { failure } = this
    this.hasEnded = true
    clearInterval(this.timer)
    this.socket?.terminate()
    this.socket = undefined
    this.settleOpened(error)
    for (const id of this.exchanges.keys()) {
      if (failure === undefined) this.fail(id, error)
      else this.answered({ op: 'answer', id, status: failure.status, headers: {} }, failure.body)
    }
  }
}
