/**
 * A request and its answer in a socket thread, as the routes see them.
 * Runs on: main. Touches: the link to that thread.
 */
import type { Content, Headers } from '#core/frontend/http/call.js'
import type { Exchange, ExchangeListener, HttpConnection } from '#core/frontend/http/exchange.js'
import { RequestBody } from '#core/frontend/http/request-body.js'
import { headerIn } from '../node-exchange.js'
import type { Link } from './link.js'
import { quietBytes, type RequestHead, type ResponseHead, ToMain, ToThread } from './socket-messages.js'

export class ExchangeProxy implements Exchange {
  readonly method: string
  readonly path: string
  readonly query: string
  readonly remoteAddress: string
  readonly certificateName: string | undefined
  readonly connection: HttpConnection
  readonly body = new RequestBody({ pause: () => this.pause(), resume: () => this.resume() })
  isOver = false
  listener: ExchangeListener | undefined
  private readonly link: Link
  private readonly id: number
  private readonly headers: RequestHead['headers']
  private isPaused = false
  private unwrittenBytes = 0
  private owesDrain = false

  constructor(link: Link, id: number, head: RequestHead, connection: HttpConnection) {
    this.link = link
    this.id = id
    this.method = head.method
    this.path = head.path
    this.query = head.query
    this.remoteAddress = head.remoteAddress
    this.certificateName = head.certificateName
    this.headers = head.headers
    this.connection = connection
    if (!head.hasBody) this.body.end()
  }

  receive(type: number, value: number, bytes: Uint8Array): void {
    switch (type) {
      case ToMain.body:
        this.body.push(bytes.slice())
        return this.askForBody()
      case ToMain.bodyEnd:
        return this.body.end()
      case ToMain.written:
        return this.written(value)
    }
  }

  private pause(): void {
    this.isPaused = true
  }

  private resume(): void {
    this.isPaused = false
    this.askForBody()
  }

  private askForBody(): void {
    if (!this.isPaused) this.post(ToThread.moreBody)
  }

  header(name: string): string | undefined {
    return headerIn(this.headers, name)
  }

  answer(status: number, headers: Headers, body: Content): void {
    this.postHead({ status, headers })
    this.post(ToThread.answer, bytesOf(body))
  }

  begin(status: number, headers: Headers): void {
    this.postHead({ status, headers })
    this.post(ToThread.begin)
  }

  write(piece: Content): boolean {
    if (this.isOver) return true
    const bytes = bytesOf(piece)
    this.post(ToThread.write, bytes)
    this.unwrittenBytes += bytes.length
    this.owesDrain = this.unwrittenBytes >= quietBytes
    return !this.owesDrain
  }

  private written(sizeBytes: number): void {
    this.unwrittenBytes -= sizeBytes
    if (this.isOver || !this.owesDrain || this.unwrittenBytes >= quietBytes) return
    this.owesDrain = false
    this.listener?.onDrain()
  }

  end(): void {
    this.post(ToThread.end)
  }

  abort(): void {
    this.post(ToThread.abort)
    this.over()
  }

  over(): void {
    if (this.isOver) return
    this.isOver = true
    this.listener?.onOver()
  }

  private postHead(head: ResponseHead): void {
    if (!this.isOver) this.link.postJson(ToThread.head, this.id, head)
  }

  private post(type: number, bytes?: Uint8Array): void {
    if (!this.isOver) this.link.post(type, this.id, 0, bytes)
  }
}

function bytesOf(content: Content): Uint8Array {
  return typeof content === 'string' ? Buffer.from(content) : content
}
