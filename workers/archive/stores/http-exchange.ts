/**
 * Sends one HTTP request and collects its response, with deadlines and a bound on the response's size.
 * Runs on: the archive worker. Touches: the network. It follows no redirects.
 */
import {
  type ClientRequest,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type RequestOptions,
  request,
} from 'node:http'
import type { Lease } from '#core/base/bytes/lease.js'
import { checkEndpoint, checkStore, networkFailure, S3Failure } from './s3-failure.js'

export interface Deadlines {
  /** For DNS and the TCP handshake together. */
  readonly connectMs: number
  /** The longest time in which no byte moves. */
  readonly stallMs: number
  /** Ends a response that trickles for ever. */
  readonly totalMs: number
}

export interface Exchange {
  /** The agent decides between HTTP and HTTPS. */
  readonly options: RequestOptions
  /** Names the server in messages. */
  readonly host: string
  readonly parts: readonly Uint8Array[]
  /** Gives the memory for the response's body. */
  readonly lease?: Lease | undefined
  readonly maxResponseBytes: number
  readonly deadlines: Deadlines
}

export interface HttpResponse {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly body: Buffer
}

/** The body is written in steps, because only the end of a write shows progress. */
const stepBytes = 256 * 1024
/** Some servers ignore `Expect: 100-continue`. */
const continueWaitMs = 1000

/** Rejects with an S3Failure. */
export async function exchange({
  options,
  host,
  parts,
  lease,
  maxResponseBytes,
  deadlines,
}: Exchange): Promise<HttpResponse> {
  const timers: NodeJS.Timeout[] = []
  let outgoing: ClientRequest | undefined
  try {
    const response = await new Promise<HttpResponse>((resolve, reject) => {
      const deadline = (ms: number, what: string, retry?: 'later' | 'stalled'): NodeJS.Timeout => {
        timers.push(setTimeout(() => reject(new S3Failure(`${host} ${what} ${ms / 1000} s`, checkStore, retry)), ms))
        return timers.at(-1)!
      }
      const connect = deadline(deadlines.connectMs, 'accepted no connection in', 'later')
      const stall = deadline(deadlines.stallMs, 'made no progress for', 'stalled')
      deadline(deadlines.totalMs, "didn't finish in")
      const progress = (): void => void stall.refresh()
      const started = request(options, (incoming) => {
        progress()
        readResponse(incoming, maxResponseBytes, progress, lease).then(resolve, reject)
      })
      outgoing = started
      started.on('error', reject)
      started.on('socket', (socket) => {
        if (socket.connecting) socket.once('connect', () => clearTimeout(connect))
        else clearTimeout(connect)
      })
      if (!started.hasHeader('Expect')) return writeBody(started, parts, progress)
      const send = (): void => {
        clearTimeout(wait)
        started.off('continue', send)
        writeBody(started, parts, progress)
      }
      const wait = setTimeout(send, continueWaitMs)
      timers.push(wait)
      started.on('continue', send)
    })
    // A server may refuse an upload before it has read all of it. That connection is of no further use.
    if (outgoing?.writableEnded === false) outgoing.destroy()
    return response
  } catch (error) {
    outgoing?.destroy()
    throw error instanceof S3Failure ? error : networkFailure(error as NodeJS.ErrnoException, host)
  } finally {
    for (const timer of timers) clearTimeout(timer)
  }
}

function writeBody(outgoing: ClientRequest, parts: readonly Uint8Array[], progress: () => void): void {
  let index = 0
  let position = 0
  const step = (error?: Error | null): void => {
    if (error || outgoing.destroyed) return
    progress()
    for (let leftBytes = stepBytes; index < parts.length;) {
      const piece = parts[index]!.subarray(position, position + leftBytes)
      position += piece.length
      leftBytes -= piece.length
      if (position === parts[index]!.length) {
        index++
        position = 0
      }
      if (leftBytes === 0 && index < parts.length) return void outgoing.write(piece, step)
      outgoing.write(piece)
    }
    outgoing.end()
  }
  step()
}

function readResponse(
  incoming: IncomingMessage,
  maxBytes: number,
  progress: () => void,
  lease?: Lease,
): Promise<HttpResponse> {
  return new Promise((resolve, reject) => {
    const { statusCode: status = 0, headers } = incoming
    const refuse = (): void => reject(new S3Failure(`the response has more than ${maxBytes} bytes`, checkEndpoint))
    // Node.js reports a body that ends early as ECONNRESET.
    incoming.on('error', reject)
    const announcedBytes = Number(headers['content-length'] ?? 0)
    if (announcedBytes > maxBytes) return refuse()
    const memory = lease?.take(announcedBytes) ?? Buffer.allocUnsafeSlow(announcedBytes)
    let body = Buffer.from(memory.buffer, memory.byteOffset, announcedBytes)
    let sizeBytes = 0
    incoming.on('data', (chunk: Buffer) => {
      progress()
      const neededBytes = sizeBytes + chunk.length
      if (neededBytes > maxBytes) return refuse()
      if (neededBytes > body.length) body = resized(body, sizeBytes, Math.min(maxBytes, 2 * neededBytes))
      sizeBytes += chunk.copy(body, sizeBytes)
    })
    incoming.on('end', () => {
      resolve({ status, headers, body: sizeBytes === body.length ? body : resized(body, sizeBytes, sizeBytes) })
    })
  })
}

function resized(bytes: Buffer, usedBytes: number, sizeBytes: number): Buffer<ArrayBuffer> {
  const result = Buffer.allocUnsafeSlow(sizeBytes)
  bytes.copy(result, 0, 0, usedBytes)
  return result
}
