/**
 * A request and its answer on node:http or node:http2.
 * Runs on: main. Touches: its socket or HTTP/2 stream.
 */
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http'
import type { Http2ServerRequest, Http2ServerResponse } from 'node:http2'
import type { Writable } from 'node:stream'
import type { Content, Headers } from '#core/frontend/http/call.js'
import type { Exchange, ExchangeListener } from '#core/frontend/http/exchange.js'
import { RequestBody } from '#core/frontend/http/request-body.js'
import { noteFreshBytes } from '../process/young-generation.js'
import type { NodeConnection } from './node-connection.js'
import { announcesBody, hasNoLength, lingerMs } from './transport.js'

export type NodeRequest = IncomingMessage | Http2ServerRequest
export type NodeResponse = ServerResponse | Http2ServerResponse

/** Even with three bytes for each character, this stays below a socket's high-water mark. */
const maxEventLength = 4096

/** The readers of one stream get the same text one after another. */
let last = { text: '', chunk: Buffer.alloc(0) }

function chunkOf(text: string): Buffer {
  if (text !== last.text) last = { text, chunk: Buffer.from(`${Buffer.byteLength(text).toString(16)}\r\n${text}\r\n`) }
  return last.chunk
}

export function headerIn(headers: IncomingHttpHeaders, name: string): string | undefined {
  return (name === 'host' ? (headers[':authority'] ?? headers.host) : headers[name])?.toString()
}

export class NodeExchange implements Exchange {
  readonly path: string
  readonly query: string
  readonly connection: NodeConnection
  readonly body: RequestBody
  isOver = false
  listener: ExchangeListener | undefined
  private readonly request: NodeRequest
  private readonly response: NodeResponse

  constructor(request: NodeRequest, response: NodeResponse, connection: NodeConnection) {
    this.request = request
    this.response = response
    this.connection = connection
    const { url = '/' } = request
    const queryAt = url.indexOf('?')
    this.path = queryAt < 0 ? url : url.slice(0, queryAt)
    this.query = queryAt < 0 ? '' : url.slice(queryAt + 1)
    this.body = new RequestBody(request)
    // The request's own `close` event only means that its body was read.
    const closing = 'stream' in response ? response.stream : response
    closing.on('close', () => this.over())
    if ('stream' in request ? !request.stream.endAfterHeaders : announcesBody(this)) this.readBody()
    else this.body.end()
  }

  get method(): string {
    return this.request.method ?? 'GET'
  }

  get remoteAddress(): string {
    return this.connection.remoteAddress
  }

  get certificateName(): string | undefined {
    return this.connection.certificateName
  }

  get headers(): IncomingHttpHeaders {
    return this.request.headers
  }

  header(name: string): string | undefined {
    return headerIn(this.headers, name)
  }

  private readBody(): void {
    const { request, body } = this
    request.on('data', (chunk: Buffer) => {
      noteFreshBytes(chunk.length)
      body.push(chunk)
    })
    // HTTP/2 also emits `end` for an aborted body.
    request.on('end', () => (request.aborted ? this.over() : body.end()))
  }

  answer(status: number, headers: Headers, body: Content): void {
    if (this.isOver) return
    this.writeHead(
      status,
      hasNoLength(this, status, body) ? headers : { ...headers, 'content-length': `${Buffer.byteLength(body)}` },
    )
    this.output.end(body)
    this.linger()
  }

  begin(status: number, headers: Headers): void {
    if (this.isOver) return
    this.writeHead(status, headers)
    if (!('stream' in this.response)) this.response.flushHeaders()
    this.output.on('drain', () => this.listener?.onDrain())
  }

  write(piece: Content): boolean {
    const { response } = this
    if (this.isOver) return true
    const isEvent = typeof piece === 'string' && piece !== '' && piece.length <= maxEventLength
    const socket =
      isEvent && !('stream' in response) && response.chunkedEncoding && !response.writableEnded && response.socket
    // The response makes four writes of a chunk, so a short event goes straight to the socket, unless it could overtake
    // a piece. The response holds pieces until the tick ends, and only its own length counts them.
    if (!socket || !socket.writable || response.writableLength > 0) return this.output.write(piece)
    socket.write(chunkOf(piece))
    return true
  }

  end(): void {
    if (this.isOver) return
    this.output.end()
    this.linger()
  }

  abort(): void {
    if (this.isOver) return
    const { request } = this
    if ('stream' in request) request.stream.destroy(new Error('the answer was broken off'))
    // Reset the socket: in HTTP/1.0, which nginx uses by default, an orderly close marks a complete response.
    // Node.js never closes a socket that is reset during its shutdown.
    else if (request.httpVersion === '1.0' && !('encrypted' in request.socket) && !request.socket.writableEnded)
      request.socket.resetAndDestroy()
    else request.socket.destroy()
    this.over()
  }

  private get output(): Writable {
    return this.response
  }

  private writeHead(status: number, headers: Headers): void {
    const { response } = this
    if ('stream' in response) response.writeHead(status, headers)
    else response.writeHead(status, this.connection.isRetired ? { ...headers, connection: 'close' } : headers)
  }

  /** Discards the rest of the body for a short time, and then stops a client that is still sending. */
  private linger(): void {
    const { request, body } = this
    if (body.isComplete) return
    body.discard()
    const stop = (): void => void ('stream' in request ? request.stream.close() : request.socket.destroy())
    const timer = setTimeout(stop, lingerMs).unref()
    request.once('close', () => clearTimeout(timer))
  }

  private over(): void {
    if (this.isOver) return
    this.isOver = true
    this.listener?.onOver()
  }
}
