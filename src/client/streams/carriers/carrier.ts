/**
 * A carrier sends one request to a broker and returns the response. It knows nothing about streams and never retries.
 * It fails with plain errors, which keeps the error table out of the shared worker.
 * Runs on: main thread of clients, browsers, the shared worker. Touches: nothing.
 */
import type { RequestHead, TunnelHeaders } from '#core/wire/protocol/tunnel-frame.js'

export interface CarriedRequest extends RequestHead {
  /** An http: or https: URL without a trailing slash. */
  readonly server: string
  readonly token: string | undefined
  readonly body?: Uint8Array<ArrayBuffer> | undefined
  /** Whether the response stays open. */
  readonly isLive?: boolean | undefined
}

export interface AnswerHead {
  readonly status: number
  readonly headers: TunnelHeaders
  readonly transport: 'shared-websocket' | 'websocket' | 'http'
}

export interface Answer extends AnswerHead {
  /** The next piece of the body, or undefined at its end. The broker sends little more than what has been read. */
  read(this: void): Promise<Uint8Array | undefined>
}

export interface Carrier {
  /** The caller must eventually abort `signal`, which frees whatever the request holds. */
  send(request: CarriedRequest, signal: AbortSignal): Promise<Answer>
  close(): void
}

/** The status of a live request that wasn't sent, because it would take one of the browser's last connections. */
export const noConnectionToSpare = 0

export function headersOf({ headers, token }: CarriedRequest): TunnelHeaders {
  return token === undefined ? headers : { ...headers, authorization: `Bearer ${token}` }
}
