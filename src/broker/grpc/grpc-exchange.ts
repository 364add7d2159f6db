/**
 * One call's HTTP/2 stream, as the router sees it: its head, its output, and the trailers that end it.
 * Runs on: main. Touches: its stream.
 */
import { constants, type IncomingHttpHeaders, type ServerHttp2Stream } from 'node:http2'
import type { Content, Headers } from '#core/frontend/http/call.js'
import type { Exchange, ExchangeListener } from '#core/frontend/http/exchange.js'
import { RequestBody } from '#core/frontend/http/request-body.js'
import type { NodeConnection } from '../gateway/node-connection.js'
import { headerIn } from '../gateway/node-exchange.js'
import { lingerMs } from '../gateway/transport.js'
import type { IncomingCall } from './grpc-listener.js'
import type { PooledBytes } from './pooled-bytes.js'
import { Status } from './status.js'

const head = { ':status': 200, 'content-type': 'application/grpc', 'grpc-accept-encoding': 'identity,gzip' }
const unitsInMs = { H: 3_600_000, M: 60_000, S: 1000, m: 1, u: 1e-3, n: 1e-6 }

/** Reads `grpc-timeout`. Returns NaN if it is malformed. */
function timeoutMsOf(text: string | undefined): number {
  if (text === undefined) return Number.POSITIVE_INFINITY
  const [, count, unit] = /^(\d+)([HMSmun])$/.exec(text) ?? []
  return Number(count) * unitsInMs[unit as keyof typeof unitsInMs]
}

export class GrpcExchange implements Exchange {
  readonly stream: ServerHttp2Stream
  readonly connection: NodeConnection
  readonly method: string
  readonly path: string
  readonly query = ''
  readonly remoteAddress: string
  readonly certificateName: string | undefined
  /** The client compresses its requests, and accepts compressed responses. */
  readonly wantsGzip: boolean
  /** When the client gives up, on the event loop's clock. NaN if its header is malformed. */
  readonly deadlineMs: number
  /** Stays empty, because MessageReader reads the stream. */
  readonly body: RequestBody
  isOver: boolean
  listener: ExchangeListener | undefined
  /** The call sets it during a write. */
  memoryOfWrite: PooledBytes | undefined
  trailers: Headers = { 'grpc-status': Status.OK }
  private isAborted = false
  private readonly headers: IncomingHttpHeaders
  private readonly onStatus: (status: string | undefined) => void

  constructor(
    { stream, headers, connection, arrivedMs }: IncomingCall,
    onStatus: (status: string | undefined) => void,
  ) {
    this.stream = stream
    this.headers = headers
    this.connection = connection
    this.onStatus = onStatus
    this.method = headers[':method'] ?? ''
    this.path = headers[':path'] ?? ''
    this.remoteAddress = connection.remoteAddress
    this.certificateName = connection.certificateName
    this.wantsGzip =
      this.header('grpc-encoding') === 'gzip' && /\bgzip\b/.test(this.header('grpc-accept-encoding') ?? '')
    this.deadlineMs = arrivedMs + timeoutMsOf(this.header('grpc-timeout'))
    this.body = new RequestBody(stream)
    this.isOver = !this.isWritable
    if (this.isOver) stream.destroy()
    // A stream that was reset doesn't close by itself while it has unread data.
    stream.on('aborted', () => setImmediate(() => stream.destroy()))
    stream.on('close', () => this.over()).on('drain', () => this.listener?.onDrain())
  }

  /** The client has reset the call, or its connection has ended. */
  get isBroken(): boolean {
    return !this.isAborted && (this.stream.aborted || !this.isWritable)
  }

  private get isWritable(): boolean {
    return !this.stream.closed && !this.stream.destroyed
  }

  header(name: string): string | undefined {
    return headerIn(this.headers, name)
  }

  /** For a request that is not gRPC. */
  answer(status: number, headers: Headers, body: Content): void {
    if (!this.isWritable) return
    this.stream.respond({ ':status': status, ...headers })
    if (!this.stream.writableEnded) this.stream.end(body)
    this.linger()
  }

  begin(_status: number, { 'streambus-quota': quota }: Headers): void {
    if (!this.isWritable) return
    const more = {
      ...(quota !== undefined && { 'streambus-quota': quota }),
      ...(this.wantsGzip && { 'grpc-encoding': 'gzip' }),
    }
    this.stream.respond({ ...head, ...more }, { waitForTrailers: true })
    this.stream.once('wantTrailers', () => {
      this.stream.sendTrailers(this.trailers)
      this.linger()
    })
  }

  write(piece: Content): boolean {
    const memory = this.memoryOfWrite
    // After a reset, a part of the piece may still be on its way to the socket.
    return !this.isWritable || this.stream.write(piece, (error) => !error && this.isWritable && memory?.recycle())
  }

  end(): void {
    if (!this.isWritable) return
    this.onStatus(this.trailers['grpc-status'])
    if (this.stream.headersSent) return void this.stream.resume().end()
    this.stream.respond({ ...head, ...this.trailers }, { endStream: true })
    this.linger()
  }

  /** Clients report REFUSED_STREAM as UNAVAILABLE. Before the head, it would be a promise that nothing ran. */
  abort(): void {
    this.isAborted = true
    this.stream.close(this.stream.headersSent ? constants.NGHTTP2_REFUSED_STREAM : constants.NGHTTP2_INTERNAL_ERROR)
    this.stream.destroy()
    this.over()
  }

  /** Discards what arrives for a short time, and then stops a client that is still sending. */
  private linger(): void {
    const timer = setTimeout(() => this.stream.close(), lingerMs).unref()
    this.stream.resume().once('close', () => clearTimeout(timer))
  }

  private over(): void {
    if (this.isOver) return
    this.isOver = true
    this.listener?.onOver()
  }
}
