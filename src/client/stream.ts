/**
 * The public API for streams. The implementation is in streams/, which pages load when they first use a stream.
 * Runs on: main thread of clients, browsers. Touches: nothing by itself.
 */
import { checkCallOptions, checkOptions } from './check-options.js'
import type { CallOptions } from './connection.js'
import { loadPart } from './load-part.js'
import type { Platform } from './platform/platform.js'
import type {
  CreateStreamOptions,
  PipeOptions,
  ReadStreamOptions,
  StreamChunk,
  StreamClientOptions,
  StreamInfo,
  StreamOptions,
  StreamTransport,
} from './stream-types.js'
import type { StreamHandle } from './streams/stream-handle.js'
import type { Streams } from './streams/streams.js'

/** A client for streams only, from `streamClient`. It connects when a stream is first used. */
export class StreamClient {
  readonly #load: () => Promise<Streams>
  #streams: Streams | undefined
  #loading: Promise<Streams> | undefined

  /** @internal `knownServer` returns a broker that another connection has found. */
  constructor(platform: Platform, options: string | StreamClientOptions = {}, knownServer?: () => string) {
    this.#load = () =>
      (this.#loading ??= loadPart(import('./streams/streams.js')).then(
        ({ Streams }) =>
          (this.#streams = new Streams(platform, { checkOptions, checkCallOptions }, options, knownServer)),
      ))
  }

  /** The transport of the latest response. Undefined before the first. */
  get transport(): StreamTransport | undefined {
    return this.#streams?.transport
  }

  /** The stream with this path. Nothing is sent until you use it. */
  stream<Item = unknown>(path: string, options: StreamOptions = {}): Stream<Item> {
    let handle: StreamHandle<Item> | undefined
    return new Stream(path, () => this.#load().then((streams) => (handle ??= streams.open(path, options))))
  }

  /** Stops all reads, waits up to `timeoutMs` (default 5000) for writes in flight, and disconnects. */
  async close(options: { readonly timeoutMs?: number | undefined } = {}): Promise<void> {
    await (await this.#load()).close(options)
  }
}

/** One resumable stream, such as a chat room or the log of a job. Get one from `client.stream()`. */
export class Stream<Item = unknown> {
  readonly path: string
  readonly #open: () => Promise<StreamHandle<Item>>

  /** @internal */
  constructor(path: string, open: () => Promise<StreamHandle<Item>>) {
    this.path = path
    this.#open = open
  }

  /** Creates the stream. It also succeeds if an open stream with the same settings exists. */
  async create(options?: CreateStreamOptions): Promise<StreamInfo> {
    return (await this.#open()).create(options)
  }

  /** Returns the state of the stream, or undefined if it doesn't exist. */
  async info(options?: CallOptions): Promise<StreamInfo | undefined> {
    return (await this.#open()).info(options)
  }

  /**
   * Appends one item, and resolves when it is stored. Items are stored once and in call order, even if the client has
   * to resend them. When one fails, so do those queued behind it.
   */
  async append(item: Item): Promise<void> {
    return (await this.#open()).append(item)
  }

  /**
   * Appends everything from `source`, closes the stream, and resolves with `finished`. If someone else closes or
   * deletes the stream first, it cancels the source at once and resolves with `stopped`. Errors leave the stream open.
   */
  async pipeFrom(
    source: ReadableStream<Item> | AsyncIterable<Item>,
    options?: PipeOptions,
  ): Promise<'finished' | 'stopped'> {
    return (await this.#open()).pipeFrom(source, options)
  }

  /**
   * Reads item by item until the stream is closed. After a lost connection it continues exactly where it was.
   * @example
   * for await (const message of client.stream('jobs/42').read()) console.log(message)
   */
  async *read(options?: ReadStreamOptions): AsyncGenerator<Item, void, undefined> {
    for await (const { items } of this.chunks(options)) {
      for (const item of items) {
        options?.signal?.throwIfAborted()
        yield item
      }
    }
  }

  /** Like `read`, in chunks that each have the offset to resume from. */
  async *chunks(options?: ReadStreamOptions): AsyncGenerator<StreamChunk<Item>, void, undefined> {
    yield* (await this.#open()).chunks(options)
  }

  /** Like `read`, as a ReadableStream. Resolves when the broker has answered, so a missing stream rejects here. */
  async readable(options?: ReadStreamOptions): Promise<ReadableStream<Item>> {
    return (await this.#open()).readable(options)
  }

  /** Closes the stream permanently, after earlier appends. Its content stays, and readers finish at its end. */
  async close(options?: CallOptions): Promise<void> {
    return (await this.#open()).close(options)
  }

  /** Deletes the stream and its content, if it exists. */
  async delete(options?: CallOptions): Promise<void> {
    return (await this.#open()).delete(options)
  }
}
