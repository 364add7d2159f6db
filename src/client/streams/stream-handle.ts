/**
 * The calls on one stream. ../stream.ts documents them.
 * Runs on: main thread of clients, browsers. Touches: the endpoint.
 */
import type { OptionNames } from '../check-options.js'
import type { CallOptions } from '../connection.js'
import type { CreateStreamOptions, PipeOptions, ReadStreamOptions, StreamChunk, StreamInfo } from '../stream-types.js'
import { Appender } from './appender.js'
import { Attempts, type Endpoint, type StreamRequest } from './attempts.js'
import { ChunkDecoder } from './content.js'
import { Pipe, type Source } from './pipe.js'
import { infoOf, Reader } from './reader.js'
import { isGone } from './refusal.js'
import { Scope } from './scope.js'

/** Makes the client wait for a write before it closes. */
type Track = <Result>(write: Promise<Result>) => Promise<Result>

const createNames: OptionNames<CreateStreamOptions> = { ttlSeconds: 1, signal: 1 }
const readNames: OptionNames<ReadStreamOptions> = { from: 1, untilEnd: 1, signal: 1 }
const pipeNames: OptionNames<PipeOptions> = { keepOpen: 1, signal: 1 }

export class StreamHandle<Item> {
  private readonly endpoint: Endpoint
  private readonly contentType: string
  private readonly appender: Appender
  private readonly track: Track

  constructor(endpoint: Endpoint, contentType: string, track: Track) {
    this.endpoint = endpoint
    this.contentType = contentType
    this.appender = new Appender(endpoint, contentType)
    this.track = track
  }

  create(options: CreateStreamOptions = {}): Promise<StreamInfo> {
    this.endpoint.checks.checkOptions('create()', options, createNames)
    const { ttlSeconds, signal } = options
    const ttl = ttlSeconds === undefined ? {} : { 'stream-ttl': String(Number(ttlSeconds)) }
    return this.write({ method: 'PUT', headers: { 'content-type': this.contentType, ...ttl } }, { signal })
  }

  /** Uses GET, because a refused HEAD has no body to explain the error. */
  info(options: CallOptions = {}): Promise<StreamInfo | undefined> {
    return this.ask({ method: 'GET', query: '?offset=now' }, options).catch(unlessGone)
  }

  append(item: Item): Promise<void> {
    return this.track(this.appender.append(item))
  }

  pipeFrom(source: Source, options: PipeOptions = {}): Promise<'finished' | 'stopped'> {
    this.endpoint.checks.checkOptions('pipeFrom()', options, pipeNames)
    const { keepOpen, signal } = options
    const finish = () => (keepOpen ? undefined : this.close({ signal }))
    return this.track(
      this.appender.flush().then(() => new Pipe(this.endpoint, this.contentType, signal).run(source, finish)),
    )
  }

  async close(options: CallOptions = {}): Promise<void> {
    await this.write({ method: 'POST', headers: { 'stream-closed': 'true' } }, options)
  }

  async delete(options: CallOptions = {}): Promise<void> {
    await this.write({ method: 'DELETE' }, options).catch(unlessGone)
  }

  async *chunks(options: ReadStreamOptions = {}): AsyncGenerator<StreamChunk<Item>, void, undefined> {
    this.endpoint.checks.checkOptions('read()', options, readNames)
    const { closing } = this.endpoint
    closing.throwIfAborted()
    const scope = new Scope(options.signal, closing)
    const reader = new Reader(this.endpoint, options.from ?? 'earliest', scope.signal)
    const decoder = new ChunkDecoder()
    try {
      for await (const chunk of options.untilEnd ? reader.untilEnd() : reader.untilClosed()) {
        options.signal?.throwIfAborted()
        // The type of the items is the program's claim, as with a topic's unchecked JSON.
        yield decoder.decode(chunk) as StreamChunk<Item>
      }
    } catch (error) {
      // Closing the client ends a follower's loop, as it ends a consumer's.
      if (!closing.aborted || options.untilEnd) throw error
    } finally {
      scope.end()
    }
  }

  async readable(options: ReadStreamOptions = {}): Promise<ReadableStream<Item>> {
    const scope = new Scope(options.signal)
    const chunks = this.chunks({ ...options, signal: scope.signal })
    let isWhole = options.untilEnd
    const next = async (): Promise<readonly Item[] | undefined> => {
      let items: readonly Item[] | undefined
      try {
        const { value: chunk } = await chunks.next()
        // Fail rather than end early, because the end of a ReadableStream is passed on, for example to a response, and
        // means "complete".
        if (chunk === undefined && !isWhole) this.endpoint.closing.throwIfAborted()
        isWhole ||= chunk?.isClosed
        items = chunk?.items
        return items
      } finally {
        if (items === undefined) scope.end()
      }
    }
    const first = await next()
    return new ReadableStream<Item>({
      start: (controller) => {
        for (const item of first ?? []) controller.enqueue(item)
        scope.signal.addEventListener('abort', () => {
          if (options.signal?.aborted) controller.error(options.signal.reason)
        })
      },
      pull: async (controller) => {
        let items = await next()
        while (items?.length === 0) items = await next()
        if (items === undefined) return controller.close()
        for (const item of items) controller.enqueue(item)
      },
      cancel: () => scope.end(),
    })
  }

  private write(request: StreamRequest, options: CallOptions): Promise<StreamInfo> {
    return this.track(this.appender.flush().then(() => this.ask(request, options)))
  }

  private async ask(request: StreamRequest, options: CallOptions): Promise<StreamInfo> {
    this.endpoint.checks.checkCallOptions(options)
    return infoOf((await new Attempts(this.endpoint, options.signal).complete(request)).headers)
  }
}

function unlessGone(error: unknown): undefined {
  if (!isGone(error)) throw error
}
