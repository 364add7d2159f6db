/**
 * Passes one HTTP request's body to main, and writes the response that the ExchangeProxy sends.
 * Runs on: socket threads. Touches: its exchange, the link to main.
 */
import type { Exchange, ExchangeListener } from '#core/frontend/http/exchange.js'
import { jsonOf } from './link.js'
import { type ResponseHead, ToMain, ToThread } from './socket-messages.js'
import type { ThreadLink } from './thread-link.js'

/** Main holds the unread part of a body, so the thread needs only enough to fill the next piece. */
const unreadBytes = 16 * 1024
const maxPieceBytes = 128 * 1024

export class ExchangeAdapter implements ExchangeListener {
  private readonly link: ThreadLink
  private readonly id: number
  private readonly exchange: Exchange
  private readonly forget: () => void
  private head: ResponseHead | undefined
  /** What was written while the socket was full. */
  private heldBytes = 0
  private allowBody: (() => void) | undefined

  constructor(link: ThreadLink, id: number, exchange: Exchange, forget: () => void) {
    this.link = link
    this.id = id
    this.exchange = exchange
    this.forget = forget
    exchange.listener = this
    // Reading fails once the rest of the body is discarded, and then main doesn't need it.
    if (!exchange.body.isComplete) this.passBody().catch(() => undefined)
  }

  /** Sends one piece at a time, so that a route that doesn't read stops the client. */
  private async passBody(): Promise<void> {
    const { body } = this.exchange
    body.limitUnread(unreadBytes)
    let allowed: Promise<void> | undefined
    for (let piece = await body.next(maxPieceBytes); piece !== undefined; piece = await body.next(maxPieceBytes)) {
      await allowed
      allowed = new Promise((resolve) => (this.allowBody = resolve))
      this.link.post(ToMain.body, this.id, 0, piece)
    }
    this.link.post(ToMain.bodyEnd, this.id)
  }

  receive(type: number, bytes: Uint8Array): void {
    try {
      this.carryOut(type, bytes)
    } catch (error) {
      // Node.js refuses some headers. That must not end the thread's other connections.
      this.link.post(ToMain.warn, 0, 0, Buffer.from(`an answer to ${this.exchange.remoteAddress} failed: ${error}`))
      this.exchange.abort()
    }
  }

  /** Node.js keeps what it is given until the system has taken it, so the bytes are copied out of the ring. */
  private carryOut(type: number, bytes: Uint8Array): void {
    const { exchange, head } = this
    switch (type) {
      case ToThread.moreBody:
        return this.allowBody?.()
      case ToThread.head:
        this.head = jsonOf<ResponseHead>(bytes)
        return
      case ToThread.answer:
        return exchange.answer(head!.status, head!.headers, Buffer.from(bytes))
      case ToThread.begin:
        return exchange.begin(head!.status, head!.headers, '')
      case ToThread.write:
        this.heldBytes += bytes.length
        if (exchange.write(Buffer.from(bytes))) this.onDrain()
        return
      case ToThread.end:
        return exchange.end()
      case ToThread.abort:
        return exchange.abort()
    }
  }

  onDrain(): void {
    this.link.report(ToMain.written, this.id, this.heldBytes)
    this.heldBytes = 0
  }

  onOver(): void {
    this.forget()
    this.link.post(ToMain.over, this.id)
  }
}
