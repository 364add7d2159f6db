/**
 * What the calls on streams take and return.
 * Runs on: main thread of clients, browsers. Touches: nothing (types only).
 */
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { CallOptions } from './connection.js'
import type { Token } from './link.js'
import type { TlsOptions } from './platform/platform.js'

/**
 * The transport for streams: one WebSocket shared by all tabs, the client's own WebSocket, or `fetch` and server-sent
 * events.
 */
export type StreamTransport = 'shared-websocket' | 'websocket' | 'http'

/** The options of `streamClient`. */
export interface StreamClientOptions {
  /** `HOST:PORT`, `wss://HOST:PORT`, or a URL such as `https://example.org/bus`. Default `127.0.0.1:9400`. */
  readonly server?: string | undefined
  /** Several brokers instead of one. When one fails, the client continues with the next. */
  readonly servers?: readonly string[] | undefined
  /** A token or ticket, or a function that fetches one. The client calls it again before the ticket expires. */
  readonly token?: Token | undefined
  /** Certificates for TLS, in Node.js only. With this option, the client never falls back to HTTP. */
  readonly tls?: TlsOptions | undefined
  /** Use only this transport. Default: the best one that works. */
  readonly transport?: 'websocket' | 'http' | undefined
  /** Where your site serves `streams-worker.js` of this package. Default: beside the client's code. */
  readonly workerUrl?: string | undefined
  /** How long a call keeps trying. Default 30,000. Readers that follow a stream never give up. */
  readonly requestTimeoutMs?: number | undefined
  /** Called with the transport whenever it changes, and with `lost` and the reason while requests fail. */
  readonly onStateChange?: ((state: StreamTransport | 'lost', error?: StreamBusError) => void) | undefined
}

/** The options of `client.stream`. */
export interface StreamOptions {
  /** A topic with `kind: streams`. Default `streams`. */
  readonly topic?: string | undefined
  /**
   * The type of the data that you write. Default `application/json`, which takes any JSON value. Other types take
   * strings and bytes.
   */
  readonly contentType?: string | undefined
  /** A token or ticket for this stream, instead of the client's. */
  readonly token?: Token | undefined
}

/** The options of `stream.create`. */
export interface CreateStreamOptions extends CallOptions {
  /** The stream expires when it hasn't been read or written for this long. Default: never. */
  readonly ttlSeconds?: number | undefined
}

/** The options of the calls that read a stream. */
export interface ReadStreamOptions extends CallOptions {
  /** `earliest` (default), `latest`, or a `nextOffset` of this stream. */
  readonly from?: string | undefined
  /** Stop at the current end. Default false: follow the stream until it is closed. */
  readonly untilEnd?: boolean | undefined
}

/** The options of `stream.pipeFrom`. */
export interface PipeOptions extends CallOptions {
  /** Leave the stream open when the source ends. Default false. */
  readonly keepOpen?: boolean | undefined
}

/** The state of a stream. */
export interface StreamInfo {
  readonly contentType: string
  /** Where the stream ends now. */
  readonly nextOffset: string
  readonly isClosed: boolean
}

/** Items of a stream that arrived together. */
export interface StreamChunk<Item> {
  /** The messages of a JSON stream, a string for `text/*`, or else a Uint8Array. May be empty. */
  readonly items: readonly Item[]
  /** Pass it as `from` to continue after these items, on any broker and any device. */
  readonly nextOffset: string
  /** The reader has caught up with the writers. */
  readonly isUpToDate: boolean
  /** The stream is closed, and this is its last chunk. */
  readonly isClosed: boolean
}
