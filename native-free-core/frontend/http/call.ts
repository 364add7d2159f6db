/**
 * One HTTP request as the handler of a route sees it: authenticated, with checked fields.
 * Runs on: front-end threads. Touches: types only.
 */
import type { Caller } from '../requests/caller.js'
import type { FrontEndServices } from '../front-end-services.js'
import type { Subscriber } from '../reads/subscriptions.js'
import type { RecordFormats } from './record-formats.js'

/** Names are in lower case. Values are printable ASCII: encode whatever came from a client. */
export type Headers = Readonly<Record<string, string>>

/** The socket takes ownership of bytes, so pass a copy of any memory that is reused, such as a block's. */
export type Content = string | Uint8Array

/** What the router writes into a streamed answer by itself. */
export interface Framing {
  /** Sent when the answer has been quiet for a while, so that proxies keep it open. */
  readonly keepAlive: string
  /** The last piece of an answer that fails. `problem` is one line of JSON. */
  failure(problem: string): string
}

/**
 * The request stays open until it is answered, even after the handler has returned. Once `isClosed` is true, the
 * methods that answer do nothing.
 */
export interface Call extends Caller {
  readonly services: FrontEndServices
  readonly formats: RecordFormats
  readonly method: string
  /** As it was sent, without the query. */
  readonly path: string
  /** The parameters of the route's path, decoded. */
  readonly params: Readonly<Record<string, string>>
  /** The fields of the query that the route declares. Integers and booleans are converted. */
  readonly query: Readonly<Record<string, string | number | boolean | undefined>>
  /**
   * The partition that it waits for besides its subscriptions. The call fails if the broker is cut off from that
   * partition.
   */
  following?: { readonly partitionId: number } | undefined
  /** `name` is in lower case. */
  header(name: string): string | undefined

  /** The whole body. Rejects with MESSAGE_TOO_LARGE above `maxBytes`, and when the call closes first. */
  body(maxBytes: number): Promise<Uint8Array>
  /**
   * Returns up to `maxBytes` of the body that arrived since the last call, or undefined at its end. The client gets
   * back pressure between calls. Rejects if the call closes first. You may answer before the body has ended.
   * `keptBytes` is how much of the earlier chunks you still hold in memory.
   */
  nextChunk(maxBytes: number, keptBytes?: number): Promise<Uint8Array | undefined>
  /** Sets how much unfinished data the call holds. At the shared limit, the largest holder loses a call. */
  holdBody(sizeBytes: number): void

  /** The whole answer. The router adds the length, CORS and security headers, and `no-store` by default. */
  answer(status: number, headers?: Headers, body?: Content): void
  json(status: number, value: unknown, headers?: Headers): void
  /** Answers with problem details, as throwing does. The status defaults to the error's. */
  fail(error: unknown, headers?: Headers, status?: number): void

  /** Starts a streamed answer. Without `framing`, a failure cuts the connection, so that the client notices. */
  begin(status: number, headers: Headers, framing?: Framing): void
  /** Always accepts the piece. Stop writing while `hasSpace()` is false. */
  write(piece: Content): void
  /** Resolves when more can be written, or the call has closed. */
  drained(): Promise<void>
  end(): void

  /**
   * The listener runs once, whatever closed the call: an answer, a lost client, an ended token or a shutdown. It runs
   * at once if the call is already closed.
   */
  onClose(listener: () => void): void
  /** Runs the task after the delay, at most 250 ms late, unless the call has closed. Replaces an earlier one. */
  setDeadline(delayMs: number, task: () => void): void

  /** Stores a record batch with acks all. Resolves with its base offset. */
  produce(partitionId: number, batch: Uint8Array): Promise<number>
  /** Pass every other write through this. Unless it is refused, any error of the call says "may be stored". */
  storing<Result>(write: Promise<Result>): Promise<Result>
  /** Gets what the call's subscriptions deliver. They resume when the socket drains, and end with the call. */
  receiver: Receiver | undefined
  /** Call this when the receiver can take more again. */
  resumeSubscriptions(): void
  closeSubscriptions(): void
}

export interface Receiver extends Pick<Subscriber, 'deliver' | 'endSubscription'> {
  /** False pauses the subscriptions, as a full socket does. */
  hasSpace?(): boolean
}
