/**
 * A request and its answer on uWebSockets.js, which throws when a response is used after its end.
 * Runs on: main. Touches: its socket.
 */
import type { HttpRequest, HttpResponse } from 'uWebSockets.js'
import type { Content, Headers } from '#core/frontend/http/call.js'
import type { Exchange, ExchangeListener } from '#core/frontend/http/exchange.js'
import { type BodySource, RequestBody } from '#core/frontend/http/request-body.js'
import { announcesBody, hasNoLength, lingerMs, plainAddress, statusLineOf } from './transport.js'

/** uWebSockets.js buffers whatever it is given and doesn't say how much, so it gets a slice at a time. */
const sliceBytes = 64 * 1024
/** uWebSockets.js aborts a body that delivers less than 160 KiB in about ten seconds. Resuming restarts that timer. */
const renewalMs = 2000

export class UwsExchange implements Exchange, BodySource {
  readonly method: string
  readonly path: string
  readonly query: string
  readonly remoteAddress: string
  readonly certificateName = undefined
  readonly connection = undefined
  readonly body = new RequestBody(this)
  isOver = false
  listener: ExchangeListener | undefined
  private readonly response: HttpResponse
  private readonly headers = new Map<string, string>()
  private readonly unsent: Uint8Array[] = []
  private isPaused = false
  /** True while waiting for the socket to become writable. */
  private isBlocked = false
  /** True if the buffer may still hold data. Only a write reveals that, so the next write is a single byte. */
  private mayBeBuffered = false
  private isEnding = false
  private timer: NodeJS.Timeout | undefined

  constructor(response: HttpResponse, request: HttpRequest) {
    this.response = response
    this.method = request.getCaseSensitiveMethod()
    this.path = request.getUrl()
    this.query = request.getQuery() ?? ''
    this.remoteAddress = addressOf(response)
    const { headers } = this
    request.forEach((name, value) => headers.set(name, headers.has(name) ? `${headers.get(name)}, ${value}` : value))
    response.onAborted(() => this.over())
    if (!this.hasClearLength()) this.answer(400, {}, '')
    else if (announcesBody(this)) this.readBody()
    else this.body.end()
  }

  header(name: string): string | undefined {
    return this.headers.get(name)
  }

  /** With an ambiguous length, a proxy and uWebSockets.js may disagree on where the next request starts. */
  private hasClearLength(): boolean {
    const length = this.header('content-length')
    const encoding = this.header('transfer-encoding')
    if (encoding !== undefined) return length === undefined && encoding.toLowerCase() === 'chunked'
    return length === undefined || /^\d{1,9}$/.test(length)
  }

  private readBody(): void {
    this.timer = setInterval(() => {
      if (this.isPaused || this.body.isComplete) return
      this.pause()
      this.resume()
    }, renewalMs).unref()
    this.response.onData((chunk, isLast) => {
      if (this.isOver) return
      this.body.push(Buffer.from(new Uint8Array(chunk)))
      if (isLast) this.body.end()
    })
  }

  pause(): void {
    if (this.isOver || this.isPaused) return
    this.isPaused = true
    this.response.pause()
  }

  /** Doesn't resume after the last chunk, because that would put a time limit on the wait for the response. */
  resume(): void {
    if (!this.body.isComplete) this.unpause()
  }

  private unpause(): void {
    if (this.isOver || !this.isPaused) return
    this.isPaused = false
    this.response.resume()
  }

  answer(status: number, headers: Headers, body: Content): void {
    if (this.isOver) return
    const { response } = this
    const sent = this.method === 'HEAD' ? '' : body
    this.unpause()
    if (sent.length > sliceBytes && this.body.isComplete) return this.answerLarge(status, headers, sent)
    response.cork(() => {
      this.writeHead(status, headers)
      if (!this.body.isComplete) return typeof sent === 'string' ? this.answerEarly(sent) : response.end(sent, true)
      if (hasNoLength(this, status, body)) return response.endWithoutBody()
      if (this.method !== 'HEAD') return response.end(body)
      // Given a length, endWithoutBody waits for the body.
      return response.writeHeader('content-length', String(Buffer.byteLength(body))).endWithoutBody()
    })
    this.over()
  }

  /** Keeps the exchange open until the socket has accepted the whole body, so that the limits on slow clients apply. */
  private answerLarge(status: number, headers: Headers, body: Content): void {
    const { response } = this
    const bytes = typeof body === 'string' ? Buffer.from(body) : body
    const sendFrom = (position: number): boolean => {
      const [isTaken, isDone] = response.tryEnd(bytes.subarray(position), bytes.length)
      if (isDone) this.over()
      return isTaken
    }
    response.onWritable(sendFrom).cork(() => {
      this.writeHead(status, headers)
      sendFrom(0)
    })
  }

  /**
   * Responds to a client that is still sending. `end` would either close at once, so that the reset overtakes the
   * response, or let the body continue for ever. So the text is sent as part of the last header, and a timer closes the
   * socket.
   */
  private answerEarly(text: string): void {
    const { response } = this
    const rest = text === '' ? '0\r\n' : `${Buffer.byteLength(text) + 2}\r\n\r\n${text}`
    response.writeHeader('connection', 'close').writeHeader('content-length', rest)
    const timer = setTimeout(() => response.close(), lingerMs).unref()
    response.onAborted(() => clearTimeout(timer))
  }

  begin(status: number, headers: Headers, filler: string): void {
    if (this.isOver) return
    this.unpause()
    this.response.onWritable(() => this.onWritable())
    this.response.cork(() => {
      this.writeHead(status, headers)
      this.response.write(filler)
    })
  }

  write(piece: Content): boolean {
    if (this.isOver) return true
    this.unsent.push(typeof piece === 'string' ? Buffer.from(piece) : piece)
    if (!this.isBlocked) this.flush()
    return !this.isBlocked
  }

  end(): void {
    this.isEnding = true
    if (!this.isOver && !this.isBlocked) this.flush()
  }

  abort(): void {
    if (!this.isOver) this.response.close()
    this.over()
  }

  private writeHead(status: number, headers: Headers): void {
    // One call instead of one for each header.
    let head = statusLineOf(status)
    for (const name in headers) head += `\r\n${name}: ${headers[name]}`
    this.response.writeStatus(head)
  }

  private onWritable(): boolean {
    this.isBlocked = false
    this.mayBeBuffered = true
    this.flush()
    if (!this.isBlocked && !this.isOver) this.listener?.onDrain()
    return true
  }

  /** Even without a write, the end of `cork` sends what is buffered. Nothing else would. */
  private flush(): void {
    this.response.cork(() => {
      while (this.unsent.length > 0 && !this.isBlocked) this.writeSlice()
      if (this.isEnding && !this.isBlocked) this.response.end()
    })
    if (this.isEnding && !this.isBlocked) this.over()
  }

  private writeSlice(): void {
    const piece = this.unsent[0]!
    const sizeBytes = this.mayBeBuffered ? 1 : sliceBytes
    if (piece.length > sizeBytes) this.unsent[0] = piece.subarray(sizeBytes)
    else this.unsent.shift()
    this.mayBeBuffered = false
    this.isBlocked = !this.response.write(piece.subarray(0, sizeBytes))
  }

  private over(): void {
    if (this.isOver) return
    this.isOver = true
    clearInterval(this.timer)
    this.listener?.onOver()
  }
}

export function addressOf(response: HttpResponse): string {
  return plainAddress(Buffer.from(response.getRemoteAddressAsText()).toString('latin1'))
}
